"""Tests that the voters follow planned stops: a pair is maintained in turn, and the last of three nodes keeps the VIPs."""

import re

import pytest

from bounds import ENDLESS_LEASE, timed_in_release
from cluster import DONE, UNSAFE, Cluster, wait_until
from stories import cut_power, restore_power
from waits import stays

PROFILE = "wan"
PLANNED_MOVE_MAX_MS = 800
DISK_KIB = 256 * 1024


def get_voters(node):
    return {row["name"] for row in node.rows("node", "list") if row["role"] == "voter"}


def keep_data_in_memory(cluster):
    """A planned move waits for the disks, which other tests can keep busy for longer than PLANNED_MOVE_MAX_MS."""
    for node in cluster:
        cluster.small_disk(node, DISK_KIB)


def start_pair(cluster, founders):
    """Starts two nodes. With one founder, the second node joins, as after `vipctl init` and `vipctl join`."""
    keep_data_in_memory(cluster)
    a, b = cluster
    if founders == 1:
        cluster.start("a").wait_formed()
        a.vipctl("node", "add", "b", b.endpoint)
        b.extra["join"] = f'["{a.endpoint}"]'
        b.write_config()
        b.start()
    else:
        cluster.start()
    cluster.wait_formed()
    wait_until(lambda: get_voters(a) == {"a", "b"}, "both nodes vote")
    return a, b


def assert_only_planned_moves(holders, witness, vip, is_timed):
    stays(lambda: [node.name for node in holders if "lease-lost" in node.log_text()] == [])
    witness.assert_single()
    assert not is_timed or witness.of(vip).outage_ms() < PLANNED_MOVE_MAX_MS


@pytest.mark.in_ci("untimed-stop")
@pytest.mark.parametrize(("founders", "drains"), [(1, True), (2, False)], ids=["drain and stop", "stop"])
@timed_in_release
def test_nodes_of_a_pair_are_rebooted_in_turn(founders, drains, is_timed):
    with Cluster(2, profile=ENDLESS_LEASE, founders=founders) as cluster:
        a, b = start_pair(cluster, founders)
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        with cluster.witness(vip) as witness:
            cluster.wait_served(witness, vip)
            for going, staying in ((a, b), (b, a)):
                if drains:
                    going.vipctl("drain", going.name, "--wait")
                    assert get_voters(staying) == {staying.name}
                assert going.terminate() == 0
                assert get_voters(staying) == {staying.name}
                cluster.wait_fenced(going, staying)
                assert cluster.wait_served(witness, vip) is staying
                going.start()
                staying.vipctl("undrain", going.name)
                cluster.wait_formed()
                wait_until(lambda: get_voters(a) == {"a", "b"}, "both nodes vote again")
            assert_only_planned_moves(cluster, witness, vip, is_timed)


@pytest.mark.release
@timed_in_release
def test_rolling_maintenance_of_a_pair(is_timed):
    with Cluster(2, profile=ENDLESS_LEASE, founders=1) as cluster:
        a, b = start_pair(cluster, 1)
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        with cluster.witness(vip) as witness:
            cluster.wait_served(witness, vip)
            done = a.vipctl_raw("maintenance", "run", "--settle", "100ms", "--", "true")
            assert done.returncode == DONE, done.stdout + done.stderr
            cluster.wait_served(witness, vip)
            assert_only_planned_moves(cluster, witness, vip, is_timed)

        assert b.terminate() == 0
        cluster.wait_fenced(b, a)
        refused = a.vipctl_raw("maintenance", "run", "--nodes", "a", "--", "true")
        assert refused.returncode == UNSAFE and "a is the only voter" in refused.stderr


@pytest.mark.in_ci("untimed-two stops")
@pytest.mark.parametrize(("first_crashes", "leader_stays"), [(False, False), (True, True)], ids=["two stops", "a crash and a stop"])
@timed_in_release
def test_three_nodes_go_down_to_one_and_back(first_crashes, leader_stays, is_timed):
    with Cluster(3, profile=PROFILE) as cluster:
        keep_data_in_memory(cluster)
        cluster.start().wait_formed()
        leader = cluster.leader()
        follower, first = (node for node in cluster if node is not leader)
        second, last = (follower, leader) if leader_stays else (leader, follower)
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        cluster.move(vip, second)
        with cluster.witness(vip) as witness:
            cluster.wait_served(witness, vip)
            if first_crashes:
                first.kill()
                cluster.wait_fenced(first, last)
            else:
                assert first.terminate() == 0  # The second stop follows while this node still counts as heard.
            assert len(get_voters(last)) == 3

            assert second.terminate() == 0
            assert get_voters(last) == {last.name}
            cluster.wait_fenced(second, last)
            assert cluster.wait_served(witness, vip) is last
            move = [row for row in last.vipctl("history") if row["kind"] == "move"][-1]
            assert move["reason"] == "drain" and "released_ms" in move, move
            assert [row["cause"] for row in cluster.list_fences(second.name)] == ["shut-down"]
            advice = " ".join(last.vipctl_raw("doctor").stdout.split())
            assert "no other node can fail" in advice and "vipctl invite" not in advice, advice

            cluster.start(first.name, second.name).wait_formed()
            wait_until(lambda: len(get_voters(last)) == 3, "all three vote again")
            cluster.wait_served(witness, vip)
            assert_only_planned_moves([last], witness, vip, is_timed)


@pytest.mark.release
def test_a_reboot_while_the_third_node_is_off_leaves_three_voters():
    """Any two nodes are then a quorum, so the rebooted node and the third one bring the VIP up."""
    with Cluster(3) as cluster:
        a, b, c = cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        with cluster.witness(vip) as witness:
            cut_power([c])
            cluster.wait_fenced(c, a)
            assert b.terminate() == 0
            assert get_voters(a) == {"a"}
            b.start()
            wait_until(lambda: get_voters(a) == {"a", "b", "c"}, "all three vote again")
            cut_power([a])
            restore_power([c])
            c.start()
            cluster.wait_held(vip, but=["a"])
            witness.assert_single()


@pytest.mark.release
def test_node_that_starts_before_the_last_voter_names_it():
    with Cluster(2, profile=PROFILE) as cluster:
        a, b = start_pair(cluster, 2)
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        assert a.terminate() == 0
        assert b.terminate() == 0

        a.start()
        lacks = re.compile("it reaches 0 of 1 voters")
        wait_until(lambda: lacks.search(" ".join(a.vipctl_raw("status").stdout.split())), "a says what it lacks")
        said = " ".join(a.vipctl_raw("status").stdout.split())
        assert "If b is down" in said or "unreachable: b" in said, said

        b.start()
        cluster.wait_formed().wait_held(vip)


def test_a_demoted_node_of_a_pair_stays_a_standby():
    """The voter then takes the VIPs of the standby without an arbiter."""
    with Cluster(2, profile=PROFILE, founders=1) as cluster:
        a, b = start_pair(cluster, 1)
        a.vipctl("node", "demote", "b", "--wait")
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        cluster.move(vip, b)
        assert get_voters(a) == {"a"}
        b.kill()
        assert cluster.wait_held(vip, but=["b"]) == [a]
