"""VIPs that are held and not reached: the other nodes ask them as a client does. Nodes have a network of their own."""

import socket
import struct
import time

import pytest

import kernel
from cluster import CALM, Cluster, ip, ip_batch, run, wait_until

SOON = 30
VIP = socket.inet_aton("10.77.1.1")  # "one"
TOLD_S = 5  # a silence that lasts is told of earlier


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM, separate=True) as made:
        ip("-n", made["a"].netns, "addr", "add", "10.88.0.1/16", "dev", "eth0")
        made["a"].extra["interfaces"] = "[eth0, lan1]"
        made.start().wait_formed()
        made.any().vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--nodes", "a", "--wait")
        made.any().vipctl("vip", "add", "fd77::1:1/64", "--name", "six", "--nodes", "a", "--wait")
        made.any().vipctl("vip", "add", "10.88.1.1/16", "--name", "alone", "--nodes", "a", "--wait")
        made.any().vipctl("vip", "add", "10.77.1.2/16", "--name", "free", "--prefer", "a=100", "--wait")
        yield made


def wait_reached(cluster, name, reached):
    wait_until(lambda: cluster.vip(name)["reached"] is reached, SOON, f"{name}: reached {reached}", every=0.1)


def ip_packet(source, target, message):
    """The kernel fills in the length and the checksum."""
    return struct.pack(">BBHHHBBH4s4s", 0x45, 0, 0, 0, 0, 64, socket.IPPROTO_ICMP, 0, source, target) + message


def ping(cluster, address):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0


def history(cluster, name):
    return [row["kind"] for row in cluster.any().rows("history", "--vip", name)]


def test_a_vip_is_reached(cluster):
    for name in ("one", "six", "free"):
        wait_reached(cluster, name, True)
    assert cluster.vip("alone")["reached"] is None  # nobody else is in its subnet
    assert "held and not reached" not in cluster.any().vipctl_raw("status").stdout


def test_an_address_that_comes_back(cluster):
    """As with a new lease of DHCP: the host has no address of the subnet for a moment, and no VIP moves."""
    node, moved = cluster["a"], cluster.any().vipctl("vip", "show", "free")["moved"]
    assert cluster.owner("free") is node
    # The sleep is the moment itself, long enough for the daemon to see it.
    # One real-time shell does both steps: on a busy machine the moment must not become the five seconds after which VIPs move.
    steps = f"ip addr del {node.ip4}/16 dev eth0 && sleep 0.3 && ip addr add {node.ip4}/16 dev eth0"
    node.exec("chrt", "--rr", "1", "sh", "-c", steps)
    wait_reached(cluster, "free", True)
    assert cluster.any().vipctl("vip", "show", "free")["moved"] == moved
    wait_until(lambda: "proto 118" not in ip("-n", node.netns, "route").stdout, SOON, "the host's own route is enough")


@pytest.mark.parametrize("pause_s", [0, 10], ids=["at first", "when what was seen then is old"])
def test_a_firewall_that_comes_later(cluster, pause_s):
    """The node answered questions before, and serves clients still: that nobody is answered any more tells nothing."""
    until = time.monotonic() + pause_s
    wait_until(lambda: time.monotonic() > until, SOON, "the pause is over", every=0.1)
    wait_reached(cluster, "free", True)
    wait_reached(cluster, "six", True)
    before = {name: cluster.any().vipctl("vip", "show", name)["moved"] for name in ("free", "six")}
    rules = ("chain input { type filter hook input priority 0; policy drop; iifname eth1 accept; icmpv6 type { 135, 136 } accept; "
             "tcp dport 80 accept; }")  # fmt: skip
    run("ip", "netns", "exec", cluster["a"].netns, "nft", "-f", "-", input=f"table inet late {{\n{rules}\n}}\n")
    for name in before:
        wait_until(lambda at=name: cluster.vip(at)["reached"] is not True, SOON, f"{name} answers no question", every=0.1)
    start = time.monotonic()
    told = [lambda at=name: cluster.vip(at)["reached"] is False for name in before]
    wait_until(lambda: time.monotonic() > start + TOLD_S or any(is_told() for is_told in told), SOON, "it would be told")
    assert {name: cluster.vip(name)["reached"] for name in before} == {"free": None, "six": None}
    run("ip", "netns", "exec", cluster["a"].netns, "nft", "delete", "table", "inet", "late")
    for name in before:
        wait_reached(cluster, name, True)
    assert {name: cluster.any().vipctl("vip", "show", name)["moved"] for name in before} == before


