"""A daemon that comes back within its lease keeps its VIPs: nobody else moves, and hardly a ping is lost."""

import contextlib
import ctypes
import json
import pathlib
import re
import signal
import sys
import time

import pytest

from bounds import timed_in_release
from cluster import CALM, PATIENCE_S, SHORT_LEASE, Cluster, run, wait_until
from restarts import lengthen_leases, restart_daemon
from witness import MS

RESTART_GRACE_MS = 2000


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile="wan") as cluster:
        cluster.start().wait_formed()
        for number in range(3):
            cluster.add_vip(cluster.vip4(number))
        yield cluster


def spread(cluster):
    vips = [cluster.vip4(number) for number in range(3)]
    cluster.wait_held(*vips)
    cluster.any().vipctl("rebalance", "--wait")
    wait_until(lambda: len({node.name for node in cluster.wait_held(*vips)}) == 3, "one VIP a node")
    return vips


def moves(cluster, vip):
    return cluster.any().vipctl("vip", "show", vip.split("/")[0])["since_ms"]


@timed_in_release
def test_a_rolling_restart_moves_nothing(cluster, is_timed, say):
    """cluster/test_restart_lease.py shows that the VIPs answer until the new daemon has its own lease."""
    if not is_timed:
        lengthen_leases(cluster)
    vips = spread(cluster)
    before = [moves(cluster, vip) for vip in vips]
    owners = cluster.wait_held(*vips)
    with cluster.witness(*vips) as witness:
        for vip in vips:
            wait_until(lambda v=vip: witness.answering(v), "answers")
        for node in list(cluster):
            restart_daemon(node)
            cluster.wait_formed()
            cluster.wait_held(*vips)
        outages = [witness.of(vip).ping_outage_ms() for vip in vips]
        say(f"longest outages {[round(outage) for outage in outages]} ms")
        witness.assert_single()
        assert not is_timed or max(outages) < 1000  # a failover would have taken `suspect`, two seconds
    assert cluster.wait_held(*vips) == owners
    assert [moves(cluster, vip) for vip in vips] == before
    for node in cluster:
        log = node.log_text()
        assert "removed a VIP that the previous" not in log and "found VIPs of the previous vipd process" in log


def test_a_node_that_makes_way_and_is_then_told_to_end_gives_its_vips_away(cluster):
    """No run follows that could take them over."""
    vips = spread(cluster)
    node = cluster.wait_held(vips[0])[0]
    node.stop()  # both signals find it as it makes way
    for number in (signal.SIGUSR2, signal.SIGTERM):  # Only signals for the same thread are handled in the order of their numbers.
        assert ctypes.CDLL(None).tgkill(node.pid, node.pid, number) == 0
    node.cont()
    assert node.process.wait(PATIENCE_S) == 0
    assert not node.has(vips[0])
    assert cluster.any().vipctl("vip", "show", vips[0].split("/")[0])["reason"] == "drain"
    node.start()
    cluster.wait_formed()


def kill_all(cluster):
    """A daemon's exit can take long, and the others must not notice it meanwhile."""
    for node in cluster:
        node.signal(signal.SIGKILL)
    for node in cluster:
        node.process.wait(PATIENCE_S)


def test_a_start_of_the_whole_cluster_moves_nothing(cluster, say):
    """All daemons die at once and are started again: every VIP is where it was, without a move."""
    vips = spread(cluster)
    owners = cluster.wait_held(*vips)
    before = [moves(cluster, vip) for vip in vips]
    kill_all(cluster)
    cluster.start()
    cluster.wait_formed()
    assert cluster.wait_held(*vips) == owners
    assert [moves(cluster, vip) for vip in vips] == before


def test_a_leader_that_is_killed_and_started_at_once_keeps_its_vips(cluster):
    """It can say nothing before it has the log, for which there has to be a leader: the others elect one without missing it first."""
    lengthen_leases(cluster)
    vips = spread(cluster)
    owners = cluster.wait_held(*vips)
    before = [moves(cluster, vip) for vip in vips]
    leader = cluster.leader()
    leader.kill()
    leader.start()
    cluster.wait_formed()
    assert cluster.wait_held(*vips) == owners
    assert [moves(cluster, vip) for vip in vips] == before


def test_a_node_that_starts_late_gets_back_what_it_had(cluster):
    """Machines do not boot at the same time. What the last one had goes to others once it is missed, and back when it comes."""
    vips = spread(cluster)
    owners = cluster.wait_held(*vips)
    late = [node for node in cluster if node.has(vips[2])][0]
    name = vips[2].split("/")[0]
    others = [node for node in cluster if node is not late]
    kill_all(cluster)
    for node in others:
        node.start()
    wait_until(lambda: (cluster.vip(name, at=others[0]) or {}).get("owner") in {node.name for node in others}, "taken over")
    late.start()
    cluster.wait_formed()
    wait_until(lambda: late.has(vips[2]), "back where it was")
    assert cluster.wait_held(*vips) == owners
    assert cluster.any().vipctl("vip", "show", name)["reason"] == "return"


