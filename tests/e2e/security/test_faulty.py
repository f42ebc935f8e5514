"""Tests that a compromised member, which sends well-formed but false messages (tests/faulty), does not harm the other members."""

import subprocess

import pytest
from cluster import BIN, CALM, Cluster, wait_until
from measurements import memory
from releases import BUILD_S
from waits import stays

LIES = 400
MEMORY_KIB = 32 << 10


@pytest.fixture(scope="module")
def faulty_vipd():
    """Builds vipd-faulty, which the normal build omits, and returns its path."""
    done = subprocess.run(["cmake", "--build", BIN, "--target", "vipd-faulty"], capture_output=True, text=True, timeout=BUILD_S)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]
    return BIN / "tests" / "faulty" / "vipd-faulty"


def test_member_that_sends_false_messages_does_not_harm_the_others(faulty_vipd, say, monkeypatch):
    with Cluster(3, profile=CALM) as cluster:
        a, b, c = cluster
        lies = c.folder / "lies"
        monkeypatch.setenv("VIPD_FAULTY", str(lies))
        cluster.start("a", "b")
        c.start(vipd=faulty_vipd)
        cluster.wait_formed()
        vips = [cluster.vip4(number) for number in range(4)]
        for vip in vips:
            cluster.add_vip(vip, "--nodes", "a,b")
        owners = cluster.wait_held(*vips)
        moved = [cluster.vip(vip)["since_ms"] for vip in vips]
        before = {node: memory(node) for node in (a, b)}
        pids = {node: node.pid for node in (a, b)}
        with cluster.witness(*vips) as witness:
            for vip in vips:
                wait_until(lambda v=vip: witness.answering(v), "answers")
            lies.touch(mode=0o666)
            wait_until(lambda: not c.running or lies.stat().st_size >= LIES, "it has lied")
            told = lies.stat().st_size
            for node in (a, b):
                assert node.pid == pids[node], node.log_text()[-2000:]
                assert node.vipctl_raw("version").returncode == 0
                assert memory(node) - before[node] < MEMORY_KIB
            for vip, owner in zip(vips, owners):
                stays(lambda: owner.has(vip), what=vip)
            lies.unlink()
            witness.assert_single()
        assert told >= LIES, c.log_text()[-2000:]
        cluster.wait_formed()
        assert [cluster.vip(vip, at=a)["since_ms"] for vip in vips] == moved
        a.vipctl("vip", "add", cluster.vip4(9), "--nodes", "a,b", "--wait")
        say(f"{told} lies; no VIP moved, and the cluster takes changes when they end")
