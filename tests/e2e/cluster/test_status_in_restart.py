"""Tests that `status` raises no alarm while a daemon restarts."""

import signal

import pytest

from cluster import PATIENCE_S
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
