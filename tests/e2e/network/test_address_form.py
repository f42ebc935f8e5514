"""Tests that the prefix length with which a VIP is added to its interface depends on the host's own
addresses, and that it changes without moving the VIP."""

import contextlib
import json
import signal
import socket

import kernel
import pytest

from address_forms import WAIT_S, add_address_as_vipd_0_5_did, list_addresses, wait_addresses
from cluster import CALM, HARNESS, TOP, Cluster, ip, ip_batch, wait_for_ipv6_addresses, wait_until
from witness import compiled

ADDRESS_AND_ROUTE_GROUPS = 0x10 | 0x40 | 0x100 | 0x400  # RTMGRP_IPV4_IFADDR, RTMGRP_IPV4_ROUTE, and the same for IPv6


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
        wait_until(lambda: "wan0" in str(node.vipctl("node", "show", "a")["links"]), "the cluster knows wan0")
        yield made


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
    wait_until(lambda: get_source_address(node, "2001:db8:1::1") == "2001:db8:1::10", "IPv6 traffic on wan0 comes from the VIP")

    # The route added below detects a gap: the kernel deletes it if its source address is gone even for a
    # moment.
    primary, *others = list_addresses(node, "wan0")
    ip("-n", node.netns, "route", "add", "192.0.2.0/24", "dev", "wan0", "src", others[-1].split("/")[0])
    node.vipctl("vip", "del", primary, "--wait")
    assert list_addresses(node, "wan0") == others
    assert "192.0.2.0/24" in ip("-n", node.netns, "route").stdout


@pytest.mark.release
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


@contextlib.contextmanager
def record_netlink_events(node):
    """Yields a list that, after the block, has a line of `ip monitor` for each change of an address or route during the block. A running
    `ip monitor` would lose events when it is late, because its buffer is small."""
    path = node.folder / "events"
    events = []
    with kernel.inside(node.netns, lambda: socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE)) as monitor:
        monitor.setsockopt(socket.SOL_SOCKET, kernel.SO_RCVBUFFORCE, kernel.RECEIVE_BUFFER_BYTES)
        monitor.bind((0, ADDRESS_AND_ROUTE_GROUPS))
        yield events
        wait_for_ipv6_addresses(node.netns)
        kernel.links(node.netns)  # This waits for the rtnl lock, and so for a change that is in progress.
        with open(path, "wb") as file, contextlib.suppress(BlockingIOError):
            while True:
                file.write(monitor.recv(1 << 16, socket.MSG_DONTWAIT))
    events += ip("-o", "-n", node.netns, "monitor", "file", path).stdout.splitlines()


def find_events(events, text, deleted=False):
    return [index for index, event in enumerate(events) if text in event and event.startswith("Deleted") == deleted]


def list_routes(node, *selector):
    return ip("-n", node.netns, "route", "show", *selector).stdout


def test_vips_keep_their_prefix_length_while_the_host_address_is_briefly_gone(cluster):
    node = cluster["a"]
    node.vipctl("vip", "add", "10.77.1.1/16", "fd77::1:1/64", "--wait")
    with record_netlink_events(node) as events:
        ip_batch([f"addr del {address} dev eth0" for address in (f"{node.ip4}/16", f"{node.ip6}/64", "10.77.1.1/32", "fd77::1:1/128")],
                 node.netns)  # fmt: skip
        wait_until(lambda: node.has("10.77.1.1") and node.has("fd77::1:1") and list_routes(node, "proto", "118"),
                   "the VIPs are back, with a route")  # fmt: skip
        ip_batch([f"addr add {node.ip4}/16 dev eth0", f"addr add {node.ip6}/64 dev eth0 nodad"], node.netns)
        wait_addresses(node, "eth0", [f"{node.ip4}/16", "10.77.1.1/32"])
    assert find_events(events, "10.77.1.1/32") and find_events(events, "fd77::1:1/128"), events
    assert not find_events(events, "10.77.1.1/16") and not find_events(events, "fd77::1:1/64"), events


def test_subnet_route_stays_until_the_host_address_has_its_own(cluster):
    """In a gap between the two routes, the kernel would reject the gateway that a network manager adds after the address."""
    node = cluster["a"]
    node.vipctl("vip", "add", *(f"203.0.113.{number}/24" for number in range(10, 50)), "--dev", "wan0", "--wait")
    with record_netlink_events(node) as events:
        ip("-n", node.netns, "addr", "add", "203.0.113.2/24", "dev", "wan0")
        wait_until(lambda: list_addresses(node, "wan0")[0] == "203.0.113.2/24", "the host's address is the first")
        wait_until(lambda: not list_routes(node, "proto", "118"), "vipd's route is gone")
    route = "203.0.113.0/24 dev wan0 proto"
    assert find_events(events, f"{route} kernel")[0] < find_events(events, f"{route} 118", deleted=True)[0]


def test_subnet_route_returns_before_a_vip_with_the_subnet_prefix_length(cluster):
    """An address that the host gets directly after the VIP is a secondary address, which has no route of its own."""
    node = cluster["a"]
    node.vipctl("vip", "add", "203.0.113.10/24", "--dev", "wan0", "--wait")
    with record_netlink_events(node) as events:
        ip("-n", node.netns, "addr", "del", "203.0.113.10/24", "dev", "wan0")
        wait_until(lambda: node.has("203.0.113.10") and list_routes(node, "proto", "118"), "the VIP and its route are back")
    assert find_events(events, "203.0.113.0/24 dev wan0")[0] < find_events(events, "local 203.0.113.10 ")[0]


@pytest.mark.parametrize("is_kernel_slow", [False, True], ids=["quick", "slow"])
def test_restart_updates_addresses_left_by_vipd_0_5_without_moving_vips(cluster, is_kernel_slow):
    """A slow kernel completes the replacement of an address after the daemon has stopped waiting for it."""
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

    library = compiled(TOP / "build" / "e2e", HARNESS / "slow_addresses.c", ["-shared", "-fPIC"])
    node.start(before=("env", f"LD_PRELOAD={library}", "SLOW_ADDRESSES=/") if is_kernel_slow else ())
    wait_addresses(node, "eth0", [f"{node.ip4}/16", "10.77.1.1/32"])
    wait_addresses(node, "wan0", ["203.0.113.10/24"])
    wait_addresses(node, "wan0", ["2001:db8:1::10/64"], "-6")
    wait_until(lambda: "src 2001:db8:1::10" in ip("-6", "-n", node.netns, "route").stdout, "the IPv6 route has its source")
    assert "192.0.2.0/24" in ip("-n", node.netns, "route").stdout
    assert {row["name"]: row["moved"] for row in node.rows("vip", "list")} == moved
