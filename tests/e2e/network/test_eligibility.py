"""Tests which nodes are eligible for a VIP. A healthy VIP moves only to a node where it will be reachable, and not to one that keeps
failing.

The nodes have a separate cluster network, so they stay connected whatever happens to the network of the VIPs.
"""

import contextlib
import time

import pytest

import kernel
from cluster import CALM, DONE, PATIENCE_S, UNSAFE, Cluster, ip, ip_batch, run, wait_until
from reported import list_findings, get_placement_causes
from waits import after, eventually, stays

FAILBACK_S = 6
WEB, ADDRESS = "web", "10.77.1.1/16"


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, CALM, separate=True) as made:
        made.start().wait_formed()
        wait_until(lambda: made.any().vipctl("version").get("format", 0) >= 3, "the newest format")
        made.any().vipctl("settings", "set", "hold-down.after=100")  # The drops of all tests together must not make a link flapping.
        for node in made:
            ip_batch(["link add up0 type veth peer name up1", "link set up1 up", "link set up0 up"], node.netns)
        made.any().vipctl("vip", "add", ADDRESS, "--name", WEB, "--prefer", "a=100", "--wait")
        yield made


@pytest.fixture(autouse=True)
def reset_vip_to_preferred_node(cluster):
    """Starts each test with the VIP on its preferred node, and with a new leader that has observed no earlier failures."""
    now = cluster.leader()
    heir = next(node for node in cluster if node is not now and node.name != "a")
    cluster.any().vipctl("leader", "transfer", heir.name, "--wait")
    cluster.any().vipctl("settings", "set", "failback=auto")
    wait_until(lambda: cluster.owner(WEB) is cluster["a"], "it is at home")
    return cluster["a"]


def list_vip_moves(cluster):
    return [row for row in cluster["b"].rows("history", "--vip", WEB) if row["kind"] == "move"]


def vip_stays_off_node_a(cluster, seconds):
    """Returns whether the VIP stays away from node a for the given time."""
    until = time.monotonic() + seconds
    wait_until(lambda: cluster.owner(WEB, cluster["b"]) is cluster["a"] or time.monotonic() > until, "the time is over")
    return cluster.owner(WEB, cluster["b"]) is not cluster["a"]


def wait_node_a_and_its_link_up(cluster):
    """On a dead switch port, can_hold() and wait_formed() would succeed only until the node notices that nobody replies."""

    def are_up():
        row = cluster["b"].vipctl("node", "show", "a")
        return row["status"] == "up" and any(link["name"] == "eth0" and link["up"] for link in row["links"])

    wait_until(are_up, "the node and its interface are known to be up")


@pytest.mark.in_ci("up0")
@pytest.mark.parametrize("dev", ["eth0", "up0"])
def test_failback_delay_starts_when_the_interface_is_up_again(cluster, dev):
    node = cluster["a"]
    cluster.any().vipctl("settings", "set", f"failback={FAILBACK_S}s")
    cluster.any().vipctl("vip", "set", WEB, "--track", "up0", "--wait")
    node.link("down", dev)
    cluster.wait_held(WEB, but="a")
    start = time.monotonic()
    node.link("up", dev)
    wait_until(lambda: cluster.owner(WEB) is node, "it is back")
    assert time.monotonic() - start >= FAILBACK_S
    cluster.any().vipctl("vip", "set", WEB, "--track", "none", "--wait")


DROP_ALL_OF_NODE_A = """table bridge dead
delete table bridge dead
table bridge dead {
    chain passing {
        type filter hook forward priority 0;
        iifname p-a drop
        oifname p-a drop
    }
}
"""


@contextlib.contextmanager
def block_switch_port_of_node_a(cluster):
    """Unlike carry(False), this also holds when the link comes up. One reply at that moment would prove to vipd that the link works."""
    kernel.inside(cluster.bridge, lambda: run("nft", "-f", "-", input=DROP_ALL_OF_NODE_A))
    try:
        yield
    finally:
        kernel.inside(cluster.bridge, lambda: run("nft", "delete table bridge dead"))


