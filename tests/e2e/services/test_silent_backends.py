"""Tests what clients and the pager get from backends that pass their check, but answer no client."""

import contextlib
import json
import socket
import struct
import subprocess
import time

import kernel
import pytest
from backend_hosts import BackendHost
from cluster import CALM, Cluster, ip_batch, wait_until
from receivers import WEB, run_inbox
from stories import cut_power
from waits import after, eventually, stays

VIP, GATEWAY, CLIENT = "10.77.1.1", "10.80.0.100", "10.77.0.250"
STRANGER = "10.77.0.249"
NUMBERS = (201, 202)
CONNECT_TIMEOUT_S = 0.3  # Such a client gives up before it repeats its SYN.
FILTERED_PORT = 81
MODES = ["nat", pytest.param("dnat", marks=pytest.mark.release), pytest.param("direct", marks=pytest.mark.release)]


class Site:
    """Has a service with two backends, which are behind the nodes in mode dnat, and beside them otherwise."""

    def __init__(self, cluster, stack, mode):
        self.cluster, self.node, self.mode = cluster, cluster["a"], mode
        self.subnet = "10.80.0" if mode == "dnat" else "10.77.0"
        ip_batch(["link add inside up type bridge"], cluster.bridge)
        for number, node in enumerate(cluster, 1):
            node.extra["interfaces"] = "[eth0, eth1]"
            ip_batch([f"link add i-{node.name} up master inside type veth peer name eth1 netns {node.netns}"], cluster.bridge)
            ip_batch(["link set eth1 up", f"addr add 10.80.0.{number}/24 dev eth1"], node.netns)
        self.servers = [self.add_server(stack, number) for number in NUMBERS]
        cluster.start().wait_formed()
        for name, address in {"web": f"{VIP}/16", "gateway": f"{GATEWAY}/24"}.items():
            self.node.vipctl("vip", "add", address, "--name", name, "--group", "front", "--wait")
        backends = ",".join(f"{self.subnet}.{number}" for number in NUMBERS)
        self.node.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "80-90", "--to", backends, "--mode", mode,
                         "--wait")
        eventually(lambda: [backend["state"] for backend in self.list_backends()], ["up", "up"])

    def add_server(self, stack, number):
        if self.mode == "dnat":
            host = BackendHost(self.cluster, stack, str(number), [f"10.80.0.{number}/24"], bridge="inside")
            host.ip(f"route add 10.77.0.0/24 via {GATEWAY}")
        else:
            host = BackendHost(self.cluster, stack, str(number), [f"10.77.0.{number}/16"])
        if self.mode == "direct":
            kernel.sysctl(host.netns, ipv4__conf__all__arp_ignore="1", ipv4__conf__all__arp_announce="2")
            host.ip(f"addr add {VIP}/32 dev lo")
        host.start_nginx(80)
        return host

    def list_backends(self):
        return self.node.vipctl("service", "show", "site")["backends"]

    def is_served(self):
        return self.node.vipctl("vip", "show", "web")["served"]

    def list_outages(self):
        return [row for row in self.node.rows("history") if row["kind"] == "outage"]

    def connect(self, port=80, source=CLIENT):
        """Returns whether a new connection is established."""
        try:
            kernel.inside(self.cluster.client, lambda: socket.create_connection((VIP, port), CONNECT_TIMEOUT_S, (source, 0))).close()
        except (TimeoutError, ConnectionRefusedError):
            return False
        return True

    def use_until_all_backends_have_answered(self):
        """Each connection goes to a random backend, so this many reach both."""
        eventually(lambda: all(self.connect() for _ in range(40)))

    def use_until(self, condition, what):
        def use_and_test():
            self.connect()
            return condition()

        wait_until(use_and_test, what, every=0.02)


def filter_input(server, rule):
    rules = f"flush ruleset\ntable inet own {{\n chain in {{\n type filter hook input priority 0\n {rule}\n }}\n}}\n"
    kernel.inside(server.netns, lambda: subprocess.run(["nft", "-f", "-"], input=rules, text=True, check=True))


def silence(server):
    """The checks come from the nodes' own addresses, and still pass."""
    filter_input(server, f"ip saddr {{ {VIP}, {CLIENT} }} meta l4proto tcp drop")


def repair(server):
    filter_input(server, "")


