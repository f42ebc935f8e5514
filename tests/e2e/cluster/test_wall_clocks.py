"""Tests wall clocks that jump forwards and backwards on nodes and clients. Wall time is only displayed, and must decide nothing."""

import itertools
import json
import subprocess

import pytest
from cluster import CALM, DONE, PATIENCE_S, VIPCTL, Cluster, wait_until
from desk import vipctl
from event_follower import Follower
from wall_clock import DAY_S, WallClock

JUMPS = [400 * DAY_S, -3000 * DAY_S, 2 * DAY_S, -1, 0]


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as running:
        running.clocks = {node.name: WallClock(running.folder) for node in running}
        for node in running:
            node.start(before=running.clocks[node.name].before)
        yield running.wait_formed()


def test_wall_clock_jumps_do_not_affect_the_cluster(cluster):
    """The clock of each node and of the client jumps at a different moment."""
    leader = cluster.leader()
    node = cluster.any(but=[leader.name])
    node.vipctl("vip", "add", cluster.vip4(0), "--name", "web", "--wait")
    own = WallClock(cluster.folder)
    was, before = cluster.vip("web"), node.vipctl("history")[-1]["number"]
    with Follower(node, "-o", "jsonl") as follower, cluster.witness(cluster.vip4(0)) as witness:
        waiting = subprocess.Popen(
            [*own.before, VIPCTL, "-s", node.control, "vip", "add", cluster.vip4(1), "--name", "late", "--nodes", node.name,
             "--dev", "eth9", "--force", "--wait", "--timeout", "7d", "-o", "json"], stdout=subprocess.PIPE)  # fmt: skip
        follower.wait_for("vip-add", "late")
        for number, (jump, clock) in enumerate(itertools.product(JUMPS, [own, *cluster.clocks.values()]), 1):
            clock.set(jump)
            done = node.vipctl("vip", "set", "web", "--prefer", f"{was['owner']}={number}", "--wait")
            assert done["changed"] and done["settled"]
        assert waiting.poll() is None
        node.vipctl("vip", "set", "late", "--dev", "eth0")
        assert waiting.wait(PATIENCE_S) == DONE and json.loads(waiting.stdout.read())["settled"]
        follower.wait_for("move", "late")
        told = [row["number"] for row in follower.rows()]
        assert told == list(range(told[0], told[0] + len(told)))
        assert not {"fence", "leader"} & {row["kind"] for row in follower.rows() if row["number"] > before}
        assert cluster.vip("web")["moved"] == was["moved"] and cluster.leader() is leader
        witness.assert_single()


def test_wall_clock_jump_does_not_expire_a_pending_notification(cluster):
    """This imitates a host that boots in 1970 and synchronises its clock before its mail server is reachable."""
    leader = cluster.leader()
    leader.vipctl("notify", "add", "ops", "--webhook", "http://10.77.0.250:81/")
    tries = lambda: leader.vipctl("notify", "show", "ops").get("tries", 0)  # noqa: E731
    with vipctl(leader, "notify", "test", "ops"):
        wait_until(lambda: tries() > 0, "it could not be sent")
    before = tries()
    for clock in cluster.clocks.values():
        clock.set(30 * DAY_S)
    wait_until(lambda: tries() > before or leader.vipctl("notify", "show", "ops")["lost"], "another try")
    assert leader.vipctl("notify", "show", "ops")["lost"] == 0
