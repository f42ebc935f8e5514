"""Tests what happens when other programs change a host's network configuration. After each change, the
VIP still answers, or moves to another node, or the status explains why it does neither."""

import control
import pytest

from cluster import CALM, Cluster, ip, ip_batch, run, wait_until
from reported import list_findings
from waits import stays

VIPS = {"four": "10.77.1.1/16", "six": "fd77::1:1/64"}


@pytest.fixture(scope="module")
def cluster():
    """Starts a cluster whose VIPs prefer node a. All nodes have a default gateway."""
    with Cluster(3, profile=CALM, separate=True) as made:
        for node in made:
            node.extra["interfaces"] = None
            ip_batch(["route add default via 10.77.0.250", "route add default via fd77::c"], node.netns)
        made.start().wait_formed()
        for name, address in VIPS.items():
            made.any().vipctl("vip", "add", address, "--name", name, "--prefer", "a=100", "--wait")
        yield made


def client_can_ping(cluster, name):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", VIPS[name].split("/")[0], check=False).returncode == 0


def get_move_indexes(cluster):
    return {name: cluster.any().vipctl("vip", "show", name)["moved"] for name in VIPS}


def move_vips_back_to_a(cluster):
    """Moves the VIPs back to node a and waits until they are reachable. The node may need a moment to notice that its subnet answers
    again."""
    for name in VIPS:
        cluster.move(name, cluster["a"])
    wait_until(lambda: all(row["owner"] == "a" and row["reached"] for row in map(cluster.vip, VIPS)), "they are reached", every=0.1)


def test_renaming_an_interface_moves_no_vip(cluster):
    """The renamed interface stays usable. That includes IPv6, whose sysctls get the new name a moment later."""
    node, before = cluster["a"], get_move_indexes(cluster)
    for old, new in [("eth0", "lan0"), ("lan0", "eth0")] * 6:
        # The new interface makes the daemon scan the interfaces just as the rename happens.
        ip_batch(["link add other type veth peer name another", f"link set {old} name {new}"], node.netns)
        wait_until(lambda at=new: at in str(cluster["b"].vipctl("node", "show", "a")["links"]), "the cluster knows")
        ip("-n", node.netns, "link", "del", "other")
    assert get_move_indexes(cluster) == before
    assert all(client_can_ping(cluster, name) for name in VIPS)


def test_deleted_local_routes_of_vips_are_restored(cluster):
    """The addresses remain, but without their local routes the kernel accepts no packets for them."""
    node, before = cluster["a"], get_move_indexes(cluster)
    ip_batch([f"route del table local local {address.split('/')[0]} dev eth0" for address in VIPS.values()], node.netns)
    for name in VIPS:
        wait_until(lambda at=name: client_can_ping(cluster, at), f"{name} answers again")
    assert get_move_indexes(cluster) == before


def add_container_bridge(node, length):
    """Adds a container bridge whose address is in the host's own subnet."""
    ip_batch(["link add docker9 type bridge", "link add inside type veth peer name outside", "link set outside master docker9",
              "link set inside up", "link set outside up", "link set docker9 up", f"addr add 10.77.0.77/{length} dev docker9"],
             node.netns)  # fmt: skip


def remove_container_bridge(node):
    ip_batch(["link del docker9", "link del inside"], node.netns)


def test_vip_stays_off_a_container_bridge_in_its_subnet(cluster):
    """The VIP must not go to the container bridge, although that interface sorts first by name."""
    node, before = cluster["a"], get_move_indexes(cluster)
    add_container_bridge(node, 16)
    wait_until(lambda: "docker9" in str(cluster["b"].vipctl("node", "show", "a")["links"]), "the cluster knows")
    stays(lambda: VIPS["four"].split("/")[0] in node.addresses("eth0"))
    assert client_can_ping(cluster, "four")
    remove_container_bridge(node)
    assert get_move_indexes(cluster) == before


