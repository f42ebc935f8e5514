"""A pytest plugin that imitates a busy machine, on which the tests must also pass. The environment variable STALLS enables it, and is
its random seed.

It freezes one daemon or all of them for up to half a second at random times, and delays the test's own requests. In some clusters, each
restart of a daemon outlasts a lease of the timing CALM. Disks are slowed too (slow_disk.c), so a test can read the table while a
decision of the leader is not yet written. Some new clusters get their last voter as the leader.

STALLS=disks only slows the disks, and STALLS=leader only gives every new cluster that leader. STALLS=starve stalls everything but
the daemons (starve.py). No seed draws that, because it disturbs the whole machine."""

import contextlib
import functools
import os
import pathlib
import random
import secrets
import subprocess
import sys
import threading
import time

import pytest

import control
import starve
import witness
from cluster import TOP, Cluster, Node
from ground import find_cgroup2
from stall_watcher import Span, record_stall

GAP_S, STALL_S = (0.02, 0.6), (0.02, 0.5)
# A node that has stalled waits a whole heartbeat timeout before it suspects another one, so a failover needs a rest from the stalls.
REST_S, SHARE_OF_RESTS = 4, 0.1
SHARE_OF_WHOLE_STALLS = 0.2
SHARE_OF_DELAYED_REQUESTS = 0.3
SLOW_RESTART_S, SHARE_OF_CLUSTERS_WITH_SLOW_RESTARTS = 3, 0.5
SHARE_OF_CLUSTERS_WITH_ANOTHER_LEADER = 0.5
MODES = ("disks", "leader", "starve")


def check_environment():
    value = os.environ.get("STALLS")
    if value is not None and not value.isdigit() and value not in MODES:
        raise pytest.UsageError(f"STALLS is '{value}', but must be a number as the seed, or one of: {' '.join(MODES)}")


def is_daemon_running(node):
    """Returns whether the daemon runs and has not been stopped by its test."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The daemon may have just exited.
        return node.process is not None and node.process.returncode is None and node.state() not in "TZ"
    return False


def has_busy_worker(pid):
    """Returns whether a worker thread with normal priority is computing. It may be loading eBPF programs, and the kernel restarts
    their verification after each freeze. On a slow machine it would never end, whereas a real stall only delays it."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The daemon or a thread may have just ended.
        for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
            is_runnable = (thread / "stat").read_text().rpartition(") ")[2].startswith("R")
            policy = os.sched_getscheduler(int(thread.name)) & ~os.SCHED_RESET_ON_FORK
            if int(thread.name) != pid and is_runnable and policy == os.SCHED_OTHER:
                return True
    return False


def move_process(pid, group):
    """Moves the process into a control group of version 2, and returns the one that it has left. Returns None if it has ended."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        lines = pathlib.Path(f"/proc/{pid}/cgroup").read_text().splitlines()
        previous = next(line.removeprefix("0::/") for line in lines if line.startswith("0::/"))
        (group / "cgroup.procs").write_text(str(pid))
        return find_cgroup2() / previous
    return None


def freeze(pids, group, seconds):
    """It uses a control group, because the tests themselves use SIGSTOP."""
    homes = [home for home in (move_process(pid, group) for pid in pids) if home]
    start = time.time()
    record_stall(Span(start, start + seconds))  # A test may fail before the stall has ended.
    (group / "cgroup.freeze").write_text("1")
    time.sleep(seconds)
    (group / "cgroup.freeze").write_text("0")
    # A daemon may have started further processes in the group.
    while homes and (members := (group / "cgroup.procs").read_text().split()):
        for pid in members:
            move_process(pid, homes[0])


def freeze_daemons_randomly(group, draw, ended):
    while not ended.wait(REST_S if draw.random() < SHARE_OF_RESTS else draw.uniform(*GAP_S)):
        pids = [node.process.pid for cluster in list(Cluster.live) for node in cluster.nodes if is_daemon_running(node)]
        pids = [pid for pid in pids if not has_busy_worker(pid)]
        if pids:
            freeze(pids if draw.random() < SHARE_OF_WHOLE_STALLS else [draw.choice(pids)], group, draw.uniform(*STALL_S))


def add_random_delays(ask, draw):
    """Wraps a request function so that it is sometimes delayed. The cluster's state can then change between two requests of a test."""
    due = 0

    def call_after_random_delay(*args, **kwargs):
        nonlocal due
        if time.monotonic() > due and draw.random() < SHARE_OF_DELAYED_REQUESTS:
            time.sleep(draw.uniform(*STALL_S))
            due = time.monotonic() + draw.uniform(*GAP_S)
        return ask(*args, **kwargs)

    return call_after_random_delay


