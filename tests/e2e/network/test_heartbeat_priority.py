"""Tests that heartbeats are marked to pass bulk traffic."""

import re

from cluster import CALM, Cluster, wait_until

RULES = """add table ip marks; add chain ip marks out { type filter hook output priority 0; };
add rule ip marks out meta l4proto udp ip dscp cs6 meta priority 0:6 counter"""


def test_heartbeats_have_dscp_cs6_and_a_socket_priority():
    with Cluster(3, profile=CALM) as cluster:
        node = cluster["a"]
        node.exec("nft", RULES)
        cluster.start().wait_formed()
        wait_until(lambda: re.search("packets [1-9]", node.exec("nft", "list table ip marks").stdout), "a marked heartbeat")
