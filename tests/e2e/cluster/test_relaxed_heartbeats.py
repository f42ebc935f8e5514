"""Tests that heartbeats are rare while no VIP needs frequent ones (docs/design/auto-timing.md)."""

from cluster import Cluster
from waits import eventually


def test_heartbeats_are_relaxed_only_while_no_vip_needs_a_short_lease():
    with Cluster(3, "auto") as cluster:
        a = cluster.start().wait_formed()["a"]

        def read_interval_ms():
            return a.vipctl("status")["timing"].get("relaxed_interval_ms")

        cluster.add_vip(cluster.vip4(1), "--stateless", "yes")
        cluster.move(cluster.vip4(1), cluster.leader())  # `status` shows the interval of the leader.
        eventually(read_interval_ms, 200)  # An owner slows down only if its kernel replies to a watcher.
        cluster.add_vip(cluster.vip4(0))
        eventually(read_interval_ms, 60)
        a.vipctl("settings", "set", "drain-timeout=0s")  # A VIP whose connections are not kept cannot fail over early.
        eventually(read_interval_ms, None)
