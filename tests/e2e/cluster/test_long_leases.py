"""A VIP fails over whenever there is a quorum. Only the long lease of a node that runs vipd 0.9 is waited out."""

import contextlib
import socket

import pytest

import kernel
from cluster import CALM, DONE, VIPD, Cluster, wait_until
from outage_client import PORT, VIP, can_connect
from releases import BUILD_S, RELEASE_0_9, build_vipd, finish_upgrade
from restarts import restart_daemon
from stories import DaemonStage, cut_power, restore_power
from waits import eventually

PREFIX = f"{VIP}/16"


def test_a_vip_fails_over_when_the_owner_dies_while_another_node_reboots():
    with Cluster(3, CALM) as cluster, contextlib.ExitStack() as stack:
        cluster.start().wait_formed()
        for node in cluster:
            stack.enter_context(kernel.inside(node.netns, lambda: socket.create_server(("", PORT))))
        cluster.add_vip(PREFIX)
        cluster.move(PREFIX, cluster["a"])
        eventually(lambda: can_connect(cluster))
        DaemonStage(cluster).play("repair c; cut_power a; boot c")
        eventually(lambda: can_connect(cluster))


def start_with_long_lease(cluster, length):
    """All nodes run vipd 0.9. Node c is off, so a gets a long lease for the VIP. No probe keeps another node from taking it."""
    a, _, c = (node.start(vipd=build_vipd(RELEASE_0_9)) for node in cluster)
    cluster.wait_formed()
    a.vipctl("settings", "set", f"long-lease={length}")
    cluster.add_vip(PREFIX, "--probe", "no")
    cluster.move(PREFIX, a)
    cut_power([c])
    wait_until(lambda: a.vipctl("status")["long_leases"], "long leases are granted", every=0.1)
    a.vipctl("check", "add", "marker", "--file", "/")  # Node b has this change, so it has stored the grant.


@pytest.mark.late
@pytest.mark.limit(BUILD_S + 90)
def test_an_upgraded_voter_waits_out_the_long_lease_that_it_has_promised():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster
        start_with_long_lease(cluster, "10s")
        with cluster.witness(PREFIX) as witness:
            cluster.wait_served(witness, PREFIX)
            cluster.isolate("a")
            wait_until(lambda: "it has a long lease" in " ".join(a.vipctl_raw("status").stdout.split()), "a relies on the promise of b")
            b.kill()
            b.start(vipd=VIPD)
            restore_power([c])
            c.start(vipd=VIPD)
            cluster.wait_served(witness, PREFIX, but=["a"])
            witness.assert_single()
        cluster.heal()
        cluster.wait_formed()
        finish_upgrade(a)


@pytest.mark.late
@pytest.mark.limit(BUILD_S + 90)
def test_an_upgraded_leader_ends_the_long_leases():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster
        start_with_long_lease(cluster, "30m")
        restart_daemon(b)
        wait_until(lambda: b.vipctl_raw("leader", "transfer", "b", "--wait").returncode == DONE, "b is the leader")
        cluster.add_vip(cluster.vip4(9), "--nodes", "a")  # When a reports this VIP, it has applied the withdrawal.
        with cluster.witness(PREFIX) as witness:
            assert cluster.wait_served(witness, PREFIX) is a
            cut_power([a])
            restore_power([c])
            c.start(vipd=build_vipd(RELEASE_0_9))
            cluster.wait_served(witness, PREFIX, but=["a"])
            witness.assert_single()
