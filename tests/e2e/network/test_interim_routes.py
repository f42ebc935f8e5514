"""Tests VIPs that answer by an interim route and have no address yet. Node b needs a minute for all its addresses."""

import signal

import pytest

from cluster import CALM, HARNESS, TOP, VIPD, Cluster, ip, run, wait_until
from waits import stays
from witness import compiled

VIPS_PER_FAMILY = 300
WAIT_S = 60
# The leader waits 7.5 s for a node that makes no progress, and b needs longer for so many addresses.
ADDRESSES_BEYOND_PATIENCE = 90


@pytest.fixture
def cluster():
    library = compiled(TOP / "build" / "e2e", HARNESS / "slow_addresses.c", ["-shared", "-fPIC"])
    with Cluster(3, profile=CALM) as made:
        made.vips = [make(number) for number in range(VIPS_PER_FAMILY) for make in (made.vip4, made.vip6)]
        made.bare = [vip.split("/")[0] for vip in made.vips]
        made.last = made.bare[-2:]  # Of each family, this VIP gets its address last.
        made.slowness = made.folder / "slow"
        made["b"].start(before=("env", f"LD_PRELOAD={library}", f"SLOW_ADDRESSES={made.slowness}"))
        made.start("a", "c").wait_formed()
        made.slowness.touch()
        yield made


def list_interim_routes(node):
    shown = [ip("-n", node.netns, family, "route", "show", "table", "local", "proto", "118").stdout for family in ("-4", "-6")]
    return {line.split()[1] for line in "".join(shown).splitlines()}


def answers(node, address):
    """Returns whether the node replies to a client that sends to the node's MAC address."""
    client = node.cluster.client
    ip("-n", client, "neigh", "replace", address, "lladdr", node.mac(), "dev", "eth0", "nud", "permanent")
    return run("ip", "netns", "exec", client, "ping", "-c", "1", "-W", "0.5", address, check=False).returncode == 0


def wait_until_answers(node):
    wait_until(lambda: all(answers(node, address) for address in node.cluster.last), f"{node.name} answers")


def wait_until_b_answers_by_routes(cluster):
    b = cluster["b"]
    wait_until(lambda: list_interim_routes(b).issuperset(cluster.last), "b has routes")
    wait_until_answers(b)
    stays(lambda: b.addresses().isdisjoint(cluster.last))


def wait_until_holds_all(node):
    cluster = node.cluster
    wait_until(lambda: node.addresses().issuperset(cluster.bare), f"{node.name} has all addresses")
    wait_until(lambda: not list_interim_routes(node), "the routes are gone")
    assert cluster.wait_held(*cluster.last) == [node, node]
    wait_until_answers(node)


def add_vips(cluster, owner, standby):
    a = cluster["a"]
    a.vipctl("drain", standby)
    a.vipctl("vip", "add", *cluster.vips, "--nodes", f"{owner},{standby}", "--no-probe")
    wait_until(lambda: not cluster[owner].addresses().isdisjoint(cluster.bare), "the first address")
    a.vipctl("undrain", standby)


@pytest.fixture
def b(cluster):
    """Node b between the two steps. Node c may take its VIPs."""
    add_vips(cluster, "b", "c")
    wait_until_b_answers_by_routes(cluster)
    return cluster["b"]


@pytest.mark.release
def test_vips_answer_before_their_addresses_and_are_held_after_them(cluster):
    a, b, c = cluster
    add_vips(cluster, "c", "b")
    wait_until_holds_all(c)
    c.kill()
    wait_until_b_answers_by_routes(cluster)
    assert [cluster.owner(address, at=a) for address in cluster.last] == [None, None]

    wait_until(lambda: len(b.addresses() & set(cluster.bare)) > ADDRESSES_BEYOND_PATIENCE, "b makes progress")
    cluster.slowness.unlink()
    wait_until_holds_all(b)
    assert [fence["silent_ms"] for fence in cluster.list_fences("b")] == []


@pytest.mark.in_ci("kill")
@pytest.mark.parametrize("fault", ["kill", "stop"])
def test_routes_of_a_failed_daemon_stop_answering_before_another_node_takes_the_vips(cluster, b, fault):
    witness = cluster.witness(*cluster.last, period_ms=10)
    wait_until(lambda: witness.answering(cluster.last[0]) == ["b"], "the witness sees b")
    getattr(b, fault)()
    wait_until_holds_all(cluster["c"])
    assert list_interim_routes(b).issuperset(cluster.last)
    assert not any(answers(b, address) for address in cluster.last)

    if fault == "kill":
        b.exec(VIPD, "--clean")
    else:
        b.cont()
    wait_until(lambda: not list_interim_routes(b) and b.addresses().isdisjoint(cluster.bare), "b has nothing left")
    witness.assert_single()


def test_restarted_daemon_replaces_the_routes_of_its_predecessor(cluster, b):
    cluster["a"].vipctl("drain", "c")
    b.signal(signal.SIGUSR2)
    b.process.wait(WAIT_S)
    assert list_interim_routes(b).issuperset(cluster.last)
    deleted = cluster.bare.pop(-3)
    cluster["a"].vipctl("vip", "del", deleted)  # The next daemon has no reason to touch this VIP's route.
    b.start()
    wait_until_holds_all(b)


@pytest.mark.release
def test_release_and_shutdown_delete_routes(cluster, b):
    for address in cluster.last:
        cluster["a"].vipctl("vip", "set", address, "--nodes", "c")
    wait_until_answers(cluster["c"])
    routes = list_interim_routes(b)
    assert routes and routes.isdisjoint(cluster.last)

    assert b.terminate(WAIT_S) == 0
    assert not list_interim_routes(b)
    stays(lambda: b.addresses().isdisjoint(cluster.bare))
