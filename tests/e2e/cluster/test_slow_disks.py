"""Tests that a slow disk delays changes to the cluster but has no other effect, and that an unwritable
disk is reported."""

import errno
import os
import re
import time

import pytest

import control
from bounds import timed_in_release
from cluster import CALM, Cluster, wait_until
from disks import start_with_disks

# In this timing profile, the election timeout is much shorter than a disk sync takes in these tests.
SHORT = "{interval: 50ms, suspect: 200ms, promise: 260ms, margin: 4ms, election: 300ms}"
# In this timing profile, the lease is 1.2 s: longer than the stalls of a busy machine, and shorter than
# LONG_SYNC_MS.
STEADY = "{interval: 100ms, suspect: 1000ms, promise: 1250ms, margin: 20ms, election: 1100ms}"
LONG_SYNC_MS = 3500  # This is also longer than the lifetime of an address that is not renewed.


def count_node_fencings(node):
    return sum(row["kind"] == "fence" for row in node.vipctl("history"))


def get_applied_index(node):
    return wait_until(lambda: control.ask(node.control, "daemon", {}), f"{node.name} answers")["index"]


def read_metric(node, name):
    return float(re.search(rf"^vipd_{name} (\S+)$", node.vipctl_raw("metrics").stdout, re.MULTILINE)[1])


@pytest.mark.in_ci("2")
@pytest.mark.parametrize("n_slow", [1, 2])
@pytest.mark.short_lease
def test_a_leader_is_elected_on_slow_disks(say, n_slow):
    with Cluster(3, profile=SHORT) as cluster:
        disks = start_with_disks(cluster)
        leader = cluster.leader()
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--prefer", f"{leader.name}=100")
        survivors = [node for node in cluster if node is not leader]
        for node in survivors[:n_slow]:
            disks[node].set(sync_ms=1000)
        leader.kill()
        killed = time.monotonic()
        cluster.wait_held(vip, but=[leader.name])
        say(f"held again after {time.monotonic() - killed:.1f} s, with syncs of 1 s on {n_slow} of the survivors")


@pytest.mark.release
def test_a_bare_majority_starts_on_slow_disks():
    with Cluster(3, profile=SHORT) as cluster:
        disks = start_with_disks(cluster)
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--prefer", "a=100")
        for node in cluster:
            node.kill()
        for name in "ab":
            disks[cluster[name]].set(sync_ms=700)
            disks[cluster[name]].start_node()
        cluster.wait_held(vip, but=["c"])


@timed_in_release
def test_a_move_to_a_node_with_a_slow_disk_has_no_outage(is_timed, say):
    with Cluster(3, profile=STEADY) as cluster:
        disks = start_with_disks(cluster)
        old, new = cluster["a"], cluster["c"]
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--name", "web", "--prefer", "a=100")
        old.vipctl("leader", "transfer", "b", "--wait")
        fences = count_node_fencings(old)
        with cluster.witness(vip) as witness:
            assert cluster.wait_served(witness, vip) is old
            disks[new].set(sync_ms=LONG_SYNC_MS)
            index = old.vipctl("vip", "move", "web", "--to", new.name)["index"]
            wait_until(lambda: not old.has(vip), "the old owner has released the VIP")
            assert get_applied_index(new) >= index, "the move did not wait for the slow disk"
            wait_until(lambda: witness.answering(vip) == [new.name], "the new owner answers")
            outage_ms = witness.of(vip).ping_outage_ms()
            say(f"outage {outage_ms:.0f} ms, with syncs of {LONG_SYNC_MS} ms")
            witness.assert_single()
        disks[new].set()
        assert count_node_fencings(old) == fences
        assert not is_timed or outage_ms < 700


def test_storing_the_member_list_does_not_block_the_event_loop():
    """Every node stores the members' addresses when it applies `node add`."""
    with Cluster(3, profile=STEADY) as cluster:
        disks = start_with_disks(cluster)
        leases_lost = [read_metric(node, "leases_lost_total") for node in cluster]
        for disk in disks.values():
            disk.set(sync_ms=2000)
        cluster["a"].vipctl("node", "add", "d", "10.77.0.4:7400")
        index = max(get_applied_index(node) for node in cluster)
        wait_until(lambda: all(get_applied_index(node) >= index for node in cluster), "all nodes have applied the entry")
        for disk in disks.values():
            disk.set()
        cluster.wait_formed()
        assert [read_metric(node, "leases_lost_total") for node in cluster] == leases_lost


@pytest.mark.release
def test_idle_cluster_reports_slow_and_unwritable_disks():
    with Cluster(3, profile=CALM) as cluster:
        disks = start_with_disks(cluster)
        a, slow, broken = cluster
        cluster.add_vip(cluster.vip4(0))
        wait_until(lambda: a.vipctl("status")["survives"], "the loss of a node is survived")
        assert a.vipctl("status")["slow_disks"] == []
        syncs = read_metric(slow, "disk_sync_seconds_count")
        disks[slow].set(sync_ms=200)
        disks[broken].set(error=errno.EROFS)

        problem = f"node {broken.name} cannot write to its disk: {os.strerror(errno.EROFS)}"
        wait_until(lambda: problem in a.vipctl("status")["warnings"], "the disk that cannot be written is reported")
        assert wait_until(lambda: a.vipctl("status")["losses"], "the losses are known")[0]["quorum"] is False
        assert read_metric(broken, "disk_writable") == 0

        (row,) = wait_until(lambda: a.vipctl("status")["slow_disks"], "the slow disk is reported")
        assert row["node"] == slow.name and row["sync_ms"] >= 200
        assert re.search(rf"Slow disks: a sync takes \d+ ms on {slow.name}\n", a.vipctl_raw("status").stdout)
        assert read_metric(slow, "disk_sync_seconds_count") > syncs

        disks[broken].set()
        wait_until(lambda: a.vipctl("status")["survives"], "the loss of a node is survived again")
        assert broken.running
