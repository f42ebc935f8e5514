"""Tests that a node translates no packet for a VIP that it does not hold, and that its other traffic is unaffected."""

import json
import secrets
import signal
import socket

import pytest

import kernel
from cluster import PATIENCE_S, ip, ip_batch, wait_until
from published_ports import (
    CLIENTS,
    NFT_REDIRECT,
    SERVER_PORT,
    SERVICE_PORT,
    TCP,
    UDP,
    VIP4,
    VIP6,
    VIPS,
    Site,
    get_container,
    send_label,
    set_forwarding,
)
from waits import eventually

both_fences = pytest.mark.parametrize("fence", ["kernel", "nftables"])


def wait_for_service(site):
    def is_served():
        with site.open_socket(site.client, VIP4, TCP) as sock:
            sock.settimeout(1)
            return sock.connect_ex((VIP4, SERVICE_PORT)) == 0

    wait_until(is_served, "the service works", every=0.1)


@both_fences
def test_a_running_node_translates_only_for_its_own_vips(fence):
    with Site(fence) as site:
        a, _, c = site
        site.begin()
        site.pin_client(c.mac())
        site.assert_translates_nothing(c)

        flows = site.establish_flows(a)
        a.vipctl("drain", "a", "--wait")
        site.assert_translates_nothing(a, flows)
        site.assert_forwards_to_owners()
        site.wait_delivered(site.open_flows(ports=[NFT_REDIRECT], netns=get_container(a)), "a")

        a.signal(signal.SIGUSR2)
        assert a.process.wait(PATIENCE_S) == 0
        site.assert_translates_nothing(a, flows)
        a.start()
        a.vipctl("undrain", "a", "--wait")
        site.move_vips(a)
        flows = site.establish_flows(a)
        site.move_vips(c)
        site.assert_translates_nothing(a, flows)


@pytest.mark.release
@pytest.mark.parametrize("fence, has_service", [
    ("kernel", False),
    pytest.param("kernel", True, marks=pytest.mark.release),
    pytest.param("nftables", False, marks=pytest.mark.release),
])  # fmt: skip
def test_doctor_reports_a_node_that_keeps_dropping_packets_for_a_vip(fence, has_service):
    """The client acts as another load balancer, which has c as a backend for direct server return."""
    with Site(fence) as site:
        a, _, c = site
        site.begin()
        set_forwarding(c, 0)
        if has_service:
            a.vipctl("service", "add", "shop", "--allow", "all", "--vip", VIP4, "--port", str(SERVICE_PORT),
                     "--to", f"{c.ip4}:{SERVER_PORT}", "--wait")
        site.pin_client(c.mac())
        flows = site.open_flows([VIP4], [NFT_REDIRECT], [UDP])

        def list_dropping_nodes():
            send_label(flows, "request")
            rows = json.loads(a.vipctl_raw("doctor", "-o", "json").stdout)["rows"]
            return [row["node"] for row in rows if row["cause"] == "vip-packets-dropped" and not row["ok"]]

        eventually(list_dropping_nodes, ["c"], every=1)
        ip("-n", c.netns, "address", "add", f"{VIP4}/32", "dev", "lo")
        site.wait_delivered(flows, "c")
        eventually(list_dropping_nodes, [], every=1)


@pytest.mark.in_ci("kernel-hang", "nftables-kill")
@pytest.mark.parametrize("fence, fault", [("kernel", "hang"), ("nftables", "kill"), ("kernel", "partition")])
def test_a_failed_owner_translates_nothing(fence, fault):
    with Site(fence) as site:
        a = site["a"]
        site.begin()
        flows = site.establish_flows(a)
        fail, repair = {"hang": (a.stop, a.cont), "kill": (a.kill, a.start), "partition": (lambda: site.isolate("a"), site.heal)}[fault]
        fail()
        site.wait_failed_over(a)
        site.assert_translates_nothing(a, flows)
        site.assert_forwards_to_owners()
        assert_sends_nothing_as_vip(site, a)

        site["b"].vipctl("vip", "set", VIP4, "--nodes", "b,c")
        site["b"].vipctl("vip", "set", VIP6, "--nodes", "b,c")
        repair()
        site.wait_formed()
        site.assert_translates_nothing(a, flows)


@pytest.mark.in_ci("kernel")
@both_fences
def test_a_node_that_boots_without_a_quorum_translates_nothing(fence):
    with Site(fence) as site:
        a, _, c = site
        site.begin()
        if fence == "kernel":
            a.vipctl("service", "add", "shop", "--allow", "all", "--vip", VIP4, "--port", str(SERVICE_PORT),
                     "--to", f"{a.ip4}:{SERVER_PORT}")
        site.move_vips(c)  # This proves that c has stored the VIPs.
        site.move_vips(a)
        assert c.terminate() == 0
        site.isolate("c")
        flows = site.establish_flows(c)  # A stopped daemon leaves no packet fence.
        c.start()

        def is_nothing_translated():
            label = secrets.token_hex(4)
            send_label(flows, label)
            site.wait_for_earlier_packets(c)
            return not site.list_delivered(flows, label, "c")

        wait_until(is_nothing_translated, "c has a packet fence", every=0.5)
        site.assert_translates_nothing(c, flows)

        site.heal()
        site.wait_formed()
        site.assert_translates_nothing(c, flows)
        site.move_vips(c)
        site.establish_flows(c)
        if fence == "kernel":
            wait_for_service(site)


