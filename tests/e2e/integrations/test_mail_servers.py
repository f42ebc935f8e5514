"""Tests a cluster's real notifications against Debian's mail servers and Prometheus' Alertmanager."""

import json
import shutil

import pytest

from cluster import CALM, Cluster, wait_until
from mail_servers import run_mail_server
from wall_clock import WallClock
from witness import spawn

CLIENT = "10.77.0.250"


@pytest.mark.in_ci("postfix")
@pytest.mark.parametrize("kind", ["exim4", "postfix"])
def test_real_mail_servers_accept_notifications(kind, tmp_path):
    """The mail has a non-ASCII subject, and twenty long names that would make a line of 1,100 bytes. The
    sender's host name has no domain, so the domain must be looked up with the resolver."""
    with Cluster(1, profile=CALM) as cluster, run_mail_server(kind, cluster.client, cluster.folder / "server") as mails:
        node = cluster["a"]
        hosts = tmp_path / "hosts"
        hosts.write_text(f"127.0.0.1 localhost\n{node.ip4} vip1.example.com vip1\n")
        node.extra["notify"] = f'{{relay: "smtp://{CLIENT}"}}'
        node.start(before=["unshare", "--uts", "--mount", "sh", "-c", f'hostname vip1; mount --bind {hosts} /etc/hosts; exec "$@"', "sh"])
        cluster.wait_formed()
        node.vipctl("notify", "add", "ops", "--mail", "ops@mail.example.com", "--severity", "info")
        assert node.vipctl("notify", "test", "ops")["sent"] == 1
        names = [f"the-service-of-a-customer-with-a-long-name-number-{number}" for number in range(20)]
        document = tmp_path / "Würfel-für-Köln.yaml"
        document.write_text("vips:\n" + "".join(f"  {name}: {{address: {cluster.vip4(i)}}}\n" for i, name in enumerate(names)))
        node.vipctl("apply", "-f", document, "--wait")
        told = wait_until(lambda: [mail for mail in mails() if "Würfel-für-Köln" in mail["Subject"]], "it is delivered",
                          every=0.2)[0]
        text = "".join(told.get_content().split())
        assert all(name in text for name in names), told
        assert told["From"].addresses[0].addr_spec == "vipd@vip1.example.com" and not told.defects
        assert "vip1.example.com" in told["Received"], told["Received"]
        assert node.vipctl("notify", "show", "ops")["lost"] == 0


@pytest.mark.release
@pytest.mark.skipif(not shutil.which("prometheus-alertmanager"), reason="no Alertmanager here: tests/install monitoring")
def test_alertmanager_resolves_alerts_despite_clock_skew():
    """Alertmanager's clock lags behind the nodes' clocks. If the end time of a resolved alert lay in
    Alertmanager's future, Alertmanager would ignore it, and the alert would keep firing for a day."""
    with Cluster(3, profile=CALM) as cluster:
        clock = WallClock(cluster.folder, ahead_s=30)
        for node in cluster:
            node.start(clock.before)
        cluster.wait_formed()
        config = cluster.folder / "alertmanager.yml"
        config.write_text("route: {receiver: nobody}\nreceivers: [{name: nobody}]\n")
        words = ["prometheus-alertmanager", f"--config.file={config}", f"--storage.path={cluster.folder}/alerts"]
        words.append("--cluster.listen-address=")
        with open(cluster.folder / "alertmanager.log", "wb") as log:
            server = spawn(["ip", "netns", "exec", cluster.client, *words], stdout=log, stderr=log)

        def list_firing_alerts():
            asked = cluster["a"].exec("curl", "-s", f"http://{CLIENT}:9093/api/v2/alerts", check=False)
            return {alert["labels"]["alertname"] for alert in json.loads(asked.stdout)} if asked.returncode == 0 else None

        try:
            wait_until(lambda: list_firing_alerts() == set(), "Alertmanager answers", every=0.2)
            a, c = cluster["a"], cluster["c"]
            a.vipctl("notify", "add", "alerts", "--webhook", f"http://{CLIENT}:9093")
            a.vipctl("vip", "add", cluster.vip4(0), "--nodes", "c", "--wait")
            c.kill()
            wait_until(lambda: list_firing_alerts() >= {"VipdNodeDown", "VipdVipDown"}, "both alerts are there", every=0.2)
            c.start(clock.before)
            wait_until(lambda: not list_firing_alerts() & {"VipdNodeDown", "VipdVipDown"}, "both have ended", every=0.2)
        finally:
            server.kill()
            server.wait()
