"""Tests that a VIP which is held, but whose application is dead, is reported as an outage."""

import json

import pytest

from cluster import CALM, Cluster, wait_until
from receivers import WEB, run_inbox

# Each fault has the commands that cause it, and the one that ends it. No server listens on port 81, and the nodes have no systemd.
FAULTS = {
    "check": (["check add app --tcp 127.0.0.1:81 --every 200ms --time 200ms", "vip set web --require app"], "vip set web --require none"),
    "unit": (["vip set web --unit app --force"], "vip set web --unit none"),
    "backends": (["service add site --allow all --vip web --port 81 --to 10.77.0.250 --every 200ms --time 200ms"], "service del site"),
}


@pytest.mark.in_ci("check")
@pytest.mark.parametrize("fault", FAULTS)
def test_dead_application_pages_and_counts_as_an_outage(fault):
    causes, remedy = FAULTS[fault]
    with Cluster(3, profile=CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        node = cluster["a"]

        def wait_for_alert(status):
            def has_arrived():
                alerts = [alert for row in received("http") for alert in json.loads(row["body"])["alerts"]]
                return any((one["labels"]["alertname"], one["status"]) == ("VipdVipNotServing", status) for one in alerts)

            wait_until(has_arrived, f"the alert is {status}")

        cluster.add_vip(cluster.vip4(0), "--name", "web", "--nodes", "a")
        cluster.add_vip(cluster.vip4(1), "--name", "mail", "--nodes", "a")
        node.vipctl("notify", "add", "pager", "--webhook", WEB, "--severity", "critical", "--vip", "web")
        for command in causes:
            node.vipctl(*command.split())

        wait_for_alert("firing")
        rows = {row["name"]: (row["state"], row["serving"]) for row in node.rows("vip", "list")}
        assert rows == {"web": ("held", False), "mail": ("held", True)}
        assert "NOT-SERVING" in node.vipctl_raw("vip", "list").stdout
        assert node.vipctl("status")["problems"][0]["cause"] == "vip-not-serving"
        metrics = node.vipctl_raw("metrics").stdout
        assert all(line in metrics for line in ('vip_serving{vip="web"} 0', 'vip_outage{vip="web"} 1', 'vip_outage{vip="mail"} 0'))

        node.vipctl("leader", "transfer", "c" if cluster.leader().name == "b" else "b", "--wait")
        node.vipctl(*remedy.split())
        wait_for_alert("resolved")
        assert node.vipctl("vip", "show", "web")["serving"]
        begin, outage = [row for row in node.rows("history", "--vip", "web") if row.get("cause") == "not-serving"]
        assert (begin["kind"], outage["kind"]) == ("not-serving", "outage")
        assert outage["from"] < begin["at_ms"] < outage["until"]
        assert any("vipd_not_serving_seconds_count 1" in one.vipctl_raw("metrics").stdout for one in cluster)
