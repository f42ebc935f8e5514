"""Tests failovers behind a switch that passes 15 frames of ARP or neighbour discovery a second from each port."""

import re
import time

import pytest

import kernel
from cluster import Cluster, ip, ip_batch, run, wait_until
from networks import add_filter
from stories import cut_power
from strict_switch import FRAMES_PER_S
from waits import after, eventually, stays

pytestmark = pytest.mark.release

FRAMES = {4: "ether type arp", 6: "icmpv6 type { 135, 136 }"}
N_VIPS = 200
SWEEP_S = 28  # The limit needs half of this for one frame of each VIP.
SETTLING_S, COUNTING_S = 10, 10


def limit_port(cluster, node, family):
    frames = f"iifname p-{node.name} {FRAMES[family]}"
    limit = f"limit rate over {FRAMES_PER_S}/second burst {FRAMES_PER_S} packets"
    add_filter(cluster.bridge, "bridge slow", "prerouting", f"{frames} counter", f"{frames} {limit} drop")


def count_frames(cluster):
    rules = kernel.inside(cluster.bridge, lambda: run("nft", "list", "table", "bridge", "slow")).stdout
    return int(re.search(r"counter packets (\d+)", rules)[1])


def list_silent_vips(cluster, vips):
    return [vip for vip in vips if kernel.inside(cluster.client, lambda vip=vip: run("ping", "-c1", "-W0.5", vip, check=False)).returncode]


def add_vips_on_a(cluster, prefixes):
    """Returns the addresses once a has them all."""
    a = cluster["a"]
    vips = [prefix.partition("/")[0] for prefix in prefixes]
    a.vipctl("vip", "add", *prefixes, "--stateless", "yes", "--nodes", "a,b", "--prefer", "a=100", "--wait")
    a.vipctl("vip", "move", *vips, "--to", "a", "--wait")
    return vips


@pytest.mark.parametrize(("family", "n_nodes"), [(4, 3), (6, 2)])
def test_a_router_with_a_lasting_cache_learns_all_vips_of_a_failover(family, n_nodes, say):
    """The router sends nothing, so only announcements correct its entries."""
    form = "10.77.2.{}/16" if family == 4 else "fd77::2:{}/64"
    with Cluster(n_nodes, profile=None, separate=True) as cluster:
        a, b, *_ = cluster.start().wait_formed()
        vips = add_vips_on_a(cluster, [form.format(1 + number) for number in range(N_VIPS)])
        old_mac, new_mac = a.mac(), b.mac()
        ip_batch([f"neigh replace {vip} lladdr {old_mac} dev eth0 nud stale" for vip in vips], cluster.client)
        limit_port(cluster, b, family)

        def list_outdated_vips():
            return set(vips) - {line.split()[0] for line in ip("-n", cluster.client, "neigh").stdout.splitlines() if new_mac in line}

        cut_power([a])
        wait_until(lambda: b.has(vips[0]), "b takes the VIPs")
        began = time.monotonic()
        eventually(list_outdated_vips, set(), every=0.5)
        duration_s = time.monotonic() - began
        say(f"the router knows all VIPs after {duration_s:.1f} s")
        assert duration_s < SWEEP_S


@pytest.mark.parametrize("family", [4, 6])
@pytest.mark.parametrize("n_links", [8, 16])
def test_links_on_one_port_share_its_limit_after_a_node_has_died(n_links, family, say):
    form, options = ("10.78.{}.{}/24", "") if family == 4 else ("fd78:{}::{}/64", "nodad")
    links = range(1, 1 + n_links)
    with Cluster(2, profile=None, separate=True) as cluster:
        for host, netns in enumerate([cluster["a"].netns, cluster["b"].netns, cluster.client], 1):
            kernel.sysctl(netns, ipv4__conf__all__arp_ignore=1)  # Unlike VLANs, macvlans receive each other's broadcasts.
            for link in links:
                address = f"addr add {form.format(link, host)} dev mv{link} {options}"
                ip_batch([f"link add mv{link} link eth0 up type macvlan mode bridge", address], netns)
        for node in cluster:
            node.extra["interfaces"] = str(["eth0", *(f"mv{link}" for link in links)])
        a, b = cluster.start().wait_formed()
        vips = add_vips_on_a(cluster, [form.format(link, 100) for link in links])
        eventually(lambda: list_silent_vips(cluster, vips), [])
        limit_port(cluster, b, family)

        cut_power([a])
        eventually(lambda: list_silent_vips(cluster, vips), [])
        wait_until(after(SETTLING_S), "the bursts of announcements are over", every=0.5)
        n_before, began = count_frames(cluster), time.monotonic()
        stays(lambda: b.addresses() >= set(vips), until=after(COUNTING_S), every=1)
        rate = (count_frames(cluster) - n_before) / (time.monotonic() - began)
        say(f"the survivor sends {rate:.1f} frames a second")
        assert rate < FRAMES_PER_S

        ip("-n", cluster.client, "neigh", "flush", "all")
        for vip in vips:  # The switch has room for the first reply to a new client.
            wait_until(after(0.2), "the client turns to the next VIP")
            assert list_silent_vips(cluster, [vip]) == []
