"""Judges who is paged in a story, by what the client has got. The times are those of sites.client.Clock.

Pages take two ways: from vipd to a webhook, and from Prometheus through Alertmanager to a webhook. Prometheus and Alertmanager use the
files of cluster-examples/monitoring, and scrape `vipctl web` over the site's network."""

import json
import math
import re
import shutil
import sys
import threading

import inbox
from cluster import BIN, TOP, run, wait_until
from pairs import GATEWAY
from sites.rules import Referee
from sites.site import Site

EXAMPLE = TOP / "cluster-examples" / "monitoring"
OUTAGE_S, PAGE_S = 15, 30  # A longer outage than the first must be paged within the second.
RESOLUTION_S = 150  # After many messages, vipd gathers for a minute, and an announcement may come first.
SAMPLE_S = 0.2
WEB_PORT, PAGER_PORT, UNUSED_SMTP_PORT = 7480, 5001, 5002
RECORDS = {"VipdMoved", "VipdOutage", "VipdEvent", "VipdTest", "VipdSplitBrain", "VipdChangesSaved"}  # They expire, and have no end.
WEB_UNIT = """[Service]
ExecStart=/opt/vipd/bin/vipctl web --listen {address}:{port} --certificate /etc/site/web.pem --key /etc/site/web.key \\
    --passwords /etc/site/web.users
Restart=always
"""


class Pager:
    """Follows the messages that reach one webhook."""

    def __init__(self, name, file, severity):
        self.name, self.file, self.severity = name, file, severity
        self.n_read = 0
        self.pages = []  # Each is a dict with an alert's labels, and the times at which it began, named each VIP, and ended.
        self.open_groups = set()

    def read_new_messages(self, now):
        lines = self.file.read_text().split("\n")[1:-1]  # The first line is no message, and the last one may be incomplete.
        for line in lines[self.n_read :]:
            self._read_message(json.loads(json.loads(line)["body"]), now)
        self.n_read = len(lines)

    def _read_message(self, message, now):
        alerts = [alert for alert in message["alerts"] if alert["labels"]["severity"] == self.severity]
        alerts = [alert for alert in alerts if alert["labels"]["alertname"] not in RECORDS]
        if message["status"] == "resolved":
            self.open_groups.discard(message["groupKey"])
        elif alerts:
            self.open_groups.add(message["groupKey"])
        for alert in alerts:
            page = next((page for page in self.pages if page["labels"] == alert["labels"] and page["end"] == math.inf), None)
            if alert["status"] == "firing" and page is None:
                page = {"labels": alert["labels"], "start": now, "end": math.inf, "vips": {}}
                self.pages.append(page)
            if alert["status"] == "firing":
                for vip in [alert["labels"].get("vip"), *alert["annotations"].get("vips", "").split(", ")]:
                    page["vips"].setdefault(vip, now)
            elif page is not None:
                page["end"] = now

    def has_paged(self, vip, start, end):
        """Returns whether a page about the VIP was open at some time between the two."""
        return any(page["vips"].get(str(vip), math.inf) <= end and page["end"] >= start for page in self.pages)


