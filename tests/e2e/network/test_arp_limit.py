"""Tests a cluster behind a switch that limits the ARP frames of each node."""

import re

import pytest

import kernel
from cluster import CALM, PATIENCE_S, Cluster, ip, ip_batch, run, wait_until
from gateways import filter_frames
from networks import GATEWAYS, add_filter
from pairs import Pair
from reported import has_logged, list_findings
from stories import cut_power
from strict_switch import FRAMES_PER_S, record_frames
from waits import after, eventually, stays

PROBE_ROUND_S = 2
BLOCKED_VIP_MOVE_S = 20  # A VIP that the probers take for blocked moves within this time.
MANY_VIPS = pytest.param(50, 200, marks=pytest.mark.release)


def limit_arp(cluster, frames_per_s):
    limit = f"limit rate over {frames_per_s}/second burst {frames_per_s} packets"
    rules = [f"iifname p-{node.name} ether type arp {limit} counter drop" for node in cluster]
    table = "table bridge slow { chain passing { type filter hook prerouting priority 0;\n" + "\n".join(rules) + "\n}\n}\n"
    kernel.inside(cluster.bridge, lambda: run("nft", "-f", "-", input=table))


def count_dropped_frames(cluster):
    rules = kernel.inside(cluster.bridge, lambda: run("nft", "list", "table", "bridge", "slow")).stdout
    return sum(map(int, re.findall(r"counter packets (\d+)", rules)))


def pin_neighbours(netns, macs):
    ip_batch([f"neigh replace {address} lladdr {mac} dev eth0 nud permanent" for address, mac in macs.items()], netns)


def read_owners(cluster):
    return {row["name"]: row["owner"] for row in cluster["a"].rows("vip", "list")}


def add_vips(cluster, n_vips):
    """Adds VIPs that a and b may hold, and returns a dictionary with the owner of each address."""
    vips = [f"10.77.{2 + number // 250}.{1 + number % 250}" for number in range(n_vips)]
    cluster["a"].vipctl("vip", "add", *(f"{vip}/16" for vip in vips), "--nodes", "a,b", "--prefer", "a", "--wait")
    return read_owners(cluster)


@pytest.mark.parametrize(("frames_per_s", "n_vips"), [(15, 40), MANY_VIPS])
def test_a_client_learns_all_new_owners_without_a_refresh(frames_per_s, n_vips):
    """The client sends nothing, so only announcements can correct its entries. c probes no VIP, because an
    unreachable VIP is announced again when it replies."""
    with Cluster(3, profile=CALM, separate=True) as cluster:
        cluster["c"].exec("ip", "addr", "flush", "dev", "eth0")
        cluster.start().wait_formed()
        cluster["c"].vipctl("settings", "set", "announce.refresh=1h")
        owners = add_vips(cluster, n_vips)
        new, old = sorted((cluster["a"], cluster["b"]), key=lambda node: list(owners.values()).count(node.name))
        vips = [vip for vip, owner in owners.items() if owner == old.name]
        old_mac, new_mac = old.mac(), new.mac()
        ip_batch([f"neigh replace {vip} lladdr {old_mac} dev eth0 nud stale" for vip in vips], cluster.client)
        limit_arp(cluster, frames_per_s)
        old.kill()

        def list_updated_vips():
            return {line.split()[0] for line in ip("-n", cluster.client, "neigh").stdout.splitlines() if new_mac in line}

        wait_until(lambda: list_updated_vips() >= set(vips), "the client knows the new owner of all VIPs", every=0.5)


@pytest.mark.release
@pytest.mark.parametrize(("frames_per_s", "n_vips"), [(15, 80), MANY_VIPS])
def test_healthy_vips_stay_on_their_node(frames_per_s, n_vips):
    with Cluster(3, profile=CALM, separate=True) as cluster:
        cluster.start().wait_formed()
        limit_arp(cluster, frames_per_s)
        owners = add_vips(cluster, n_vips)
        wait_until(lambda: all(row["reached"] for row in cluster["c"].rows("vip", "list")), "all VIPs are reached", every=0.5)
        assert read_owners(cluster) == owners


def list_silent_vips(cluster, vips):
    """Returns the VIPs from which the client gets no reply to a ping."""
    return [vip for vip in vips if run("ip", "netns", "exec", cluster.client, "ping", "-c1", "-W2", vip, check=False).returncode != 0]


