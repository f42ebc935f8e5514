"""Tests individual fault messages that could easily be false or name the wrong cause.
test_operators_day.py tests the troubleshooting of each fault as a whole."""

import re
import secrets

import pytest

from cluster import FAILED, PORT, Cluster, wait_until
from fault_reports import expect_reply, read_json, read_text
from waits import eventually


@pytest.fixture
def cluster():
    with Cluster(3) as made:
        made.start().wait_formed()
        for number, name in enumerate(("web", "db")):
            made["a"].vipctl("vip", "add", made.vip4(number), "--name", name, "--wait")
        yield made


def test_history_lists_only_attributes_that_really_changed(cluster):
    a = cluster["a"]
    a.vipctl("vip", "set", "db", "--nodes", "a,b", "--prefer", "a")
    a.vipctl("vip", "set", "db", "--nodes", "a,b,c", "--prefer", "a", "--name", "db")
    a.vipctl("vip", "move", "db", "--to", "a", "--wait")
    a.vipctl("vip", "set", "db", "--unpin")
    rows = [row for row in a.rows("history", "--vip", "db") if row["kind"] == "vip-set"]
    assert [row["changed"] for row in rows] == [["nodes", "prefer"], ["nodes"], ["pinned"], ["pinned"]]
    assert [row.get("pinned") for row in rows] == [None, None, "a", ""]
    assert re.search(r"nodes, prefer .* pinned to a .* unpinned", read_text(a, "history", "--vip", "db"))


@pytest.mark.release
def test_status_names_the_vips_that_depend_on_one_node(cluster):
    a = cluster["a"]
    for name in ("web", "db"):
        a.vipctl("vip", "set", name, "--nodes", "c", "--wait")
    a.vipctl("drain", "a", "--wait")
    expect_reply(a, "status", ["if c fails, no node can hold web, db"])


def test_check_show_includes_the_output_from_other_nodes(cluster):
    cluster["a"].vipctl("check", "add", "shop", "--tcp", "127.0.0.1:9", "--every", "200ms")
    assert "no node runs it" in read_text(cluster["a"], "check", "show", "shop")
    cluster["a"].vipctl("vip", "set", "web", "--require", "shop", "--force")
    wait_until(lambda: "b fails: connection refused" in read_text(cluster["a"], "check", "show", "shop"),
               "it has b's output")


@pytest.mark.release
def test_aborted_maintenance_reports_the_failed_node(cluster):
    a = cluster["a"]
    assert a.vipctl_raw("maintenance", "run", "--yes", "--nodes", "b", "--", "false").returncode != 0
    assert "the maintenance is stopped at node b: the command exited with status 1" in read_text(a, "status")
    a.vipctl("maintenance", "abort")
    assert re.search(r"0 of 1 nodes .* b failed", read_text(a, "maintenance", "status"))


def test_a_missing_hook_has_the_same_cause_for_every_node(cluster):
    cluster["a"].vipctl("vip", "set", "web", "--hook", "after-take=missing")
    expect_reply(cluster["a"], "status", [{"cause": "hook-failing", "node": node.name} for node in cluster])


def test_doctor_reports_a_key_file_that_still_begins_with_the_old_key(cluster):
    def list_key_problems(node):
        return [line for line in node.vipctl_raw("doctor").stdout.splitlines() if line.startswith("!!") and "key" in line]

    a, new_key = cluster["a"], secrets.token_hex(32) + "\n"
    cluster.key.write_text(cluster.key.read_text() + new_key)
    assert not list_key_problems(a)
    a.vipctl("key", "rotate")
    assert all(list_key_problems(node) for node in cluster)
    answer = a.vipctl("doctor", code=FAILED)
    assert not answer["healthy"] and (answer["rows"][0]["check"], answer["rows"][0]["ok"]) == ("key", False)
    cluster.key.write_text(new_key)
    assert not list_key_problems(a)


def test_a_firewall_that_drops_udp_since_the_first_start_is_named_on_both_sides():
    def list_causes(*nodes):
        return {row["cause"] for node in nodes for row in read_json(node, "doctor").get("rows", [])}

    with Cluster(3) as cluster:
        a, b, c = cluster
        chain = "add table inet f; add chain inet f i { type filter hook input priority 0; }"
        a.exec("nft", f"{chain}; add rule inet f i udp dport {PORT} drop")
        cluster.start()
        eventually(lambda: list_causes(a), lambda causes: "udp-blocked" in causes, "the cause on the blocked node")
        eventually(lambda: list_causes(b, c), lambda causes: "node-cannot-receive" in causes, "the cause on the other nodes")