@pytest.mark.release
def test_vip_returns_only_after_the_switch_port_forwards(cluster):
    """The interface is up but receives nothing, as on a switch port that waits for spanning tree."""
    node = cluster["a"]
    node.kill()
    cluster.wait_held(WEB, but="a")
    with block_switch_port_of_node_a(cluster):
        node.link("down")  # The kernel forgets the neighbours that have replied.
        node.link("up")
        node.start()
        wait_node_a_and_its_link_up(cluster)
        assert vip_stays_off_node_a(cluster, 5)
        eventually(lambda: get_placement_causes(cluster["b"], WEB)["a"], "dead-link")
        refused = cluster["b"].vipctl_raw("vip", "move", WEB, "--to", "a")
        assert refused.returncode == UNSAFE, refused
        assert cluster.owner(WEB, cluster["b"]) is not node
    wait_until(lambda: cluster.owner(WEB) is node, "it is back")


@pytest.mark.release
def test_no_vip_moves_to_a_node_without_replies_from_its_subnet(cluster):
    """The interface has just come up, but its switch port does not forward. VIPs must go to other nodes
    as long as any other node is eligible."""
    node, b = cluster["a"], cluster["b"]
    node.link("down")
    cluster.wait_held(WEB, but="a")
    with block_switch_port_of_node_a(cluster):
        node.link("up")
        wait_node_a_and_its_link_up(cluster)
        # vipctl() would wait for the result of node a's link check, but the VIPs must avoid the node before that too.
        added = b.vipctl_raw("vip", "add", "10.77.1.5/16", "--name", "new", "--prefer", "a=100", "--wait", "--timeout", f"{PATIENCE_S}s")
        assert added.returncode == DONE, added
        first = cluster.owner(WEB, b)
        b.vipctl("vip", "move", WEB, "--wait")
        second = cluster.owner(WEB, b)
        b.vipctl("drain", second.name, "--wait")
        third = cluster.owner(WEB, b)
        b.vipctl("undrain", second.name, "--wait")
        assert node not in (cluster.owner("new", b), first, second, third)
        assert first is not second and second is not third
        assert b.vipctl("vip", "move", WEB, "--to", "a", "--wait", code=UNSAFE)["cause"] == "node-not-eligible"
        assert get_placement_causes(b, WEB)["a"] == "dead-link"
        assert cluster.owner(WEB, b) is not node
    b.vipctl("vip", "del", "new", "--wait")


@pytest.mark.in_ci("False")
@pytest.mark.parametrize("tried", [False, True])
def test_rebalance_waits_until_the_node_gets_a_reply_from_its_subnet(tried):
    with Cluster(3, CALM, separate=True) as own:
        own.start().wait_formed()
        node, b = own["a"], own["b"]
        node.link("down")
        wait_until(lambda: not own.can_hold("a"), "the node is known to be away")
        vips = [own.vip4(number) for number in range(3)]
        b.vipctl("vip", "add", *vips, "--wait")
        wait_until(lambda: all(row["reached"] for row in b.rows("vip", "list")), "the others are answered")
        node.link("up")
        wait_until(lambda: own.can_hold("a"), "the interface is known to be up")
        if tried:
            assert [row["to"] for row in b.vipctl("rebalance", "--dry-run")["moves"]] == ["a"]
        b.vipctl("rebalance", "--wait")
        assert len({row["owner"] for row in b.rows("vip", "list")}) == 3


def list_untested_links(at, name):
    return [link["name"] for link in at.vipctl("node", "show", name)["links"] if link.get("untested")]


def test_a_link_is_untested_from_its_first_vip_until_the_node_reports():
    with Cluster(3, CALM, separate=True) as own:
        own.start().wait_formed()
        node, leader = own["c"], own["a"]
        leader.vipctl("leader", "transfer", "a", "--wait")
        assert list_untested_links(leader, "c") == []
        node.stop()
        own.add_vip(ADDRESS, "--name", WEB, "--nodes", "a,b")
        assert list_untested_links(leader, "c") == ["eth0"]
        node.cont()
        eventually(lambda: list_untested_links(leader, "c"), [])


