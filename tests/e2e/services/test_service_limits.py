"""Tests that `vipctl doctor` names the setups in which a service delivers less than the kernel's own NAT would."""

import fcntl
import socket
import struct

import pytest

import kernel
from cluster import Cluster, ip_batch
from drawn_networks import PORT, add_nat_table, make_dnat_rules
from reported import list_findings
from waits import eventually

VIP, ELSEWHERE, CONTAINER = "10.77.1.1", "10.77.0.250", "10.17.0.2"
TUNSETIFF, IFF_TUN = 0x400454CA, 1


def open_tunnel(name):
    """Creates a tun device, which exists until the returned file is closed."""
    tunnel = open("/dev/net/tun", "r+b", buffering=0)
    fcntl.ioctl(tunnel, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN))
    return tunnel


def expect_notes(node, cause, count):
    notes = eventually(lambda: list_findings(node, cause, "doctor"), lambda notes: len(notes) == count, every=0.3)
    assert all(note["ok"] and note["node"] == node.name for note in notes)
    return notes


def test_doctor_names_routes_that_replies_cannot_follow():
    with Cluster(1, separate=True) as cluster:
        a = cluster.start().wait_formed()["a"]
        cluster.add_vip(f"{VIP}/16")
        a.vipctl("service", "add", "web", "--allow", "all", "--vip", VIP, "--port", str(PORT), "--to", ELSEWHERE)
        ip_batch(["route add default dev eth1", f"route add default via {ELSEWHERE} table 100", "rule add fwmark 1 table 100"], a.netns)
        [note] = expect_notes(a, "routing-table-unselected", 1)
        assert f"--rule 'from {VIP} table 100'" in note["command"]
        a.vipctl("vip", "set", VIP, "--rule", f"from {VIP} table 100")
        expect_notes(a, "routing-table-unselected", 0)

        ip_batch([f"route add 10.200.{i // 256}.{i % 256} dev eth1 table 200" for i in range(4097)], a.netns)
        expect_notes(a, "too-many-routes", 1)
        ip_batch(["route flush table 200"], a.netns)
        expect_notes(a, "too-many-routes", 0)


@pytest.mark.release
def test_doctor_names_a_tunnel():
    with Cluster(1) as cluster:
        a = cluster.start().wait_formed()["a"]
        cluster.add_vip(f"{VIP}/16")
        a.vipctl("service", "add", "web", "--allow", "all", "--vip", VIP, "--port", str(PORT), "--to", ELSEWHERE)
        with kernel.inside(a.netns, lambda: open_tunnel("vpn0")):
            ip_batch(["link set vpn0 up"], a.netns)
            [note] = expect_notes(a, "tunnel-not-balanced", 1)
            assert "vpn0" in note["text"]
        expect_notes(a, "tunnel-not-balanced", 0)


@pytest.mark.release
def test_doctor_names_published_ports_that_local_clients_cannot_use():
    with Cluster(1) as cluster:
        a = cluster.start().wait_formed()["a"]
        cluster.add_vip(f"{VIP}/16")
        ip_batch([f"addr add {CONTAINER}/32 dev lo"], a.netns)
        add_nat_table(a.netns, "pods", make_dnat_rules(4, a.ip4, CONTAINER))
        with kernel.inside(a.netns, lambda: socket.create_server((CONTAINER, PORT), backlog=socket.SOMAXCONN)):
            a.vipctl("service", "add", "web", "--allow", "all", "--vip", VIP, "--port", str(PORT), "--to", a.ip4)
            expect_notes(a, "published-port-alone", 1)
            a.vipctl("service", "set", "web", "--add", ELSEWHERE)
            expect_notes(a, "published-port-proxied", 1)  # The server stands in for the proxy.
            expect_notes(a, "published-port-alone", 0)
        a.vipctl("service", "set", "web", "--every", "500ms")
        expect_notes(a, "published-port-proxied", 0)
