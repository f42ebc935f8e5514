"""Tests that `status` raises no alarm while a daemon restarts, and does not mislead after an outage."""

import re
import signal

import pytest

from cluster import CALM, PATIENCE_S, Cluster
from test_stale_primary import run_site
from waits import after, eventually, stays

pytestmark = pytest.mark.release


def test_restart_of_a_follower_is_no_problem():
    with run_site() as cluster:
        if cluster.leader().name == "a":  # The primary's node must be among those that restart.
            cluster["a"].vipctl("leader", "transfer")
        leader = eventually(cluster.leader, lambda node: node.name != "a")

        def list_causes():
            return [row["cause"] for row in leader.vipctl("status")["problems"]]

        for node in cluster:
            if node is leader:
                continue
            eventually(list_causes, [])
            node.signal(signal.SIGUSR2)
            assert node.process.wait(PATIENCE_S) == 0
            node.start()
            stays(list_causes, [], until=after(3))


def test_old_move_is_dated_after_an_outage():
    with Cluster(1, profile=CALM) as cluster:
        a = cluster.start().wait_formed()["a"]
        flag = a.folder / "works"
        flag.touch()
        a.vipctl("check", "add", "works", "--file", str(flag), "--every", "200ms")
        a.vipctl("vip", "add", cluster.vip4(0), "--name", "web", "--require", "works", "--wait")

        def has_two_ages():
            return re.search(r"^web .* ago .*\(\w+ ago\)", a.vipctl_raw("status").stdout, re.MULTILINE) is not None

        flag.unlink()
        stays(has_two_ages, False, until=after(12))
        flag.touch()
        eventually(has_two_ages)
