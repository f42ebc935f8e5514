"""Tests which gateways `arbiter: auto` declines or withdraws, and what a pair reports about a gateway that it keeps."""

import json

import pytest

import gateways
from cluster import CALM, Cluster, ip_batch, run, wait_until
from gateways import ROUTER4, ROUTER6, add_default_routes
from pairs import GATEWAY, Pair
from releases import BUILD_S, RELEASE_0_7, build_vipd, finish_upgrade
from waits import eventually, stays


def get_pair(node):
    return node.vipctl("status").get("pair", {})


def wait_for_gateway(node, gateway):
    eventually(lambda: get_pair(node).get("gateway"), gateway, every=0.1)


def assert_declines(node, words):
    """Waits for a reason with these words. The gateway must not be the arbiter meanwhile."""

    def has_reason():
        return words in get_pair(node).get("gateway_failure", "")

    stays(lambda: get_pair(node).get("gateway"), None, until=has_reason, every=0.1)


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


@pytest.mark.parametrize(
    ("prepare", "words"),
    [
        (gateways.use_guest_on_bridge, "virtual machine or container"),
        (gateways.limit_arp_at_router, "rate of a takeover"),
        (gateways.suppress_arp, "ARP suppression"),
        (gateways.give_each_node_its_own_router, "different MAC addresses"),
        pytest.param(gateways.use_guest_on_macvlan, "virtual machine or container", marks=pytest.mark.release),
        pytest.param(gateways.use_virtual_mac, "virtual MAC address", marks=pytest.mark.release),
        pytest.param(gateways.use_anycast_routers, "replies twice", marks=pytest.mark.release),
    ],
    ids=["guest", "rate-limit", "suppression", "two-routers", "macvlan", "virtual-mac", "anycast"],
)
def test_auto_declines(prepare, words):
    with Cluster(2, profile=CALM) as cluster:
        add_default_routes(cluster, prepare(cluster))
        _, b = cluster.start().wait_formed()
        assert_declines(b, words)
        assert words in " ".join(b.vipctl_raw("status").stdout.split())


@pytest.mark.parametrize("gateway", [ROUTER4, pytest.param(ROUTER6, marks=pytest.mark.release)], ids=["ipv4", "ipv6"])
def test_a_survivor_keeps_its_vip_when_a_vrrp_router_fails_with_the_other_node(gateway):
    with Cluster(2, profile=CALM) as cluster:
        with gateways.run_keepalived(cluster, gateway):
            add_default_routes(cluster, gateway)
            a, b = cluster.start().wait_formed()
            assert_declines(b, "VRRP")
            vip = add_vip_on(cluster, cluster.vip4(0), b)
        Pair.power_off(a)
        wait_until(lambda: "because the pair has no arbiter" in " ".join(b.vipctl_raw("status").stdout.split()), "b is alone", every=0.1)
        eventually(lambda: b.has(vip))


def test_auto_chooses_a_gateway_behind_the_uplink_of_a_bridge_and_states_its_condition():
    """The router runs VRRP too, but not for the address that the nodes use."""
    with Cluster(2, profile=CALM) as cluster, gateways.run_keepalived(cluster, ROUTER4):
        gateways.put_node_on_own_bridge(cluster["a"])
        for node in cluster:
            ip_batch(["link property add dev eth0 altname ens18"], node.netns)  # It must not double the rounds.
        add_default_routes(cluster)
        a, _ = cluster.start().wait_formed()
        wait_for_gateway(a, GATEWAY)
        wait_until(lambda: "OK (any one node can fail, if the gateway stays up)" in a.vipctl_raw("status").stdout, "a condition")
        assert get_pair(a)["assumes"]


def test_auto_withdraws_a_refuted_gateway_and_takes_it_again():
    with Cluster(2, profile=CALM, separate=True) as cluster:
        add_default_routes(cluster)
        a, _ = cluster.start().wait_formed()
        wait_for_gateway(a, GATEWAY)
        gateways.isolate_ports(cluster, "on")
        eventually(lambda: get_pair(a).get("gateway_failure", ""), lambda reason: "other node does not reply" in reason, every=0.1)
        gateways.isolate_ports(cluster, "off")
        wait_for_gateway(a, GATEWAY)


@pytest.mark.release
def test_a_pair_has_no_arbiter_while_its_gateway_reboots():
    with Cluster(2, profile=CALM) as cluster:
        router = gateways.add_router(cluster, "r1", "02:00:00:00:02:54")
        add_default_routes(cluster, ROUTER4)
        a, b = cluster.start().wait_formed()
        wait_for_gateway(a, ROUTER4)
        vip = add_vip_on(cluster, cluster.vip4(0), a)
        ip_batch(["link set eth0 down"], router)
        eventually(lambda: get_pair(a).get("gateway_failure", ""), lambda reason: "it does not reply" in reason, every=0.1)
        ip_batch(["link set eth0 up"], router)
        for node in cluster:
            wait_for_gateway(node, ROUTER4)
        stays(lambda: a.has(vip) and "lease-lost" not in a.log_text())
        add_vip_on(cluster, cluster.vip4(1), b)  # b has had a lease under the new terms.
        Pair.power_off(a)
        wait_until(lambda: b.has(vip), "b takes over")


def test_a_named_gateway_is_kept_and_reported():
    with Pair("gateway", ROUTER4, profile=CALM) as pair:
        gateways.use_virtual_mac(pair)
        a, _ = pair.form()
        assert wait_for_problem(a, "gateway-unsuitable")["command"] == "vipctl settings set arbiter=none"
        assert get_pair(a)["gateway"] == ROUTER4


@pytest.mark.late
@pytest.mark.limit(BUILD_S + 300)
@pytest.mark.parametrize(
    "prepare", [gateways.use_virtual_mac, pytest.param(gateways.limit_arp_at_router, marks=pytest.mark.release)], ids=["vrrp", "rate-limit"]
)
def test_a_pair_of_0_7_keeps_its_gateway_and_is_told(prepare):
    old_vipd = build_vipd(RELEASE_0_7)
    with Cluster(2, profile=CALM) as cluster:
        gateway = prepare(cluster)
        add_default_routes(cluster, gateway)
        a, b = [node.start(vipd=old_vipd) for node in cluster]
        cluster.wait_formed()
        wait_for_gateway(a, gateway)
        finish_upgrade(a, b)
        wait_for_problem(a, "gateway-unsuitable")

        # After these stops, no daemon remembers the gateway, and no terms name it.
        for node in cluster:
            node.terminate()
        cluster.start().wait_formed()
        wait_for_gateway(a, gateway)
        wait_for_problem(a, "gateway-unsuitable")

        a.vipctl("settings", "set", "arbiter=none")
        eventually(lambda: get_pair(a), {"arbiter": ""}, every=0.1)
        a.vipctl("settings", "set", "arbiter=auto")
        assert_declines(a, "cannot use the gateway")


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


def test_status_names_the_address_that_still_replies():
    with Pair("gateway", profile=CALM) as pair:
        a, b = pair.form()
        gateways.filter_frames(pair.bridge, "p-a", "icmpv6 type nd-neighbor-advert accept", "drop")
        run("ip", "-n", b.netns, "neigh", "flush", "dev", "eth0")
        wait_until(lambda: f"the address {a.ip6} of a still answers" in " ".join(b.vipctl_raw("status").stdout.split()), "b waits")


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