@pytest.mark.release
def test_vip_leaves_a_node_whose_container_bridge_shadows_neighbours(cluster):
    """The container bridge's subnet covers some real neighbours, so the owner's replies to them go to
    that bridge. The VIP must move to a node that can reply."""
    node = cluster["a"]
    add_container_bridge(node, 24)
    wait_until(lambda: cluster.owner("four") in (cluster["b"], cluster["c"]), "another node has it")
    wait_until(lambda: client_can_ping(cluster, "four"), "it answers")
    assert "unreached" in [row["kind"] for row in cluster.any().rows("history", "--vip", "four")]
    remove_container_bridge(node)
    move_vips_back_to_a(cluster)


@pytest.mark.release
def test_unresponsive_gateway_is_reported_but_moves_no_vip(cluster):
    """The gateway may be down for all nodes, so the status reports it but no VIP moves."""
    node, before = cluster["a"], get_move_indexes(cluster)
    ip("-n", node.netns, "route", "replace", "default", "via", "10.77.0.99")
    wait_until(lambda: cluster.vip("four").get("cause") == "unreachable-gateway-silent", "it is told", every=0.1)
    assert cluster.vip("four")["reached"] is False
    ip("-n", node.netns, "route", "replace", "default", "via", "10.77.0.250")
    wait_until(lambda: cluster.vip("four")["reached"], "it is reached again", every=0.1)
    assert get_move_indexes(cluster) == before


@pytest.mark.release
def test_vip_leaves_a_node_with_a_wrong_gateway_neighbour_entry(cluster):
    """The owner has a permanent neighbour entry with an outdated MAC address of the gateway. The VIP must move to a node that has the
    right one."""
    node, gateways = cluster["a"], ("10.77.0.250", "fd77::c")
    ip_batch([f"neigh replace {gateway} lladdr 02:00:00:00:00:99 nud permanent dev eth0" for gateway in gateways], node.netns)
    for name in VIPS:
        wait_until(lambda at=name: cluster.owner(at) in (cluster["b"], cluster["c"]), f"another node has {name}")
        wait_until(lambda at=name: client_can_ping(cluster, at), f"{name} answers")
    ip_batch([f"neigh del {gateway} dev eth0" for gateway in gateways], node.netns)
    move_vips_back_to_a(cluster)


@pytest.mark.release
def test_vip_leaves_an_interface_that_becomes_a_bridge_port(cluster):
    """The bridge takes over the packets for the addresses that remain on its port."""
    node = cluster["a"]
    ip_batch(["link add br9 type bridge", "link set br9 up", "link set eth0 master br9"], node.netns)
    for name in VIPS:
        wait_until(lambda at=name: cluster.owner(at) in (cluster["b"], cluster["c"]), f"another node has {name}")
        wait_until(lambda at=name: client_can_ping(cluster, at), f"{name} answers")
    ip_batch(["link set eth0 nomaster", "link del br9"], node.netns)
    wait_until(lambda: cluster.can_hold("a"), "a can hold them again")
    move_vips_back_to_a(cluster)


@pytest.mark.release
def test_wrong_neighbour_entry_on_one_node_is_reported(cluster):
    """Other hosts reach the VIP, but clients on that one node do not."""
    b, address = cluster["b"], VIPS["four"].split("/")[0]

    def is_reported():
        b.write_wrong_neighbour(address)
        return "from b" in str(list_findings(b, "vip-partly-reachable"))

    wait_until(is_reported, "the status tells", every=0.2)
    assert cluster.vip("four")["reached"] is True
    assert "but not from b" in " ".join(b.vipctl_raw("explain", "vip", "four").stdout.split())
    assert not next(row for row in control.ask(b.control, "doctor")["rows"] if row["check"] == "reached")["ok"]
    ip("-n", b.netns, "neigh", "del", address, "dev", "eth0")
    wait_until(lambda: not b.vipctl("status")["warnings"], "nothing is wrong any more", every=0.2)