def test_vips_stay_while_the_limit_passes_no_arp():
    """The hosts know each other, and the client knows the VIPs, so it would lose a VIP that moved. The nodes' firewalls drop
    echo replies that connection tracking does not expect."""
    vips = ["10.77.2.1", "fd77::2:1"]
    with Cluster(3, profile=CALM, separate=True) as cluster:
        a, _, c = cluster.start().wait_formed()
        for node in cluster:
            add_filter(node.netns, "inet firewall", "input", "ct state established accept", "icmp type echo-reply drop",
                       "icmpv6 type echo-reply drop")  # fmt: skip
        a.vipctl("vip", "add", f"{vips[0]}/16", f"{vips[1]}/64", "--prefer", "a=100", "--wait")
        for vip in vips:
            cluster.move(vip, a)
        eventually(lambda: [(row["owner"], row["reached"]) for row in c.rows("vip", "list")], [("a", True)] * 2, every=0.5)
        eventually(lambda: list_silent_vips(cluster, vips), [])

        client_mac = kernel.inside(cluster.client, lambda: run("ip", "-br", "link", "show", "eth0")).stdout.split()[2]
        hosts = {address: node.mac() for node in cluster for address in (node.ip4, node.ip6)} | dict.fromkeys(GATEWAYS.values(), client_mac)
        pin_neighbours(cluster.client, dict.fromkeys(vips, a.mac()))
        for node in cluster:
            pin_neighbours(node.netns, hosts)
        add_filter(cluster.bridge, "bridge slow", "prerouting", "ether type arp drop", "icmpv6 type { 135, 136 } drop")
        for node in cluster:
            ip("-n", node.netns, "neigh", "flush", "dev", "eth0")
        stays(lambda: list_silent_vips(cluster, vips), [], until=after(BLOCKED_VIP_MOVE_S), every=1)
        assert set(read_owners(cluster).values()) == {"a"}


@pytest.mark.release
@pytest.mark.parametrize(
    ("vip", "rule"), [("10.77.2.1/16", "arp saddr ip 10.77.2.1"), ("fd77::2:1/64", "icmpv6 type { 135, 136 } ip6 saddr fd77::2:1")]
)
def test_a_vip_moves_if_the_switch_blocks_only_its_arp(vip, rule):
    with Cluster(3, profile=CALM, separate=True) as cluster:
        a, _, c = cluster.start().wait_formed()
        a.vipctl("vip", "add", vip, "--name", "web", "--prefer", "a=100", "--wait")
        eventually(lambda: cluster.vip("web", at=c)["reached"], every=0.5)
        add_filter(cluster.bridge, "bridge inspection", "prerouting", f"iifname p-a {rule} drop")
        ip("-n", cluster.client, "neigh", "flush", "dev", "eth0")
        eventually(lambda: list_silent_vips(cluster, [vip.split("/")[0]]), [])
        assert cluster.owner("web") is not a


@pytest.mark.release
def test_doctor_notes_lost_arp_requests():
    with Cluster(3, profile=CALM, separate=True) as cluster:
        _, _, c = cluster.start().wait_formed()
        add_filter(cluster.bridge, "bridge slow", "prerouting", "iifname p-c arp daddr ip 10.77.2.0/24 numgen inc mod 2 0 drop")
        add_vips(cluster, 10)
        eventually(lambda: list_findings(c, "arp-limited", "doctor"), every=0.5)


@pytest.mark.release
@pytest.mark.limit(600)
def test_a_thousand_idle_vips_stay_behind_the_limit(say):
    vips = [f"10.77.{2 + number // 250}.{1 + number % 250}" for number in range(1000)]
    with Cluster(3, profile=None, separate=True) as cluster:
        a, *_ = cluster.start().wait_formed()
        limit_arp(cluster, FRAMES_PER_S)
        a.vipctl("vip", "add", *(f"{vip}/16" for vip in vips))
        eventually(lambda: sum(row["state"] == "held" for row in a.rows("vip", "list")), len(vips), every=1)
        owners, sample = read_owners(cluster), vips[::50]
        pin_neighbours(cluster.client, {vip: cluster[owners[vip]].mac() for vip in sample})

        def watch_vips(seconds):
            stays(lambda: read_owners(cluster) == owners, until=after(seconds), every=10, timeout=2 * seconds + PATIENCE_S)

        watch_vips(240)
        with record_frames(cluster.bridge) as frames:
            watch_vips(60)
        rates = {node.name: len(frames[f"p-{node.name}"]) / 60 for node in cluster}
        say(f"ARP frames a second in the last minute: {rates}")
        assert list_silent_vips(cluster, sample) == []
        assert max(rates.values()) < FRAMES_PER_S


