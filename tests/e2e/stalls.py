"""A busy machine, for tests that are to be as green there: daemons stand still for up to half a second at any time, one alone or all
together, as a host does that gets no processor; and so does the test before it asks them. Chosen by STALLS, a number:

    STALLS=1 PYTHONPATH=tests/e2e python3 -m pytest -p stalls tests/e2e/test_basic.py

A lease of the default timing is no longer than that: VIPs move by themselves where a test does not have the timing CALM.

Disks are slow, too (slow_disk.c), so a test can see the table while the leader has decided something that is not written yet. With
STALLS=disks they alone are."""

import contextlib
import os
import pathlib
import random
import threading
import time

import control
import witness
from cluster import TOP, Cluster, Node

FREEZER = pathlib.Path("/sys/fs/cgroup/freezer")
GAP_S, STILL_S = (0.02, 0.6), (0.02, 0.5)


def is_awake(node):
    """Not stopped by its test."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
        return node.running and node.state() != "T"
    return False


def stall(group, draw, ended):
    """By the kernel's freezer: signals are the tests'."""
    while not ended.wait(draw.uniform(*GAP_S)):
        pids = [node.pid for cluster in list(Cluster.live) for node in cluster.nodes if is_awake(node)]
        chosen = pids if draw.random() < 0.2 else pids and [draw.choice(pids)]
        for place in (group, FREEZER):
            for pid in filter(None, chosen):
                with contextlib.suppress(ProcessLookupError):
                    (place / "cgroup.procs").write_text(str(pid))
            if place is group:
                (group / "freezer.state").write_text("FROZEN")
                time.sleep(draw.uniform(*STILL_S))
                (group / "freezer.state").write_text("THAWED")


def late(ask, draw):
    """What was true at the last question may have passed by the next."""
    due = 0

    def ask_late(*args, **kwargs):
        nonlocal due
        if time.monotonic() > due and draw.random() < 0.3:
            time.sleep(draw.uniform(*STILL_S))
            due = time.monotonic() + draw.uniform(*GAP_S)
        return ask(*args, **kwargs)

    return ask_late


def on_slow_disk(start):
    library = witness.compiled(TOP / "build" / "e2e", pathlib.Path(__file__).with_name("slow_disk.c"), ["-shared", "-fPIC"])
    return lambda node, before=(), **more: start(node, ("env", f"LD_PRELOAD={library}", *before), **more)


def pytest_configure(config):
    Node.start = on_slow_disk(Node.start)
    if os.environ["STALLS"] == "disks":
        return
    draw = random.Random(os.environ["STALLS"] + os.environ.get("PYTEST_XDIST_WORKER", ""))
    Node.vipctl_raw, control.ask = late(Node.vipctl_raw, draw), late(control.ask, draw)
    group, ended = FREEZER / f"vipd-e2e-{os.getpid()}-stalls", threading.Event()
    group.mkdir()
    thread = threading.Thread(target=stall, args=(group, draw, ended), daemon=True)
    thread.start()

    def end():
        ended.set()
        thread.join()
        group.rmdir()

    config.add_cleanup(end)
