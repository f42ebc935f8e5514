"""Tests individual fault messages that could easily be false or name the wrong cause.
test_operators_day.py tests the troubleshooting of each fault as a whole."""

import re

import pytest
from cluster import CALM, Cluster, wait_until


@pytest.fixture
def cluster():
    with Cluster(3, profile=CALM) as made:
        made.start().wait_formed()
        for number, name in enumerate(("web", "db")):
            made["a"].vipctl("vip", "add", made.vip4(number), "--name", name, "--wait")
        yield made


def run_vipctl_unwrapped(node, *command):
    return " ".join(node.vipctl_raw(*command).stdout.split())


def wait_problem_effects(node):
    """Waits until the status says that the cluster would not survive the loss of some node. Returns the
    "effect" string of each reported problem, keyed by the problem's node."""
    status = wait_until(lambda: (now := node.vipctl("status"))["survives"] is False and now, "a loss is not survived")
    return {problem.get("node"): problem.get("effect") for problem in status["problems"]}


def test_history_lists_only_attributes_that_really_changed(cluster):
    a = cluster["a"]
    a.vipctl("vip", "set", "db", "--nodes", "a,b", "--prefer", "a")
    a.vipctl("vip", "set", "db", "--nodes", "a,b,c", "--prefer", "a", "--name", "db")
    a.vipctl("vip", "move", "db", "--to", "a", "--wait")
    a.vipctl("vip", "set", "db", "--unpin")
    rows = [row for row in a.rows("history", "--vip", "db") if row["kind"] == "vip-set"]
    assert [row["changed"] for row in rows] == [["nodes", "prefer"], ["nodes"], ["pinned"], ["pinned"]]
    assert [row.get("pinned") for row in rows] == [None, None, "a", ""]
    assert re.search(r"nodes, prefer .* pinned to a .* unpinned", run_vipctl_unwrapped(a, "history", "--vip", "db"))


def test_drain_is_blamed_only_for_risks_that_undraining_would_remove(cluster):
    a = cluster["a"]
    for name in ("web", "db"):
        a.vipctl("vip", "set", name, "--nodes", "c", "--wait")
    a.vipctl("drain", "a", "--wait")
    assert wait_problem_effects(a) == {"a": None}
    assert "if c fails, no node can hold web, db" in run_vipctl_unwrapped(a, "status")
    a.vipctl("drain", "b", "--wait")
    a.vipctl("vip", "set", "web", "--nodes", "b,c")
    effect = "until the node is undrained, a failure of c would cause an outage: no other node can hold web"
    assert wait_problem_effects(a) == {"a": None, "b": effect}


def test_check_show_includes_the_output_from_other_nodes(cluster):
    cluster["a"].vipctl("check", "add", "shop", "--tcp", "127.0.0.1:9", "--every", "200ms")
    assert "no node runs it" in run_vipctl_unwrapped(cluster["a"], "check", "show", "shop")
    cluster["a"].vipctl("vip", "set", "web", "--require", "shop", "--force")
    wait_until(lambda: "b fails: connection refused" in run_vipctl_unwrapped(cluster["a"], "check", "show", "shop"),
               "it has b's output")


def test_aborted_maintenance_reports_the_failed_node(cluster):
    a = cluster["a"]
    assert a.vipctl_raw("maintenance", "run", "--yes", "--nodes", "b", "--", "false").returncode != 0
    assert "the maintenance is stopped at node b: the command exited with status 1" in run_vipctl_unwrapped(a, "status")
    a.vipctl("maintenance", "abort")
    assert re.search(r"0 of 1 nodes .* b failed", run_vipctl_unwrapped(a, "maintenance", "status"))


def test_no_stale_state_is_shown_for_an_unreachable_node(cluster):
    a, c = cluster["a"], cluster["c"]
    c.link("down")
    wait_until(lambda: a.vipctl("node", "show", "c")["membership"] == "cleared", "c is down, and its promises have ended")
    assert "eth0 (state unknown)" in run_vipctl_unwrapped(a, "node", "show", "c")
    assert "c is down and cannot hold VIPs: no heartbeats" in run_vipctl_unwrapped(a, "explain", "node", "c")
    wait_until(lambda: not c.vipctl("status")["node_quorum"], "c knows that it is alone")
    assert "eth0 down" in run_vipctl_unwrapped(c, "node", "show", "c")
    assert run_vipctl_unwrapped(c, "doctor").count("interface eth0") == 1
    added_ms = max(row["since_ms"] for row in c.rows("vip", "list"))
    assert all(row["since_ms"] > added_ms for row in c.rows("node", "list") if row["status"] == "unknown")