@pytest.mark.release
@pytest.mark.parametrize("n_nodes", [2, 3])
def test_a_drain_with_an_announcement_rate_stays_within_the_limit(n_nodes):
    """The old owner checks each VIP by ARP, and the new owner's kernel replies."""
    with Cluster(n_nodes, profile=CALM, separate=True) as cluster:
        cluster.start().wait_formed()
        a = cluster["a"]
        a.vipctl("settings", "set", "announce.rate=5")
        vips = [f"10.77.2.{1 + number}/16" for number in range(30)]
        a.vipctl("vip", "add", *vips, "--nodes", "a,b", "--prefer", "a=100", "--no-probe", "--wait")

        def are_all_reached_on(name):
            return all(row["owner"] == name and row["reached"] for row in a.rows("vip", "list"))

        wait_until(lambda: are_all_reached_on("a"), "all VIPs are reached on a", every=0.5)
        limit_arp(cluster, 15)
        a.vipctl("drain", "a", "--wait")
        wait_until(lambda: are_all_reached_on("b"), "all VIPs are reached on b", every=0.5)
        assert count_dropped_frames(cluster) == 0


@pytest.mark.release
def test_stateless_vips_leave_room_for_the_takeover_by_the_gateway():
    """Node b announces the stateless VIPs long before it may take the exclusive one."""
    with Pair("gateway", profile=None) as pair:
        a, b = pair.form()
        exclusive, stateless = pair.vip4(0), [f"10.77.2.{1 + number}" for number in range(30)]
        pair.add_vip(exclusive)
        a.vipctl("vip", "add", *(f"{vip}/16" for vip in stateless), "--stateless", "yes", "--wait")
        a.vipctl("vip", "move", exclusive, *stateless, "--to", "a", "--wait")
        wait_until(lambda: all(row["reached"] for row in b.rows("vip", "list")), "b has found all VIPs", every=0.5)
        limit_arp(pair, 15)
        pair.power_off(a)
        wait_until(lambda: b.has(exclusive), "b has the exclusive VIP")


@pytest.mark.release
def test_a_drain_moves_vips_no_faster_than_they_are_announced():
    """A VIP is down for the client while its cache has the address of a node without that VIP."""
    vips = {f"10.77.2.{1 + number}" for number in range(30)}
    with Cluster(3, profile=CALM, separate=True) as cluster:
        a, b, _ = cluster.start().wait_formed()
        a.vipctl("settings", "set", "announce.rate=5")
        a.vipctl("vip", "add", *(f"{vip}/16" for vip in vips), "--nodes", "a,b", "--prefer", "a=100", "--no-probe", "--wait")
        wait_until(lambda: a.addresses() >= vips, "a has all VIPs")
        old_mac = a.mac()
        ip_batch([f"neigh replace {vip} lladdr {old_mac} dev eth0 nud stale" for vip in vips], cluster.client)
        counts = []

        def has_client_followed():
            moved = b.addresses() & vips
            cached = {line.split()[0] for line in ip("-n", cluster.client, "neigh").stdout.splitlines() if old_mac in line}
            counts.append(len(moved & cached))
            return moved == vips and not cached & vips

        a.vipctl("drain", "a")
        wait_until(has_client_followed, "the client knows the new owner of all VIPs", every=0.1)
        assert max(counts) <= 3, counts


@pytest.mark.release
def test_a_node_without_a_quorum_does_not_ask_for_every_vip():
    """Its kernel creates a neighbour entry for each address that vipd probes."""
    with Cluster(3, profile=CALM, separate=True) as cluster:
        a, b, c = cluster.start().wait_formed()
        vips = set(add_vips(cluster, 30))
        wait_until(lambda: all(row["reached"] for row in c.rows("vip", "list")), "all VIPs are reached", every=0.5)
        cut_power([a, b])
        wait_until(lambda: has_logged(c, "lease-lost"), "c has no quorum")

        def list_newly_asked_vips():
            ip("-n", c.netns, "neigh", "flush", "dev", "eth0")
            wait_until(after(PROBE_ROUND_S), "a round of probes would have ended", every=0.1)
            return vips & {line.split()[0] for line in ip("-n", c.netns, "neigh", "show", "nud", "incomplete").stdout.splitlines()}

        eventually(list_newly_asked_vips, lambda asked: len(asked) <= 2)  # The check of the interface asks for a sample.


@pytest.mark.release
def test_a_short_stall_does_not_make_the_nodes_depend_on_arp():
    """A switch whose limit is used up would drop the requests, and so cut the node off."""
    with Cluster(3, profile=CALM) as cluster:
        a, b, _ = cluster.start().wait_formed()
        filter_frames(cluster.bridge, "p-b", "ether type arp drop")
        b.stop()
        stays(lambda: b.mac() in ip("-n", a.netns, "neigh").stdout, True, until=after(2))
        b.cont()
