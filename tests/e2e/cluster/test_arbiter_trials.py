"""Tests that a pair tries its arbiter before it needs it."""

import json

import pytest

from cluster import CALM, ip_batch, wait_until
from gateways import isolate_ports
from pairs import Pair


def list_findings(node):
    return json.loads(node.vipctl_raw("doctor", "-o", "json").stdout).get("rows", [])


def wait_for_cause(node, cause):
    wait_until(lambda: any(row.get("cause") == cause for row in list_findings(node)), f"doctor reports {cause}", every=0.1)


def wait_for_redundancy(node, survives):
    wait_until(lambda: node.vipctl("status")["survives"] is survives, f"survives is {survives}", every=0.1)


@pytest.mark.release
def test_nodes_that_reach_only_the_gateway_lack_redundancy():
    with Pair("gateway", profile=CALM, separate=True) as pair:
        isolate_ports(pair, "on")
        a, _ = pair.form()
        wait_for_cause(a, "arbiter-unusable")
        wait_for_redundancy(a, False)
        isolate_ports(pair, "off")
        wait_for_redundancy(a, True)


@pytest.mark.release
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


@pytest.mark.release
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