@contextlib.contextmanager
def run_site(mode, n_nodes=1):
    with Cluster(n_nodes, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        yield Site(cluster, stack, mode)


@pytest.mark.parametrize("mode", MODES)
def test_a_silent_backend_is_avoided_until_it_answers_again(mode):
    with run_site(mode) as site:
        silence(site.servers[0])
        site.use_until(lambda: not site.node.vipctl("explain", "service", "site")["backends"][0]["used"], "the backend is avoided")
        assert site.list_backends()[0]["cause"] == "unanswered"
        eventually(lambda: sum(site.connect() for _ in range(40)), lambda n_served: n_served >= 38)
        assert site.is_served() and site.list_outages() == []

        repair(site.servers[0])
        site.use_until(lambda: site.node.vipctl("explain", "service", "site")["backends"][0]["used"], "the backend is used again")
        eventually(lambda: site.node.vipctl("status")["problems"], [])


@pytest.mark.release
@pytest.mark.parametrize("mode", ["nat", "dnat", "direct"])
def test_a_service_with_only_silent_backends_pages_and_has_the_clients_outage(mode, say):
    with run_site(mode, n_nodes=3) as site, run_inbox(site.cluster) as received:

        def list_pages():
            messages = [json.loads(row["body"]) for row in received("http")]
            return [message["status"] for message in messages if message["severity"] == "critical"]

        site.node.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")
        site.cluster.move(VIP, next(node for node in site.cluster if node is not site.cluster.leader()))
        site.use_until_all_backends_have_answered()
        began = time.monotonic()
        for server in site.servers:
            silence(server)
        site.use_until(lambda: list_pages() == ["firing"], "the page")
        paged_s = time.monotonic() - began
        assert not site.is_served()

        for server in site.servers:
            repair(server)
        lasted_s = time.monotonic() - began
        site.use_until(lambda: list_pages() == ["firing", "resolved"], "the resolution")
        (outage,) = site.list_outages()
        recorded_s = (outage["until"] - outage["from"]) / 1000
        say(f"{mode}: paged after {paged_s:.1f} s; the client was down for {lasted_s:.1f} s, and the history has {recorded_s:.1f} s")
        assert abs(recorded_s - lasted_s) < 3


@pytest.mark.release
@pytest.mark.parametrize("loses_leader", [False, True])
def test_a_move_does_not_end_the_outage_of_silent_backends(loses_leader):
    with run_site("nat", n_nodes=3) as site:
        owner = site.cluster.leader()
        site.node = next(node for node in site.cluster if node is not owner)
        site.cluster.move(VIP, owner)
        site.node.vipctl("vip", "set", "web", "--unpin")
        for server in site.servers:
            silence(server)
        site.use_until(lambda: site.node.vipctl("vip", "show", "web")["outage"], "the outage")
        if loses_leader:
            cut_power([owner])
            site.cluster.wait_held("web", but=[owner])
        else:
            site.cluster.move(VIP, site.node)
        stays(site.is_served, False, until=after(8))

        for server in site.servers:
            repair(server)
        site.use_until(site.is_served, "a client's connection ends the outage")
        eventually(site.list_outages)


@pytest.mark.release
@pytest.mark.parametrize("mode", ["dnat", "direct"])
def test_a_firewall_that_blocks_a_stranger_is_no_outage(mode):
    """The stranger is the only client for a while."""
    with run_site(mode) as site:
        ip_batch([f"addr add {STRANGER}/16 dev eth0"], site.cluster.client)
        for server in site.servers:
            filter_input(server, f"ip saddr {STRANGER} drop")
        site.use_until_all_backends_have_answered()

        def are_all_silent():
            site.connect(source=STRANGER)
            return all(backend.get("cause") in ("unanswered", "backend-route-missing") for backend in site.list_backends())

        wait_until(are_all_silent, "no backend answers the stranger", every=0.02)
        stays(lambda: site.connect(source=STRANGER) or site.is_served(), until=after(8))
        assert site.list_outages() == []


def make_syn(source, source_port):
    addresses = socket.inet_aton(source) + socket.inet_aton(VIP)
    segment = struct.pack("!HHIIBBHHH", source_port, 80, 1, 0, 5 << 4, 2, 1024, 0, 0)
    total = sum(struct.unpack("!16H", addresses + struct.pack("!HH", socket.IPPROTO_TCP, len(segment)) + segment))
    checksum = -total % 0xFFFF
    header = struct.pack("!BBHHHBBH", 0x45, 0, 40, 0, 0, 64, socket.IPPROTO_TCP, 0)
    return header + addresses + segment[:16] + struct.pack("!HH", checksum, 0)


@pytest.mark.release
@pytest.mark.parametrize("mode", ["nat", "dnat", "direct"])
def test_forged_sources_and_closed_ports_are_no_outage(mode):
    """The service has no other clients, whose connections would show that it works."""
    with run_site(mode) as site:
        for server in site.servers:
            filter_input(server, f"tcp dport {FILTERED_PORT} drop")
        assert site.connect()
        with kernel.inside(site.cluster.client, lambda: socket.socket(type=socket.SOCK_RAW, proto=socket.IPPROTO_RAW)) as raw:
            for number in range(1, 21):
                raw.sendto(make_syn(f"10.77.9.{number}", 40000 + number), (VIP, 0))  # No host has this address.
                assert not site.connect(FILTERED_PORT) and not site.connect(FILTERED_PORT + 1)
                assert site.is_served()
        stays(site.is_served, until=after(6))
        assert all(backend["used"] for backend in site.node.vipctl("explain", "service", "site")["backends"])
        assert site.list_outages() == []
