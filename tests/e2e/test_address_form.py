"""Tests that the prefix length with which a VIP is added to its interface depends on the host's own
addresses, and that it changes without moving the VIP."""

import json
import signal
import socket
import struct

import kernel
import pytest

import eternal
from cluster import CALM, Cluster, ip, ip_batch, wait_until

WAIT_S = 30
IFA_FLAGS, IFA_PROTO, VIPD_MARK = 8, 11, 0x76
IFA_F_NODAD, IFA_F_NOPREFIXROUTE = 0x02, 0x200
NLM_F_CREATE, RT_SCOPE_HOST = 0x400, 254


@pytest.fixture
def cluster():
    """Starts one node that has its own addresses on eth0, and none on wan0."""
    with Cluster(1, profile=CALM, separate=True) as made:
        node = made["a"]
        node.extra["interfaces"] = None
        ip_batch([f"link add w-a type veth peer name wan0 netns {node.netns}", "link set w-a master br0 up"], made.bridge)
        ip("-n", node.netns, "link", "set", "wan0", "up")
        kernel.sysctl(node.netns, ipv4__conf__all__promote_secondaries=0, ipv4__conf__wan0__promote_secondaries=0)
        made.start().wait_formed()
        wait_until(lambda: "wan0" in str(node.vipctl("node", "show", "a")["links"]), WAIT_S, "the cluster knows wan0")
        yield made


def list_addresses(node, dev, family="-4"):
    """Returns the interface's addresses of global scope in the kernel's order, each with its prefix length."""
    links = json.loads(ip("-j", family, "-n", node.netns, "addr", "show", "dev", dev).stdout)
    entries = [entry for link in links for entry in link["addr_info"]]
    return [f"{entry['local']}/{entry['prefixlen']}" for entry in entries if entry["scope"] == "global"]


def wait_addresses(node, dev, expected, family="-4"):
    wait_until(lambda: list_addresses(node, dev, family) == expected, WAIT_S, f"{dev} has {expected}")


def get_source_address(node, destination):
    return json.loads(ip("-j", "-n", node.netns, "route", "get", destination).stdout)[0]["prefsrc"]


def test_host_address_is_listed_before_the_vip_even_when_added_again(cluster):
    node = cluster["a"]
    own = f"{node.ip4}/16"
    node.vipctl("vip", "add", "10.77.1.1/16", "--wait")
    assert list_addresses(node, "eth0") == [own, "10.77.1.1/32"]

    ip_batch([f"addr del {own} dev eth0", f"addr add {own} dev eth0"], node.netns)
    wait_addresses(node, "eth0", [own, "10.77.1.1/32"])
    assert get_source_address(node, "10.77.0.250") == node.ip4


def test_vips_get_the_subnet_prefix_length_if_the_host_has_no_address_there(cluster):
    node = cluster["a"]
    vips = [f"203.0.113.{number}/24" for number in (10, 11, 12)]
    node.vipctl("vip", "add", *vips, "2001:db8:1::10/64", "--dev", "wan0", "--wait")
    assert sorted(list_addresses(node, "wan0")) == vips
    assert list_addresses(node, "wan0", "-6") == ["2001:db8:1::10/64"]
    assert f"{get_source_address(node, '203.0.113.1')}/24" in vips
    wait_until(lambda: get_source_address(node, "2001:db8:1::1") == "2001:db8:1::10", WAIT_S, "IPv6 traffic on wan0 comes from the VIP")

    # The route added below detects a gap: the kernel deletes it if its source address is gone even for a
    # moment.
    primary, *others = list_addresses(node, "wan0")
    ip("-n", node.netns, "route", "add", "192.0.2.0/24", "dev", "wan0", "src", others[-1].split("/")[0])
    node.vipctl("vip", "del", primary, "--wait")
    assert list_addresses(node, "wan0") == others
    assert "192.0.2.0/24" in ip("-n", node.netns, "route").stdout


