"""The figures of the fast profile, and a cluster that speaks IPv6 over a network of its own, or over the shared one."""

import pytest

from cluster import Cluster, wait_until


@pytest.mark.in_ci("over-ipv6")
@pytest.mark.parametrize(
    "shape", [{}, {"over_ipv6": True}, {"separate": True}], ids=["ipv4", "over-ipv6", "separate-network"]
)
@pytest.mark.short_lease
def test_take_over(shape, say):
    """Owner killed, leader killed, a leader that owns killed, one after the other."""
    with Cluster(3, profile="fast", **shape) as cluster:
        cluster.start().wait_formed()
        vips = [cluster.vip4(0), cluster.vip6(0)]
        for vip in vips:
            cluster.add_vip(vip)
        with cluster.witness(*vips) as witness:
            for victim_of in ("owner", "leader", "both"):
                leader = cluster.leader()
                victim = cluster.wait_held(vips[0])[0] if victim_of == "owner" else leader
                if victim_of == "both":
                    for vip in vips:
                        cluster.move(vip, leader)
                wait_until(lambda: all(witness.answering(vip) and witness.of(vip).pings for vip in vips), "both answer")
                since = min(witness.of(vip).pings[-1][0] for vip in vips)
                victim.kill()
                for vip in vips:
                    cluster.wait_served(witness, vip, but=[victim.name])
                    wait_until(lambda v=vip, n=since: witness.of(v).pings[-1][0] > n, "the client has an answer, too")
                say(
                    f"{victim_of} killed: "
                    + ", ".join(f"{witness.of(v).ping_outage_ms(since=since):.0f} ms" for v in vips)
                )
                victim.start()
                cluster.wait_formed()
            witness.assert_single()


@pytest.mark.short_lease
def test_the_network_of_the_cluster_alone_fails(say):
    """VIPs work, the nodes' own network does not: the owner is alone and lets go, though the clients reach it."""
    with Cluster(3, profile="fast", separate=True) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        with cluster.witness(vip) as witness:
            # by then, for 120 ms of a machine that stands still are enough for a move
            owner = wait_until(lambda: next((n for n in cluster if witness.answering(vip) == [n.name]), None), "an answer")
            owner.link("down", "eth1")
            cluster.wait_served(witness, vip, but=[owner.name])
            wait_until(lambda: not owner.has(vip), "the address is gone")
            wait_until(lambda n=len(witness.of(vip).pings): len(witness.of(vip).pings) > n + 1, "the client has answers, too")
            say(f"outage {witness.of(vip).ping_outage_ms():.0f} ms")
            owner.link("up", "eth1")
            cluster.wait_formed()
            witness.assert_single()
