"""The event loop does not wait for the threads without real-time priority that load and scan the load balancer."""

import contextlib
import mmap
import os
import pathlib
import re

import pytest

import control
import witness
from cluster import HARNESS, TOP, Cluster, wait_until
from rejected_programs import run_vip_with_service, service_accepts_connections
from restarts import lengthen_leases, restart_daemon
from waits import after, stays

BPF_PROG_LOAD, BPF_MAP_LOOKUP_BATCH = 5, 24
BPF_MAP_TYPE_RINGBUF = 27
UNLOAD_DELAY_S = 5  # The programs stay loaded for this long after the last service, to reset its connections.


@pytest.fixture
def cluster():
    with Cluster(3) as cluster:
        cluster.start().wait_formed()
        with run_vip_with_service(cluster, "a"):
            lengthen_leases(cluster)
            yield cluster


@contextlib.contextmanager
def restart_with_held_worker(node, bpf_command):
    """Restarts the daemon, and holds up its worker at that command until the block ends. Yields the worker's thread id."""
    library = witness.compiled(TOP / "build" / "e2e", HARNESS / "held_bpf_call.c", ["-shared", "-fPIC", "-ldl"])
    hold_file = node.folder / "hold"
    hold_file.touch()
    try:
        restart_daemon(node, before=("env", f"LD_PRELOAD={library}", f"HOLD_FILE={hold_file}", f"HELD_BPF_COMMAND={bpf_command}"))
        yield int(wait_until(hold_file.read_text, "the worker is held up"))
    finally:
        hold_file.unlink()


def is_caught_up(node):
    return (control.ask(node.control, "daemon") or {}).get("caught_up")


def has_load_balancer(node):
    """Only the load balancer has a ring buffer that is larger than a page."""
    for info in pathlib.Path(f"/proc/{node.pid}/fdinfo").iterdir():
        with contextlib.suppress(FileNotFoundError):  # The descriptor may have just been closed.
            fields = dict(re.findall(r"^(map_type|max_entries):\t(\d+)$", info.read_text(), re.MULTILINE))
            if int(fields.get("map_type", 0)) == BPF_MAP_TYPE_RINGBUF and int(fields["max_entries"]) > mmap.PAGESIZE:
                return True
    return False


def test_a_restarted_node_votes_while_its_load_balancer_is_being_loaded(cluster):
    a, b, c = cluster
    with restart_with_held_worker(a, BPF_PROG_LOAD) as worker:
        wait_until(lambda: is_caught_up(a), "the event loop of a runs")
        assert os.getpriority(os.PRIO_PROCESS, worker) == os.getpriority(os.PRIO_PROCESS, a.pid)
        assert os.sched_getscheduler(worker) & ~os.SCHED_RESET_ON_FORK == os.SCHED_OTHER
        wait_until(lambda: service_accepts_connections(cluster), "the previous programs forward")
        follower = c if cluster.leader() is b else b
        follower.stop()
        a.vipctl("settings", "set", "announce.count=7")  # The quorum needs a.
        follower.cont()
    cluster.wait_formed()
    wait_until(lambda: service_accepts_connections(cluster), "the new programs forward")


def test_the_last_service_is_deleted_while_its_flows_are_being_counted(cluster):
    a = cluster["a"]
    with restart_with_held_worker(a, BPF_MAP_LOOKUP_BATCH):
        assert has_load_balancer(a)
        a.vipctl("service", "del", "shop", "--force")
        stays(lambda: is_caught_up(a), what="the event loop of a runs", until=after(UNLOAD_DELAY_S + 1), every=0.2)
    wait_until(lambda: not has_load_balancer(a), "a has unloaded its programs")
