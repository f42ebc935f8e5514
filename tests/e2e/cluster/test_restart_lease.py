"""Tests the time between the restart of a daemon and its first lease."""

from cluster import Cluster, wait_until
from restarts import LONG_LEASE, WAIT_S, client_can_ping, restart_without_acks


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

        restart_without_acks(owner)
        assert client_can_ping(cluster, kept)

        leader.vipctl("vip", "del", deleted)
        wait_until(lambda: deleted not in owner.exec("ip", "-brief", "address").stdout, WAIT_S, "the address is removed")
        assert not client_can_ping(cluster, kept)
