"""A node that was away while the log was compacted gets the table as a snapshot; what a dead daemon left can be cleaned."""

import attached
from cluster import BIN, CALM, Cluster, wait_until
from compacted import column, compact, wait_snapshot


def test_a_node_far_behind_gets_a_snapshot():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        leader = cluster.leader()
        away, other = [node for node in cluster if node is not leader]
        away.kill()
        wait_until(lambda: cluster.owner(vip, at=other) not in (None, away), "a life without it")
        applied = column(away, "SELECT max(idx) FROM log")
        compact(other, leader, applied)
        away.start()
        cluster.wait_formed().wait_held(vip)
        wait_snapshot(away, applied)
        assert [row["name"] for row in away.rows("vip", "list")] == [vip.split("/")[0]]


def test_what_a_dead_daemon_left_is_cleaned():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        owner = cluster.wait_held(vip)[0]
        busy = owner.exec(BIN / "vipd", "--clean", check=False)
        assert busy.returncode == 1 and "another vipd is running" in busy.stderr
        owner.stop()
        owner.make_eternal(vip)  # on a busy machine its lifetime could end before somebody looks
        owner.kill()
        assert owner.has(vip) and attached.has_fence(owner)
        done = owner.exec(BIN / "vipd", "--clean")
        assert vip.split("/")[0] in done.stdout
        assert not owner.has(vip)
        assert attached.list_kinds(owner) == []