def assert_sends_nothing_as_vip(site, node):
    translated, masqueraded = (site.open_flows(CLIENTS, [SERVER_PORT], [UDP], get_container(node)) for _ in range(2))
    for sock, target in zip(translated.values(), (f"ip to {VIP4}", f"ip6 to {VIP6}")):
        node.exec("nft", f"insert rule inet published postrouting udp sport {sock.getsockname()[1]} snat {target}")
    send_label(translated, "snat")
    site.wait_delivered(masqueraded, "client")
    assert site.list_delivered(translated, "snat", "client") == []


@pytest.mark.in_ci("kernel")
@both_fences
def test_a_killed_owner_translates_nothing_for_its_virtual_mac_address(fence):
    with Site(fence) as site:
        a = site["a"]
        site.begin("--vmac", "7")
        site.wait_delivered(site.open_flows(), "a")
        a.kill()
        site.wait_failed_over(a)
        for port in ("p-b", "p-c"):  # The switch then floods the frames for the virtual MAC address.
            ip_batch([f"link set {port} type bridge_slave learning off", f"link set {port} type bridge_slave fdb_flush"], site.bridge)
        site.assert_translates_nothing(a)


@both_fences
def test_a_vip_on_a_bridge_is_covered(fence):
    """br_netfilter applies NAT before a frame reaches the bridge's own interface."""
    with Site(fence) as site:
        c = site["c"]
        kernel.sysctl(c.netns, ipv6__conf__default__accept_dad=0)
        ip_batch(["link set eth0 down", "addr flush dev eth0", "link set eth0 name port0"], c.netns)
        ip_batch(["link add eth0 address 02:00:00:00:00:0c type bridge mcast_snooping 0", "link set port0 master eth0 up",
                  "link set eth0 up", f"addr add {c.ip4}/16 dev eth0", f"addr add {c.ip6}/64 dev eth0"], c.netns)  # fmt: skip
        site.begin()
        site.pin_client(c.mac())
        site.wait_delivered(site.open_flows(ports=[SERVER_PORT]), "a")
        site.assert_translates_nothing(c)
        site.move_vips(c)
        site.wait_delivered(site.open_flows(), "c")


def test_a_backend_gets_the_packets_of_its_service_and_translates_no_others():
    with Site("kernel") as site:
        a, _, c = site
        site.begin()
        a.vipctl("service", "add", "shop", "--allow", "all", "--vip", VIP4, "--port", str(SERVICE_PORT), "--to", f"{c.ip4}:{SERVER_PORT}")
        wait_for_service(site)
        site.wait_delivered(site.open_flows([VIP4], [SERVICE_PORT], [TCP]), "c")
        site.pin_client(c.mac())
        site.assert_translates_nothing(c)
        site.wait_delivered(site.open_flows(ports=[SERVER_PORT]), "a")


def test_the_ebpf_fence_sends_no_packet_back_or_beyond_its_ttl():
    with Site("kernel") as site:
        c = site["c"]
        site.begin()
        site.pin_client(c.mac())
        expiring, lasting = (site.open_flows(ports=[SERVER_PORT], kinds=[UDP]) for _ in range(2))
        for ttl, flows in ((1, expiring), (2, lasting)):
            ipv4, ipv6 = flows.values()
            ipv4.setsockopt(socket.IPPROTO_IP, socket.IP_TTL, ttl)
            ipv6.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_UNICAST_HOPS, ttl)
        send_label(expiring, "ttl")
        site.wait_delivered(lasting, "a")
        assert site.list_delivered(expiring, "ttl", "a") == []

        # The client acts as a router whose route to the VIP is outdated.
        nft = "netns", "exec", site.client, "nft"
        ip(*nft, "add table ip back; add chain ip back in { type filter hook prerouting priority 0; }; "
                 f"add rule ip back in ip daddr {VIP4} udp dport {SERVER_PORT} counter")  # fmt: skip
        ip("-n", c.netns, "route", "add", VIP4, "via", CLIENTS[0])
        send_label(lasting, "loop")
        site.wait_for_earlier_packets(c)
        assert "counter packets 0 " in ip(*nft, "list table ip back").stdout


def test_the_ebpf_fence_follows_the_forwarding_sysctls_and_the_addresses_on_lo():
    with Site("kernel") as site:
        a, _, c = site
        site.begin()
        site.pin_client(c.mac())
        flows = site.open_flows(ports=[SERVER_PORT], kinds=[UDP])
        site.wait_delivered(flows, "a")

        def is_nothing_forwarded():
            label = secrets.token_hex(4)
            send_label(flows, label)
            site.wait_delivered(markers, "a")
            return not site.list_delivered(flows, label, "a")

        markers = site.open_flows([a.ip4], [SERVER_PORT], [UDP])
        set_forwarding(c, 0)
        wait_until(is_nothing_forwarded, "c forwards nothing")
        ip_batch([f"addr add {vip} dev lo" for vip in VIPS], c.netns)
        site.wait_delivered(flows, "c")
