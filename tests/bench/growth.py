"""Measures how much longer a failover takes with ten times as many VIPs, in both address families.

One node holds all VIPs and loses power. The time ends when the last VIP answers the client from the other node."""

import signal
import time

from statistics import median

from programs import clusters
from scale import BATCH_S, Sweep, told

SIZES = {4: (500, 5000), 6: (300, 3000)}
ANNOUNCEMENTS_S = 4  # After this time, the previous move's announcements are over.


def wait_until_held(cluster, count):
    clusters.wait_until(lambda: cluster["c"].vipctl("status")["vips"]["held"] == count, "all VIPs are held")


def cut_power(node):
    """A daemon that kept running would delete its addresses, with the processors and the kernel's lock that all nodes share here."""
    node.signal(signal.SIGSTOP)
    node.carry(False)


def measure_failover(cluster, sweep, vips):
    """Returns the milliseconds until all VIPs answer, and until all are held."""
    owner = next(node for node in cluster if node.has(vips[0]))
    time.sleep(ANNOUNCEMENTS_S)
    start = time.monotonic()
    answer_ms = sweep.time(lambda: cut_power(owner), away_from=owner)[2]
    wait_until_held(cluster, len(vips))
    held_ms = (time.monotonic() - start) * 1000
    owner.carry(True)
    owner.cont()
    cluster.wait_formed()
    return answer_ms, held_ms


def measure_size(family, count, rounds):
    with clusters.Cluster(3, profile="default") as cluster:
        vips = [(cluster.vip4 if family == 4 else cluster.vip6)(number) for number in range(count)]
        cluster.start().wait_formed()
        told(cluster["c"], "drain", "b")
        told(cluster["c"], "vip", "add", *vips, "--nodes", "a,b", "--no-probe", "--timeout", f"{BATCH_S - 20}s")
        wait_until_held(cluster, count)
        told(cluster["c"], "undrain", "b")
        sweep = Sweep(cluster, [vip.split("/")[0] for vip in vips], is_realtime=True)
        try:
            answers, holds = zip(*(measure_failover(cluster, sweep, vips) for _ in range(rounds)))
        finally:
            sweep.close()
    return {"family": family, "vips": count, "rounds": rounds, "median_ms": median(answers), "worst_ms": max(answers),
            "held_ms": median(holds)}  # fmt: skip


def measure(rounds):
    return [measure_size(family, count, rounds) for family, sizes in SIZES.items() for count in sizes]
