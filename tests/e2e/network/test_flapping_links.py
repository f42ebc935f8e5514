"""Tests that VIPs leave an interface that goes down again and again (docs/design/placement.md)."""

import time

import pytest

from cluster import CALM, Cluster, ip_batch, run, wait_until
from reported import get_placement_causes, list_findings
from waits import eventually, stays

EXCLUSIVE, STATELESS = "10.77.1.1", "10.77.1.2"
VIPS = (EXCLUSIVE, STATELESS)


@pytest.fixture
def cluster():
    """The heartbeats use the link of the VIPs, so a node cannot report that this link is down."""
    with Cluster(3, profile=CALM) as made:
        made.start().wait_formed()
        made.add_vip(f"{EXCLUSIVE}/16")
        made.add_vip(f"{STATELESS}/16", "--stateless", "yes")
        for vip in VIPS:
            made.move(vip, made["a"])
        yield made


def drop_carrier(cluster, node):
    ip_batch([f"link set p-{node.name} down"], cluster.bridge)
    time.sleep(0.1)
    ip_batch([f"link set p-{node.name} up"], cluster.bridge)
    time.sleep(0.4)


def list_flapping_nodes(node):
    return sorted(row["node"] for row in list_findings(node, "link-flapping"))


def flap_until_reported(cluster, node):
    def drop_and_test():
        drop_carrier(cluster, node)
        return node.name in list_flapping_nodes(cluster["c" if node.name == "a" else "a"])

    wait_until(drop_and_test, f"the link of {node.name} is reported")


def wait_for_client_to_reach_vips(cluster):
    for vip in VIPS:
        eventually(lambda vip=vip: run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "1", vip, check=False).returncode, 0)


def test_vips_leave_a_flapping_link_unless_all_links_flap(cluster):
    a, b, c = cluster
    a.vipctl("settings", "set", "hold-down.max=1h", "hold-down.first=1h")
    for _ in range(2):
        drop_carrier(cluster, a)
    stays(lambda: list_flapping_nodes(b), [], "two drops are no fault")

    flap_until_reported(cluster, a)
    eventually(lambda: [a.has(vip) for vip in VIPS], [False, False])
    eventually(lambda: get_placement_causes(b, EXCLUSIVE)["a"], "link-flapping")
    ip_batch(["link set p-a down"], cluster.bridge)
    wait_for_client_to_reach_vips(cluster)
    ip_batch(["link set p-a up"], cluster.bridge)

    for node in (b, c):
        flap_until_reported(cluster, node)
    eventually(lambda: list_flapping_nodes(a), ["a", "b", "c"])
    wait_for_client_to_reach_vips(cluster)


@pytest.mark.release
def test_a_link_that_stays_up_is_used_again(cluster):
    a, b, _ = cluster
    b.vipctl("vip", "set", EXCLUSIVE, "--prefer", "a=100", "--failback", "auto")
    flap_until_reported(cluster, a)
    eventually(lambda: list_flapping_nodes(b), [])
    eventually(lambda: a.has(EXCLUSIVE))
