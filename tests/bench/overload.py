"""Counts the needless takeovers of a stateless VIP on an overloaded host, beside keepalived with `advert_int 0.02`.

All systems have three nodes, and run at the same time. No node fails, so every takeover is needless."""

import contextlib
import math
import os
import subprocess
import time

from programs import CALM_S, clusters, sleep_until, start_daemons, start_in, witnesses
from rival import Keepalived

ADVERT_S = 0.02
PRIORITIES = [150, 100, 50]
SERVICES_PER_CPU = 32
SECONDS_PER_ROUND = 60
TARGET = 0.1
VIPD, RIVAL, REALTIME_RIVAL = "vipd, stateless VIP", "keepalived", "keepalived, with real-time priority"


def start_vipd(stack):
    cluster = start_daemons(stack.enter_context(clusters.Cluster(len(PRIORITIES), profile="auto")))
    cluster.add_vip(cluster.vip4(0), "--stateless", "yes")
    return cluster


def start_keepalived(stack, is_realtime):
    cluster = stack.enter_context(clusters.Cluster(len(PRIORITIES)))
    for node, priority in zip(cluster, PRIORITIES, strict=True):
        rival = Keepalived(node, cluster.vip4(0), priority, ADVERT_S, is_realtime=is_realtime)
        stack.callback(rival.close)
        rival.start()
    return cluster


@contextlib.contextmanager
def overloaded(seconds):
    """Runs services that compute, fork and fault pages in. Processes that only compute would not delay one that mostly sleeps."""
    command = ["stress-ng", "--quiet", "--cpu", "1", "--cpu-load", "50", "--fork", "1", "--vm", "1", "--vm-bytes", "32M",
               "--timeout", str(seconds)]
    services = []
    try:
        services.extend(witnesses.spawn(command, start_new_session=True) for _ in range(SERVICES_PER_CPU * os.cpu_count()))
        yield
    finally:
        for service in services:
            service.terminate()
        for service in services:
            service.wait()


class Additions:
    """Watches how often a node gets an address that it did not have."""

    def __init__(self, stack, node, vip):
        self.word, self.had_it = f" {vip.partition('/')[0]}/", node.has(vip)
        self.path = node.folder / "addresses"
        with open(self.path, "w") as output:
            monitor = start_in(node.netns, "ip", "-oneline", "monitor", "address", stdin=subprocess.DEVNULL, stdout=output)
        stack.callback(monitor.wait)
        stack.callback(monitor.terminate)

    def count(self):
        states = [self.had_it, *(not line.startswith("Deleted") for line in self.path.read_text().splitlines() if self.word in line)]
        return sum(after and not before for before, after in zip(states, states[1:], strict=False))


def measure(rounds):
    seconds = rounds * SECONDS_PER_ROUND
    with contextlib.ExitStack() as stack:
        systems = {VIPD: start_vipd(stack), RIVAL: start_keepalived(stack, False), REALTIME_RIVAL: start_keepalived(stack, True)}
        started = time.monotonic()
        sleep_until(started + CALM_S / 2)
        watches = {name: [Additions(stack, node, cluster.vip4(0)) for node in cluster] for name, cluster in systems.items()}
        sleep_until(started + CALM_S)
        with overloaded(seconds):
            time.sleep(seconds)
        return [{"system": name, "seconds": seconds, "takeovers": sum(watch.count() for watch in watches[name])} for name in systems]


def make_table(rows):
    return ["System", "Seconds", "Needless takeovers"], [[row["system"], row["seconds"], row["takeovers"]] for row in rows]


def compare(rows):
    counts = {row["system"]: row["takeovers"] for row in rows}
    ratio = counts[VIPD] / counts[RIVAL] if counts[RIVAL] * TARGET >= 1 else math.inf  # A load that disturbs nobody shows nothing.
    return [("Needless takeovers on an overloaded host, to keepalived", ratio, TARGET)]
