"""Tests what vipctl says about services with ranges of ports."""

import pytest

from cluster import CALM, Cluster, wait_until

BACKENDS = "10.77.0.201,10.77.0.202"  # No host has these addresses.


@pytest.fixture(scope="module")
def node():
    with Cluster(1, profile=CALM) as cluster:
        cluster.start().wait_formed()
        cluster.add_vip("10.77.1.1/16", "--name", "web")
        yield cluster["a"]


@pytest.mark.parametrize(("name", "options", "is_suggested"), [
    ("wide", f"--port 21,1000-1999 --to {BACKENDS}", True),
    ("narrow", f"--port 2000-2003 --to {BACKENDS}", True),
    ("sticky", f"--port 3000-3999 --to {BACKENDS} --sticky client", False),
    ("alone", "--port 4000-4999 --to 10.77.0.201", False),
    ("ports", f"--port 80,443 --to {BACKENDS}", False),
])
def test_sticky_is_suggested_for_a_range_with_several_backends(node, name, options, is_suggested):
    done = node.vipctl_raw("service", "add", name, "--allow", "all", "--vip", "web", *options.split())
    assert (done.returncode, "--sticky" in done.stderr) == (0, is_suggested), done.stderr


def test_show_says_when_the_check_only_pings(node):
    def show_check():
        return next(line for line in node.vipctl_raw("service", "show", "rtp").stdout.splitlines() if line.startswith("check:"))

    node.vipctl("service", "add", "rtp", "--allow", "all", "--vip", "web", "--port", "5000-5999", "--to", BACKENDS)
    assert "ping" in show_check()
    node.vipctl("service", "set", "rtp", "--check-port", "5060")
    assert "ping" not in show_check()


def test_backend_for_all_ports_is_named_without_a_port(node):
    backend = "10.77.0.203"
    for row in node.rows("service", "list"):  # The status lists only the first five backends that are down.
        node.vipctl("service", "del", row["name"])
    node.vipctl("service", "add", "rest", "--allow", "all", "--vip", "web", "--port", "all", "--to", backend, "--fall", "1")
    wait_until(lambda: any(row["kind"] == "backend-fails" for row in node.vipctl("history", "--service", "rest")),
               "the backend has failed", every=0.3)
    for command in ("history --service rest", "status -o json", "metrics", "explain service rest --client 10.77.0.9:1234"):
        output = node.vipctl_raw(*command.split()).stdout
        assert backend in output and f"{backend}:0" not in output, output
