"""Tests that each VIP's history has the outages of its own client (harness/outage_stories.py)."""

import contextlib
import time

import pytest

from cluster import CALM, Cluster
from outage_oracle import judge_outages
from outage_stories import CHECK_INTERVAL_S, FIRST_PORT, OutageStage
from waits import eventually

pytestmark = [pytest.mark.release, pytest.mark.weight(2), pytest.mark.limit(300)]

VIPS = {"one": ["--nodes", "c"], "two": ["--nodes", "c"], "free": ["--prefer", "c"]}
# Each story has the number of outages of each VIP.
STORIES = {
    "a node fails": ("cut_power c; wait 15; boot c", [1, 1, 1]),
    "two servers return together": ("stop_server c one; wait 4; stop_server c two; wait 10; start_server c one two", [1, 1, 0]),
    "a server flaps": ("; ".join(["stop_server c one; wait 4.5; start_server c one; wait 6"] * 6), [6, 0, 0]),
    "the quorum is lost after a failover": ("cut_power c; wait 12; kill b; wait 12; boot c; start b", [1, 1, 2]),
}


@contextlib.contextmanager
def open_stage():
    with Cluster(3, CALM) as cluster, OutageStage(cluster.start().wait_formed(), VIPS).serve_clients() as stage:
        eventually(lambda: [(vip["owner"], vip["served"]) for vip in cluster["a"].rows("vip", "list")], [("c", True)] * len(VIPS))
        stage.play("wait 1")  # A VIP that has never been served has no outage.
        yield stage


@pytest.mark.parametrize(("story", "counts"), STORIES.values(), ids=STORIES)
def test_each_vip_lists_the_outages_of_its_client(story, counts):
    with open_stage() as stage:
        start = time.time()
        stage.play(story)
        stage.judge()
        stage.print_timeline(start)
        assert [len(stage.list_outages(vip)) for vip in VIPS] == counts
        for vip in VIPS:  # No failing check excuses a length here.
            assert judge_outages(vip, stage.list_outages(vip), stage.gaps[vip], [], CHECK_INTERVAL_S) == []


def test_the_hold_down_of_a_lone_backend_is_no_outage():
    with Cluster(3, CALM) as cluster, OutageStage(cluster.start().wait_formed(), {"one": ["--nodes", "c"]}).serve_clients() as stage:
        stage.play(f"vipctl service add shop --allow all --vip one --port {FIRST_PORT} --to {cluster['b'].ip4} --force; wait 4")
        start = time.time()
        stage.play("; ".join(["stop_server b one; wait 6; start_server b one; wait 6"] * 4))
        stage.judge()
        stage.print_timeline(start)
        assert len(stage.list_outages("one")) == 4
        assert judge_outages("one", stage.list_outages("one"), stage.gaps["one"], [], CHECK_INTERVAL_S) == []


def test_the_gap_of_a_failover_outlasts_a_restart_of_all_nodes():
    def read_gaps():
        return [row["gap_ms"] for row in stage.network["a"].rows("history", "--vip", "free") if "gap_ms" in row]

    with open_stage() as stage:
        stage.play("cut_power c")
        (gap_ms,) = eventually(read_gaps)
        first, last = stage.gaps["free"][-1]
        assert abs(gap_ms / 1000 - (last - first)) < 1
        stage.play("kill ab; start ab")
        eventually(lambda: gap_ms in read_gaps())


def test_a_vip_is_not_serving_since_its_failure():
    with open_stage() as stage:
        stage.play("wait 5")
        failed_ms = time.time() * 1000
        stage.play("stop_server abc one")
        vip = eventually(lambda: stage.network.vip("one"), lambda vip: vip["outage"])
        assert abs(vip["state_since_ms"] - failed_ms) < (CHECK_INTERVAL_S + 1) * 1000


def test_restarts_invent_no_outage_of_a_new_vip():
    with Cluster(3, CALM) as cluster:
        stage = OutageStage(cluster.start().wait_formed(), {})
        stage.play("vipctl leader transfer a --wait; wait 6; restart c; wait 3")
        cluster.add_vip(cluster.vip4(1), "--name", "new", "--nodes", "a")
        stage.play("wait 13; restart c; wait 8")
        assert [row for row in cluster["a"].rows("history") if row["kind"] == "outage"] == []
