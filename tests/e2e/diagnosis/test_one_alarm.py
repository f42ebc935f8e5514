"""Tests that the status, the web page, /healthz, the metrics and the notifications agree on whether clients are served.

The sequences of messages for other faults are in tests/unit/api/test_alerts.c."""

import contextlib
import json
import re
import socket
import time

import pytest

import browser as chromium
import control
import kernel
import scenes
from cluster import CALM, VIPCTL, Cluster, wait_until
from fault_reports import expect_page
from pairs import Pair
from receivers import WEB, run_inbox
from stories import SWITCHED_GATEWAY, DaemonStage
from waits import after, eventually, stays

DEAD_CHECK = ("check", "add", "app", "--tcp", "127.0.0.1:81", "--every", "200ms", "--time", "200ms")


def list_messages(received, path):
    return [json.loads(row["body"]) for row in received("http") if row["path"] == path]


def list_states(received, path):
    return [f"{message['severity']} {message['status']}" for message in list_messages(received, path)]


def open_browser():
    return contextlib.nullcontext() if chromium.describe_missing_browser() else chromium.start_browser()


@pytest.mark.weight(2)
def test_a_move_that_does_not_end_is_an_outage_for_every_reader():
    with Cluster(3, CALM) as cluster, open_browser() as chrome:
        hooks = cluster.folder / "hooks.d"
        hooks.mkdir(mode=0o755)
        (hooks / "hang").write_text(f"#!/bin/sh\nwhile test -e {hooks}/hangs; do sleep 0.2; done\n")
        (hooks / "hang").chmod(0o755)
        for member in cluster:
            member.extra["hooks-dir"] = hooks
        node = cluster.start().wait_formed()["a"]
        with run_inbox(cluster) as received, scenes.Web(VIPCTL, node.control) as web:
            cluster.add_vip(cluster.vip4(0), "--name", "web", "--prefer", "a", "--hook", "before-take=hang,timeout=60s")
            node.vipctl("notify", "add", "pager", "--webhook", f"{WEB}/pager", "--severity", "critical")
            (hooks / "hangs").touch()
            node.vipctl("vip", "move", "web", "--to", "b")

            eventually(lambda: list_states(received, "/pager"), ["critical firing"])
            row = node.vipctl("vip", "show", "web")
            assert (row["state"], row["served"], row["outage"]) == ("moving", False, True)
            assert "vip-move-overdue" in [problem["cause"] for problem in node.vipctl("status")["problems"]]
            assert 'vipd_vip_outage{vip="web"} 1' in node.vipctl_raw("metrics").stdout
            eventually(lambda: web.get("/healthz")[0], 503)
            expect_page(chrome, node, ["VIP web is down", "one is ongoing"])

            node.vipctl("vip", "set", "web", "--name", "shop")
            (hooks / "hangs").unlink()
            eventually(lambda: list_states(received, "/pager"), ["critical firing", "critical resolved"])
            page, resolution = list_messages(received, "/pager")
            assert page["groupKey"] == resolution["groupKey"] and page["id"] != resolution["id"]
            assert page["alerts"][0]["labels"]["vip"] == "web"
            assert page["alerts"][0]["fingerprint"] == resolution["alerts"][0]["fingerprint"]
            eventually(lambda: web.get("/healthz")[0], 200)


