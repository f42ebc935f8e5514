"""Tests link-local IPv6 VIPs. The same address is a separate VIP on each interface. That must hold in the
cluster's replicated table, in the kernel and in the packet fence."""

import select
import signal
import socket
import struct
import time

import kernel
import pytest

from cluster import CALM, CONFLICT, USAGE, Cluster, ip, ip_batch, run, wait_until
from restarts import lengthen_leases
from waits import eventually, stays

WAIT_S = 30
ADDRESS = "fe80::1"
SOLICITATION, ADVERTISEMENT = 135, 136
SOLICITED_NODE_GROUP = "ff02::1:ff00:1"


def add_second_link(cluster):
    """Connects the nodes and the client by a second link, lan1."""
    lines = ["link add br2 type bridge mcast_snooping 0", "link set br2 up"]
    hosts = [("client", cluster.client)] + [(node.name, node.netns) for node in cluster]
    for name, netns in hosts:
        kernel.sysctl(netns, ipv6__conf__default__accept_dad=0)
        lines += [f"link add r-{name} type veth peer name lan1 netns {netns}", f"link set r-{name} master br2 up"]
    ip_batch(lines, cluster.bridge)
    for _, netns in hosts:
        ip("-n", netns, "link", "set", "lan1", "up")


@pytest.fixture(scope="module")
def running_cluster():
    with Cluster(3, profile=CALM, separate=True) as made:
        add_second_link(made)
        for node in made:
            node.extra["interfaces"] = None
        made.start().wait_formed()
        yield made


@pytest.fixture
def cluster(running_cluster):
    running_cluster.wait_formed()
    yield running_cluster
    for row in running_cluster.any().rows("vip", "list"):
        running_cluster.any().vipctl("vip", "del", row["name"], "--wait")


def solicit_advertised_macs(cluster, dev):
    """Sends a neighbour solicitation from the client, and returns the hardware addresses that answer within 200 ms."""

    def send_solicitation():
        target = socket.inet_pton(socket.AF_INET6, ADDRESS)
        own_mac = bytes.fromhex(kernel_mac.replace(":", ""))
        macs = set()
        with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as icmp:
            icmp.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, dev.encode())
            icmp.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
            message = struct.pack("!BBHI", SOLICITATION, 0, 0, 0) + target + b"\1\1" + own_mac
            icmp.sendto(message, (SOLICITED_NODE_GROUP, 0, 0, socket.if_nametoindex(dev)))
            deadline = time.monotonic() + 0.2
            while select.select([icmp], [], [], max(deadline - time.monotonic(), 0))[0]:
                reply = icmp.recv(256)
                if reply[0] == ADVERTISEMENT and reply[8:24] == target and len(reply) >= 32:
                    macs.add(reply[26:32].hex(":"))
        return macs

    kernel_mac = kernel.links(cluster.client)[dev].mac
    return kernel.inside(cluster.client, send_solicitation)


def wait_until_only_node_answers_solicitations(cluster, dev, node):
    wait_until(lambda: solicit_advertised_macs(cluster, dev) == {node.mac(dev)}, f"only {node.name} answers on {dev}")


def add_vip(cluster, name, dev, node, *options):
    wait_until(lambda: dev in str(node.vipctl("node", "show", node.name)["links"]), f"the cluster knows {dev}")
    node.vipctl("vip", "add", f"{ADDRESS}/64", "--dev", dev, "--name", name, *options, "--wait")
    cluster.move(name, node)
    node.vipctl("vip", "set", name, "--unpin")


def test_the_same_address_is_a_separate_vip_on_each_interface(cluster):
    a, b, c = cluster
    add_vip(cluster, "first", "eth0", a)
    add_vip(cluster, "second", "lan1", b)
    wait_until_only_node_answers_solicitations(cluster, "eth0", a)
    wait_until_only_node_answers_solicitations(cluster, "lan1", b)
    assert cluster.vip("first")["address"] == cluster.vip("second")["address"] == f"{ADDRESS}/64"

    cluster.move("second", a)
    cluster.move("first", c)
    wait_until_only_node_answers_solicitations(cluster, "eth0", c)
    wait_until_only_node_answers_solicitations(cluster, "lan1", a)
    eventually(lambda: ADDRESS not in a.addresses("eth0") | b.addresses())
    run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-w", WAIT_S, f"{ADDRESS}%lan1")