def test_a_leader_that_dies_soon_after_the_start_gets_nothing_back(cluster):
    """The next one leads a cluster that is young, too, but did not just start: failback is `never` where nothing else is said. Only
    what evens it out moves again."""
    vips = spread(cluster)
    cluster.wait_held(*vips)
    kill_all(cluster)
    cluster.start()
    cluster.wait_formed()
    leader = cluster.leader()
    had = [vip for vip, owner in zip(vips, cluster.wait_held(*vips)) if owner is leader]
    leader.kill()
    cluster.wait_held(*vips, but=[leader.name])
    leader.start()
    cluster.wait_formed()
    wait_until(lambda: not cluster.any().vipctl("plan")["moves"], "nothing is left to be moved")
    reasons = {vip: cluster.any().vipctl("vip", "show", vip.split("/")[0])["reason"] for vip in had}
    assert set(reasons.values()) <= {"crash", "rebalance"}, reasons


def test_a_fence_that_is_given_up_is_gone(cluster):
    """A node is killed, and started anew with `fence: addresses`: what the earlier run's fence would keep from everybody answers."""
    lengthen_leases(cluster)  # A node without a packet fence still answers after its lease has expired.
    vips = spread(cluster)
    cluster.wait_held(*vips)
    node = next(node for node in cluster if node.has(vips[0]))
    name = vips[0].split("/")[0]
    with cluster.witness(*vips) as witness:
        try:
            for fence in ("addresses", "kernel"):
                node.kill()
                node.write_config(fence=fence)
                node.start()
                cluster.wait_formed()
                wait_until(lambda: not cluster.any().vipctl("plan")["moves"], "nothing is left to be moved")
                cluster.any().vipctl("vip", "move", name, "--to", node.name, "--wait")
                wait_until(lambda: witness.answering(vips[0]) == [node.name], f"fence: {fence}, and it answers")
        finally:
            node.write_config()
        witness.assert_single()


def lifetime_s(node):
    """Until when, on CLOCK_BOOTTIME, the fence of this daemon takes addresses that expire for being there."""
    for fd in pathlib.Path(f"/proc/{node.pid}/fdinfo").iterdir():
        with contextlib.suppress(FileNotFoundError):  # a descriptor that was open for a moment
            found = re.search(r"^map_id:\s*(\d+)", fd.read_text(), re.MULTILINE)
            if found and json.loads(run("bpftool", "-j", "map", "show", "id", found[1]).stdout)["name"] == "lifetime":
                (entry,) = json.loads(run("bpftool", "-j", "map", "dump", "id", found[1]).stdout)
                return int.from_bytes([int(byte, 16) for byte in entry["value"]], sys.byteorder) / 1e9
    raise AssertionError("the daemon has no such map")


def test_the_fence_knows_the_lifetime_of_addresses_that_this_run_has_not_renewed():
    """Those of an earlier run are there before it has added or renewed any; the fence would let the host answer for them."""
    with Cluster(1, profile=CALM) as cluster:
        node = cluster.start().wait_formed().any()
        later = time.clock_gettime(time.CLOCK_BOOTTIME) + 7  # beyond what it was told at the start
        wait_until(lambda: lifetime_s(node) > later, "it goes on being told")


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.short_lease
def test_an_announced_restart_has_no_gap_though_it_outlasts_the_usual_lease(say):
    """The new daemon starts only when the usual lease would have ended, as it may with the timing `fast`."""
    with Cluster(3, profile=SHORT_LEASE) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        with cluster.witness(vip) as witness:
            owner = cluster.wait_served(witness, vip)
            before, since = moves(cluster, vip), time.monotonic_ns()
            owner.signal(signal.SIGUSR2)
            assert owner.process.wait(PATIENCE_S) == 0
            ended = time.monotonic()
            wait_until(lambda: time.monotonic() > ended + 1, "twice the usual lease has passed")
            owner.start()
            cluster.wait_formed()
            assert cluster.wait_served(witness, vip) is owner and moves(cluster, vip) == before
            gap_ms = witness.of(vip).ping_outage_ms(since)
            say(f"longest gap {gap_ms:.0f} ms")
            assert gap_ms < 400  # With the usual lease it is more than 500 ms.
            witness.assert_single()


@pytest.mark.short_lease
def test_a_daemon_that_does_not_return_after_its_announcement_loses_its_vips(say):
    """Its kernel answers for them until the grace period is nearly over, and the other nodes do not fence it earlier."""
    with Cluster(3, profile=SHORT_LEASE) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        with cluster.witness(vip) as witness:
            owner = cluster.wait_served(witness, vip)
            start = time.monotonic_ns()
            owner.signal(signal.SIGUSR2)
            assert owner.process.wait(PATIENCE_S) == 0
            cluster.wait_served(witness, vip, but=[owner.name])
            witness.assert_single()
            last = witness.of(vip).last_answer(owner.name)
            unseen = sum(back - away for away, back in witness.unseen if back > last and away < start + RESTART_GRACE_MS * MS)
            answered_ms = (last + unseen - start) / MS
        silent_ms = cluster.list_fences(owner.name)[-1]["silent_ms"]
        say(f"it answered for {answered_ms:.0f} ms, and was fenced after {silent_ms} ms")
        # A daemon that gets no longer lease exits after a second, and its kernel then answers until about 1700 ms.
        assert min(answered_ms, silent_ms) > 0.92 * RESTART_GRACE_MS
