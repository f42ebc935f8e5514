"""Watches whether a node's interface is ever without its eBPF programs, or its host without its nftables tables."""

import collections
import contextlib
import re
import subprocess
import threading

import tcx_programs
from cluster import wait_until
from witness import spawn

SAMPLE_INTERVAL_S = 0.01  # The kernel reports no change of a tcx hook, and needs longer than this to attach a program.
# Each process gives its tables another suffix.
TABLE_EVENT = re.compile(r"(add|create|delete) table (\w+ \w+?)(_[0-9a-f]{8}(_spare)?)?( .*)?")


@contextlib.contextmanager
def watch_programs(node, dev="eth0"):
    """Yields a function that describes each hook of the interface that has had fewer programs than at first."""
    def count_programs():
        return {side: len(tcx_programs.list_program_ids(node, dev, side)) for side in tcx_programs.SIDES}

    def sample():
        while not has_ended.wait(SAMPLE_INTERVAL_S):
            gaps.update(f"{dev} had {n} tcx programs at hook {side}" for side, n in count_programs().items() if n < at_first[side])

    if not tcx_programs.kernel_supports_tcx():
        yield list
        return
    at_first, gaps, has_ended = count_programs(), set(), threading.Event()
    sampler = threading.Thread(target=sample)
    sampler.start()
    try:
        yield lambda: sorted(gaps.copy())
    finally:
        has_ended.set()
        sampler.join()


def _find_missing_tables(at_first, events):
    """Replays the output of `nft monitor`, and returns the tables that were missing at the end of a transaction."""
    counts, missing = collections.Counter(at_first), set()
    for line in events:
        if match := TABLE_EVENT.fullmatch(line):
            counts[match[2]] += -1 if match[1] == "delete" else 1
        elif line.startswith("# new generation"):
            missing |= {name for name in at_first if counts[name] <= 0}
    return sorted(f"nftables table {name}" for name in missing)


@contextlib.contextmanager
def watch_tables(node):
    """Yields a function that names each nftables table that has been missing, without a successor in its place."""
    path = node.folder / "nft-monitor"

    def wait_for_marker(name):
        def has_seen_marker():
            node.exec("nft", "-f", "-", input=f"add table inet {name}\ndelete table inet {name}\n")
            return name in path.read_text()

        wait_until(has_seen_marker, "the monitor of nftables has caught up")

    def list_missing():
        wait_for_marker("lastmarker")
        return _find_missing_tables(at_first, path.read_text().splitlines())

    at_first = [TABLE_EVENT.fullmatch(f"add {line}")[2] for line in node.exec("nft", "list", "tables").stdout.splitlines()]
    command = ["ip", "netns", "exec", node.netns, "nft", "monitor"]
    with open(path, "w", encoding="utf-8") as output, spawn(command, stdout=output, stderr=subprocess.DEVNULL) as monitor:
        try:
            wait_for_marker("firstmarker")
            yield list_missing
        finally:
            monitor.kill()
