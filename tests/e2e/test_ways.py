"""What others change on a host by the way: a VIP answers, or another node has it, or the status says why not."""

import control
import pytest

from cluster import CALM, Cluster, ip, ip_batch, run, wait_until

SOON = 30
VIPS = {"four": "10.77.1.1/16", "six": "fd77::1:1/64"}


@pytest.fixture(scope="module")
def cluster():
    """a is preferred, and has a gateway, as the others have."""
    with Cluster(3, profile=CALM, separate=True) as made:
        for node in made:
            node.extra["interfaces"] = None
            ip_batch(["route add default via 10.77.0.250", "route add default via fd77::c"], node.netns)
        made.start().wait_formed()
        for name, address in VIPS.items():
            made.any().vipctl("vip", "add", address, "--name", name, "--prefer", "a=100", "--wait")
        yield made


def answers(cluster, name):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", VIPS[name].split("/")[0], check=False).returncode == 0


def moves(cluster):
    return {name: cluster.any().vipctl("vip", "show", name)["moved"] for name in VIPS}


def move_back(cluster):
    """The node may have found meanwhile that nobody answers it, and takes a moment to hear that this is over."""
    for name in VIPS:
        cluster.move(name, cluster["a"])
    wait_until(lambda: all(row["owner"] == "a" and row["reached"] for row in map(cluster.vip, VIPS)), SOON, "they are reached", every=0.1)


def test_an_interface_gets_another_name(cluster):
    """No VIP moves: the interface is as fit as before, for IPv6, too, whose settings have the new name a moment later."""
    node, before = cluster["a"], moves(cluster)
    for old, new in [("eth0", "lan0"), ("lan0", "eth0")] * 6:
        # while the daemon is at the interfaces because of a new one
        ip_batch(["link add other type veth peer name another", f"link set {old} name {new}"], node.netns)
        wait_until(lambda at=new: at in str(cluster["b"].vipctl("node", "show", "a")["links"]), SOON, "the cluster knows")
        ip("-n", node.netns, "link", "del", "other")
    assert moves(cluster) == before
    assert all(answers(cluster, name) for name in VIPS)


def test_the_table_of_local_addresses_is_emptied(cluster):
    """The addresses stay, and the kernel takes no packets for them."""
    node, before = cluster["a"], moves(cluster)
    ip_batch([f"route del table local local {address.split('/')[0]} dev eth0" for address in VIPS.values()], node.netns)
    for name in VIPS:
        wait_until(lambda at=name: answers(cluster, at), SOON, f"{name} answers again")
    assert moves(cluster) == before


def add_containers(node, length):
    """A network like that of containers, with addresses of the host's own subnet."""
    ip_batch(["link add docker9 type bridge", "link add inside type veth peer name outside", "link set outside master docker9",
              "link set inside up", "link set outside up", "link set docker9 up", f"addr add 10.77.0.77/{length} dev docker9"],
             node.netns)  # fmt: skip


def remove_containers(node):
    ip_batch(["link del docker9", "link del inside"], node.netns)


def test_containers_in_the_subnet_of_the_vip(cluster):
    """The VIP does not go to them, though their interface comes first by its name."""
    node, before = cluster["a"], moves(cluster)
    add_containers(node, 16)
    wait_until(lambda: "docker9" in str(cluster["b"].vipctl("node", "show", "a")["links"]), SOON, "the cluster knows")
    assert VIPS["four"].split("/")[0] in node.addresses("eth0")
    assert answers(cluster, "four")
    remove_containers(node)
    assert moves(cluster) == before


def test_containers_that_have_addresses_of_neighbours(cluster):
    """What the owner sends to those goes to its containers: the VIP goes to a node that answers."""
    node = cluster["a"]
    add_containers(node, 24)
    wait_until(lambda: cluster.owner("four") in (cluster["b"], cluster["c"]), SOON, "another node has it")
    wait_until(lambda: answers(cluster, "four"), SOON, "it answers")
    assert "unreached" in [row["kind"] for row in cluster.any().rows("history", "--vip", "four")]
    remove_containers(node)
    move_back(cluster)


def test_a_gateway_that_does_not_answer(cluster):
    """It may be down for all nodes: the status tells, and no VIP moves."""
    node, before = cluster["a"], moves(cluster)
    ip("-n", node.netns, "route", "replace", "default", "via", "10.77.0.99")
    wait_until(lambda: "the gateway by which a answers" in (cluster.vip("four").get("why") or ""), SOON, "it is told", every=0.1)
    assert cluster.vip("four")["reached"] is False
    ip("-n", node.netns, "route", "replace", "default", "via", "10.77.0.250")
    wait_until(lambda: cluster.vip("four")["reached"], SOON, "it is reached again", every=0.1)
    assert moves(cluster) == before


def test_a_wrong_entry_of_the_gateway(cluster):
    """Somebody wrote its hardware address down before it was replaced: the VIP goes to a node that knows the new one."""
    node, gateways = cluster["a"], ("10.77.0.250", "fd77::c")
    ip_batch([f"neigh replace {gateway} lladdr 02:00:00:00:00:99 nud permanent dev eth0" for gateway in gateways], node.netns)
    for name in VIPS:
        wait_until(lambda at=name: cluster.owner(at) in (cluster["b"], cluster["c"]), SOON, f"another node has {name}")
        wait_until(lambda at=name: answers(cluster, at), SOON, f"{name} answers")
    ip_batch([f"neigh del {gateway} dev eth0" for gateway in gateways], node.netns)
    move_back(cluster)


def test_an_interface_in_a_bridge_that_has_no_address(cluster):
    """The bridge takes what comes for the addresses that were left behind."""
    node = cluster["a"]
    ip_batch(["link add br9 type bridge", "link set br9 up", "link set eth0 master br9"], node.netns)
    for name in VIPS:
        wait_until(lambda at=name: cluster.owner(at) in (cluster["b"], cluster["c"]), SOON, f"another node has {name}")
        wait_until(lambda at=name: answers(cluster, at), SOON, f"{name} answers")
    ip_batch(["link set eth0 nomaster", "link del br9"], node.netns)
    wait_until(lambda: cluster.can_hold("a"), SOON, "a can hold them again")
    move_back(cluster)


def test_a_wrong_entry_for_the_vip_on_one_node(cluster):
    """Others reach it; who has business with it on that node does not."""
    b, address = cluster["b"], VIPS["four"].split("/")[0]
    ip("-n", b.netns, "neigh", "replace", address, "lladdr", "02:00:00:00:00:99", "nud", "permanent", "dev", "eth0")
    wait_until(lambda: "by all but b" in " ".join(b.vipctl("status")["warnings"]), SOON, "the status tells", every=0.2)
    assert cluster.vip("four")["reached"] is True
    assert "not by b" in " ".join(b.vipctl_raw("explain", "vip", "four").stdout.split())
    assert not next(row for row in control.ask(b.control, "doctor")["rows"] if row["check"] == "reached")["ok"]
    ip("-n", b.netns, "neigh", "del", address, "dev", "eth0")
    wait_until(lambda: not b.vipctl("status")["warnings"], SOON, "nothing is wrong any more", every=0.2)