def test_the_result_of_a_link_check_outlasts_the_last_vip():
    with Cluster(2, CALM) as own:
        for node in own:
            node.extra["log"] = "debug"
        own.start().wait_formed()
        own.add_vip(ADDRESS, "--name", WEB)
        eventually(lambda: all("hosts_reply=yes" in node.log_text() for node in own))
        own.any().vipctl("vip", "del", WEB, "--wait")
        stays(lambda: not any("hosts_reply=unknown" in node.log_text() for node in own), until=after(1))
        eventually(lambda: all("hosts_reply=unknown" in node.log_text() for node in own), True, "the old replies expire", every=0.3)


def test_only_one_link_in_a_subnet_has_a_result():
    """The reply on the second link must not count for the first, whose switch port may not forward yet."""
    with Cluster(3, CALM, separate=True) as own:
        node = own["a"]
        ip_batch([f"link add r-a type veth peer name lan1 netns {node.netns}", "link set r-a master br0 up"], own.bridge)
        ip_batch(["link set lan1 up", "addr add 10.77.0.77/16 dev lan1"], node.netns)
        node.extra.update(interfaces="[eth0, lan1]", log="debug")
        own.start().wait_formed()
        own.add_vip(ADDRESS, "--name", WEB, "--nodes", "b,c")
        assert list_untested_links(own["b"], "a") == []
        node.link("down")
        eventually(node.log_text, lambda log: "dev=lan1 hosts_reply=yes" in log)
        node.link("up")
        eventually(node.log_text, lambda log: "dev=lan1 hosts_reply=unknown" in log)
        eventually(lambda: list_untested_links(own["b"], "a"), [])


def test_manual_move_waits_until_the_node_gets_a_reply_from_its_subnet(cluster):
    node, b = cluster["a"], cluster["b"]
    b.vipctl("settings", "set", "failback=never")
    node.link("down")
    cluster.wait_held(WEB, but="a")
    node.link("up")
    wait_until(lambda: cluster.can_hold("a"), "the interface is known to be up")
    b.vipctl("vip", "move", WEB, "--to", "a", "--wait")
    assert cluster.owner(WEB, b) is node


def test_node_with_a_flapping_link_is_held_down(cluster):
    """After a few flaps the node is in hold-down, and gets no VIPs. It gets its VIP back once its link
    has been stable for a while."""
    node, before = cluster["a"], len(list_vip_moves(cluster))
    for flap in range(5):
        node.link("down")
        wait_until(lambda: not cluster.can_hold("a"), "the interface is known to be down")
        cluster.wait_held(WEB, but="a")
        node.link("up")
        wait_until(lambda: cluster.can_hold("a"), "the interface is known to be up")
        if flap < 2:
            wait_until(lambda: cluster.owner(WEB) is node, "it is back")
    assert len(list_vip_moves(cluster)) - before == 5
    assert cluster.owner(WEB) is not node
    node.vipctl("settings", "set", "hold-down.max=0")
    wait_until(lambda: cluster.owner(WEB) is node, "it is back")
    assert WEB in list_findings(node, "vip-flapping")[0]["text"]


@pytest.mark.release
def test_node_with_a_dead_vip_network_does_not_count_as_redundancy(cluster):
    node = cluster["a"]
    cluster.any().vipctl("vip", "set", WEB, "--nodes", "a,b", "--wait")
    wait_until(lambda: cluster["b"].vipctl("status")["survives"] is True, "either of two may fail")
    node.carry(False)
    wait_until(lambda: cluster.owner(WEB) is cluster["b"], "it goes where it is reached")
    wait_until(lambda: cluster["b"].vipctl("status")["survives"] is False, "only b is left")
    wait_until(lambda: "a" in [row["node"] for row in list_findings(cluster["b"], "link-isolated")], "status names it")
    cluster["b"].vipctl("vip", "add", "10.77.1.2/16", "--name", "new", "--prefer", "a=100", "--wait")
    assert cluster.owner("new") is not node
    node.carry(True)
    wait_until(lambda: cluster["b"].vipctl("status")["survives"] is True, "either may fail again")
    cluster.any().vipctl("vip", "del", "new", "--wait")
    cluster.any().vipctl("vip", "set", WEB, "--nodes", "all", "--wait")


