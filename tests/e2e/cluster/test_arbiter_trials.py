"""Tests that a pair tries its arbiter before it needs it, and that a new pair chooses the gateway if that passes."""

import json

import pytest

from cluster import CALM, Cluster, ip_batch, run, wait_until
from empty_hosts import Hosts, build_setup_command
from gateways import add_default_routes
from pairs import GATEWAY, Pair

DROP_ARP_REQUESTS = """
add table netdev lossy
add chain netdev lossy in { type filter hook ingress device eth0 priority 0; }
add rule netdev lossy in arp operation request drop
"""


def wait_for_pair_key(node, key):
    return wait_until(lambda: node.vipctl("status").get("pair", {}).get(key), f"status has pair.{key}", every=0.1)


def list_findings(node):
    return json.loads(node.vipctl_raw("doctor", "-o", "json").stdout).get("rows", [])


def wait_for_cause(node, cause):
    wait_until(lambda: any(row.get("cause") == cause for row in list_findings(node)), f"doctor reports {cause}", every=0.1)


def wait_for_redundancy(node, survives):
    wait_until(lambda: node.vipctl("status")["survives"] is survives, f"survives is {survives}", every=0.1)


def apply_text(node, text):
    path = node.folder / "document.yaml"
    path.write_text(text)
    node.vipctl("apply", "-f", path)


@pytest.mark.parametrize("gateway", [GATEWAY, "fd77::c"])
def test_a_new_pair_fails_over_with_default_settings(gateway):
    with Cluster(2, profile=CALM) as cluster:
        add_default_routes(cluster, gateway)
        a, b = cluster.start().wait_formed()
        assert wait_for_pair_key(a, "gateway") == gateway
        vip = cluster.vip4(0)
        owner = cluster.add_vip(vip)
        survivor = b if owner is a else a
        Pair.power_off(owner)
        wait_until(lambda: survivor.has(vip), "the other node takes over")
        Pair.power_on(owner)
        cluster.wait_formed()
        assert wait_for_pair_key(survivor, "gateway") == gateway


def test_two_voters_beside_a_demoted_node_use_the_gateway():
    with Cluster(3, profile=CALM) as cluster:
        add_default_routes(cluster)
        a, _, _ = cluster.start().wait_formed()
        a.vipctl("node", "demote", "c", "--force")
        assert wait_for_pair_key(a, "gateway") == GATEWAY


def test_only_a_document_that_names_the_arbiter_ends_auto():
    with Cluster(2, profile=CALM) as cluster:
        add_default_routes(cluster)
        a, _ = cluster.start().wait_formed()
        wait_for_pair_key(a, "gateway")
        exported = a.vipctl_raw("export").stdout
        apply_text(a, "settings: {announce: {count: 7}}")
        assert a.vipctl("settings")["arbiter"] == "auto"

        apply_text(a, "settings: {arbiter: none}")
        wait_until(lambda: a.vipctl("status").get("pair") == {"arbiter": ""}, "the pair has no arbiter, and tries none")
        apply_text(a, "settings: {announce: {count: 8}}")
        assert "arbiter: none" in a.vipctl_raw("export").stdout
        apply_text(a, exported)
        assert a.vipctl("settings")["arbiter"] == "auto"


def test_the_gateway_is_chosen_only_when_both_nodes_have_verified_it():
    """Heartbeats have their own network, so the nodes form a pair although b receives no ARP request on the gateway's link."""
    with Cluster(2, profile=CALM, separate=True) as cluster:
        a, b = cluster
        add_default_routes(cluster)
        run("ip", "netns", "exec", b.netns, "nft", "-f", "-", input=DROP_ARP_REQUESTS)
        cluster.start().wait_formed()
        wait_for_pair_key(a, "gateway_failure")
        wait_for_cause(a, "no-arbiter")
        wait_for_redundancy(a, False)
        b.exec("nft", "delete", "table", "netdev", "lossy")
        assert wait_for_pair_key(a, "gateway") == GATEWAY


@pytest.mark.parametrize(("has_gateway", "words"), [(True, f"the gateway {GATEWAY} as its arbiter"), (False, "no automatic failover")])
def test_join_says_whether_the_pair_fails_over(has_gateway, words):
    with Hosts(2) as hosts:
        a, b = hosts
        if has_gateway:
            add_default_routes(hosts)
        token = hosts.run_setup(a, "init", "--address", a.ip4, "--timing", "wan")["token"]
        output = run(*build_setup_command(b, "join", token)).stdout
        assert words in output and "--witness" in output
        assert has_gateway or "--stateless" in output


def test_a_silent_gateway_costs_the_redundancy():
    silent = "10.77.0.249"
    with Pair("gateway", gateway=silent, profile=CALM) as pair:
        a, _ = pair.form()
        assert a.vipctl("status")["survives"] is not True  # The first trial takes three seconds.
        wait_for_cause(a, "arbiter-unusable")
        wait_for_redundancy(a, False)
        ip_batch([f"addr add {silent}/32 dev eth0"], pair.client)
        wait_for_redundancy(a, True)


def test_a_share_that_one_node_lacks_costs_the_redundancy():
    with Pair("shared-folder", profile=CALM) as pair:
        pair.form()
        leader = pair.leader()
        follower = pair.other(leader)
        settings = follower.folder / "hooks.d/shared-folder.conf"
        settings.write_text(f"folder={follower.folder}\n")
        follower.restart()  # The next regular trial would follow only after half a minute.
        pair.wait_paired()
        wait_for_cause(leader, "arbiter-unusable")
        wait_for_redundancy(leader, False)
        settings.write_text(f"folder={pair.shared_folder}\n")
        wait_for_redundancy(leader, True)


def test_trials_repeat_the_claim_of_one_spare_lock():
    with Pair(profile=CALM) as pair:
        a, _ = pair.form()
        runs = pair.folder / "runs"
        runs.touch()
        pair.install_program("own", f'#!/bin/sh\n[ "$VIPD_TRIAL" ] && echo "$VIPD_NUMBER,$VIPD_NODE_ID,$VIPD_PEER" >>{runs}\nexit 1\n')
        a.vipctl("settings", "set", "arbiter=own")
        wait_for_cause(a, "arbiter-unusable")
        wait_until(lambda: len(runs.read_text().split()) > 2, "a node tries again")
        assert set(runs.read_text().split()) == {"0,0,"}


def test_a_program_that_knows_no_trials_is_not_tried():
    """Such a program may power the other node off."""
    with Pair(profile=CALM) as pair:
        a, _ = pair.form()
        pair.install_program("own", f"#!/bin/sh\ntouch {pair.folder}/lock-$VIPD_NUMBER\nexit 1\n")
        a.vipctl("settings", "set", "arbiter=own")
        for node in pair:
            wait_for_cause(node, "arbiter-untried")
        wait_for_redundancy(a, True)
        assert not (pair.folder / "lock-0").exists()
