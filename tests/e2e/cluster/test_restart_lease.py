"""Tests the time between the restart of a daemon and its first lease."""

import signal
import time

import pytest

from cluster import PATIENCE_S, Cluster, wait_until
from restarts import LONG_LEASE, USUAL_LIFETIME_S, client_can_ping, restart_without_acks
from waits import after, stays

FENCE_REPLACED_S = 5  # This is half of LONG_LEASE, at whose end the earlier fence closes by itself.


def assert_fence_closes_early(cluster, address):
    """A worker thread attaches the new fence, so the earlier one may pass a few more packets."""
    deadline = time.monotonic() + FENCE_REPLACED_S

    def is_closed():
        is_overdue = time.monotonic() > deadline
        is_open = client_can_ping(cluster, address)
        assert not (is_open and is_overdue), "the earlier fence is still in force"
        return not is_open

    wait_until(is_closed, "the fence closes", every=0.1)


def test_vip_replies_under_the_earlier_lease_until_the_new_daemon_has_its_own():
    with Cluster(3, profile=LONG_LEASE) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        address = vip.split("/")[0]
        cluster.add_vip(vip)
        (owner,) = cluster.wait_held(vip)

        restart_without_acks(owner)
        assert client_can_ping(cluster, address)

        owner.exec("nft", "delete", "table", "inet", "deaf")
        cluster.wait_formed()
        assert list(cluster.wait_held(vip)) == [owner]
        assert client_can_ping(cluster, address)


@pytest.mark.in_ci("kernel")
@pytest.mark.parametrize("fence", ["kernel", "nftables"])
def test_address_does_not_expire_before_a_long_lease(fence):
    with Cluster(1, profile="{interval: 100ms, suspect: 59s, promise: 60s, margin: 50ms, election: 60s}") as cluster:
        cluster["a"].extra["fence"] = fence
        vip = cluster.vip4(0)
        owner = cluster.start().wait_formed().add_vip(vip)

        owner.signal(signal.SIGUSR2)
        assert owner.process.wait(PATIENCE_S) == 0
        stays(lambda: owner.has(vip), until=after(USUAL_LIFETIME_S))
        assert client_can_ping(cluster, vip.split("/")[0])


def test_lease_from_before_the_restart_ends_before_another_node_takes_the_vip():
    with Cluster(3, profile="wan") as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        with cluster.witness(vip) as witness:
            owner = cluster.wait_served(witness, vip)
            restart_without_acks(owner)
            cluster.wait_served(witness, vip, but=[owner.name])
            witness.assert_single()


def test_new_daemon_replaces_the_earlier_fence_before_it_releases_a_vip():
    """The earlier fence would pass the packets of every adopted VIP, and the new one has no lease yet and passes none."""
    with Cluster(3, profile=LONG_LEASE) as cluster:
        cluster.start().wait_formed()
        leader = cluster.leader()
        owner = next(node for node in cluster if node is not leader)
        kept, deleted = (cluster.vip4(number).split("/")[0] for number in range(2))
        for number in range(2):
            leader.vipctl("vip", "add", cluster.vip4(number), "--nodes", owner.name, "--wait")

        restart_without_acks(owner, eternal=[kept, deleted])  # Their expiry must not pass for the daemon's work.
        assert client_can_ping(cluster, kept)

        leader.vipctl("vip", "del", deleted)
        wait_until(lambda: deleted not in owner.exec("ip", "-brief", "address").stdout, "the address is removed")
        assert_fence_closes_early(cluster, kept)


def test_a_change_of_the_voters_ends_the_lease_from_before_the_restart():
    with Cluster(3, profile=LONG_LEASE) as cluster:
        leader = cluster.start().wait_formed().leader()
        owner, third = (node for node in cluster if node is not leader)
        vip = cluster.vip4(0)
        address = vip.split("/")[0]
        cluster.add_vip(vip, "--nodes", owner.name)

        restart_without_acks(owner, eternal=[address])  # Its expiry must not pass for a closed fence.
        assert client_can_ping(cluster, address)

        leader.vipctl("node", "demote", third.name, "--force", "--wait")
        assert_fence_closes_early(cluster, address)