def add_slow_disk_preload(start):
    """Wraps Node.start(). A node that its test has given a disk of its own keeps that disk's speed."""
    library = witness.compiled(TOP / "build" / "e2e", pathlib.Path(__file__).with_name("slow_disk.c"), ["-shared", "-fPIC"])
    preload = ("env", f"LD_PRELOAD={library}", "ASAN_OPTIONS=verify_asan_link_order=0")

    def start_with_slow_disk(node, before=(), **options):
        return start(node, before if node.data in node.cluster.mounts else (*preload, *before), **options)

    return start_with_slow_disk


def add_slow_restarts(start, draw):
    """Wraps Node.start(). A start needs much processor time, so a busy machine delays it more than any other step."""
    delay = ("sh", "-c", f'sleep {SLOW_RESTART_S}; exec "$@"', "sh")

    @functools.cache
    def has_slow_restarts(_cluster_prefix):
        return draw.random() < SHARE_OF_CLUSTERS_WITH_SLOW_RESTARTS

    def start_sometimes_late(node, before=(), **options):
        is_late = node.processes and has_slow_restarts(node.cluster.prefix)
        if is_late:
            print(f"STALLS delays the restart of {node.name} by {SLOW_RESTART_S} s.")
        return start(node, (*delay, *before) if is_late else before, **options)

    return start_sometimes_late


def add_other_leaders(wait_formed, is_due):
    """Wraps Cluster.wait_formed(). The first node wins the first election unless it stalls. The last voter wins only if all others
    stall, which random stalls bring about too rarely to show that a test depends on the leader."""

    def wait_formed_with_another_leader(cluster, **options):
        is_new = cluster.formed_ms is None
        wait_formed(cluster, **options)
        if not is_new or not is_due():
            return cluster
        voters = [row["name"] for row in cluster.any().rows("node", "list") if row["role"] == "voter" and row["status"] == "up"]
        if len(voters) < 2:
            return cluster
        print(f"STALLS transfers the leadership to {voters[-1]}.")
        cluster.any().vipctl_raw("leader", "transfer", voters[-1], "--wait")  # A stall may defeat it, which does no harm.
        return wait_formed(cluster, **options)

    return wait_formed_with_another_leader


def starve_ordinary_processes(config):
    if os.environ.get("PYTEST_XDIST_WORKER", "gw0") != "gw0":
        return  # The first worker does it for all.
    if subprocess.run(["chrt", "--rr", str(starve.DAEMON_PRIORITY), "true"]).returncode != 0:
        raise pytest.UsageError("STALLS=starve needs real-time priority, which is not permitted here")
    for processor in os.sched_getaffinity(0):
        process = witness.spawn([sys.executable, "-I", starve.__file__, str(processor)], start_new_session=True)
        config.add_cleanup(process.wait)
        config.add_cleanup(process.kill)


def pytest_configure(config):
    if os.environ["STALLS"] == "starve":
        starve_ordinary_processes(config)
        return
    if os.environ["STALLS"] == "leader":
        Cluster.wait_formed = add_other_leaders(Cluster.wait_formed, lambda: True)
        return
    Node.start = add_slow_disk_preload(Node.start)
    if os.environ["STALLS"] == "disks":
        return
    if find_cgroup2() is None:
        raise pytest.UsageError("STALLS needs control groups of version 2, which are not mounted")
    draw = random.Random(os.environ["STALLS"] + os.environ.get("PYTEST_XDIST_WORKER", ""))
    Node.vipctl_raw, control.ask = add_random_delays(Node.vipctl_raw, draw), add_random_delays(control.ask, draw)
    Node.start = add_slow_restarts(Node.start, draw)
    Cluster.wait_formed = add_other_leaders(Cluster.wait_formed, lambda: draw.random() < SHARE_OF_CLUSTERS_WITH_ANOTHER_LEADER)
    group, ended = find_cgroup2() / f"vipd-e2e-stalls-{secrets.token_hex(4)}", threading.Event()
    group.mkdir()
    thread = threading.Thread(target=freeze_daemons_randomly, args=(group, draw, ended), daemon=True)
    thread.start()

    def stop_freezer_thread():
        ended.set()
        thread.join()
        group.rmdir()

    config.add_cleanup(stop_freezer_thread)
