"""The measuring programs of the build, and how they and others are started inside of a namespace."""

import contextlib
import fcntl
import multiprocessing
import os
import pathlib
import signal
import sys
import time

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests" / "e2e" / "harness"))

import cluster as clusters  # noqa: E402
import witness as witnesses  # noqa: E402

CALM_S = 11  # With `auto`, a node on a calm host has its shortest lease this long after its start.


class Failed(SystemExit):
    """A measurement in another process has failed, and has printed why."""


def program(name):
    path = clusters.BIN / "tests" / "bench" / f"bench_{name}"
    if not path.exists():
        raise SystemExit(f"{path} is not there: build first, or set VIPD_BIN to a build directory")
    return path


def start_in(netns, *command, **kwargs):
    """A process in the namespace that does not outlive this one."""
    command = ["ip", "netns", "exec", netns, *[str(part) for part in command]]
    return witnesses.spawn(command, text=True, **kwargs)


@contextlib.contextmanager
def on_one_processor(pids):
    """Confines the processes, the calling thread and whatever it starts to the first processor."""
    allowed = os.sched_getaffinity(0)
    try:
        for pid in (0, *pids):
            os.sched_setaffinity(pid, {min(allowed)})
        yield
    finally:
        for pid in (0, *pids):
            os.sched_setaffinity(pid, allowed)


def start_alone(node):
    """Starts a daemon while no other process of the benchmark starts one, and waits until it is ready.

    A starting daemon computes for about 60 ms at real-time priority, while the kernel verifies its packet fence. Here all hosts share
    the processors, so two starts at once would stall all other daemons."""

    def count_starts():
        return node.log_text().count(" ready: ")

    earlier = count_starts()
    with open(__file__, "rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        node.start()
        clusters.wait_until(lambda: count_starts() > earlier or not node.running, f"{node.name} is ready")


def start_daemons(cluster):
    """Starts the daemons that do not run, and waits until the cluster has formed."""
    for node in cluster:
        if not node.running:
            start_alone(node)
    return cluster.wait_formed()


def sleep_until(moment):
    time.sleep(max(0, moment - time.monotonic()))


def read_promises_ms(cluster):
    """Returns the length of the promise that each node gets."""
    status = cluster.any().vipctl("status")
    return {cluster[row["name"]]: row.get("promise_ms") or status["timing"]["promise_ms"] for row in status["nodes"]}


def side_by_side(functions):
    """Calls each in a process of its own, all at the same time; the rows of all, in their order. One that fails ends them all."""
    context = multiprocessing.get_context("fork")

    def body(function, pipe):
        witnesses.die_with_parent(signal.SIGTERM)  # and clean up
        clusters.Cluster.live.clear()  # These belong to the parent.
        try:
            rows = function()
        finally:
            clusters.Cluster.close_all()  # A forked process does not run atexit.
        pipe.send(rows)

    running = []
    try:
        for function in functions:
            here, there = context.Pipe(duplex=False)
            process = context.Process(target=body, args=(function, there))
            process.start()
            there.close()
            running.append((process, here))
        return [row for _, pipe in running for row in pipe.recv()]
    except EOFError:
        raise Failed("a measurement failed: see above") from None
    finally:
        for process, _ in running:
            process.terminate()
            process.join()


def run_in(netns, *command, **kwargs):
    return clusters.run("ip", "netns", "exec", netns, *command, **kwargs).stdout
