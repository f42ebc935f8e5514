"""Tests that no move goes to a node which is known to fail a port, and that failing ports cause no needless move.

See "Failing ports" in docs/design/placement.md."""

import contextlib
import socket

import pytest

import kernel
from cluster import UNSAFE, ip_batch, wait_until
from networks import load_rules
from plain_site import OTHER_PORT, PORT, TCP, UDP, VIP4, open_site, open_socket
from port_verdicts import SETTLED_S, drop_port, get_states, keep_asking, learn, list_owners, run_on_all
from real_servers import resolve, start_dnsmasq
from stories import cut_power
from waits import after, eventually, stays

ANY = "0.0.0.0"
INTERNET_HOST = "198.51.100.1"


def serve_on_all(site, port=PORT):
    servers = {node.name: site.start_server(node, port, ANY) for node in site.cluster}
    learn(site, lambda: site.ask(port), port)
    return servers


def await_failure(site, nodes, port=PORT):
    eventually(lambda: {node for node, state in get_states(site, port).items() if state == "fails"}, set(nodes))


def assert_refused(node, *command, port):
    error = node.vipctl(*command, code=UNSAFE)["error"]
    assert port in error and " on b" in error


@pytest.mark.in_ci("yes")
@pytest.mark.parametrize("stateless", ["yes", "no"])
def test_a_failover_passes_over_a_preferred_standby_with_a_closed_firewall(stateless):
    with open_site(stateless=stateless) as site:
        a, b, _ = site.cluster
        a.vipctl("vip", "set", VIP4, "--prefer", "a=100,b=50")
        serve_on_all(site)
        drop_port(b, PORT)
        await_failure(site, "b")

        cut_power([a])
        wait_until(lambda: site.ask() == "c", "c answers")
        eventually(lambda: list_owners(site), ["c"])


def test_a_planned_move_that_would_lose_one_of_two_ports_is_refused_unless_it_is_forced():
    with open_site() as site:
        a, b, c = site.cluster
        for port in (PORT, OTHER_PORT):
            serve_on_all(site, port)
        for node in (b, c):
            drop_port(node, OTHER_PORT)
        await_failure(site, "bc", OTHER_PORT)

        for command in (
            ["drain", "a"],
            ["vip", "move", VIP4, "--to", "b"],
            ["vip", "set", VIP4, "--nodes", "b"],
            ["maintenance", "run", "--nodes", "a", "--yes", "--", "true"],
        ):
            assert_refused(a, *command, port=f"{OTHER_PORT}/tcp")
        assert site.ask(OTHER_PORT) == "a" and not list_owners(site)

        a.vipctl("drain", "a", "--force", "--wait")
        with keep_asking(lambda: site.ask(OTHER_PORT)):
            stays(lambda: list_owners(site), ["b"], until=after(SETTLED_S), every=0.5)
        assert site.ask() == "b"


@pytest.mark.release
def test_a_drain_avoids_a_stopped_resolver_and_is_refused_if_it_cannot():
    with open_site() as site:
        a, client = site.cluster["a"], site.cluster.client
        serve_on_all(site)
        resolvers = run_on_all(site, start_dnsmasq)
        learn(site, lambda: resolve(client, VIP4), 53)
        resolvers["b"].close()
        await_failure(site, "b", 53)

        a.vipctl("drain", "a", "--wait")
        assert resolve(client, VIP4) == "c"
        assert_refused(a, "drain", "c", port="53/udp")


@pytest.mark.release
@pytest.mark.parametrize("has_check", [False, True], ids=["plain", "checked"])
def test_a_restart_of_the_server_sends_the_vip_to_no_closed_firewall(has_check):
    with open_site() as site:
        a, b, _ = site.cluster
        servers = serve_on_all(site)
        a.vipctl("vip", "set", VIP4, "--nodes", "a,b", "--wait")
        if has_check:
            a.vipctl("check", "add", "web", "--tcp", f"127.0.0.1:{PORT}", "--fall", "10")
            a.vipctl("vip", "set", VIP4, "--require", "web", "--wait")
        drop_port(b, PORT, "iifname != lo")
        await_failure(site, "b")

        with keep_asking(site.ask):
            servers["a"].close()
            stays(lambda: a.has(VIP4), until=after(1))
            site.start_server(a, address=ANY)
            stays(lambda: a.has(VIP4), until=after(SETTLED_S), every=0.1)
        assert site.ask() == "a" and not list_owners(site)


