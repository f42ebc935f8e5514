"""Tests troubleshooting from an operator's view. For each fault, one command on any running node must state the cause and suggest what
to type. The web page, the metrics and a notification must report it too.

Each row of FAULTS gets a new cluster (harness/shop.py), and harness/fault_reports.py explains the columns. Further wording, and
combinations of faults, belong in tests/unit/api/test_fault_reports.c."""

import time

import pytest

import browser as chromium
from fault_reports import (Fault, Problem, expect_page, expect_problems, expect_reply, expect_reports, list_objects, list_phrases,
                           read_json, read_text)  # fmt: skip
from shop import VIPS, Shop
from waits import eventually

pytestmark = pytest.mark.weight(2)

LARGE = 12  # Among so many nodes, c does not vote.
BOTH_SIZES = (3, LARGE)
C_IS_DOWN = 'vipd_node_up{node="c"} 0'
C_IS_UP = 'vipd_node_up{node="c"} 1'

SILENT = Problem("node-down", "node c is down since", "no heartbeats", "journalctl -u vipd # on c", node="c")
ALONE = Problem("no-quorum", "c has no quorum since", "voters, and needs", "the VIPs may be up there", "firewalls must allow TCP and UDP")
ISOLATED = Problem("link-isolated", "node c is unreachable on eth0 since", "it gets no VIPs on that interface", node="c")
UNREACHABLE = Problem("vip-unreachable", "VIPs of c are held, but unreachable", "vipctl explain vip other1", node="c")
FAILS_ON_C = Problem("check-failing", "check shop fails on c since", "connection refused", "VIP web", "vipctl check show shop", node="c")
CANNOT_RECEIVE = Problem("node-cannot-receive", "node c can send heartbeats, but receives no replies", node="c")


def has_only_unknown_checks(explanation):
    return [(row["cause"], row["ok"]) for row in explanation["checks"] if "shop" in row["text"]] == [("check-unknown", False)]


def has_web_reachable_on_another_node(vips):
    return any(row.get("name") == "web" and row["owner"] != "c" and row["reached"] for row in list_objects(vips))


def names_eth0_once(doctor):
    return sum("interface eth0" in row["text"] for row in doctor["rows"]) == 1


def dates_unknown_nodes_by_their_loss(status):
    """A node that is cut off must show when it lost the others, and not when they joined. A lease lasts longer than a second."""
    joined_ms = next(row["since_ms"] for row in status["nodes"] if row["name"] == "c")
    return [row["since_ms"] > joined_ms + 1000 for row in status["nodes"] if row["status"] == "unknown"] == [True, True]


def blames_udp_and_advises_no_recovery(doctor):
    causes = [row["cause"] for row in doctor["rows"]]
    quorum = str([row for row in doctor["rows"] if row["cause"] == "no-quorum"])
    return causes.count("udp-blocked") == 2 and "a and b are running" in quorum and "--recover" not in quorum


