"""Tests that heartbeats are marked to pass bulk traffic, unless the network drops that mark."""

import re

import pytest

from cluster import CALM, Cluster, wait_until

# The probes of the mark are shorter than any heartbeat.
COUNT_MARKS = """add table ip marks; add chain ip marks out { type filter hook output priority 0; };
add rule ip marks out udp length > 64 ip dscp cs6 meta priority 0:6 counter"""
DROP_MARKS = """add table inet provider; add chain inet provider in { type filter hook input priority 0; };
add rule inet provider in ip dscp cs6 drop; add rule inet provider in ip6 dscp cs6 drop"""


def wait_for_marked_heartbeat(node):
    node.exec("nft", COUNT_MARKS)
    wait_until(lambda: re.search("packets [1-9]", node.exec("nft", "list table ip marks").stdout), "a marked heartbeat")


def test_heartbeats_have_dscp_cs6_and_a_socket_priority():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        wait_for_marked_heartbeat(cluster["a"])


@pytest.mark.in_ci("IPv4")
@pytest.mark.parametrize("over_ipv6", [False, True], ids=["IPv4", "IPv6"])
def test_a_node_behind_a_network_that_drops_dscp_cs6_is_up(over_ipv6):
    """Only the datagrams to c are dropped, so the other nodes receive nothing unusual."""
    with Cluster(3, profile=CALM, over_ipv6=over_ipv6) as cluster:
        cluster["c"].exec("nft", DROP_MARKS)
        cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0), "--nodes", "c")
        cluster.wait_held(cluster.vip4(0))
