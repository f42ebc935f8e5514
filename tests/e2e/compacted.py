"""Helpers that inspect the Raft log in a node's database, and that grow the log until it is compacted."""

import sqlite3

from cluster import wait_until

ADDRESSES = [f"10.99.{number // 250}.{number % 250 + 1}" for number in range(1000)]
# With these routes, one log entry takes half a megabyte.
ROUTES = ",".join(f"10.{number}.0.0/16 via 10.77.100.{number} src 10.77.100.100 metric 1000" for number in range(100, 108))


def column(node, sql):
    """Runs an SQL query on the node's database. Returns the first column of the first row, or None if there is no row."""
    with sqlite3.connect(f"file:{node.data}/vipd.db?mode=ro", uri=True) as database:
        return (database.execute(sql).fetchone() or [None])[0]


def compact(asked, leader, applied):
    """Makes changes through the node `asked` until the leader has compacted entry `applied` and its successor out of its log."""
    while column(leader, "SELECT min(idx) FROM log") <= applied + 1:
        asked.vipctl("vip", "add", "--disabled", "--force", "--route", ROUTES, *ADDRESSES)
        asked.vipctl("vip", "del", *ADDRESSES)


def wait_snapshot(node, applied):
    """Waits until the node has stored a snapshot beyond entry `applied`. Listing VIPs would not show that, because a starting node lists
    the leader's table."""
    wait_until(lambda: (column(node, "SELECT idx FROM snapshot") or 0) > applied, 30, f"a snapshot on {node.name}")
