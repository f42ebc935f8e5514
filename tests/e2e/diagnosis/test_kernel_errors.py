"""Tests that when the kernel rejects an address, a route or a rule, its error message reaches the log, `explain`, `status` and `--wait`
on every node."""

import pytest

from cluster import CALM, FAILED, TIMED_OUT, Cluster, ip, wait_until

BAD_ROUTE = "192.0.2.0/24 via 10.77.0.250 src 203.0.113.9"
ROUTE_ERROR = "the route to 192.0.2.0/24: Invalid prefsrc address"


@pytest.fixture(scope="module")
def running_cluster():
    with Cluster(3, profile=CALM) as made:
        made.start().wait_formed()
        yield made


@pytest.fixture
def cluster(running_cluster):
    yield running_cluster
    for row in running_cluster.any().rows("vip", "list"):
        running_cluster.any().vipctl("vip", "del", row["name"], "--wait")


def pick_follower(cluster):
    leader = cluster.leader()
    return next(node for node in cluster if node is not leader)


def get_kernel_errors(node, vip):
    return node.vipctl("explain", "vip", vip)["kernel_errors"]


def assert_wait_fails_with(node, words, message):
    """Asserts that the vipctl command `words` times out with --wait, and that --wait prints the kernel's
    error `message`. The second check is retried, because on a slow machine the first timeout may come
    before the VIP's owner has tried to apply the change."""
    assert node.vipctl_raw(*words, "--wait", "--timeout", "2s").returncode == TIMED_OUT
    repeat = ("vip", "set", "web", "--route", BAD_ROUTE, "--wait", "--timeout", "2s")
    wait_until(lambda: message in node.vipctl_raw(*repeat).stderr, "--wait prints the kernel's text")


def test_a_refused_route_is_shown_until_the_kernel_accepts_it(cluster):
    owner, asked = pick_follower(cluster), cluster.leader()
    words = ("vip", "add", cluster.vip4(0), "--name", "web", "--nodes", owner.name, "--route", BAD_ROUTE)
    assert_wait_fails_with(asked, words, f"the kernel of {owner.name} refuses {ROUTE_ERROR}")
    wait_until(lambda: "Invalid prefsrc address" in owner.log_text(), "the log has the kernel's text")
    assert get_kernel_errors(asked, "web") == [{"node": owner.name, "text": ROUTE_ERROR}]
    assert ROUTE_ERROR in asked.vipctl_raw("explain", "vip", "web").stdout
    assert "Invalid prefsrc" in str(asked.vipctl("status")["problems"])
    assert asked.vipctl_raw("doctor").returncode == FAILED
    asked.vipctl("vip", "set", "web", "--prefer", f"{owner.name}=1", "--wait")  # This change does not concern the route.

    ip("-n", owner.netns, "addr", "add", "203.0.113.9/32", "dev", "lo")
    wait_until(lambda: get_kernel_errors(asked, "web") == [], "the error is withdrawn")
    assert "192.0.2.0/24" in ip("-n", owner.netns, "route").stdout
    ip("-n", owner.netns, "addr", "del", "203.0.113.9/32", "dev", "lo")


@pytest.mark.release
def test_correcting_the_route_withdraws_the_error(cluster):
    owner, asked = pick_follower(cluster), cluster.leader()
    asked.vipctl("vip", "add", cluster.vip4(0), "--name", "web", "--nodes", owner.name, "--wait")
    assert_wait_fails_with(asked, ("vip", "set", "web", "--route", BAD_ROUTE), ROUTE_ERROR)
    asked.vipctl("vip", "set", "web", "--route", "192.0.2.0/24 via 10.77.0.250", "--wait")
    assert get_kernel_errors(asked, "web") == []
