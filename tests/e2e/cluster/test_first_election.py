"""Tests that nodes elect a leader as soon as they connect. Raft's random timeout is only the fallback."""

import contextlib
import signal
import time

import pytest

from cluster import PATIENCE_S, Cluster, wait_until
from waits import stays

DISK_KIB = 24 * 1024


@contextlib.contextmanager
def create_in_memory_cluster(n, election_s):
    """Yields a cluster whose nodes store their data in memory, so that writes are fast. If a write took
    longer than a heartbeat interval, two nodes could become candidates at once and cause a split vote."""
    timing = f"{{interval: 100ms, suspect: 2500ms, promise: 3s, margin: 20ms, election: {election_s}s}}"
    with Cluster(n, profile=timing) as cluster:
        for node in cluster:
            cluster.small_disk(node, DISK_KIB)
        yield cluster


@pytest.mark.parametrize("n", [1, 2, 3, 5])
def test_first_leader_is_elected_without_the_election_timeout(n, say):
    """The timeout is longer than any wait of the test."""
    with create_in_memory_cluster(n, election_s=2 * PATIENCE_S) as cluster:
        vip = cluster.vip4(0)
        begun = time.monotonic()
        cluster.start().wait_formed()
        founded = time.monotonic() - begun
        cluster.add_vip(vip)
        for node in cluster:
            node.kill()
        begun = time.monotonic()
        cluster.start()
        cluster.wait_held(vip)
        again = time.monotonic() - begun
        say(f"{n} nodes: {founded:.1f} s from the first start to the last admission, {again:.1f} s from a start of all to a held VIP")


def test_nodes_keep_their_vips_after_a_clean_shutdown_of_all():
    """After a clean shutdown of all nodes, the replicated table marks each node as leaving until it has
    contacted the new leader."""
    with create_in_memory_cluster(3, election_s=60) as cluster:
        vips = [cluster.vip4(i) for i in range(6)]
        cluster.start().wait_formed()
        cluster.any().vipctl("vip", "add", *vips, "--wait")
        for node in cluster:
            node.signal(signal.SIGTERM)
        for node in cluster:
            assert node.process.wait(PATIENCE_S) == 0
        cluster.start().wait_formed()
        cluster.wait_held(*vips)
        wait_until(lambda: all(row["status"] == "up" for row in cluster.any().rows("node", "list")), "nobody leaves")
        for node in cluster:
            stays(lambda: "reason=drain" not in node.log_text().rpartition("--- start")[2])
