"""What somebody does by hand to a node's interfaces leaves no address without a fence."""

import signal
import time

import pytest

import attached
from cluster import CALM, CONFLICT, PATIENCE_S, Cluster, ip, run, wait_until


@pytest.fixture
def cluster():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        yield cluster


def held(cluster):
    """A VIP, bare, and the node that holds it."""
    vip = cluster.vip4(0)
    cluster.add_vip(vip)
    return vip.split("/")[0], cluster.wait_held(vip)[0]


def write_over(node, bare):
    """The address loses its mark and its lifetime, and is there once more with another prefix length."""
    ip("-n", node.netns, "addr", "replace", f"{bare}/32", "dev", "eth0")
    ip("-n", node.netns, "addr", "add", f"{bare}/16", "dev", "eth0")


def add_link(node, dev):
    ip("-n", node.netns, "link", "add", dev, "type", "veth", "peer", "name", f"{dev}p")
    ip("-n", node.netns, "link", "set", dev, "up")


def test_an_address_that_was_written_over_does_not_outlive_the_fence(cluster):
    """Told twice to end, a node gives nothing away first. Its fence goes with it, and so must what carries no mark."""
    bare, node = held(cluster)
    with cluster.witness(cluster.vip4(0)) as witness:
        write_over(node, bare)
        node.stop()  # so that it finds both of them, however quickly it ends
        node.signal(signal.SIGTERM)
        node.signal(signal.SIGINT)
        node.cont()
        assert node.process.wait(PATIENCE_S) == 0
        assert not node.has(bare)
        cluster.wait_held(cluster.vip4(0), but=[node.name])
        witness.assert_single()


def test_an_address_that_was_written_over_gets_its_end_back(cluster):
    bare, node = held(cluster)
    write_over(node, bare)

    def lines():
        shown = ip("-n", node.netns, "-4", "addr", "show", "dev", "eth0").stdout.split("\n")
        return [line for line in shown if f"inet {bare}/" in line]

    wait_until(lambda: len(lines()) == 1 and f"{bare}/32" in lines()[0] and "dynamic" in lines()[0], "as it was")


def test_what_was_a_vip_is_fenced_no_more(cluster):
    """It may be any host's own address from then on, which answers whatever becomes of the daemon."""
    vips = [cluster.vip4(number) for number in range(3)]
    for vip in vips:
        cluster.add_vip(vip)
    node = cluster.leader()
    node.vipctl("vip", "move", vips[0].split("/")[0], "--to", node.name, "--wait")
    for vip in vips[1:]:  # each by itself: the second one goes when there is a gap before it
        bare = vip.split("/")[0]
        node.vipctl("vip", "del", bare, "--wait")
        wait_until(lambda b=bare: node.vipctl_raw("vip", "add", b, "--dry-run").returncode == 0, "forgotten")
    ip("-n", node.netns, "addr", "add", vips[2], "dev", "eth0")
    node.stop()
    cluster.wait_held(vips[0], but=[node.name])  # the lease has ended
    run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "5", bare)


def test_an_interface_that_is_none_of_the_configured_ones_is_fenced(cluster):
    """A Linux host answers for its addresses on all of them."""
    node = cluster.nodes[0]
    add_link(node, "late0")
    wait_until(lambda: attached.has_fence(node, "late0"), "a new interface is fenced")
    ip("-n", node.netns, "link", "set", "late0p", "name", "later0")
    ip("-n", node.netns, "link", "set", "later0", "up")
    attached.detach_all(node, "late0")
    wait_until(lambda: attached.has_fence(node, "late0") and attached.has_fence(node, "later0"), "the fence is put back")


