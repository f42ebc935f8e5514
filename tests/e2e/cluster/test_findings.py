"""Reproduces faults that the nemesis has found, each by itself."""

import itertools
import pathlib
import re
import subprocess
import time

import pytest

import witness as witnesses
from cluster import CALM, DONE, HARNESS, NO_QUORUM, PATIENCE_S, SHORT_LEASE, TIMED_OUT, TOP, VIPCTL, Cluster, wait_until


@pytest.fixture
def cluster():
    with Cluster(3, profile=SHORT_LEASE) as made:
        yield made.start().wait_formed()


def elections(cluster):
    """The terms in which somebody led."""
    return set(re.findall(r"this node is now the leader \(term=(\d+)\)", "".join(node.log_text() for node in cluster)))


def begin(node, *args):
    """vipctl at the node, not waited for."""
    return subprocess.Popen([VIPCTL, "-s", node.control, *args], stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def test_a_transfer_of_the_leadership_is_not_repeated():
    """Asked at a follower it was repeated at each new leader, until the time was up."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        for _ in range(4):
            leader = cluster.leader()
            wait_until(lambda n=leader: "this node is now the leader" in n.log_text(), "its log says so")
            before = elections(cluster)
            follower = next(node for node in cluster if node is not leader)
            follower.vipctl("leader", "transfer")
            wait_until(lambda n=before, l=leader: elections(cluster) > n and cluster.leader() is not l, "another leader")
            cluster.wait_formed()
            assert len(elections(cluster) - before) == 1


@pytest.mark.release
def test_a_change_refused_without_a_quorum_is_not_made(cluster):
    """A node that is cut off is asked for a VIP, and the network is back shortly before the time is up."""
    codes = []
    for number, left_s in enumerate((0.5, 0.3, 0.15, 0.05)):
        leader = cluster.leader()
        node = next(node for node in cluster if node is not leader)
        cluster.isolate(node.name)
        wait_until(lambda n=node: "no quorum" in n.vipctl_raw("status").stdout or not n.vipctl("status")["quorum"], "alone")
        start = time.monotonic()
        asked = begin(node, "vip", "add", cluster.vip4(number), "--timeout", "2s")
        wait_until(lambda t=start + 2 - left_s: time.monotonic() >= t)
        cluster.heal()
        codes.append(asked.wait(PATIENCE_S))
        cluster.wait_formed()
        # A change that everybody has applied comes after all that was on its way.
        node.vipctl("vip", "add", cluster.vip4(100 + number), "--wait")
        there = cluster.vip(cluster.vip4(number)) is not None
        assert there or codes[-1] != DONE, codes
        assert not there or codes[-1] != NO_QUORUM, codes


def refused_from_the_old_table(cluster, cut, back):
    """Another one leads and adds a VIP; the one that led before, and does not know, is asked to delete it."""
    for number in range(4):
        vip, leader = cluster.vip4(number), cluster.leader()
        others = [node for node in cluster if node is not leader]
        cut(leader)
        wait_until(lambda o=others[0], l=leader: cluster.leader(at=o) is not l, "a new leader")
        others[0].vipctl("vip", "add", vip)
        waiting = begin(leader, "vip", "del", vip.split("/")[0], "--timeout", f"{PATIENCE_S // 2}s")
        wait_until(lambda p=waiting: pathlib.Path(f"/proc/{p.pid}/stat").read_text().split()[2] in "SZ", "it waits")
        back(leader)
        code = waiting.wait(PATIENCE_S)
        assert code == DONE, f"{code}, try {number}"
        cluster.wait_formed()


@pytest.mark.release
def test_request_to_an_old_leader_that_was_cut_off(cluster):
    """It hears the others again a moment before it learns who leads."""
    refused_from_the_old_table(cluster, lambda leader: cluster.isolate(leader.name), lambda _: cluster.heal())


def test_request_to_an_old_leader_that_was_stopped():
    """It wakes up, finds the request and nothing of the others, and believes that it leads for as long as Raft's own timeout, which
    is long here. The rule that this finding brought first, that a leader which hears no majority refuses nothing, is not enough:
    the others are heard again before it knows who leads. Red without the entry that each refusal waits for."""
    with Cluster(3, profile="{election: 3s}") as cluster:
        cluster.start().wait_formed()

        def cut(leader):
            leader.stop()
            cluster.isolate(leader.name)

        def back(leader):
            leader.cont()
            cluster.heal()

        refused_from_the_old_table(cluster, cut, back)


@pytest.mark.release
@pytest.mark.short_lease
def test_an_exiting_node_takes_no_vip():
    """Its disk is full, and it releases everything. Until its loop is done, which is put off here, its core goes on with a lease
    that still runs: what it took then stayed there without a fence."""
    lingers = witnesses.compiled(TOP / "build" / "e2e", HARNESS / "lingers.c", ["-shared", "-fPIC", "-ldl"])
    with Cluster(3, profile=SHORT_LEASE) as cluster:
        small, other = cluster["a"], cluster["b"]
        cluster.small_disk(small, 24 * 1024)
        small.start(before=("env", f"LD_PRELOAD={lingers}"))
        cluster.start().wait_formed()
        vips = [cluster.vip4(number) for number in range(6)]
        for vip in vips:
            cluster.add_vip(vip)
        bare = {vip.split("/")[0] for vip in vips}
        if not small.addresses() & bare:  # the machine stood still for a lease meanwhile
            cluster.move(vips[0], small)
        small.fill_disk()
        with cluster.witness(*vips) as witness:
            many = [cluster.vip4(number) for number in range(250, 1250)]
            bulks = itertools.cycle((["add", *many, "--disabled"], ["del", *many]))
            wait_until(lambda: other.vipctl_raw("vip", *next(bulks)) and not small.running, "the full disk ends the node")
            assert not small.addresses() & bare
            cluster.wait_held(*vips, but=[small.name])
            witness.assert_single()


def waits_in(node, source):
    """Bytes from another node that the stopped daemon has not read."""
    lines = node.exec("ss", "-Htn", "state", "established").stdout.split("\n")
    return sum(int(line.split()[0]) for line in lines if line and f"{source.ip4}:" in line.split()[3])


def asked_of_a_leader_that_dies(cluster, first, *doomed):
    """Many VIPs are added at a follower, which passes that on to a leader that has just been stopped; then the `doomed` (functions
    of the leader and of the third node) are killed. (the one that was asked, its vipctl)"""
    leader = cluster.leader()
    asked, third = [node for node in cluster if node is not leader]
    leader.stop()
    before = waits_in(leader, asked)
    many = [cluster.vip4(first + number) for number in range(100)]
    waiting = begin(asked, "vip", "add", *many, "--disabled", "--timeout", "20s" if len(doomed) == 1 else "5s")
    wait_until(lambda: waits_in(leader, asked) > before + 1000, "the request is with the leader")
    for who in doomed:  # none of them may help to elect a leader while another one is still exiting
        who(leader, third).stop()
    for who in doomed:
        who(leader, third).kill()
    return asked, waiting


def test_a_request_that_was_with_a_leader_when_it_died():
    """Whether the leader had done it before it died, the one who passed it on cannot know: a new leader does it, once; without one
    it is not called undone (exit 4)."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        asked, waiting = asked_of_a_leader_that_dies(cluster, 0, lambda leader, _: leader)
        assert waiting.wait(PATIENCE_S) == DONE
        assert len(asked.rows("vip", "list")) == 100
        cluster.start().wait_formed()
        asked, waiting = asked_of_a_leader_that_dies(cluster, 100, lambda leader, _: leader, lambda _, third: third)
        assert waiting.wait(PATIENCE_S) == TIMED_OUT
