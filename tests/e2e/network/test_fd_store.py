"""Tests vipd-fdstore, which passes descriptors to the next daemon where neither a service manager nor CAP_SYS_ADMIN does."""

import contextlib
import os
import pathlib
import signal
import sys

import pytest

from attachment_hosts import (UID, VIP, add_pods, hold_vip, needs_tcx, restart_unprivileged, serve_vip, start_as_root, start_unprivileged,
                              start_with_fd_store, wait_for_pass_over_interfaces)
from cluster import PATIENCE_S, run, wait_until
from restarts import lengthen_leases
from traffic import CLIENT, read_next_client_round, start_script
from waits import eventually, stays

N_CONNECTIONS = 10

# This client takes a user id, and prints the number of descriptors that it gets.
REQUEST_DESCRIPTORS = """
import os, socket, sys
os.setuid(int(sys.argv[1]))
with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as client:
    try:
        client.connect("\\0vipd-fdstore")
        print(len(socket.recv_fds(client, 4096, 32)[1]))
    except ConnectionError:
        print(0)
"""


def request_descriptors(node, uid):
    return int(node.exec(sys.executable, "-c", REQUEST_DESCRIPTORS, uid).stdout)


def list_processes(node):
    """Returns the id of each process in the node's network namespace, by its name."""
    processes = {}
    for pid in run("ip", "netns", "pids", node.netns).stdout.split():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            processes[pathlib.Path(f"/proc/{pid}/comm").read_text().strip()] = int(pid)
    return processes


def wait_for_helper(node):
    return wait_until(lambda: list_processes(node).get("fdstore"), "the helper runs")


def kill_helper(node):
    os.kill(wait_for_helper(node), signal.SIGKILL)
    eventually(lambda: "fdstore" in list_processes(node), False)


def test_connections_of_a_service_outlive_restarts_and_a_crash():
    with serve_vip(start_with_fd_store) as node, start_script(node.cluster.watcher, CLIENT, VIP, 80, N_CONNECTIONS) as client:
        assert read_next_client_round(client)[0] == N_CONNECTIONS
        kill_helper(node)  # The first restart must replace it.
        for number in (signal.SIGUSR2, signal.SIGKILL, signal.SIGUSR2):
            node.signal(number)
            node.process.wait(PATIENCE_S)
            start_with_fd_store(node)
            node.cluster.wait_formed().wait_held("web")
            eventually(lambda: read_next_client_round(client)[0], N_CONNECTIONS)


@pytest.mark.release
@needs_tcx
@pytest.mark.exclusive
def test_restart_among_pods_keeps_the_vip_even_if_the_helper_has_died():
    with hold_vip(start_with_fd_store, n_nodes=3) as node:
        lengthen_leases(node.cluster)
        add_pods(node, 25)
        wait_for_pass_over_interfaces(node)
        kill_helper(node)
        for _ in range(2):
            restart_unprivileged(node)
            stays(lambda: node.has(VIP) and "released VIP" not in node.log_text())


def test_helper_gives_nothing_to_a_second_daemon_or_another_user_and_ends_by_itself():
    with hold_vip(start_with_fd_store) as node:
        helper = wait_for_helper(node)
        assert "CapPrm:\t0000000000000000" in pathlib.Path(f"/proc/{helper}/status").read_text()
        assert b"vipd" not in pathlib.Path(f"/proc/{helper}/cmdline").read_bytes()
        assert request_descriptors(node, UID) == 0
        node.kill()
        assert request_descriptors(node, UID + 1) == 0
        eventually(lambda: list_processes(node), {})


def test_a_stop_ends_the_helper():
    with hold_vip(start_with_fd_store) as node:
        helper = wait_for_helper(node)
        node.vipctl("vip", "del", "web", "--wait")  # Otherwise the daemon would wait for a node to take it.
        assert node.terminate() == 0
        assert not pathlib.Path(f"/proc/{helper}").exists()


def start_as_first_process(node):
    start_with_fd_store(node, wrapper=("unshare", "--pid", "--mount-proc", "--kill-child"))


def start_as_only_child_of_first_process(node):
    start_with_fd_store(node, wrapper=("unshare", "--pid", "--mount-proc", "--kill-child"), before=("sh", "-c", '"$@"; exit', "init"))


def start_as_simple_unit(node):
    start_with_fd_store(node, before=("sh", "-c", 'export SYSTEMD_EXEC_PID=$$; exec "$@"', "systemd"))


@pytest.mark.parametrize("start", [start_as_root, start_as_first_process, start_as_only_child_of_first_process, start_as_simple_unit])
def test_no_helper_runs_where_it_is_useless(start):
    with hold_vip(start) as node:
        stays(lambda: "fdstore" not in list_processes(node) and "fdstore-failed" not in node.log_text())


@pytest.mark.release
@needs_tcx
def test_single_node_without_the_helper_logs_that_its_restart_is_slow():
    with serve_vip(start_unprivileged) as node:
        wait_until(lambda: "fdstore-failed" in node.log_text(), "the log names the helper")
        add_pods(node, 6)
        wait_for_pass_over_interfaces(node)
        node.signal(signal.SIGUSR2)
        wait_until(lambda: "restart-interrupts" in node.log_text(), "the log has the warning")