def test_unnamed_vips_are_found_by_address_and_interface(cluster):
    node = cluster.any()
    node.vipctl("vip", "add", f"{ADDRESS}/64", "--dev", "eth0", "--wait")
    assert node.vipctl("vip", "show", ADDRESS)["name"] == "fe80::1-eth0"

    added = node.vipctl("vip", "add", f"{ADDRESS}/64", "--dev", "lan1", "--wait")
    assert [(row["name"], row["state"]) for row in added["vips"]] == [("fe80::1-lan1", "held")]
    assert node.vipctl("vip", "show", f"{ADDRESS}%lan1")["dev"] == "lan1"
    assert node.vipctl("vip", "del", ADDRESS, code=USAGE)["cause"] == "ambiguous"

    document = node.folder / "exported.yaml"
    document.write_text(node.vipctl_raw("export").stdout)
    node.vipctl("vip", "del", f"{ADDRESS}%eth0", "--wait")
    stays(lambda: not any(ADDRESS in other.addresses("eth0") for other in cluster))
    node.vipctl("apply", "-f", document, "--wait")
    assert sorted(row["dev"] for row in node.rows("vip", "list")) == ["eth0", "lan1"]


@pytest.mark.parametrize(
    "words, code, message",
    [
        (["vip", "add", "fe80::2/64"], USAGE, "needs an interface"),
        (["vip", "add", "fe80:1::2/64", "--dev", "eth0"], USAGE, "fe80::/64"),
        (["vip", "add", "fe80::1/64", "--dev", "eth0"], CONFLICT, "gateway"),
        (["vip", "add", "fe80::2/64", "--dev", "eth0", "--bgp", "--force"], USAGE, "cannot be announced by BGP"),
        (["vip", "set", "gateway", "--dev", "lan1"], USAGE, "cannot be changed"),
        (["service", "add", "web", "--allow", "all", "--vip", "gateway", "--port", "80", "--to", "fd77::c"], USAGE, "is link-local"),
    ],
)
def test_unsupported_uses_of_link_local_vips_are_rejected(cluster, words, code, message):
    cluster.any().vipctl("vip", "add", f"{ADDRESS}/64", "--dev", "eth0", "--name", "gateway")
    done = cluster.any().vipctl_raw(*words)
    assert done.returncode == code and message in done.stderr, done


def test_the_fence_blocks_the_vip_but_not_the_same_address_on_another_interface(cluster):
    a, b, c = cluster
    add_vip(cluster, "gateway", "eth0", a)
    ip("-n", a.netns, "addr", "add", f"{ADDRESS}/64", "dev", "lan1", "nodad")
    a.stop()
    try:
        # The address no longer expires, so only the packet fence can stop the node from answering for it.
        ip("-n", a.netns, "addr", "change", f"{ADDRESS}/64", "dev", "eth0", "nodad", "valid_lft", "forever")
        (successor,) = cluster.wait_held("gateway", but=["a"])
        wait_until_only_node_answers_solicitations(cluster, "eth0", successor)
        stays(lambda: ADDRESS in a.addresses("eth0"))
        wait_until_only_node_answers_solicitations(cluster, "lan1", a)
    finally:
        a.cont()
    wait_until(lambda: ADDRESS not in a.addresses("eth0"), "the old owner has removed the VIP")
    stays(lambda: ADDRESS in a.addresses("lan1"))
    ip("-n", a.netns, "addr", "del", f"{ADDRESS}/64", "dev", "lan1")