def test_nothing_is_taken_over_where_an_interface_has_no_fence():
    """It appeared while no daemon ran: what the earlier one left is removed before the first word, not kept until the table is known."""
    with Cluster(3, profile="wan") as cluster:
        cluster.start().wait_formed()
        bare, node = held(cluster)
        others = [other for other in cluster if other is not node]
        for other in others:
            other.stop()  # without a majority the table is never known
        node.stop()
        node.make_eternal(bare)  # on a busy machine its lifetime could end before the next run looks
        node.kill()
        add_link(node, "late0")
        assert node.has(bare)
        mark = len(node.log_text())
        node.start()
        wait_until(lambda: "removed a VIP that the previous" in node.log_text()[mark:] and not node.has(bare), "it is removed")
        assert "found VIPs of the previous vipd process" not in node.log_text()[mark:]
        for other in others:
            other.cont()
        cluster.wait_held(cluster.vip4(0))


def test_a_filter_that_was_taken_off_is_put_back_at_once(cluster):
    """Until then nothing would end the lease of a daemon that hangs. By its look a second alone it would not be mended twice in one."""
    node = cluster.nodes[0]
    node.terminate()
    node.start(before=attached.without_tcx())  # The kernel reports the removal of a filter, but not that of a tcx program.
    wait_until(lambda: attached.has_fence(node), "the fence is attached")
    mended = []

    def often():
        node.exec("tc", "qdisc", "del", "dev", "eth0", "clsact")
        wait_until(lambda: "vipd_out" in node.exec("tc", "filter", "show", "dev", "eth0", "egress").stdout, "the fence is put back")
        mended.append(time.monotonic())
        return len(mended) > 2 and mended[-1] - mended[-3] < 1

    wait_until(often, "put back twice within a second")


def test_a_vip_that_is_put_on_another_node_is_told(cluster):
    """As by a keepalived that was forgotten there."""
    bare, owner = held(cluster)
    node = next(node for node in cluster if node is not owner)
    ip("-n", node.netns, "addr", "add", f"{bare}/32", "dev", "eth0")
    wait_until(lambda: not node.has(bare), "it is removed")
    wait_until(lambda: "another program added another node's VIP to this host" in node.log_text(), "it is told")
    assert cluster.wait_held(cluster.vip4(0)) == [owner]


def test_a_nodes_own_address_without_a_network_is_no_vip(cluster):
    """As clouds give it, and keepalived. It was taken off the node's interface."""
    node, own = cluster.nodes[0], "10.77.9.9"
    ip("-n", node.netns, "addr", "add", f"{own}/32", "dev", "eth0")
    wait_until(lambda: own in str(node.vipctl("node", "show", node.name)["links"]), "the cluster knows it")
    done = node.vipctl_raw("vip", "add", f"{own}/16")
    assert done.returncode == CONFLICT and f"is already an address of node '{node.name}'" in done.stderr, done
    assert node.has(own)


def test_an_interface_can_be_emptied(cluster):
    """As network managers do, and `ifdown`. The VIP came back each time before `ip` had looked whether all was gone."""
    node = cluster.nodes[0]
    vip = cluster.vip4(0)
    cluster.add_vip(vip, "--nodes", node.name, "--dev", "eth0")
    for _ in range(40):
        ip("-n", node.netns, "-4", "addr", "flush", "dev", "eth0", "to", vip.split("/")[0])
        wait_until(lambda: node.has(vip), "it is back")


def test_proxy_arp_answers_for_no_vip(cluster):
    """A host that has a route to another node's VIP by some other link would say that it is there."""
    bare, owner = held(cluster)
    node = next(node for node in cluster if node is not owner)
    other = cluster.vip4(1).split("/")[0]  # no VIP: what is tried does answer
    add_link(node, "side")
    ip("-n", node.netns, "link", "set", "sidep", "up")
    node.exec("sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv4.conf.eth0.proxy_arp=1", "net.ipv4.neigh.eth0.proxy_delay=0")
    for address in (bare, other):
        ip("-n", node.netns, "route", "add", f"{address}/32", "dev", "side")
    with cluster.witness(cluster.vip4(0), cluster.vip4(1)) as witness:
        wait_until(lambda: witness.answering(other) == [node.name], "it answers for what is no VIP")
        wait_until(lambda: witness.answering(bare) == [owner.name], "the owner answers")
        witness.assert_single()
