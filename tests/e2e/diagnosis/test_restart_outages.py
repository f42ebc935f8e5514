"""Tests that the history has no outage for a VIP that worked while a daemon was away."""

import signal
import time

import pytest

from cluster import CALM, PATIENCE_S, Cluster, wait_until

# On a busy machine, a restart may outlast the lifetime of an address.
pytestmark = [pytest.mark.release, pytest.mark.exclusive]

LONG_LEASE = "{interval: 100ms, suspect: 19s, promise: 20s, margin: 50ms, election: 20s}"
RECORDED_WITHIN_S = 2


def restart_after(node, seconds):
    wait_until((node.data / "alive").exists, "the daemon has noted that it has a quorum")
    node.signal(signal.SIGUSR2)
    assert node.process.wait(PATIENCE_S) == 0
    time.sleep(seconds)
    node.start()


def assert_no_outage_is_recorded(cluster):
    cluster.wait_formed()
    cluster.wait_held("web")
    until = time.monotonic() + RECORDED_WITHIN_S
    while time.monotonic() < until:
        assert [row for row in cluster["a"].rows("history") if row["kind"] == "outage"] == []
        time.sleep(0.2)


def test_restart_within_the_lease_is_no_outage():
    with Cluster(1, profile=LONG_LEASE) as cluster:
        cluster.start().wait_formed().add_vip(cluster.vip4(0), "--name", "web")
        restart_after(cluster["a"], 1)
        assert_no_outage_is_recorded(cluster)


@pytest.mark.limit(600)
def test_absence_of_a_pairs_idle_node_is_no_outage_even_if_it_returns_as_the_leader():
    with Cluster(2, profile=CALM) as cluster:
        cluster.start().wait_formed().add_vip(cluster.vip4(0), "--name", "web", "--nodes", "a")
        for _ in range(10):
            assert_no_outage_is_recorded(cluster)
            restart_after(cluster["b"], 6)
            if cluster.wait_formed().leader().name == "b":
                break
        assert_no_outage_is_recorded(cluster)
