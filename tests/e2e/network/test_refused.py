"""An address that the kernel refuses for a reason of its own: the VIP is given up, and not the nodes that were asked to hold it."""

import contextlib

import pytest

from cluster import CALM, TIMED_OUT, Cluster, wait_until


@pytest.fixture(scope="module")
def ground():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        yield cluster


@pytest.fixture
def cluster(ground):
    for row in ground.any().rows("vip", "list"):
        ground.any().vipctl("vip", "del", row["name"], "--wait")
    ground.since = max(row["number"] for row in ground.any().rows("history"))
    return ground


@contextlib.contextmanager
def refusing(address, *nodes):
    """Their kernels have the address as the far end of a point-to-point address whose scope is another, and answer EINVAL."""
    bare = address.split("/")[0]
    where = ("10.99.9.9", "peer", f"{bare}/32", "dev", "eth0")
    for node in nodes:
        node.exec("ip", "addr", "add", *where, "scope", "link")
    try:
        yield
    finally:
        for node in nodes:
            node.exec("ip", "addr", "del", *where)


def since(cluster, kind):
    return [row for row in cluster.any().rows("history") if row["kind"] == kind and row["number"] > cluster.since]


@pytest.fixture
def good(cluster):
    """One VIP on each node."""
    names = [f"good{i}" for i in range(3)]
    for i, name in enumerate(names):
        cluster.any().vipctl("vip", "add", cluster.vip4(i), "--name", name, "--wait")
    homes = cluster.wait_held(*names)
    assert len({node.name for node in homes}) == 3
    moved = [cluster.vip(name)["moved"] for name in names]
    yield
    assert not since(cluster, "fence")
    assert cluster.wait_held(*names) == homes and [cluster.vip(name)["moved"] for name in names] == moved


@pytest.mark.release
def test_refused_by_every_kernel(cluster, good):
    bad = cluster.vip4(9)
    with refusing(bad, *cluster):
        cluster.any().vipctl("vip", "add", bad, "--name", "bad", "--wait", "--timeout", "4s", code=TIMED_OUT)
        by_hand = cluster.any().exec("ip", "addr", "add", bad.split("/")[0], "dev", "eth0", check=False)
        reason = by_hand.stderr.strip().split(": ", 1)[1].rstrip(".")  # older kernels send only the errno
        wanted = [{"name": "bad", "why": f"refused by the kernel of a, b, c: {reason}", "cause": "address-refused"}]
        for node in cluster:
            wait_until(lambda at=node: at.vipctl("status")["unheld"] == wanted, f"{node.name} says that each kernel refuses it")
        assert reason in cluster.any().vipctl("explain", "vip", "bad")["hosts"]
        again = cluster.any().vipctl_raw("vip", "enable", "bad", "--wait", "--timeout", "2s")
        assert again.returncode == TIMED_OUT and reason in again.stderr
        assert len(since(cluster, "refused")) == 3  # each one was asked, once
    assert cluster.wait_held("bad")


def test_refused_by_some(cluster, good):
    bad = cluster.vip4(9)
    takes, *others = cluster
    with refusing(bad, *others):
        cluster.any().vipctl("vip", "add", bad, "--name", "bad", "--prefer", f"{others[0].name}=10", "--wait")
        assert cluster.owner("bad") is takes
        because = {row["node"]: row["because"] for row in cluster.any().vipctl("explain", "vip", "bad")["nodes"]}
        assert because[others[0].name] == "its kernel refused the address"
