"""Tests vipd and vipctl with standard streams that are closed or redirected to a full disk."""

import subprocess

import pytest

from cluster import CALM, DONE, FAILED, NOT_FOUND, PATIENCE_S, TIMED_OUT, VIPCTL, Cluster, wait_until
from waits import stays

CLOSED = ("sh", "-c", 'exec "$0" "$@" <&- >&- 2>&-')


@pytest.fixture
def node():
    with Cluster(1, profile=CALM) as cluster:
        cluster["a"].start(before=CLOSED)
        cluster.wait_formed()
        yield cluster["a"]


def run_vipctl_to_file(node, *args, to):
    with open(to, "w") as out:
        return subprocess.run([VIPCTL, "-s", node.control, *args], stdout=out, stderr=subprocess.PIPE, text=True, timeout=PATIENCE_S)


def test_unwritable_output_does_not_report_a_change_as_failed(node):
    """Exit code 1 would claim that nothing was changed."""
    done = run_vipctl_to_file(node, "vip", "add", "10.77.1.1/16", "--name", "web", to="/dev/full")
    assert (done.returncode, node.vipctl("vip", "show", "web")["name"]) == (TIMED_OUT, "web")
    assert "done, but cannot write the output" in done.stderr
    done = subprocess.run([*CLOSED, VIPCTL, "-s", node.control, "vip", "set", "web", "--group", "front"], timeout=PATIENCE_S)
    # A closed standard output means that the caller does not want the reply.
    assert (done.returncode, node.vipctl("vip", "show", "web")["group"]) == (DONE, "front")


def test_unwritable_output_keeps_the_exit_codes_of_read_only_commands(node):
    node.vipctl("vip", "add", "10.77.1.1/16", "--name", "web")
    assert run_vipctl_to_file(node, "vip", "show", "nobody", "-o", "json", to="/dev/full").returncode == NOT_FOUND
    assert run_vipctl_to_file(node, "vip", "list", to="/dev/full").returncode == FAILED
    assert run_vipctl_to_file(node, "vip", "del", "web", "--dry-run", to="/dev/full").returncode == FAILED


def test_daemon_with_closed_streams_releases_its_vips_on_exit(node):
    """libuv aborts a program that closes a connection whose descriptor is 0, 1 or 2."""
    node.vipctl("vip", "add", "10.77.1.2/16", "--wait")
    wait_until(lambda: node.has("10.77.1.2"), "held")
    assert node.terminate() == 0
    stays(lambda: not node.has("10.77.1.2"))
