"""Tests what a client gets from a stateless VIP behind firewalls, virtual switches and port filters, and on a router without a link."""

import socket

import pytest

import kernel
from arp_cache import arp_cache
from cluster import PATIENCE_S, Cluster, ip, run
from gateways import add_default_routes
from other_hosts import MAC, Rogue
from pairs import Pair
from restarts import client_can_ping
from rogue import ETH_P_ARP, arp
from stories import cut_power, restore_power
from waits import after, eventually, stays

VIP = "10.77.1.1"


def load_rules(netns, rules):
    kernel.inside(netns, lambda: run("nft", "-f", "-", input=rules))


def drop_everything(node, *hooks):
    chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; policy drop; }}\n" for hook in hooks)
    load_rules(node.netns, f"table inet firewall {{\n{chains}}}\n")


def add_vip_on(cluster, owner):
    """Returns once the owner has pinged its gateway, which is the client's host."""
    rule = f"ip saddr {owner.ip4} icmp type echo-request counter"
    load_rules(cluster.client, f"table inet pings {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}")
    cluster.add_vip(f"{VIP}/16", "--stateless", "yes", "--prefer", owner.name)
    cluster.move(VIP, owner)
    eventually(lambda: "packets 0 " not in kernel.inside(cluster.client, lambda: run("nft", "list", "table", "inet", "pings").stdout))


@pytest.mark.in_ci("3-everything")
@pytest.mark.parametrize("hooks", [("input", "output"), ("input",)], ids=["everything", "what-arrives"])
@pytest.mark.parametrize("n_nodes", [2, 3])
def test_a_vip_leaves_a_node_whose_firewall_drops(n_nodes, hooks):
    with Cluster(n_nodes) as cluster:
        add_default_routes(cluster)
        a = cluster.start().wait_formed()["a"]
        add_vip_on(cluster, a)
        drop_everything(a, *hooks)
        eventually(lambda: client_can_ping(cluster, VIP))
        eventually(lambda: [node.name for node in cluster if node.has(VIP)], lambda holders: holders in (["b"], ["c"]))


@pytest.mark.release
def test_a_vip_stays_if_the_gateway_is_silent_for_both_nodes_of_a_parted_pair():
    with Pair() as pair:
        a, b = pair.form()
        add_vip_on(pair, a)
        load_rules(pair.client, "table inet deaf { chain input { type filter hook input priority 0; icmp type echo-request drop; }; }")
        pair.isolate("a", everything=True)
        eventually(lambda: "isolated:" in a.log_text())
        eventually(lambda: [node.name for node in pair if node.has(VIP)], lambda holders: len(holders) == 1)
        stays(lambda: client_can_ping(pair, VIP))


@pytest.mark.in_ci("2")
@pytest.mark.parametrize("n_nodes", [2, 3])
def test_a_vip_fails_over_although_the_switch_answers_for_its_dead_owner(n_nodes):
    with Cluster(n_nodes, profile=None) as cluster, arp_cache(cluster):
        a = cluster.start().wait_formed()["a"]
        cluster.add_vip(f"{VIP}/16", "--stateless", "yes", "--prefer", "a")
        cluster.move(VIP, a)
        eventually(lambda: cluster.vip(VIP).get("reached"))
        cut_power([a])
        eventually(lambda: client_can_ping(cluster, VIP))


@pytest.mark.in_ci("all-packets")
@pytest.mark.parametrize("everything", [False, True], ids=["heartbeats", "all-packets"])
def test_a_parted_pair_behind_port_filters_keeps_one_holder(everything):
    with Pair() as pair:
        a, b = pair.form()
        add_vip_on(pair, a)
        rule = "arp saddr ip 0.0.0.0 drop"
        load_rules(pair.bridge, f"table bridge ports {{ chain passing {{ type filter hook prerouting priority 0; {rule}; }}; }}")
        pair.isolate("a", everything=everything)
        eventually(lambda: "link-take" in a.log_text())
        stays(lambda: "link-take" not in b.log_text() and client_can_ping(pair, VIP), until=after(4))


@pytest.mark.release
def test_a_lone_router_serves_its_lan_while_its_wan_has_no_carrier():
    with Pair(separate=True) as pair:
        for node in pair:
            node.extra["interfaces"] = "[eth0, eth1]"
        a, b = pair.form()
        wan = a.cluster_ip4.rpartition(".")[0] + ".99"
        a.vipctl("vip", "add", f"{VIP}/16", f"{wan}/24", "--group", "router", "--stateless", "yes", "--wait")
        a.vipctl("settings", "set", "announce.count=4")  # This commits the confirmation of the VIPs' kind.
        for node in pair:
            pair.power_off(node)
        restore_power([a])
        ip("-n", pair.bridge, "link", "set", "q-a", "down")
        a.start()
        eventually(lambda: client_can_ping(pair, VIP))

        ip("-n", pair.bridge, "link", "set", "q-a", "up")
        eventually(lambda: a.has(wan))


def open_arp_socket():
    link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP))
    link.bind(("eth0", 0))
    link.settimeout(PATIENCE_S)
    return link


def wait_for_probe(link):
    """Returns at the next ARP request that has a node's mark in its padding."""
    while link.recv(64)[42:45] != b"vip":
        pass


@pytest.mark.release
def test_a_stray_announcement_after_its_probe_does_not_displace_a_lone_holder():
    with Pair() as pair:
        a, b = pair.form()
        add_vip_on(pair, a)
        stranger = Rogue(pair)
        pair.power_off(b)
        eventually(lambda: "link-take" in a.log_text())
        with kernel.inside(stranger.netns, open_arp_socket) as link:
            wait_for_probe(link)
            link.send(arp(bytes.fromhex(MAC.replace(":", "")), socket.inet_aton(VIP)))
            for _ in range(3):
                wait_for_probe(link)
        eventually(lambda: client_can_ping(pair, VIP))
        stays(lambda: "link-yield" not in a.log_text())