def test_vip_prefix_length_follows_added_and_removed_host_addresses(cluster):
    node = cluster["a"]
    node.vipctl("vip", "add", "203.0.113.10/24", "--name", "wan", "--dev", "wan0", "--wait")
    moved = cluster.vip("wan")["moved"]

    ip("-n", node.netns, "addr", "add", "203.0.113.2/24", "dev", "wan0")
    wait_addresses(node, "wan0", ["203.0.113.2/24", "203.0.113.10/32"])
    assert get_source_address(node, "203.0.113.1") == "203.0.113.2"

    ip("-n", node.netns, "addr", "del", "203.0.113.2/24", "dev", "wan0")
    wait_addresses(node, "wan0", ["203.0.113.10/24"])
    assert cluster.vip("wan")["moved"] == moved


def add_address_as_vipd_0_5_did(node, dev, text):
    """Adds a VIP's address as vipd 0.5 did: as a deprecated /32 or /128 with a limited lifetime and
    vipd's IFA_PROTO mark. An IPv4 address has scope host."""
    family = socket.AF_INET6 if ":" in text else socket.AF_INET
    packed = socket.inet_pton(family, text)
    is_ipv4 = family == socket.AF_INET
    attributes = {
        eternal.IFA_LOCAL: packed,
        eternal.IFA_CACHEINFO: struct.pack("=IIII", 0, 60, 0, 0),
        IFA_FLAGS: struct.pack("=I", 0 if is_ipv4 else IFA_F_NODAD | IFA_F_NOPREFIXROUTE),
        IFA_PROTO: bytes([VIPD_MARK]),
    }
    body = struct.pack("=BBBBI", family, 8 * len(packed), 0, RT_SCOPE_HOST if is_ipv4 else 0, kernel.links(node.netns)[dev].index)
    for kind, value in attributes.items():
        body += struct.pack("=HH", 4 + len(value), kind) + value + bytes(-len(value) % 4)

    def send_new_address_request():
        with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as netlink:
            netlink.send(eternal.request(eternal.RTM_NEWADDR, NLM_F_CREATE | eternal.NLM_F_ACK, body))
            assert struct.unpack_from("=i", netlink.recv(4096), 16)[0] == 0

    kernel.inside(node.netns, send_new_address_request)


def test_restart_updates_addresses_left_by_vipd_0_5_without_moving_vips(cluster):
    node = cluster["a"]
    node.vipctl("vip", "add", "10.77.1.1/16", "--name", "lan", "--wait")
    node.vipctl("vip", "add", "203.0.113.10/24", "--name", "wan", "--dev", "wan0", "--wait")
    node.vipctl("vip", "add", "2001:db8:1::10/64", "--name", "wan6", "--dev", "wan0", "--source", "yes",
                "--route", "2001:db8:9::/48 via 2001:db8:1::1", "--wait")  # fmt: skip
    moved = {row["name"]: row["moved"] for row in node.rows("vip", "list")}
    node.signal(signal.SIGUSR2)
    node.process.wait(WAIT_S)
    for dev, address in (("eth0", "10.77.1.1"), ("wan0", "203.0.113.10"), ("wan0", "2001:db8:1::10")):
        ip("-n", node.netns, "addr", "flush", "dev", dev, "to", address)
        add_address_as_vipd_0_5_did(node, dev, address)
    # This route detects a gap: the kernel deletes it if its source address is gone even for a moment.
    ip("-n", node.netns, "route", "add", "192.0.2.0/24", "dev", "eth0", "src", "10.77.1.1")

    node.start()
    wait_addresses(node, "eth0", [f"{node.ip4}/16", "10.77.1.1/32"])
    wait_addresses(node, "wan0", ["203.0.113.10/24"])
    wait_addresses(node, "wan0", ["2001:db8:1::10/64"], "-6")
    wait_until(lambda: "src 2001:db8:1::10" in ip("-6", "-n", node.netns, "route").stdout, WAIT_S, "the IPv6 route has its source")
    assert "192.0.2.0/24" in ip("-n", node.netns, "route").stdout
    assert {row["name"]: row["moved"] for row in node.rows("vip", "list")} == moved
