"""An address that was stateless has one holder once vipd calls it exclusive (docs/configure/stateless.md)."""

import contextlib

import pytest

import control
from cluster import DONE, TIMED_OUT, USAGE, Cluster, ip_batch, run, wait_until
from stories import DaemonStage
from waits import eventually

VIP = "10.77.1.1"
MARKER = "10.77.1.2"  # This VIP stays stateless, so it shows when a node has begun to serve without a quorum.
PROBLEM = "vip-not-yet-exclusive"
WAIT_BRIEFLY = ("--wait", "--timeout", "2s")  # The wait cannot succeed, however long it is.


def add_vips(cluster):
    for address in (VIP, MARKER):
        cluster.add_vip(f"{address}/16", "--stateless", "yes", "--prefer", "a")
        cluster.move(address, cluster["a"])
    wait_until_applied(cluster)


def wait_until_applied(cluster):
    index = cluster["a"].vipctl("status")["index"]
    for node in cluster:
        eventually(lambda node=node: (control.ask(node.control, "daemon") or {}).get("index", 0), lambda applied: applied >= index)


def lead_from(cluster, name):
    if cluster.leader().name != name:
        cluster[name].vipctl("leader", "transfer", name, "--wait")


def list_problems(node):
    return [problem for problem in node.vipctl("status")["problems"] if problem["cause"] == PROBLEM]


def isolate_port(cluster, name):
    """Cuts the node off from the other nodes at the switch. The client still reaches all of them."""
    ip_batch([f"link set p-{node.name} type bridge_slave isolated on" for node in cluster if node.name in (name, "a")], cluster.bridge)
    cluster.isolate(name)


def check_one_holder_while_cut_off(cluster, name):
    with cluster.witness(VIP, MARKER, period_ms=10) as witness:
        isolate_port(cluster, name)
        eventually(lambda: name in witness.answering(MARKER), what=f"{name} serves the VIP that is still stateless")
        eventually(lambda: witness.answering(VIP), ["a"])
        assert name not in witness.of(VIP).nodes()


@contextlib.contextmanager
def hanging_disk(cluster):
    mounted = cluster["c"].data
    cluster.freeze(mounted)
    yield
    cluster.thaw(mounted)


@contextlib.contextmanager
def blocked_tcp(cluster):
    drops = "tcp dport 7400 drop; tcp sport 7400 drop;"
    chains = (f"chain {hook} {{ type filter hook {hook} priority 0; {drops} }};" for hook in ("input", "output"))
    rules = f"table inet firewall {{ {' '.join(chains)} }}"
    run("ip", "netns", "exec", cluster["c"].netns, "nft", "-f", "-", input=rules)
    yield
    cluster["c"].exec("nft", "delete", "table", "inet", "firewall")


@pytest.mark.in_ci("blocked-tcp")
@pytest.mark.parametrize("fault", [hanging_disk, blocked_tcp], ids=["hanging-disk", "blocked-tcp"])
def test_a_vip_is_exclusive_only_when_every_member_has_applied_the_change(fault):
    with Cluster(3) as cluster:
        a = cluster["a"]
        if fault is hanging_disk and cluster.own_disk(cluster["c"]) is None:
            pytest.skip("this host has no loop devices to make a file system on")
        add_vips(cluster.start().wait_formed())
        lead_from(cluster, "a")
        with fault(cluster):
            a.vipctl("vip", "set", VIP, "--stateless", "no")
            a.vipctl("vip", "set", VIP, "--stateless", "no", *WAIT_BRIEFLY, code=TIMED_OUT)
            eventually(lambda: [(problem["vip"], problem["node"]) for problem in list_problems(a)], [(VIP, "c")])
            assert cluster.vip(VIP, at=a)["becoming_exclusive"]
            assert "not exclusive on every node" in a.vipctl_raw("vip", "show", VIP).stdout
        a.vipctl("vip", "set", VIP, "--stateless", "no", "--wait")
        assert not list_problems(a) and "becoming_exclusive" not in cluster.vip(VIP, at=a)
        check_one_holder_while_cut_off(cluster, "c")


