"""The sockets and conntrack entries of a node's own programs do not outlive the move of their VIP."""

import errno
import socket

import pytest

from cluster import wait_until
from ipv6_backlog import prepare_backlog
from published_ports import CLIENTS, GUEST4, GUEST6, SERVER_PORT, SERVICE_PORT, TCP, UDP, VIP4, VIP6, VIPS, Site, get_container

PUBLISHED_PORT = 53

# As with Docker, only packets for the host's own addresses are translated.
RULES = f"""
table inet docker {{
    chain publish {{
        udp dport {PUBLISHED_PORT} dnat ip to {GUEST4}:{SERVER_PORT}
        udp dport {PUBLISHED_PORT} dnat ip6 to [{GUEST6}]:{SERVER_PORT}
    }}
    chain prerouting {{
        type nat hook prerouting priority dstnat;
        fib daddr type local jump publish
    }}
    chain output {{
        type nat hook output priority -100;
        fib daddr type local jump publish
    }}
}}
"""


@pytest.fixture
def site():
    with Site("kernel") as made:
        made.begin()
        yield made


def connect_on_owner(site):
    if "reset-unsupported" in site["a"].vipctl_raw("doctor", "-o", "json").stdout:
        pytest.skip("this kernel has no CONFIG_INET_DIAG_DESTROY")
    flows = site.open_flows(ports=[SERVER_PORT], kinds=[TCP], netns=site["a"].netns)
    site.wait_delivered(flows, "a")
    return flows


@pytest.mark.in_ci("kill-start")
@pytest.mark.parametrize("fail, recover", [("stop", "cont"), ("kill", "start")])
def test_programs_on_a_failed_owner_get_an_error(site, fail, recover):
    flows = connect_on_owner(site)
    getattr(site["a"], fail)()
    site.wait_held(*VIPS, but=["a"])
    getattr(site["a"], recover)()
    for flow, sock in flows.items():
        error = wait_until(lambda: sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR), f"{flow} fails")
        assert error in (errno.ECONNABORTED, errno.ECONNRESET)


@pytest.mark.release
def test_connections_survive_a_gap_in_the_lease(site):
    for vip in VIPS:
        site["a"].vipctl("vip", "set", vip, "--nodes", "a", "--force", "--wait")
    flows = connect_on_owner(site)
    site.isolate("a")
    wait_until(lambda: not any(map(site["a"].has, VIPS)), "the lease ends")
    site.heal()
    wait_until(lambda: all(map(site["a"].has, VIPS)), "the VIPs return")
    site.wait_delivered(flows, "a")


def test_udp_flows_of_nodes_and_their_containers_follow_the_vip(site):
    a, b, _ = site
    for node in (a, b):
        node.exec("nft", "-f", "-", input=RULES)
    backend = f"{CLIENTS[0]}:{SERVER_PORT}"
    a.vipctl("service", "add", "logs", "--allow", "all", "--vip", VIP4, "--port", f"{SERVICE_PORT}/udp", "--to", backend, "--tcp", "--wait")
    hosts = b.netns, get_container(a), get_container(b)
    senders = [site.open_flows(ports=[PUBLISHED_PORT], kinds=[UDP], netns=netns) for netns in hosts]
    balanced = [site.open_flows([VIP4], [SERVICE_PORT], [UDP], netns) for netns in hosts]
    for flows in balanced:
        site.wait_delivered(flows, "client")
    for flows in senders:
        site.wait_delivered(flows, "a")
    copied = ("-p", "udp", "-s", CLIENTS[0], "-d", VIP4, "--sport", "1234", "--dport", "53")  # as if by conntrackd
    for node in (a, b):
        node.exec("conntrack", "-I", *copied, "--timeout", "600")

    for owner in (b, a):
        site.move_vips(owner)
        for flows in senders:
            site.wait_delivered(flows, owner.name)
        for flows in balanced:
            site.wait_delivered(flows, "client")
    for node in (a, b):
        assert "sport=1234" in node.exec("conntrack", "-L", *copied).stdout


@pytest.mark.release
@pytest.mark.exclusive
def test_udp_flows_follow_an_ipv6_vip_that_the_kernel_completes_late(site):
    """Until the VIP has its local route, each datagram creates a conntrack entry without DNAT."""
    a, b, _ = site
    for node in (a, b):
        node.exec("nft", "-f", "-", input=RULES)
    fill_work_queue = prepare_backlog(site["c"].netns)
    senders = [site.open_flows([VIP6], [PUBLISHED_PORT], [UDP], netns) for netns in (site.client, get_container(b))]
    flows = senders[0] | {f"container: {name}": sock for name, sock in senders[1].items()}
    site.wait_delivered(flows, "a")

    fill_work_queue()
    site.move(VIP6, b)
    site.wait_delivered(flows, "b")