FAULTS = {
    "dead node": Fault(
        "vipctl vip set other1 --nodes c --wait; kill c", "start c; vipctl vip set other1 --nodes all", sizes=BOTH_SIZES,
        others=[SILENT, Problem("vip-unheld", "VIP other1 is not held by any node", vip="other1")],
        replies={"a: vip list": [{"name": "web", "state": "held", "cause": "node-failed"}, {"name": "other1", "cause": "owner-fenced"}],
                 "a: status": [lambda status: [(row["name"], row["cause"]) for row in status["unheld"]] == [("other1", "owner-fenced")]],
                 "a: node list": [{"name": "c", "cause": "heartbeat-timeout"}],
                 "a: explain vip other1": [{"node": "a", "cause": "not-in-nodes"}],
                 "a: history": [{"kind": "fence", "subject": "c", "cause": "heartbeat-timeout"},
                                {"kind": "move", "subject": "web", "cause": "node-failed"}]},
        metrics=[C_IS_DOWN, 'vipd_vips{state="unheld"} 1'], notification="critical firing [prod] DOWN: 1 VIP is not held by any node"),
    "firewall between the nodes": Fault(
        "partition c", "heal", sizes=BOTH_SIZES,
        others=[SILENT], own=[ALONE],
        replies={"a: explain node c": [has_only_unknown_checks]},
        metrics=[C_IS_DOWN], notification="node c failed"),
    "firewall drops UDP in both directions": Fault(
        "drop_udp c input output", "allow_udp c; start c",
        others=[Problem("udp-blocked", "node c is down since", "connected by TCP", "allow UDP", node="c")],
        own=[Problem("udp-blocked", "connected by TCP", "allow UDP", node="c")],
        metrics=[C_IS_DOWN], notification="node c failed",
        then=Fault("kill c", "", others=[SILENT])),
    "firewall drops incoming UDP": Fault(
        "drop_udp c input", "allow_udp c",
        others=[CANNOT_RECEIVE], own=[CANNOT_RECEIVE],
        replies={"c: doctor": [blames_udp_and_advises_no_recovery]},
        metrics=[C_IS_DOWN, "vipd_survives 0"], notification="node c failed"),
    "interface for VIPs down": Fault(
        "run c ip link set eth0 down", "run c ip link set eth0 up", sizes=BOTH_SIZES,
        others=[Problem("interface-unusable", "node c: interface eth0 is down", node="c"),
                Problem("node-links-down", "node c cannot hold VIPs", node="c")],
        own=[Problem("interface-unusable", "interface eth0 is down")],
        replies={"a: explain node c": [{"can_hold": False, "cause": "interface-down"}]},
        metrics=[C_IS_UP], notification="an interface of c failed"),
    "interface of the cluster down": Fault(
        "run c ip link set eth1 down", "run c ip link set eth1 up", sizes=BOTH_SIZES,
        others=[SILENT],
        own=[Problem("cluster-link-down", "interface eth1 of c is down", "ip link set eth1 up", command="ip link set eth1 up"), ALONE],
        metrics=[C_IS_DOWN], notification="node c failed"),
    "only cable pulled, then its interface disabled": Fault(
        "unplug c", "run c ip link set eth0 up; plug c", separate=False,
        others=[SILENT], own=[Problem("cluster-link-down", "it has no carrier", command="ip link show eth0")],
        replies={"a: node show c": ["eth0 (state unknown)"],
                 "a: explain node c": ["c is down and cannot hold VIPs: no heartbeats"]},
        metrics=[C_IS_DOWN], notification="node c failed",
        then=Fault("run c ip link set eth0 down", "",
                   others=[SILENT], own=[Problem("cluster-link-down", "interface eth0 of c is down", command="ip link set eth0 up")],
                   replies={"c: node show c": ["eth0 down"], "c: doctor": [names_eth0_once],
                            "c: status": [{"node_quorum": False}, dates_unknown_nodes_by_their_loss]})),
    "network for VIPs dead, link up": Fault(
        "vipctl vip set other1 --nodes c --wait; vipctl vip add fd77::1:1/64 --name six --nodes c --wait; port c off", "port c on",
        sizes=BOTH_SIZES, others=[ISOLATED, UNREACHABLE], own=[ISOLATED, UNREACHABLE],
        replies={"a: explain node c": [{"cause": "dead-link", "ok": False}],
                 "a: vip list": [{"name": "other1", "state": "held", "reached": False}, {"name": "six", "state": "held", "reached": False},
                                 has_web_reachable_on_another_node]},
        metrics=[C_IS_UP, 'vipd_vip_reached{vip="other1"} 0'], notification="VIP other1 is unreachable, although c holds it"),
    "check fails on one node": Fault(
        "fail_check c", "pass_check", sizes=BOTH_SIZES,
        others=[FAILS_ON_C], own=[FAILS_ON_C],
        replies={"a: explain vip web": [{"node": "c", "cause": "check-fails"}], "c: metrics": ['vipd_check_up{check="shop"} 0']},
        metrics=['vipd_vip_serving{vip="web"} 1'], notification="check shop fails on c"),
}  # fmt: skip


@pytest.fixture(scope="module")
def chrome():
    """Yields a running browser, or None if no browser is installed."""
    if chromium.describe_missing_browser():
        yield None
    else:
        with chromium.start_browser() as running:
            yield running


