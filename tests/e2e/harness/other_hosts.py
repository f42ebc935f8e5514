"""A host outside the cluster that has the address of a VIP, and what the cluster reports about it."""

import contextlib
import subprocess
import sys

import witness as witnesses
from cluster import HARNESS, ip, ip_batch, wait_until
from waits import eventually

MAC = "02:66:00:00:00:01"


class Rogue:
    """A host on the shared link that is none of the cluster's."""

    def __init__(self, cluster):
        self.netns = f"{cluster.prefix}-rogue"
        ip("netns", "add", self.netns)
        cluster.netns.append(self.netns)
        ip_batch(
            [f"link add p-rogue type veth peer name eth0 netns {self.netns}", "link set p-rogue master br0 up"],
            cluster.bridge,
        )
        ip_batch([f"link set eth0 address {MAC}", "link set lo up", "link set eth0 up"], self.netns)
        ip("-n", self.netns, "addr", "add", "10.77.0.251/16", "dev", "eth0")
        cluster._wait_usable(self.netns)

    @contextlib.contextmanager
    def has(self, address):
        """It answers for the address, and says nothing unasked."""
        bare = address.split("/")[0]
        six = ":" in bare
        where = (f"{bare}/{128 if six else 32}", "dev", "eth0")
        ip("-n", self.netns, "addr", "add", *where, *(["nodad"] if six else []))
        try:
            yield
        finally:
            ip("-n", self.netns, "addr", "del", *where)

    @contextlib.contextmanager
    def answers_all_probes(self):
        """Answers the ARP probes for every address of the subnet. The kernel does this, so a busy machine delays no answer."""
        route = ("local", "10.77.0.0/16", "dev", "lo")
        ip("-n", self.netns, "route", "add", *route)
        try:
            yield
        finally:
            ip("-n", self.netns, "route", "del", *route)

    @contextlib.contextmanager
    def announces(self, address, every_ms=100, *how):
        process = witnesses.spawn(
            ["ip", "netns", "exec", self.netns, sys.executable, HARNESS / "rogue.py", "eth0",
             address.split("/")[0], str(every_ms), *how],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            text=True,
            first=True,
        )  # fmt: skip
        try:
            assert process.stdout.readline() == "ready\n"
            yield
        finally:
            process.kill()
            process.wait()


def kinds(cluster, name):
    """The conflicts of the VIP in the history since the test began, as (kind, hardware address)."""
    return [
        (row["kind"].removeprefix("conflict-"), row["mac"])
        for row in cluster.any().rows("history", "--vip", name)
        if row["kind"].startswith("conflict-") and row["number"] > cluster.since
    ]


def foreign(cluster, name):
    return cluster.vip(name).get("foreign") or {}


def warned(cluster, name):
    """What each node's status warns of the VIP."""
    return [[w for w in node.vipctl("status")["warnings"] if name in w and MAC in w] for node in cluster]


def unheld(cluster, name):
    """The row of the VIP, once it has an owner that does not hold it."""
    return eventually(lambda: cluster.vip(name), lambda row: row and row["state"] == "unheld" and row["owner"], f"{name} is held by nobody")


def wait_for_conflict(cluster, *names):
    def is_reported(name):
        return any(row["kind"] == "conflict-taken" and row["mac"] == MAC for row in cluster.any().rows("history", "--vip", name))

    wait_until(lambda: all(map(is_reported, names)), "the probes have found the other host")
