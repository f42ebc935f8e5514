"""Judges who is paged in a story, by what the client has got. The times are those of sites.client.Clock.

Pages take two ways: from vipd to a webhook, and from Prometheus through Alertmanager to a webhook. Prometheus and Alertmanager use the
files of cluster-examples/monitoring, and scrape `vipctl web` over the site's network."""

import datetime
import json
import re
import shutil
import sys
import threading
import time

import inbox
from cluster import BIN, TOP, run, wait_until
from pairs import GATEWAY
from sites.pages import ALL_VIPS, TOLERANCE_S, Length, Outage, Page, find_unrecorded_outages, join_parts, judge_length, judge_pages
from sites.rules import Referee
from sites.site import Site
from sites.violations import UNKNOWABLE

EXAMPLE = TOP / "cluster-examples" / "monitoring"
LATE_PAGE_S = 15  # A scrape, an evaluation and Alertmanager's interval take this long together.
RESOLUTION_S = 150  # After many messages, vipd gathers for a minute, and an announcement may come first.
SAMPLE_S = 0.2
WEB_PORT, PAGER_PORT, UNUSED_SMTP_PORT = 7480, 5001, 5002
RECORDS = {"VipdMoved", "VipdOutage", "VipdEvent", "VipdTest", "VipdSplitBrain", "VipdChangesSaved"}  # They expire, and have no end.
OUTAGE_ALERTS = {"VipdVipDown", "VipdVipNotServing", "VipdVipUnreached"}  # Their resolutions state a length.
WEB_UNIT = """[Service]
ExecStart=/opt/vipd/bin/vipctl web --listen {address}:{port} --certificate /etc/site/web.pem --key /etc/site/web.key \\
    --passwords /etc/site/web.users
Restart=always
"""


def parse_time(text):
    return datetime.datetime.fromisoformat(text).timestamp()


def format_time(wall_s):
    return time.strftime("%T", time.gmtime(wall_s))


