"""Tests that a paused VIP stays and pages nobody, and that its pause ends by itself whatever the nodes and clocks do."""

import json
import time

import pytest

from cluster import CALM, Cluster
from receivers import WEB, run_inbox
from service_probes import read_metric
from test_stale_primary import ask_servers, give_role, run_site, wait_for_servers
from test_wrong_changes import run_clients
from waits import after, eventually, stays, wait_listening
from wall_clock import DAY_S, WallClock
from witness import spawn

pytestmark = pytest.mark.release


def list_kinds(node):
    return [row["kind"] for row in node.rows("history")]


def test_paused_database_restarts_without_a_page_and_still_follows_a_promotion():
    with run_site() as cluster, run_inbox(cluster) as list_messages:
        c = cluster["c"]
        c.vipctl("notify", "add", "ops", "--webhook", WEB, "--severity", "warning")
        c.vipctl("vip", "pause", "db", "pool", "--wait")
        moved = cluster.vip("db")["moved"]
        give_role(cluster, "")
        eventually(lambda: cluster.vip("db")["serving"], False)
        stays(lambda: c.vipctl("status"), lambda status: status["outages"] == 0 and status["problems"] == [], until=after(12))
        assert ask_servers(cluster)[0] == "a"
        assert read_metric(c, 'vipd_vip_paused{vip="db"}') == 1 and "db (30m left)" in c.vipctl_raw("status").stdout

        give_role(cluster, "a")
        c.vipctl("vip", "resume", "db", "pool")
        stays(lambda: (cluster.vip("db")["moved"], c.vipctl("status")["outages"]), (moved, 0), until=after(4))
        assert list_messages("http") == [] and not {"outage", "not-serving"} & set(list_kinds(c))

        c.vipctl("vip", "pause", "db", "--for", "8s")
        give_role(cluster, "b")
        wait_for_servers(cluster, ("b", "b"))
        assert "paused_until_ms" in cluster.vip("db")
        give_role(cluster, "")
        eventually(lambda: cluster.vip("db")["owner"], None)
        assert "paused_until_ms" not in cluster.vip("db")
        eventually(lambda: "db" in json.dumps(list_messages("http")))


@pytest.mark.limit(300)
def test_stopped_port_of_a_paused_vip_moves_it_only_after_the_pause():
    def start_server(node):
        server = spawn(["ip", "netns", "exec", node.netns, "busybox", "httpd", "-f", "-p", "8081"], first=True)
        wait_listening(node.netns, ":8081")
        return server

    def list_working_nodes():
        return {row["node"] for row in a.vipctl("vip", "show", "web")["readiness"] if row["state"] == "works"}

    with Cluster(3, profile=CALM) as cluster, run_inbox(cluster) as list_messages:
        servers = {node.name: start_server(node) for node in cluster}
        a = cluster.start().wait_formed()["a"]
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--stateless", "yes", "--prefer", "a=100", "--wait")
        a.vipctl("notify", "add", "ops", "--webhook", WEB, "--severity", "warning")
        with run_clients(cluster, [("10.77.1.1", 8081)]):
            eventually(list_working_nodes, {"a", "b", "c"})
            moved = cluster.vip("web")["moved"]
            a.vipctl("vip", "pause", "web")
            servers["a"].kill()
            stays(lambda: cluster.vip("web")["moved"], moved, until=after(9))
            restarted = start_server(a)
            a.vipctl("vip", "resume", "web")
            stays(lambda: cluster.vip("web")["moved"], moved, until=after(5))
            assert list_messages("http") == [] and not {"outage", "not-serving"} & set(list_kinds(a))

            a.vipctl("vip", "pause", "web", "--for", "5s")
            restarted.kill()
            eventually(lambda: cluster.vip("web")["owner"], lambda owner: owner != "a")
            assert "paused_until_ms" not in cluster.vip("web")


def test_pause_outlasts_leaders_restarts_and_jumps_of_the_wall_clock():
    def get_left_s():
        return cluster.vip("web").get("pause_left_ms", 0) / 1000

    with Cluster(3, profile=CALM) as cluster:
        clock = WallClock(cluster.folder)
        for node in cluster:
            node.start(before=clock.before)
        cluster.wait_formed()
        cluster["a"].vipctl("vip", "add", cluster.vip4(0), "--name", "web", "--wait")
        end = time.monotonic() + 40
        cluster["a"].vipctl("vip", "pause", "web", "--for", "40s")
        until_ms = cluster.vip("web")["paused_until_ms"]
        assert until_ms / 1000 == pytest.approx(time.time() + 40, abs=2)

        leader = cluster.leader()
        leader.kill()
        eventually(lambda: cluster.leader() is not leader)
        stays(lambda: get_left_s() - (end - time.monotonic()), lambda error: abs(error) < 2, until=after(6))
        assert cluster.vip("web")["paused_until_ms"] == until_ms

        clock.set(2 * DAY_S)
        eventually(lambda: cluster.vip("web")["paused_until_ms"] / 1000, pytest.approx(until_ms / 1000 + 2 * DAY_S, abs=2))
        left_s = get_left_s()
        for node in cluster:
            if node is not leader:
                node.kill()
        clock.set(-400 * DAY_S)
        for node in cluster:
            node.start(before=clock.before)
        cluster.wait_formed()
        assert 0 < get_left_s() <= left_s + 5
        eventually(get_left_s, 0)
        eventually(lambda: [kind for kind in list_kinds(cluster["a"]) if kind in ("vip-pause", "vip-resume")], ["vip-pause", "vip-resume"])
