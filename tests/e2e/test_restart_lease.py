"""Tests the time between the restart of a daemon and its first lease."""

import signal

import control
from cluster import Cluster, run, wait_until

WAIT_S = 20
# The lease outlasts everything that a test does between the restart and its check.
LONG_LEASE = "{interval: 100ms, suspect: 9s, promise: 10s, margin: 50ms, election: 3s}"
DROP_DATAGRAMS = "table inet deaf {\nchain input {\ntype filter hook input priority 0\nmeta l4proto udp drop\n}\n}\n"


def client_can_ping(cluster, address):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0


def restart_without_acks(node):
    """Restarts the daemon so that it catches up with the log over TCP, but gets no ack of a heartbeat, and so no lease."""
    node.signal(signal.SIGUSR2)
    assert node.process.wait(WAIT_S) == 0
    node.exec("nft", "-f", "-", input=DROP_DATAGRAMS)
    node.start()
    wait_until(lambda: (control.ask(node.control, "daemon") or {}).get("caught_up"), WAIT_S, "the table has caught up")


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


def test_earlier_lease_ends_before_another_node_takes_the_vip():
    with Cluster(3, profile="wan") as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        with cluster.witness(vip) as witness:
            owner = cluster.wait_served(witness, vip)
            restart_without_acks(owner)
            cluster.wait_served(witness, vip, but=[owner.name])
            witness.assert_single()
