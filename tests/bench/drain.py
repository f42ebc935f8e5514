"""Compares the drain of a node that has many VIPs with the kernel's own work for the same changes.

The baseline (floor.c) deletes the addresses on one node, and then adds and announces them on the other, before the daemons start."""

import resource
import time

from statistics import median

from programs import clusters
from rest import cpu_s
from scale import BATCH_S, bare, told

VIPS = 10000
TARGET = 2
ANNOUNCEMENTS_S = 6  # After this time, the previous move's announcements are over.
TIMEOUT = ["--timeout", f"{BATCH_S - 20}s"]


def read_children_cpu_s():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure_bare_moves(source, target, addresses, rounds):
    """Returns the seconds and the processor time of each move."""
    results = []
    bare(source, "add", addresses)
    for _ in range(rounds):
        before_s = read_children_cpu_s()
        seconds = float(bare(source, "del", addresses)) + float(bare(target, "add", addresses))
        results.append((seconds, read_children_cpu_s() - before_s))
        source, target = target, source
    bare(source, "del", addresses)
    return results


def measure_drains(source, target, voter, vips, rounds):
    """Returns the seconds until all VIPs are held again, and the processor time of the two daemons, for each drain."""
    results = []
    told(voter, "drain", target.name)
    told(voter, "vip", "add", *vips, "--nodes", f"{source.name},{target.name}", "--no-probe", "--wait", *TIMEOUT)
    for _ in range(rounds):
        told(voter, "undrain", target.name, "--wait")
        time.sleep(ANNOUNCEMENTS_S)
        start, before_s = time.monotonic(), cpu_s(source.pid) + cpu_s(target.pid)
        told(voter, "drain", source.name, "--wait", *TIMEOUT)
        results.append((time.monotonic() - start, cpu_s(source.pid) + cpu_s(target.pid) - before_s))
        source, target = target, source
    return results


def summarize(what, results):
    seconds, cpu = (median(values) for values in zip(*results, strict=True))
    return {"what": what, "seconds": seconds, "cpu_s": cpu}


def measure(rounds):
    with clusters.Cluster(3, profile="default") as cluster:
        source, target, voter = cluster
        vips = [cluster.vip4(number) for number in range(VIPS)]
        moves = measure_bare_moves(source, target, [vip.split("/")[0] for vip in vips], rounds)
        cluster.start().wait_formed()
        drains = measure_drains(source, target, voter, vips, rounds)
    return [summarize("`vipctl drain --wait`", drains), summarize("Kernel alone", moves)]


def make_table(rows):
    return [f"{VIPS:,} VIPs", "Time (s)", "Processor time (s)"], [[row["what"], row["seconds"], row["cpu_s"]] for row in rows]


def compare(rows):
    own, kernel = rows
    return [("Time of the drain, to the kernel alone", own["seconds"] / kernel["seconds"], TARGET),
            ("Processor time of the two daemons, to the same", own["cpu_s"] / kernel["cpu_s"], None)]  # fmt: skip