@pytest.mark.release
def test_a_page_overtakes_the_rate_limit():
    """The rate limit would delay the page by a minute. It must arrive before another receiver's repetition, which takes half of that."""
    with Cluster(1, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        node = cluster["a"]
        cluster.add_vip(cluster.vip4(0), "--name", "web")
        node.vipctl("notify", "add", "pager", "--webhook", f"{WEB}/pager", "--severity", "critical")
        for _ in range(6):
            node.vipctl("notify", "test", "pager")
        node.vipctl(*DEAD_CHECK)
        node.vipctl("vip", "set", "web", "--require", "app")
        wait_until(lambda: node.vipctl("vip", "show", "web")["outage"], "the VIP has an outage")
        node.vipctl("notify", "add", "alerts", "--webhook", f"{WEB}/api/v2/alerts", "--severity", "critical")
        wait_until(lambda: len(list_messages(received, "/api/v2/alerts")) >= 2 or "critical firing" in list_states(received, "/pager"))
        assert "critical firing" in list_states(received, "/pager")


@pytest.mark.release
def test_a_pair_that_loses_its_gateway_warns():
    with Pair("gateway", SWITCHED_GATEWAY, profile=CALM) as pair:
        DaemonStage(pair).gateway("on")
        a, _ = pair.form()
        pair.add_vip(pair.vip4(0))
        with run_inbox(pair) as received:
            a.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")
            DaemonStage(pair).gateway("off")

            def list_warned_causes():
                """The VIP may also be paged as unreachable from other subnets, before or after the warning."""
                labels = [alert["labels"] for message in list_messages(received, "/ops") for alert in message["alerts"]]
                return {each.get("cause") for each in labels if each["severity"] == "warning"}

            eventually(list_warned_causes, lambda causes: "arbiter-unusable" in causes)


def test_without_a_quorum_a_served_vip_is_a_warning_and_a_dead_application_pages():
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        a, b, c = cluster
        works = cluster.folder / "works"
        works.touch()
        a.vipctl("check", "add", "app", "--file", works, "--every", "1s", "--fall", "3")
        cluster.add_vip(cluster.vip4(0), "--name", "web", "--stateless", "yes", "--nodes", "a", "--require", "app")
        a.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")
        cluster["a"].vipctl("leader", "transfer", "a", "--wait")

        def list_quorum_states():
            messages = [message for message in list_messages(received, "/ops") if "quorum-" in message["groupKey"]]
            assert len({message["groupKey"] for message in messages}) <= 1
            return [f"{message['severity']} {message['status']}" for message in messages]

        with scenes.Web(VIPCTL, a.control) as web:
            b.kill()
            c.kill()
            eventually(list_quorum_states, ["warning firing"])
            assert "vipd_served_without_quorum 1" in a.vipctl_raw("metrics").stdout
            eventually(lambda: web.get("/healthz")[0], 200)

            works.unlink()
            eventually(list_quorum_states, ["warning firing", "critical firing"])
            eventually(lambda: web.get("/healthz")[0], 503)

        works.touch()
        a.terminate()  # The next run of the daemon owes the resolution.
        cluster.start().wait_formed()
        eventually(lambda: list_quorum_states()[-1], "critical resolved")


@pytest.mark.release
@pytest.mark.parametrize("owner", ["b", pytest.param("c", marks=pytest.mark.release)])
def test_a_node_that_is_cut_off_from_the_other_nodes_pages_only_when_their_vips_fail(owner):
    """If c is the owner, the test needs a failover within the ten seconds after which c reports."""
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        a, b, c = cluster
        cluster.add_vip(cluster.vip4(0), "--prefer", owner)
        cluster.add_vip(cluster.vip6(0), "--prefer", "a")
        a.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")
        index = a.vipctl("status")["index"]
        wait_until(lambda: control.ask(c.control, "daemon")["index"] >= index, "c has stored the receiver")

        def list_quorum_states():
            messages = [message for message in list_messages(received, "/ops") if "node c has no quorum" in message["title"]]
            return [f"{message['severity']} {message['status']}" for message in messages]

        DaemonStage(cluster).play("partition c")
        assert eventually(list_quorum_states, bool) == ["warning firing"]
        a.kill()
        b.kill()
        eventually(list_quorum_states, ["warning firing", "critical firing"])


@pytest.mark.release
def test_a_node_that_loses_its_log_to_a_takeover_resolves_its_pages():
    with Pair("none", profile=CALM) as pair:
        a, b = pair.form()
        stage = DaemonStage(pair)
        pair.add_vip(pair.vip4(0), "--name", "web")
        with run_inbox(pair) as received:
            a.vipctl("notify", "add", "pager", "--webhook", f"{WEB}/pager", "--severity", "critical")
            a.terminate()
            b.vipctl(*DEAD_CHECK)
            b.vipctl("vip", "set", "web", "--require", "app")
            page = eventually(lambda: list_messages(received, "/pager"))[0]
            assert page["alerts"][0]["labels"]["alertname"] == "VipdVipNotServing"

            stage.play("cut_power b")
            a.start()
            wait_until(lambda: a.vipctl_raw("takeover", "b").returncode == 0, "a takes over", every=0.5)
            wait_until(lambda: a.has(pair.vip4(0)), "a serves, so that its takeover wins against the changes of b")
            stage.play("boot b")

            def list_resolved_alerts():
                if not b.running:  # It has yielded, and systemd would start it again.
                    b.start()
                messages = [message for message in list_messages(received, "/pager") if message["groupKey"] == page["groupKey"]]
                return [alert["fingerprint"] for message in messages for alert in message["alerts"] if alert["status"] == "resolved"]

            eventually(list_resolved_alerts, lambda fingerprints: page["alerts"][0]["fingerprint"] in fingerprints)


@pytest.mark.release
def test_a_vip_that_is_served_without_a_quorum_has_no_outage_in_the_history():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0), "--name", "web", "--stateless", "yes", "--nodes", "a")
        cluster.add_vip(cluster.vip4(1), "--name", "db", "--nodes", "a")
        a.vipctl("leader", "transfer", "a", "--wait")
        b.terminate()
        a.vipctl("vip", "add", cluster.vip4(2), "--disabled")  # Node b lacks this change, so a is the next leader.
        c.kill()
        wait_until(lambda: a.vipctl("vip", "show", "web").get("without_quorum"), "a serves web without a quorum")
        wait_until(lambda: not a.has(cluster.vip4(1)), "db is down")
        wait_until(lambda: time.time() * 1000 > a.vipctl("vip", "show", "db")["state_since_ms"] + 1500, "that is long enough for a record")
        b.start()
        eventually(lambda: [(row["subject"], row["vips"]) for row in a.rows("history") if row["kind"] == "outage"], [("db", ["db"])])