def test_a_firewall_that_drops_echoes(cluster):
    """Attempts at a connection are answered still."""
    rules = "table inet echoes {\nchain input {\ntype filter hook input priority 0\nicmp type echo-request drop\n}\n}\n"
    run("ip", "netns", "exec", cluster["a"].netns, "nft", "-f", "-", input=rules)
    cluster.move("free", cluster["b"])
    cluster.move("free", cluster["a"])
    wait_reached(cluster, "free", True)
    assert cluster.owner("free") is cluster["a"]
    run("ip", "netns", "exec", cluster["a"].netns, "nft", "delete", "table", "inet", "echoes")


def test_no_route_back(cluster):
    node = cluster["a"]
    ip("-n", node.netns, "route", "del", "10.77.0.0/16", "dev", "eth0")
    wait_reached(cluster, "one", False)
    wait_reached(cluster, "six", True)
    wait_until(lambda: "a has no route back" in (cluster.vip("one").get("why") or ""), SOON, "why")
    assert "a has no route back" in " ".join(cluster["b"].vipctl_raw("status").stdout.split())  # it is broken into lines
    wait_until(lambda: cluster.owner("free") in (cluster["b"], cluster["c"]), SOON, "it goes where it is reached")
    wait_until(lambda: "unreached" in history(cluster, "one"), SOON, "history")
    ip("-n", node.netns, "route", "add", "10.77.0.0/16", "dev", "eth0", "src", node.ip4)
    wait_reached(cluster, "one", True)
    wait_until(lambda: history(cluster, "one")[-1:] == ["reached"], SOON, "history")


def test_no_route_beyond_the_subnet(cluster):
    """Clients there get no answer from the owner, and would from the other nodes. Where no node has such a route, none is missing."""
    cluster.move("free", cluster["a"])
    wait_reached(cluster, "free", True)
    for name in "bc":
        ip("-n", cluster[name].netns, "route", "add", "default", "via", "10.77.0.250")
    wait_until(lambda: "not reached from beyond its subnet: a has no route there" in (cluster.vip("one").get("why") or ""), SOON, "why")
    assert cluster.vip("one")["reached"] is False
    wait_until(lambda: cluster.owner("free") in (cluster["b"], cluster["c"]), SOON, "it goes where it is reached")
    wait_reached(cluster, "six", True)
    ip("-n", cluster["a"].netns, "route", "add", "default", "via", "10.77.0.250")
    wait_reached(cluster, "one", True)
    for name in "abc":
        ip("-n", cluster[name].netns, "route", "del", "default")


def test_a_dead_link_behind_a_bridge(cluster):
    """The interface itself stays up."""
    cluster.move("free", cluster["a"])
    ip("-n", cluster.bridge, "link", "set", "p-a", "nomaster")
    wait_reached(cluster, "one", False)
    wait_reached(cluster, "six", False)
    wait_until(lambda: cluster.owner("free") in (cluster["b"], cluster["c"]), SOON, "it goes where it is reached")
    wait_reached(cluster, "free", True)
    assert cluster.vip("one")["state"] == "held"
    ip("-n", cluster.bridge, "link", "set", "p-a", "master", "br0")
    wait_reached(cluster, "one", True)


def test_answers_of_strangers(cluster):
    """Somebody repeats answers of the VIP that he has heard, and makes up others: none counts for a question that was not answered."""
    b = cluster["b"]
    wait_reached(cluster, "one", True)
    with kernel.inside(b.netns, lambda: socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)) as heard:
        replies = []
        wait_until(lambda: replies.append(heard.recv(2000)) or sum(packet[12:16] == VIP for packet in replies) > 1, SOON, "answers")
    replies = [packet[20:] for packet in replies if packet[12:16] == VIP]
    made_up = [message[:-4] + message[-2:] + message[-4:-2] for message in replies]  # the checksum is the same
    cluster["a"].carry(False)
    with kernel.inside(cluster.client, lambda: socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)) as stranger:

        def is_silent():
            for message in replies + made_up:
                for node in "bc":
                    stranger.sendto(ip_packet(VIP, socket.inet_aton(cluster[node].ip4), message), (cluster[node].ip4, 0))
            return cluster.vip("one")["reached"] is False

        wait_until(is_silent, SOON, "it is not reached", every=0.05)
    cluster["a"].carry(True)
    wait_reached(cluster, "one", True)


def test_a_wrong_neighbour_entry(cluster):
    """Somebody wrote down where the VIP was once."""
    for name in "bc":
        ip("-n", cluster[name].netns, "neigh", "replace", "10.77.1.1", "lladdr", "02:00:00:00:00:99", "nud", "permanent", "dev", "eth0")
    wait_until(lambda: "another MAC address" in (cluster.vip("one").get("why") or ""), SOON, "the cause", every=0.1)
    assert "another MAC address" in " ".join(cluster["b"].vipctl_raw("explain", "vip", "one").stdout.split())
    assert cluster.owner("one") is cluster["a"]
    for name in "bc":
        ip("-n", cluster[name].netns, "neigh", "del", "10.77.1.1", "dev", "eth0")
    wait_reached(cluster, "one", True)