class MonitoredSite(Site):
    """A site with Prometheus and Alertmanager on the client's host."""

    def start(self, profile):
        folder = self.network.folder / "monitoring"
        folder.mkdir()
        self._install_web_servers(folder)
        super().start(profile)
        self._start_monitoring(folder)
        self.console.vipctl("notify", "add", "alerts", "--webhook", f"http://{GATEWAY}:9093")
        wait_until(lambda: self.query("sum(vipd_quorum)") == [len(self.members)], "Prometheus scrapes every node", every=0.5)
        self.pagers = [Pager("the webhook", self.inbox, "critical"), Pager("Alertmanager", folder / "pages", "page")]
        self.mute_times = [self.clock.now]  # At these times, no node could have reached the receivers.
        ended = threading.Event()
        thread = threading.Thread(target=self._sample, args=(ended,), daemon=True)
        thread.start()
        self.stack.callback(thread.join)
        self.stack.callback(ended.set)

    def _install_web_servers(self, folder):
        names = ",".join(f"IP:{host.node.ip4}" for host in self.hosts.values())
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=web",
            "-addext", f"subjectAltName={names}", "-keyout", folder / "web.key", "-out", folder / "vipd-web.pem")  # fmt: skip
        (folder / "vipd-web.password").write_text("site")
        users = "prometheus:" + run("openssl", "passwd", "-6", "site").stdout
        for host in self.hosts.values():
            shutil.copy(BIN / "vipd-web", host.path("/opt/vipd/libexec/vipd"))
            host.write("/etc/site/web.pem", (folder / "vipd-web.pem").read_text())
            host.write("/etc/site/web.key", (folder / "web.key").read_text(), mode=0o600)
            host.write("/etc/site/web.users", users, mode=0o600)
            host.write("/etc/systemd/system/site-web.service", WEB_UNIT.format(address=host.node.ip4, port=WEB_PORT))
            host.path("/etc/systemd/system/multi-user.target.wants/site-web.service").symlink_to("../site-web.service")

    def _start_monitoring(self, folder):
        targets = ", ".join(f"{host.node.ip4}:{WEB_PORT}" for host in self.hosts.values())
        config = re.sub(rf"targets: \[.*:{WEB_PORT}\]", f"targets: [{targets}]", (EXAMPLE / "prometheus.yml").read_text())
        config = config.replace("/etc/prometheus/vipd.rules.yml", str(EXAMPLE / "vipd.rules.yml")).replace("/etc/prometheus", str(folder))
        (folder / "prometheus.yml").write_text(config)
        on_client = ["ip", "netns", "exec", self.network.client]
        quiet = "--log.level=error"
        self._start_program([*on_client, sys.executable, inbox.__file__, "127.0.0.1", PAGER_PORT, UNUSED_SMTP_PORT], folder / "pages")
        self._start_program([*on_client, "prometheus-alertmanager", f"--config.file={EXAMPLE}/alertmanager.yml", quiet,
                             f"--storage.path={folder}/alerts", "--cluster.listen-address="], folder / "alertmanager.log")  # fmt: skip
        self._start_program([*on_client, "prometheus", f"--config.file={folder}/prometheus.yml", quiet,
                             f"--storage.tsdb.path={folder}/series"], folder / "prometheus.log")  # fmt: skip

    def _sample(self, ended):
        while not ended.wait(SAMPLE_S):
            for pager in self.pagers:
                pager.read_new_messages(self.clock.now)
            if not any(self.hosts[name].process is not None for name in self.state.reachable):
                self.mute_times.append(self.clock.now)

    def _fetch_json(self, *words):
        done = run("ip", "netns", "exec", self.network.client, "curl", "-sf", "-m", "10", *words, check=False)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def query(self, expression):
        """Returns the values of a PromQL expression, or None while Prometheus does not answer."""
        reply = self._fetch_json("http://127.0.0.1:9090/api/v1/query", "--data-urlencode", f"query={expression}")
        return reply and [float(series["value"][1]) for series in reply["data"]["result"]]

    def list_firing_alerts(self):
        """Returns the labels of the alerts that Alertmanager has from vipd, and of the pages that it has from Prometheus."""
        labels = [alert["labels"] for alert in self._fetch_json("http://127.0.0.1:9093/api/v2/alerts")]
        return [each for each in labels if each["severity"] in ("page", "critical", "warning") and each["alertname"] not in RECORDS]


class PagingReferee(Referee):
    """Adds the rule `paging`. It is judged when everything is mended, before the daemons are stopped."""

    def _check_stopped_hosts(self):
        self._check_nothing_fires()
        for pager in self.site.pagers:
            for vip in self.site.plan.all_vips:
                self._check_outages_are_paged(pager, vip)
            self._check_pages_have_reasons(pager)
            pages = (f"{page['labels']['alertname']} {page['labels'].get('vip', '')} at {page['start']:.0f} s" for page in pager.pages)
            print(f"  pages of {pager.name}: {', '.join(pages) or 'none'}")
        super()._check_stopped_hosts()

    def _check_outages_are_paged(self, pager, vip):
        for first, last in self.site.clients[vip].outages:
            start = max([first, *(at for at in self.site.mute_times if at < last)])
            if last - start <= OUTAGE_S:
                continue
            print(f"  {vip} was down from {start:.0f} s to {last:.0f} s")
            if not self.clock.wait(lambda at=start: pager.has_paged(vip, at, at + PAGE_S), start + PAGE_S - self.clock.now):
                self._report("paging", vip, f"{pager.name} got no page for the outage of {vip} from {start:.0f} s to {last:.0f} s")

    def _check_pages_have_reasons(self, pager):
        has_lost_quorum = self.site.query("min_over_time(max(vipd_quorum)[1h:1s]) == 0")
        for page in pager.pages:
            labels = page["labels"]
            vips = [vip for vip in self.site.plan.all_vips if labels.get("vip") in (None, str(vip))]
            outages = [outage for vip in vips for outage in self.site.clients[vip].outages]
            was_down = any(first <= page["start"] <= last + PAGE_S for first, last in outages if last > self.site.mute_times[0])
            if not was_down and not has_lost_quorum:
                self._report("paging", None, f"{pager.name} got the page {labels} at {page['start']:.0f} s, but the client was served")

    def _check_nothing_fires(self):
        def list_open():
            status = self.site.console.read_status()
            causes = {problem["cause"] for problem in status.get("problems", [])}
            if "gateway_failure" in status.get("pair", {}):  # No repair makes a redundant gateway fit to be the arbiter.
                causes.add("no-arbiter")
            alerts = [labels for labels in self.site.list_firing_alerts() if labels.get("cause") not in causes]
            return [*alerts, *(group for pager in self.site.pagers for group in pager.open_groups)]

        if not self.clock.wait(lambda: not list_open(), RESOLUTION_S):
            self._report("paging", None, f"everything is mended, but this still fires: {list_open()}")