@pytest.mark.release
def test_a_check_that_fails_everywhere_leaves_the_other_in_force():
    with open_site() as site:
        a = site.cluster["a"]
        servers = {node.name: site.start_server(node, address=ANY) for node in site.cluster}
        a.vipctl("check", "add", "web", "--tcp", f"127.0.0.1:{PORT}", "--every", "200ms")
        a.vipctl("check", "add", "missing", "--file", "/nonexistent", "--every", "200ms")
        a.vipctl("vip", "set", VIP4, "--require", "web,missing", "--ignore-ports", "all", "--force")
        eventually(lambda: a.vipctl("vip", "show", VIP4).get("failing"), ["missing"])
        assert site.ask() == "a"

        servers["a"].close()
        wait_until(lambda: site.ask() in ("b", "c"), "another node answers")


@pytest.mark.release
@pytest.mark.parametrize("options", [[], ["--force"]], ids=["plain", "forced"])
def test_a_vpn_server_that_ignores_a_client_after_a_drain_undoes_nothing(options):
    with open_site(kind=UDP) as site:
        a, b, c = site.cluster
        site.start_server(a, address=VIP4)
        for node in (b, c):
            site.resources.enter_context(open_socket(node.netns, ANY, UDP)).bind((ANY, PORT))
        eventually(lambda: (site.ask(), get_states(site).get("a"))[1], "works")

        with keep_asking(site.ask):
            a.vipctl("drain", "a", "--wait", *options)
            stays(lambda: list_owners(site), ["b"], until=after(2 * SETTLED_S), every=0.5)


def add_internet(cluster):
    """Makes each node a NAT router with its own uplink, and returns the namespace behind them."""
    internet = f"{cluster.prefix}-internet"
    ip_batch([f"netns add {internet}"])
    cluster.netns.append(internet)
    ip_batch(["link set lo up", f"addr add {INTERNET_HOST}/32 dev lo"], internet)
    for i, node in enumerate(cluster):
        ip_batch([f"link add wan0 type veth peer name to-{node.name} netns {internet}", "link set wan0 up"], node.netns)
        ip_batch([f"link set to-{node.name} up", f"addr add 203.0.113.{4 * i + 1}/30 dev to-{node.name}"], internet)
        ip_batch([f"addr add 203.0.113.{4 * i + 2}/30 dev wan0", f"route add {INTERNET_HOST} via 203.0.113.{4 * i + 1}"], node.netns)
        kernel.sysctl(node.netns, ipv4__ip_forward=1)
        load_rules(node.netns, "table ip wan { chain out { type nat hook postrouting priority 100; oifname wan0 masquerade; }; }")
    ip_batch([f"route add {INTERNET_HOST} via {VIP4}"], cluster.client)
    return internet


def open_connection(site, listener):
    """Returns both ends of a connection from the client to the internet."""
    client = site.resources.enter_context(open_socket(site.cluster.client, INTERNET_HOST, TCP))
    client.settimeout(SETTLED_S)
    client.connect(listener.getsockname())
    return client, site.resources.enter_context(listener.accept()[0])


@pytest.mark.release
def test_a_nat_routers_gateway_stays_when_its_resolver_stops():
    with open_site() as site:
        client = site.cluster.client
        listener = kernel.inside(add_internet(site.cluster), lambda: socket.create_server((INTERNET_HOST, PORT)))
        site.resources.enter_context(contextlib.closing(listener))
        resolvers = run_on_all(site, start_dnsmasq)
        learn(site, lambda: resolve(client, VIP4), 53)
        connections = [open_connection(site, listener) for _ in range(20)]

        with keep_asking(lambda: resolve(client, VIP4)):
            resolvers["a"].close()
            await_failure(site, "a", 53)
            stays(lambda: list_owners(site), [], until=after(SETTLED_S), every=0.5)
        for near_end, far_end in connections:
            far_end.settimeout(SETTLED_S)
            near_end.send(b"?")
            assert far_end.recv(1) == b"?"