def test_a_restart_keeps_both_vips(cluster):
    lengthen_leases(cluster)
    a = cluster["a"]
    add_vip(cluster, "first", "eth0", a)
    add_vip(cluster, "second", "lan1", a)
    moved = [cluster.vip(name)["moved"] for name in ("first", "second")]
    logged = len(a.log_text())
    a.signal(signal.SIGUSR2)
    a.process.wait(WAIT_S)
    a.start()
    cluster.wait_formed()
    wait_until_only_node_answers_solicitations(cluster, "eth0", a)
    wait_until_only_node_answers_solicitations(cluster, "lan1", a)
    assert [cluster.vip(name)["moved"] for name in ("first", "second")] == moved
    eventually(lambda: "addresses=2" in a.log_text()[logged:] and f"address={ADDRESS} " not in a.log_text()[logged:])


def test_the_address_is_removed_from_a_node_that_does_not_own_it(cluster):
    a, b, c = cluster
    add_vip(cluster, "gateway", "lan1", a)
    ip("-n", b.netns, "addr", "add", f"{ADDRESS}/64", "dev", "lan1", "nodad")
    wait_until(lambda: ADDRESS not in b.addresses(), "b has removed the address")


def test_another_host_with_the_address_is_a_conflict_only_on_its_link(cluster):
    node = cluster.any()
    ip("-n", cluster.client, "addr", "add", f"{ADDRESS}/64", "dev", "lan1", "nodad")
    try:
        node.vipctl("vip", "add", f"{ADDRESS}/64", "--dev", "eth0", "--name", "free", "--wait")
        node.vipctl("vip", "add", f"{ADDRESS}/64", "--dev", "lan1", "--name", "taken")
        client_mac = kernel.links(cluster.client)["lan1"].mac
        wait_until(lambda: client_mac in (cluster.vip("taken") or {}).get("why", ""), "the conflict is reported")
        stays(lambda: not any(ADDRESS in other.addresses("lan1") for other in cluster))
        assert cluster.vip("free")["state"] == "held"
    finally:
        ip("-n", cluster.client, "addr", "del", f"{ADDRESS}/64", "dev", "lan1")


def test_a_vip_leaves_an_interface_that_loses_its_alternative_name(cluster):
    a, b, c = cluster
    for node in (a, b):
        ip("-n", node.netns, "link", "property", "add", "dev", "lan1", "altname", "inside")
    add_vip(cluster, "gateway", "inside", a)
    wait_until_only_node_answers_solicitations(cluster, "lan1", a)

    ip("-n", a.netns, "link", "property", "del", "dev", "lan1", "altname", "inside")
    assert cluster.wait_held("gateway", but=["a"]) == [b]
    eventually(lambda: ADDRESS not in a.addresses())
    wait_until_only_node_answers_solicitations(cluster, "lan1", b)
    ip("-n", b.netns, "link", "property", "del", "dev", "lan1", "altname", "inside")


@pytest.mark.release
def test_link_local_vip_answers_with_its_virtual_mac_address(cluster):
    add_vip(cluster, "gateway", "lan1", cluster["a"], "--vmac", "7")
    wait_until(lambda: solicit_advertised_macs(cluster, "lan1") == {"00:00:5e:00:02:07"}, "the virtual MAC address answers")
    cluster.move("gateway", cluster["b"])
    run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-w", WAIT_S, f"{ADDRESS}%lan1")


def test_a_planned_move_resets_only_the_connections_of_its_interface(cluster):
    a, b, c = cluster
    add_vip(cluster, "first", "eth0", a)
    add_vip(cluster, "second", "lan1", a)

    def connect_via_interface(dev):
        ip("-n", cluster.client, "neigh", "flush", "dev", dev)
        return kernel.inside(cluster.client, lambda: socket.create_connection((f"{ADDRESS}%{dev}", 7000), WAIT_S))

    with kernel.inside(a.netns, lambda: socket.create_server(("::", 7000), family=socket.AF_INET6)) as server:
        with connect_via_interface("eth0") as staying, server.accept()[0] as accepted, connect_via_interface("lan1") as moving:
            cluster.move("second", b)
            with pytest.raises(ConnectionResetError):
                moving.recv(1)
            accepted.sendall(b"x")
            assert staying.recv(1) == b"x"
