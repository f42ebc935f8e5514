"""The differential test of services: whatever the kernel's own NAT delivers in a network, a service must deliver too.

ROUTER_SEEDS=200 runs more seeds, and ROUTER_PATIENCE=8 gives up a lost packet after that many seconds."""

import os

import pytest
from cluster import PATIENCE_S
from drawn_networks import UPLINK, Network, Plan
from echo_traffic import find_lost_probes, list_probes, run_servers
from seeds import RUN_SEED

KERNEL_PATIENCE_S = 3  # What the kernel has not delivered by then is not required of the service.
SERVICE_PATIENCE_S = int(os.environ.get("ROUTER_PATIENCE", PATIENCE_S))
NEW_SEEDS = [RUN_SEED * 1000 + i for i in range(int(os.environ.get("ROUTER_SEEDS", "40")))]
PLANS = {
    "management-network": Plan(replies_by=UPLINK, far_mtu=1400, inside_mtu=9000),
    "inner-router": Plan(mode="dnat", has_inner_router=True, replies_by=UPLINK, has_default_route=False, inside_mtu=1450),
    "published-ports": Plan(backends="ports", requests_by=UPLINK, uplink_mtu=9000, far_mtu=9000),
}


def compare_with_kernel(plan):
    with Network(plan) as network, run_servers(network):
        network.forward_by_kernel()
        probes = list_probes(network)
        lost = find_lost_probes(network, probes, KERNEL_PATIENCE_S)
    delivered = [probe for probe in probes if probe not in lost]
    print(f"{plan}: the kernel delivers {len(delivered)} of {len(probes)} probes")
    assert delivered, "the network is broken"
    with Network(plan) as network, run_servers(network):
        network.forward_by_service()
        lost = find_lost_probes(network, delivered, SERVICE_PATIENCE_S)
        assert not lost, "\n".join([f"in {plan}, only the kernel delivers:", *sorted(map(str, lost))])


@pytest.mark.parametrize("name", PLANS)
def test_a_service_delivers_what_the_kernel_delivers(name):
    compare_with_kernel(PLANS[name])


@pytest.mark.release
@pytest.mark.parametrize("seed", NEW_SEEDS)
def test_a_service_delivers_what_the_kernel_delivers_in_a_drawn_network(seed):
    compare_with_kernel(Plan.draw(seed))