def test_two_interfaces_in_the_subnet(cluster):
    """The VIP is on the second one; the kernel answers by the first, and drops for that what comes by the second."""
    node = cluster["a"]
    ip_batch([f"link add r-a type veth peer name lan1 netns {node.netns}", "link set r-a master br0 up"], cluster.bridge)
    ip_batch(["link set lan1 up", "addr add 10.77.0.77/16 dev lan1"], node.netns)
    node.exec("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.rp_filter=1")
    wait_until(lambda: "10.77.0.77" in str(cluster.any().vipctl("node", "show", "a")["links"]), SOON, "the cluster knows of it")
    cluster.any().vipctl("vip", "set", "one", "--dev", "lan1")
    wait_until(lambda: "rp_filter" in (cluster.vip("one").get("why") or ""), SOON, "the cause", every=0.1)
    node.exec("sysctl", "-qw", "net.ipv4.conf.all.rp_filter=2")
    wait_reached(cluster, "one", True)
    cluster.any().vipctl("vip", "set", "one", "--dev", "")
    ip("-n", node.netns, "link", "del", "lan1")


def test_two_interfaces_of_each_node_in_the_subnet():
    """The routes prefer the second one everywhere, and what comes by the first is dropped: no node hears another one there."""
    with Cluster(3, profile=CALM, separate=True) as cluster:
        for i, node in enumerate(cluster):
            node.extra["interfaces"] = None
            port = f"r-{node.name}"
            ip_batch([f"link add {port} type veth peer name lan1 netns {node.netns}", f"link set {port} master br0 up"], cluster.bridge)
            ip_batch(["link set lan1 up", f"addr add 10.77.9.{i + 1}/16 dev lan1 metric 100", f"addr del {node.ip4}/16 dev eth0",
                      f"addr add {node.ip4}/16 dev eth0 metric 101"], node.netns)  # fmt: skip
            node.exec("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.rp_filter=1")
        cluster.start().wait_formed()
        cluster.any().vipctl("vip", "add", "10.77.1.1/16", "--name", "one", "--wait")
        wait_until(lambda: ping(cluster, "10.77.1.1"), SOON, "it answers")
        wait_reached(cluster, "one", True)
        cluster.any().vipctl("vip", "set", "one", "--dev", "eth0")
        wait_until(lambda: "rp_filter" in (cluster.vip("one").get("why") or ""), SOON, "the cause", every=0.1)


def test_a_kernel_that_answers_for_no_such_address(cluster):
    node = cluster["a"]
    node.exec("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=8")
    wait_until(lambda: "arp_ignore" in (cluster.vip("one").get("why") or ""), SOON, "the cause", every=0.1)
    node.exec("sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1")
    wait_reached(cluster, "one", True)


def test_two_nodes_and_a_gateway():
    """The other node has had no business with anybody there: it asks the gateway whether it is cut off itself."""
    with Cluster(2, profile=CALM, separate=True) as cluster:
        for node in cluster:
            ip("-n", node.netns, "route", "add", "default", "via", "10.77.0.250")
        cluster.start().wait_formed()
        owner = cluster.add_vip(cluster.vip4(0), "--name", "web")
        wait_reached(cluster, "web", True)
        owner.carry(False)
        other = cluster.wait_held("web", but=[owner.name])[0]
        wait_until(lambda: ping(cluster, cluster.vip4(0).split("/")[0]), SOON, "the client has heard where it is")
        owner.carry(True)
        assert cluster.owner("web") is other


def test_a_port_that_forwards_late(cluster):
    """A switch with spanning tree passes nothing for a while after the carrier has come: what was announced then nobody heard."""
    node = cluster["a"]
    cluster.move("free", cluster["b"])
    kernel.sysctl(cluster.client, ipv4__neigh__eth0__delay_first_probe_time=600)  # it does not look for the VIP itself
    wait_until(lambda: ping(cluster, "10.77.1.2"), SOON, "the client has learned where it is")
    node.carry(False)
    cluster.any().vipctl("vip", "move", "free", "--to", "a", "--wait")
    wait_until(lambda: "unreached" in history(cluster, "free")[-1:], SOON, "it is silent")
    node.carry(True)
    wait_until(lambda: ping(cluster, "10.77.1.2"), SOON, "the client has heard where it is")
    kernel.sysctl(cluster.client, ipv4__neigh__eth0__delay_first_probe_time=5)