# These rules imitate a switch port or a cloud that passes traffic for the node's own address, but not for the VIP.
PORT = """table bridge port
delete table bridge port
table bridge port {{
    chain passing {{
        type filter hook forward priority 0;
        iifname p-{node} arp saddr ip {vip} drop
        iifname p-{node} ip saddr {vip} drop
        oifname p-{node} ip daddr {vip} drop
    }}
}}
"""

# This rule imitates a host firewall that allows only the host's own addresses.
FIREWALL = "table inet late {{ chain late {{ type filter hook input priority 0; ip daddr {vip} drop; }}; }}"


def client_can_ping(cluster, address):
    return run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0


def wait_reported_unreachable(node, vip, cause):
    def is_reported():
        is_listed = any(row["vip"] == vip for row in list_findings(node, "vip-unreachable"))
        return is_listed and node.vipctl("vip", "show", vip).get("cause") == cause

    wait_until(is_reported, f"{vip} is {cause}")


def test_vip_leaves_a_switch_port_that_filters_it(cluster):
    node, vip = cluster["a"], "10.77.1.3"
    kernel.inside(cluster.bridge, lambda: run("nft", "-f", "-", input=PORT.format(node="a", vip=vip)))
    try:
        node.vipctl("vip", "add", f"{vip}/16", "--name", "barred", "--prefer", "a=100", "--wait")
        assert cluster.owner("barred") is node
        wait_reported_unreachable(node, "barred", "unreachable-not-forwarded")
        wait_until(lambda: cluster.owner("barred") is not node and client_can_ping(cluster, vip), "it is reached on another node")
        assert not list_findings(node, "link-isolated")
    finally:
        kernel.inside(cluster.bridge, lambda: run("nft", "delete table bridge port"))
        node.vipctl("vip", "del", "barred", "--wait")


@pytest.mark.release
def test_vip_blocked_by_a_host_firewall_returns_to_its_previous_node(cluster):
    """The VIP was reachable on the other node, so it returns there as soon as it can."""
    node, other, vip = cluster["a"], cluster["b"], "10.77.1.4"
    node.exec("nft", "-f", "-", input=FIREWALL.format(vip=vip))
    try:
        node.vipctl("vip", "add", f"{vip}/16", "--name", "closed", "--nodes", "a,b", "--prefer", "b=100", "--wait")
        wait_until(lambda: cluster.vip("closed", at=node)["reached"], "it is reached")
        other.kill()
        cluster.wait_held("closed", but="b")
        wait_reported_unreachable(node, "closed", "unreachable-input-firewall")
        assert cluster.owner("closed", node) is node
        other.start()
        cluster.wait_formed()
        wait_until(lambda: cluster.owner("closed", node) is other and client_can_ping(cluster, vip), "it is reached again")
    finally:
        node.exec("nft", "delete", "table", "inet", "late")
        node.vipctl("vip", "del", "closed", "--wait")


def test_rebalance_completes_although_no_node_can_hold_one_vip(cluster):
    for node in cluster:
        ip("-n", node.netns, "link", "add", "side0", "type", "veth", "peer", "name", "side1")
    cluster.any().vipctl("vip", "add", "10.99.1.1/16", "--name", "nowhere", "--dev", "side0", "--force")
    cluster.any().vipctl("rebalance", "--wait")
    cluster.any().vipctl("vip", "del", "nowhere", "--wait")