class Pager:
    """Follows the messages that reach one webhook."""

    def __init__(self, name, file, severity):
        self.name, self.file, self.severity = name, file, severity
        self.n_read = 0
        self.pages = []
        self.open_pages = {}  # The keys are those of the messages' groups.
        self.lengths = set()
        self.transcript = []

    def read_new_messages(self, now):
        lines = self.file.read_text().split("\n")[1:-1]  # The first line is no message, and the last one may be incomplete.
        for line in lines[self.n_read :]:
            self._read_message(json.loads(json.loads(line)["body"]), now)
        self.n_read = len(lines)

    def _read_message(self, message, now):
        alerts = [alert for alert in message["alerts"] if alert["labels"]["severity"] == self.severity]
        names = (f"{alert['labels']['alertname']} {alert['labels'].get('vip', '')} {alert['status']}" for alert in alerts)
        self.transcript.append(f"{now:.0f} s, {message['status']}: {message.get('title', '')} [{', '.join(names)}]")
        for alert in alerts:
            if alert["status"] == "firing":
                self._read_firing_alert(alert, message, now)
            elif "has ended after" in message.get("text", ""):  # The losing side of a takeover states no length.
                self._read_length(alert)
        if message["status"] == "resolved" and message["groupKey"] in self.open_pages:
            self.open_pages.pop(message["groupKey"]).end = now

    def _read_firing_alert(self, alert, message, now):
        name, key = alert["labels"]["alertname"], message["groupKey"]
        if name in RECORDS:
            if name == "VipdSplitBrain":  # No story has one.
                self.pages.append(Page(name, now, now))
            if name == "VipdOutage" and key not in self.open_pages and not any(page.start == now for page in self.pages):
                self.pages.append(Page(name, now, now, {ALL_VIPS: now}))
            return
        if key not in self.open_pages:
            self.open_pages[key] = Page(name, now)
            self.pages.append(self.open_pages[key])
        vips = [alert["labels"].get("vip"), *alert["annotations"].get("vips", "").split(", ")]
        for vip in [ALL_VIPS] if name == "VipdClusterSilent" else filter(None, vips):
            self.open_pages[key].vips.setdefault(vip, now)

    def _read_length(self, alert):
        if alert["labels"]["alertname"] in OUTAGE_ALERTS and "vip" in alert["labels"]:
            self.lengths.add(Length("a resolution", alert["labels"]["vip"], parse_time(alert["startsAt"]), parse_time(alert["endsAt"])))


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
        self.monitored_at, self.wall_monitored_at = self.clock.now, time.time()
        self.mute_times = []  # At these times, no node could have reached the receivers.
        self.room_split_times = []  # At these times, only the client could reach both rooms.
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
            if self.state.are_rooms_split:
                self.room_split_times.append(self.clock.now)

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
        webhook, alertmanager = self.site.pagers
        self._wait_for_late_pages(self._list_outages())
        self._check_nothing_fires()
        outages = self._list_outages()
        recorded = join_parts(self._list_recorded_lengths())
        lengths = [*recorded, *webhook.lengths]
        self._print_timeline(outages, lengths)
        for pager, mute_times in ((webhook, self.site.mute_times), (alertmanager, [])):
            unavoidable = tuple(str(page) for page in pager.pages if self._is_about_split_rooms(page))
            for text in judge_pages(pager.pages, outages, mute_times):
                self._report("paging", None, f"{pager.name} got {text}", *([UNKNOWABLE] if text.startswith(unavoidable) else []))
        for length in lengths:
            if text := judge_length(length, outages):
                self._report("paging", None, text)
        for outage in find_unrecorded_outages(recorded, outages):
            self._report("paging", None, f"the history has no event for {outage}")
        if self.violations:  # The daemons are stopped before the other evidence is printed.
            print(self.site.console.run("vipctl", "history", "--limit", "0").stdout)
        super()._check_stopped_hosts()

    def _is_about_split_rooms(self, page):
        """Each room has then lost the VIPs of the other, although the client reaches both."""
        return page.title == "VipdNoQuorum" and any(abs(at - page.start) < 1 for at in self.site.room_split_times)

    def _list_outages(self):
        clients = {str(vip): self.site.clients[vip] for vip in self.site.plan.all_vips}
        pairs = ((vip, pair) for vip, client in clients.items() for pair in zip(client.outages, client.wall_outages, strict=False))
        return [Outage(vip, *times, *wall_times) for vip, (times, wall_times) in pairs if times[1] > self.site.monitored_at]

    def _list_recorded_lengths(self):
        rows = [row for row in self.site.console.vipctl("history", "--limit", "0") if row["kind"] == "outage"]
        return [
            Length("the history", vip, row["from"] / 1000, row["until"] / 1000, row.get("at_most", False))
            for row in rows
            for vip in row["vips"]
            if row["until"] / 1000 > self.site.wall_monitored_at
        ]

    def _wait_for_late_pages(self, outages):
        """A page may follow the end of its outage, and so may the event in the history."""
        last = max([0, *(outage.last for outage in outages if outage.wall_length_s > TOLERANCE_S)])
        self.clock.wait(lambda: False, last + LATE_PAGE_S - self.clock.now)

    def _print_timeline(self, outages, lengths):
        for outage in outages:
            if outage.wall_length_s > TOLERANCE_S:
                print(f"  the client had {outage}: {outage.wall_length_s:.1f} s from {format_time(outage.wall_first)}")
        for length in lengths:
            print(f"  {length.source} has {length.seconds:.1f} s for {length.vip} from {format_time(length.wall_first)}")
        for pager in self.site.pagers:
            for line in pager.transcript:
                print(f"  {pager.name} at {line}")

    def _check_nothing_fires(self):
        def list_open():
            status = self.site.console.read_status()
            causes = {problem["cause"] for problem in status.get("problems", [])}
            alerts = [labels for labels in self.site.list_firing_alerts() if labels.get("cause") not in causes]
            return [*alerts, *(group for pager in self.site.pagers for group in pager.open_pages)]

        if not self.clock.wait(lambda: not list_open(), RESOLUTION_S):
            self._report("paging", None, f"everything is mended, but this still fires: {list_open()}")