def skip_without_browser(chrome):
    if chrome is None:
        pytest.skip(f"the commands say it; the page was not looked at: {chromium.describe_missing_browser()}")


@pytest.mark.in_ci("3-dead node", "3-check fails on one node")
@pytest.mark.parametrize("size, name", [(size, name) for name, fault in FAULTS.items() for size in fault.sizes])
def test_every_reader_reports_the_fault(size, name, chrome, say):
    fault = FAULTS[name]
    with Shop(size, fault.separate) as shop:
        for stage in filter(None, (fault, fault.then)):
            shop.play(stage.story)
            say(expect_reports(shop, chrome, stage))
        shop.play(fault.mend)
        shop.wait_healthy()
    skip_without_browser(chrome)


def test_a_healthy_cluster_is_healthy_on_every_node():
    with Shop() as shop:
        a = shop.network["a"]
        expect_reply(a, "status", ["Cluster prod: healthy", "Redundancy: OK"])
        assert "log index" not in read_text(a, "status")
        assert "log index" in read_text(a, "status", "-o", "wide")
        for node in shop.network:
            assert all(row["cause"] for row in read_json(node, "doctor")["rows"])
        expect_reply(a, "metrics", ["vipd_warnings 0", "vipd_survives 1"])


@pytest.mark.release
@pytest.mark.parametrize("size", BOTH_SIZES)
def test_lost_majority_is_recorded_as_an_outage(size, chrome, say):
    """During the outage the remaining node reports that it has no majority. Afterwards every node reports
    when the outage began, how long it lasted and how many VIPs it affected."""
    with Shop(size) as shop:
        cluster = shop.network
        left, lost = cluster["a"], "".join(node.name for node in cluster.nodes[1:])
        before = {row["name"]: row["state_since_ms"] for row in left.rows("vip", "list")}
        first_killed = time.time() * 1000
        shop.kill(lost)
        killed = time.time() * 1000
        problems = [Problem("no-quorum", "a has no quorum since", "it reaches 1 of 3 voters, and needs 2", "all VIPs are down",
                            "vipctl takeover")]  # fmt: skip
        expect_problems(left, problems)
        assert {row["state"] for row in left.rows("vip", "list")} == {"unknown"}
        assert left.vipctl("status")["vips"]["unheld"] == 0
        expect_reply(left, "metrics", ["vipd_quorum 0"])
        expect_page(chrome, left, list_phrases(problems))
        time.sleep(max(0, killed / 1000 + 3 - time.time()))  # The outage lasts at least three seconds.
        shop.start(lost)
        cluster.wait_formed()
        cluster.wait_held(*VIPS)

        def list_outages():
            return [row for row in left.rows("history", "--limit", "1000") if row["kind"] == "outage" and row["cause"] == "no-quorum"]

        # A VIP whose owner starts later than the others gets an event of its own.
        events = eventually(list_outages, lambda rows: sum(row["n_vips"] for row in rows) == len(VIPS), "an outage of every VIP")
        for event in events:
            say(event["text"])
            assert first_killed - 3000 < event["from"] < killed + 5000 and event["until"] - event["from"] > 2000
        assert all(row["state_since_ms"] > before[row["name"]] for row in left.rows("vip", "list"))
        for node in (left, cluster["c"]):
            expect_reply(node, "events --limit 0", ["no quorum for a time"])
        n_outages = sum(row["kind"] == "outage" for row in left.rows("history", "--limit", "1000"))
        expect_page(chrome, left, ["no quorum for a time", f"Outages, last day {n_outages}"])
        assert any(row["kind"] == "outage" for row in left.rows("history", "--vip", "other3"))

        # An outage that is over is a warning. If it was long enough, the remaining node has also reported its own quorum.
        summary = eventually(lambda: [line for line in shop.list_messages() if "no quorum for a time" in line], bool, "the outage is told")
        assert not any(line.startswith("critical firing") and "no quorum for" in line.partition(" {")[0] for line in summary), summary
        shop.wait_healthy()
    skip_without_browser(chrome)
