"""A pytest plugin that imitates a busy machine, on which the tests must also pass.

It freezes one daemon or all of them for up to half a second at random times, and also delays the test's own requests. The environment
variable STALLS is the random seed:

    STALLS=1 PYTHONPATH=tests/e2e/harness python3 -m pytest -p stalls tests/e2e/core/test_basic.py

A stall can outlast a lease of the default timing, so VIPs move spontaneously in tests that do not use the timing CALM. Disks are slowed
too (slow_disk.c), so a test can read the table while a decision of the leader is not yet written. STALLS=disks slows only the disks.
"""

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
GAP_S, STALL_S = (0.02, 0.6), (0.02, 0.5)


def is_daemon_running(node):
    """Returns whether the daemon runs and has not been stopped by its test."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The daemon may have just exited.
        return node.running and node.state() != "T"
    return False


def freeze_daemons_randomly(group, draw, ended):
    """Freezes random daemons until `ended` is set. It uses the cgroup freezer, because the tests themselves use SIGSTOP."""
    while not ended.wait(draw.uniform(*GAP_S)):
        pids = [node.pid for cluster in list(Cluster.live) for node in cluster.nodes if is_daemon_running(node)]
        chosen = pids if draw.random() < 0.2 else pids and [draw.choice(pids)]
        for place in (group, FREEZER):
            for pid in filter(None, chosen):
                with contextlib.suppress(ProcessLookupError):
                    (place / "cgroup.procs").write_text(str(pid))
            if place is group:
                (group / "freezer.state").write_text("FROZEN")
                time.sleep(draw.uniform(*STALL_S))
                (group / "freezer.state").write_text("THAWED")


def add_random_delays(ask, draw):
    """Wraps a request function so that it is sometimes delayed. The cluster's state can then change between two requests of a test."""
    due = 0

    def call_after_random_delay(*args, **kwargs):
        nonlocal due
        if time.monotonic() > due and draw.random() < 0.3:
            time.sleep(draw.uniform(*STALL_S))
            due = time.monotonic() + draw.uniform(*GAP_S)
        return ask(*args, **kwargs)

    return call_after_random_delay


def add_slow_disk_preload(start):
    library = witness.compiled(TOP / "build" / "e2e", pathlib.Path(__file__).with_name("slow_disk.c"), ["-shared", "-fPIC"])
    return lambda node, before=(), **more: start(node, ("env", f"LD_PRELOAD={library}", *before), **more)


def pytest_configure(config):
    Node.start = add_slow_disk_preload(Node.start)
    if os.environ["STALLS"] == "disks":
        return
    draw = random.Random(os.environ["STALLS"] + os.environ.get("PYTEST_XDIST_WORKER", ""))
    Node.vipctl_raw, control.ask = add_random_delays(Node.vipctl_raw, draw), add_random_delays(control.ask, draw)
    group, ended = FREEZER / f"vipd-e2e-{os.getpid()}-stalls", threading.Event()
    group.mkdir()
    thread = threading.Thread(target=freeze_daemons_randomly, args=(group, draw, ended), daemon=True)
    thread.start()

    def stop_freezer_thread():
        ended.set()
        thread.join()
        group.rmdir()

    config.add_cleanup(stop_freezer_thread)
