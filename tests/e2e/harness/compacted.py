"""Helpers that inspect the Raft log in a node's database, and that grow the log until it is compacted."""

import sqlite3

from cluster import wait_until

ADDRESSES = [f"10.99.{number // 250}.{number % 250 + 1}" for number in range(1000)]
# With these routes, the log entry that adds all ADDRESSES as VIPs takes half a megabyte.
ROUTES = ",".join(f"10.{number}.0.0/16 via 10.77.100.{number} src 10.77.100.100 metric 1000" for number in range(100, 108))


def column(node, sql):
    """Runs an SQL query on the node's database. Returns the first column of the first row, or None if there is no row."""
    with sqlite3.connect(f"file:{node.data}/vipd.db?mode=ro", uri=True) as database:
        return (database.execute(sql).fetchone() or [None])[0]


def compact(asked, leader, applied):
    """Adds and deletes VIPs through the node `asked`, until the leader has compacted the entries up to
    index `applied` + 1 out of its Raft log."""
    while column(leader, "SELECT min(idx) FROM log") <= applied + 1:
        asked.vipctl("vip", "add", "--disabled", "--force", "--route", ROUTES, *ADDRESSES)
        asked.vipctl("vip", "del", *ADDRESSES)


def wait_snapshot(node, applied):
    """Waits until the node has stored a snapshot beyond log index `applied`. It reads the node's
    database, because a starting node answers `vip list` from the leader's table and not from its own."""
    wait_until(lambda: (column(node, "SELECT idx FROM snapshot") or 0) > applied, f"a snapshot on {node.name}")