@pytest.mark.release
def test_the_page_about_a_lost_quorum_names_the_vips_that_are_down():
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        a, b, c = cluster
        cluster.add_vip(cluster.vip4(0), "--name", "web", "--stateless", "yes", "--nodes", "a")
        cluster.add_vip(cluster.vip4(1), "--name", "db", "--nodes", "a")
        with kernel.inside(a.netns, lambda: socket.create_server(("127.0.0.1", 81), backlog=socket.SOMAXCONN)):
            a.vipctl("check", "add", "app", "--tcp", "127.0.0.1:81")
            a.vipctl("vip", "set", "web", "--require", "app")
            a.vipctl("notify", "add", "pager", "--webhook", f"{WEB}/pager", "--severity", "critical")
            index = a.vipctl("status")["index"]
            wait_until(lambda: control.ask(a.control, "daemon")["index"] >= index, "a has stored the receiver")

            def list_pages():
                messages = [message for message in list_messages(received, "/pager") if "-quorum-" in message["groupKey"]]
                return [(message["groupKey"], message["alerts"][0]["annotations"]["vips"]) for message in messages]

            b.kill()
            c.kill()
            [(key, vips)] = eventually(list_pages)
            assert vips == "db"
        eventually(list_pages, [(key, "db"), (key, "web, db")])


@pytest.mark.release
def test_a_node_that_learns_of_its_removal_resolves_its_page():
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        a, _, c = cluster
        stage = DaemonStage(cluster)
        cluster.add_vip(cluster.vip4(0), "--nodes", "c")
        a.vipctl("notify", "add", "pager", "--webhook", f"{WEB}/pager", "--severity", "critical")
        index = a.vipctl("status")["index"]
        wait_until(lambda: control.ask(c.control, "daemon")["index"] >= index, "c has stored the receiver")

        def list_quorum_states():
            return [message["status"] for message in list_messages(received, "/pager") if "-quorum-" in message["groupKey"]]

        stage.play("partition c")
        eventually(list_quorum_states, ["firing"])
        cluster.wait_fenced(c, a)
        a.vipctl("vip", "set", cluster.vip4(0), "--nodes", "a")
        a.vipctl("node", "remove", "c", "--force")
        cluster.heal()
        eventually(list_quorum_states, ["firing", "resolved"])


@pytest.mark.release
def test_the_leader_resolves_the_page_of_a_node_that_has_died_since():
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        a, b, c = cluster
        cluster.add_vip(cluster.vip4(0))
        a.vipctl("notify", "add", "alerts", "--webhook", f"{WEB}/api/v2/alerts")
        index = a.vipctl("status")["index"]
        wait_until(lambda: all(control.ask(node.control, "daemon")["index"] >= index for node in cluster), "all have stored the receiver")

        def list_states_of_page():
            page = {"alertname": "VipdNoQuorum", "node": "a", "severity": "critical"}
            alerts = [alert for message in list_messages(received, "/api/v2/alerts") for alert in message]
            return [alert["status"] for alert in alerts if page.items() <= alert["labels"].items()]

        b.kill()
        c.kill()
        eventually(list_states_of_page, ["firing"])
        a.kill()
        b.start()
        c.start()
        eventually(lambda: list_states_of_page()[-1], "resolved")


@pytest.mark.release
def test_the_first_message_to_a_new_receiver_has_the_outages_that_last():
    with Cluster(1, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        node = cluster["a"]
        cluster.add_vip(cluster.vip4(0), "--name", "web")
        node.vipctl("notify", "add", "earlier", "--webhook", f"{WEB}/earlier", "--severity", "critical")
        node.vipctl(*DEAD_CHECK)
        node.vipctl("vip", "set", "web", "--require", "app")
        eventually(lambda: list_states(received, "/earlier"), ["critical firing"])
        node.vipctl("notify", "add", "later", "--webhook", f"{WEB}/later", "--severity", "critical")
        node.vipctl("notify", "test", "later")
        assert eventually(lambda: list_states(received, "/later"))[0] == "critical firing"


def test_a_stall_that_the_lease_tolerates_is_no_warning():
    with Cluster(1, CALM) as cluster:
        cluster["a"].extra["log"] = "info"
        node = cluster.start().wait_formed()["a"]

        def stall_and_read_log():
            node.stop()
            stays(node.state, "T", until=after(0.4))
            node.cont()
            return node.log_text()

        log = eventually(stall_and_read_log, lambda text: "info brief-stall:" in text)
        assert [late for late in map(int, re.findall(r"warn timing:.*late_ms=(\d+)", log)) if late < 2000] == []
