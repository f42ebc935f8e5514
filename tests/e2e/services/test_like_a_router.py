"""The differential test of services: whatever the kernel's own NAT delivers in a network, a service must deliver too.

ROUTER_SEEDS=200 runs more seeds, and ROUTER_PATIENCE=8 gives up a lost packet after that many seconds."""

import contextlib
import functools
import os

import kernel
import pytest
from cluster import PATIENCE_S, ip_batch, wait_until
from drawn_networks import FAMILIES, PORT, UPLINK, VIP, Network, Plan
from echo_traffic import RESEND_S, ROUNDS, Probe, Traffic, list_probes, open_socket
from seeds import RUN_SEED
from stories import DaemonStage

KERNEL_PATIENCE_S = 3  # What the kernel has not delivered by then is not required of the service.
SERVICE_PATIENCE_S = int(os.environ.get("ROUTER_PATIENCE", PATIENCE_S))
NEW_SEEDS = [RUN_SEED * 1000 + i for i in range(int(os.environ.get("ROUTER_SEEDS", "40")))]
PLANS = {
    "management-network": Plan(replies_by=UPLINK, far_mtu=1400, inside_mtu=9000),
    "inner-router": Plan(mode="dnat", has_inner_router=True, replies_by=UPLINK, has_default_route=False, inside_mtu=1450),
    "published-ports": Plan(backends="ports", requests_by=UPLINK, uplink_mtu=9000, far_mtu=9000),
}


def find_probes_that_the_kernel_loses(reference, probes):
    """A node replies to a service's clients by its own routes, so its published port must also work for them without a VIP.

    It does not if br_netfilter reassembles an IPv6 reply, and the node's uplink has a larger MTU than the client's network."""
    reference.begin_round(probes)
    lost = reference.wait_for(probes, KERNEL_PATIENCE_S)
    if reference.network.plan.backends == "ports":
        reference.begin_round(probes, reference.network.backends[-1])
        lost |= reference.wait_for(probes, KERNEL_PATIENCE_S)
    return lost


def compare_with_kernel(plan):
    """The kernel's network is built only if the service is slow to deliver something."""
    with Network(plan) as network, Traffic(network) as service, contextlib.ExitStack() as stack:

        @functools.cache
        def get_reference():
            reference = stack.enter_context(Network(plan))
            reference.forward_by_kernel()
            return stack.enter_context(Traffic(reference))

        network.forward_by_service()
        for protocol, size in ROUNDS:
            probes = list_probes(network, protocol, size)
            service.begin_round(probes)
            late = service.wait_for(probes, KERNEL_PATIENCE_S)
            if not late:
                continue
            excused = late & find_probes_that_the_kernel_loses(get_reference(), probes)
            print(f"{plan}: the kernel does not deliver", *sorted(excused), sep="\n  ")
            lost = service.wait_for(late - excused, SERVICE_PATIENCE_S)
            assert not lost, "\n".join([f"in {plan}, only the kernel delivers:", *sorted(map(str, lost))])
        assert service.wait_for(probes, 0) != set(probes), "the network is broken"


@pytest.mark.in_ci("inner-router")
@pytest.mark.parametrize("name", PLANS)
def test_a_service_delivers_what_the_kernel_delivers(name):
    compare_with_kernel(PLANS[name])


@pytest.mark.release
@pytest.mark.parametrize("seed", NEW_SEEDS)
def test_a_service_delivers_what_the_kernel_delivers_in_a_drawn_network(seed):
    compare_with_kernel(Plan.draw(seed))


@pytest.mark.release
def test_the_flows_of_a_backends_neighbour_do_not_make_it_look_hung():
    """The backends reply to the neighbour directly until the service has noticed that. Meanwhile one of them answers another client."""
    with Network(PLANS["inner-router"]) as network, Traffic(network) as service:
        network.forward_by_service()
        probes = [Probe("neighbour", 4, "udp", 100, True)] * 6
        service.begin_round(probes)
        other = next(netns for name, netns in network.clients.items() if name != "neighbour")
        with kernel.inside(other, lambda: open_socket(4, "udp", True)) as steady:

            def are_all_delivered():
                steady.sendto(b"?", (VIP[4], PORT))
                return not service.wait_for(probes, RESEND_S)

            steady.sendto(b"?", (VIP[4], PORT))
            service.wait_for(probes, RESEND_S)
            DaemonStage(network).play("stall a 2")  # The daemon then judges the backends before it has probed their routes twice.
            wait_until(are_all_delivered, "every flow of the neighbour is delivered")


@pytest.mark.in_ci("other-node")
@pytest.mark.parametrize("kept", ["a", "b"], ids=["owner", "other-node"])
def test_a_client_learns_the_mtu_of_a_container_from_the_backends_node(kept):
    """The node's kernel sends the ICMP error here, because only the link to the container is too narrow."""
    with Network(PLANS["published-ports"]) as network, Traffic(network) as service:
        ip_batch(["link set pods mtu 1400"], network[kept].netns)
        network.backends = [{4: network[kept].ip4, 6: network[kept].ip6}]
        network.forward_by_service()
        probes = [Probe("near", family, "udp", 1450, True) for family in FAMILIES]
        service.begin_round(probes)
        assert not service.wait_for(probes, SERVICE_PATIENCE_S)
