"""Tests a pair that has chosen its gateway as the arbiter, and has further networks."""

import json

import pytest

import gateways
from cluster import CALM, ip_batch, run, wait_until
from pairs import Pair
from waits import eventually, stays


def get_pair(node):
    return node.vipctl("status").get("pair", {})


def wait_for_problem(node, cause):
    """Returns the problem's row. The redundancy must not be OK beside it."""

    def find_problem():
        rows = json.loads(node.vipctl_raw("doctor", "-o", "json").stdout).get("rows", [])
        return next((row for row in rows if row.get("cause") == cause and not row["ok"]), None)

    problem = wait_until(find_problem, f"doctor reports {cause}", every=0.1)
    eventually(lambda: node.vipctl("status")["survives"], False, every=0.1)
    return problem


def add_vip_on(cluster, address, node):
    cluster.add_vip(address)
    cluster.move(address, node)
    return address


def test_a_second_network_does_not_prevent_a_failover():
    with Pair("gateway", profile=CALM) as pair:
        a, b = pair
        ip_batch([f"link add eth1 type veth peer name eth1 netns {b.netns}"], a.netns)
        for node in pair:
            ip_batch(["link set eth1 up", f"addr add {node.cluster_ip4}/24 dev eth1"], node.netns)
            node.extra["interfaces"] = "[eth0, eth1]"
        pair.form()
        vip = add_vip_on(pair, pair.vip4(0), a)

        def has_failed_over():
            ip_batch(["neigh flush dev eth1"], a.netns)  # Storage traffic brings ARP requests too.
            a.exec("ping", "-c1", b.cluster_ip4, check=False)
            return b.has(vip)

        with pair.witness(vip) as witness:
            a.carry(False)
            wait_until(has_failed_over, "b takes over", every=0.1)
            stays(lambda: not a.has(vip))
            witness.assert_never_on_two()


@pytest.mark.release
def test_status_names_the_address_that_still_replies():
    with Pair("gateway", profile=CALM) as pair:
        a, b = pair.form()
        gateways.filter_frames(pair.bridge, "p-a", "icmpv6 type nd-neighbor-advert accept", "drop")
        run("ip", "-n", b.netns, "neigh", "flush", "dev", "eth0")
        wait_until(lambda: f"the address {a.ip6} of a still answers" in " ".join(b.vipctl_raw("status").stdout.split()), "b waits")


@pytest.mark.release
def test_vips_on_the_heartbeats_link_cost_the_redundancy_if_the_gateway_is_elsewhere():
    with Pair("gateway", profile=CALM, separate=True) as pair:
        for node in pair:
            node.extra["interfaces"] = "[eth0, eth1]"
        a, _ = pair.form()
        pair.add_vip(pair.vip4(0))
        eventually(lambda: a.vipctl("status")["survives"], True, every=0.1)
        assert get_pair(a)["heartbeats_off_gateway_link"]
        a.vipctl("vip", "add", "10.78.0.100/24")
        assert "`listen`" in wait_for_problem(a, "heartbeats-off-gateway-link")["advice"]