def remove_dead_node(cluster, name):
    DaemonStage(cluster).cut_power(name)
    cluster.wait_fenced(cluster[name], cluster["a"])
    done = cluster["a"].vipctl_raw("node", "remove", name, "--force", "--wait")
    assert done.returncode == DONE and "vipctl reset" in done.stderr, done


def test_an_address_that_a_removed_node_takes_for_stateless_needs_force():
    with Cluster(3) as cluster:
        a = cluster["a"]
        add_vips(cluster.start().wait_formed())
        a.vipctl("settings", "set", "arbiter=none")
        remove_dead_node(cluster, "c")
        a.vipctl("vip", "set", VIP, "--stateless", "no", code=USAGE)
        a.vipctl("vip", "set", VIP, "--stateless", "no", "--force", "--wait")

        a.vipctl("vip", "del", MARKER, "--wait")
        wait_until(lambda: a.vipctl_raw("vip", "add", f"{MARKER}/16").returncode == USAGE, "the deleted address is refused")
        a.vipctl("vip", "add", f"{MARKER}/16", "--stateless", "yes", "--wait")
        a.vipctl("vip", "set", MARKER, "--stateless", "no", code=USAGE)

        a.vipctl("vip", "add", "10.77.1.3/16", "--stateless", "yes", "--wait")  # The removed node has never known this one.
        a.vipctl("vip", "set", "10.77.1.3", "--stateless", "no", "--wait")
        assert not list_problems(a)


@pytest.mark.release
def test_a_removal_does_not_complete_a_change_that_the_node_has_missed():
    with Cluster(3) as cluster:
        a = cluster["a"]
        add_vips(cluster.start().wait_formed())
        lead_from(cluster, "a")
        with blocked_tcp(cluster):
            eventually(lambda: "is not exclusive until node c" in a.vipctl_raw("vip", "set", VIP, "--stateless", "no", "--dry-run").stderr)
            a.vipctl("vip", "set", VIP, "--stateless", "no")
            remove_dead_node(cluster, "c")
        a.vipctl("vip", "set", VIP, "--stateless", "no", *WAIT_BRIEFLY, code=TIMED_OUT)
        (problem,) = list_problems(a)
        a.vipctl(*problem["command"].split("#")[0].split()[1:], "--wait")
        assert not list_problems(a)


def test_a_node_that_has_never_run_needs_no_force():
    with Cluster(3) as cluster:
        a = cluster["a"]
        add_vips(cluster.start().wait_formed())
        a.vipctl("node", "add", "d", "10.77.0.99:7400")
        a.vipctl("node", "remove", "d", "--wait")
        a.vipctl("vip", "set", VIP, "--stateless", "no", "--wait")
        assert not list_problems(a)


@pytest.mark.release
def test_a_node_that_has_learnt_of_its_removal_needs_no_force():
    with Cluster(3) as cluster:
        a = cluster["a"]
        add_vips(cluster.start().wait_formed())
        a.vipctl("settings", "set", "arbiter=none")
        a.vipctl("node", "remove", "c", "--force", "--wait")
        a.vipctl("vip", "set", VIP, "--stateless", "no", "--wait")


def test_a_lone_node_does_not_serve_a_vip_that_only_an_uncommitted_entry_made_stateless():
    with Cluster(3) as cluster:
        a, _, c = cluster
        add_vips(cluster.start().wait_formed())
        a.vipctl("vip", "set", VIP, "--stateless", "no", "--wait")
        lead_from(cluster, "c")
        wait_until_applied(cluster)
        stage = DaemonStage(cluster)
        with blocked_tcp(cluster):
            # The heartbeats still show c a majority, so it appends the entry to its own log.
            assert c.vipctl_raw("vip", "set", VIP, "--stateless", "yes", "--timeout", "1s").returncode != 0
            stage.cut_power("c")
        cluster.wait_fenced(c, a)
        assert not cluster.vip(VIP, at=a)["stateless"]
        cluster.isolate("c")
        stage.boot("c")
        check_one_holder_while_cut_off(cluster, "c")
