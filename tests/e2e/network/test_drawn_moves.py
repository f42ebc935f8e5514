"""The differential test of kept connections: at a move, no connection of a stateless VIP fares worse than its twin to an exclusive VIP.

MOVE_SEEDS=100 runs that many drawn sites, and MOVE_SEED=25007,25008 only those."""

import dataclasses
import os

import pytest

from seeds import RUN_SEED
from site_plans import SERVICES, WAYS_OF_THE_VIP, Plan, draw_plan
from twin_sites import FIREWALLS, TwinSite
from twin_traffic import Traffic
from twin_trials import Fate, Trial

FIXED_SEEDS = [25002, 25007, 25011, 25047, 25071]
NEW_SEEDS = [RUN_SEED * 1000 + i for i in range(int(os.environ.get("MOVE_SEEDS", "40")))]
if "MOVE_SEED" in os.environ:
    NEW_SEEDS = [int(seed) for seed in os.environ["MOVE_SEED"].split(",")]

ROUTERS = {"gateway": "in-group", "outbound_nat": "snat", "services": ("server", "port-forward", "inbound", "outbound")}
FILTERED_BRIDGE = {"is_bridged": True, "filters_bridge": True}
PLAIN_SITE = Plan(move="drain", services=("server", "container", "proxy"), firewall="drop-unknown", rp_filter=1)
SITES = {
    "routers-with-conntrackd": Plan(move="drain", own_front="none", way_to_far="vip-default-route", has_conntrackd=True, **ROUTERS),
    "routers-with-own-addresses": Plan(move="drain", **ROUTERS),
    "hypervisors": Plan(clients=("far", "guest-a", "guest-b"), firewall="drop-invalid", **FILTERED_BRIDGE),
    "guest-and-redirect": Plan(services=("server", "redirect"), clients=("far", "guest-a"), firewall="reject-unknown", **FILTERED_BRIDGE),
    "proxy-from-the-vip": Plan(services=("server", "proxy-from-vip"), gateway="in-group", styles=("idle",), proxies_reconnect=True),
    "clients-on-the-nodes": Plan(clients=("far", "node-a", "container-a", "node-b", "container-b")),
    "containers-and-clients-on-the-nodes": Plan(
        services=("server", "container"), clients=("far", "node-a", "container-a", "node-b", "container-b"), firewall="drop-unknown"
    ),
}


def compare_twins(request, plan, is_timed, least_fate=Fate.HANGS, environment=""):
    print(f"The site is {plan}. To repeat the test, run:\n  sudo {environment}/usr/bin/python3 -m pytest '{request.node.nodeid}'")
    with TwinSite(plan) as site, Traffic(site) as traffic:
        site.add_vips()
        return Trial(site, traffic, is_timed, least_fate).run()


def test_every_connection_lives_in_a_plain_site(request):
    """The comparison alone would be satisfied with a node that keeps nothing."""
    compare_twins(request, PLAIN_SITE, is_timed=False, least_fate=Fate.LIVES)


def test_the_fixed_seeds_cover_the_features():
    """After a change of draw_plan(), choose new seeds if this fails."""
    plans = [draw_plan(seed) for seed in FIXED_SEEDS]
    assert {plan.move for plan in plans} == {"vip move", "drain", "weighted check"}
    assert {service for plan in plans for service in plan.services} == set(SERVICES)
    assert {plan.firewall for plan in plans} == set(FIREWALLS)
    assert {plan.own_front for plan in plans} == {"subnet", "transfer", "none"}
    assert any(plan.way_to_far in WAYS_OF_THE_VIP for plan in plans)
    assert any(plan.has_conntrackd for plan in plans)
    assert any(plan.is_bridged for plan in plans)


@pytest.mark.in_ci("25007")
@pytest.mark.parametrize("seed", FIXED_SEEDS)
def test_no_connection_fares_worse_in_a_fixed_site(seed, request):
    """A listening client retransmits nothing, so its fate can depend on the moment of a single reset. Only a release judges it."""
    plan = draw_plan(seed)
    styles = tuple(style for style in plan.styles if style != "listening")
    compare_twins(request, dataclasses.replace(plan, styles=styles), is_timed=False)


@pytest.mark.release
@pytest.mark.parametrize("name", SITES)
def test_no_connection_fares_worse_in_a_known_site(name, request):
    compare_twins(request, SITES[name], is_timed=True)


@pytest.mark.release
@pytest.mark.parametrize("seed", NEW_SEEDS)
def test_no_connection_fares_worse_in_a_drawn_site(seed, request, say):
    fates = compare_twins(request, draw_plan(seed), is_timed=True, environment=f"MOVE_SEED={seed} ")
    say(", ".join(f"{fate.name.lower()}: {fates[fate]}" for fate in reversed(Fate)))
