"""Tests the attribute `ports` of a VIP (docs/design/ports.md).

A test proves that a packet was dropped by sending another one after it, on the same path, to an open port.
"""

import concurrent.futures
import contextlib
import os
import select
import signal
import socket
import struct

import pytest

import kernel
from backend_hosts import BackendHost
from cluster import PATIENCE_S, Cluster, ip_batch, wait_until
from reported import list_findings
from restarts import client_can_ping, restart_daemon
from waits import eventually

VIP4, VIP6, OTHER_VIP = "10.77.1.1", "fd77::1:1", "10.77.1.2"
VIPS = (VIP4, VIP6)
TCP, UDP, SCTP = "tcp", "udp", "sctp"
OPEN, CLOSED, FORWARDED, SERVICE_PORT, CLUSTER_PORT = 80, 81, 82, 83, 7400
FIRST, LAST = 10001, 20000
PORTS = f"{OPEN},{OPEN}/udp,{OPEN}/sctp,53/udp,{FIRST}-{LAST}/udp"
FRAGMENTED = bytes(4000)
DESTINATION_OPTIONS = bytes([0, 0, 1, 4, 0, 0, 0, 0])  # The header has only padding.

both_fences = pytest.mark.parametrize("fence", ["kernel", "nftables"])


def get_family(address):
    return socket.AF_INET6 if ":" in address else socket.AF_INET


def is_readable(sock):
    return bool(select.select([sock], [], [], 0)[0])


class Site:
    def __init__(self, cluster, stack):
        self.cluster = cluster
        self.stack = stack
        self.holder = cluster["a"]

    def set_vips(self, *options):
        for vip in VIPS:
            self.holder.vipctl("vip", "set", vip, *options, "--force")  # The tests close ports that they have used.

    def open_socket(self, netns, address, protocol):
        kinds = {TCP: (socket.SOCK_STREAM,), UDP: (socket.SOCK_DGRAM,), SCTP: (socket.SOCK_RAW, socket.IPPROTO_SCTP)}
        opened = kernel.inside(netns, lambda: socket.socket(get_family(address), *kinds[protocol]))
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        opened.settimeout(PATIENCE_S)
        return opened

    def listen(self, netns, address, port, protocol):
        server = self.open_socket(netns, address, protocol)
        server.bind((address, port))
        if protocol == TCP:
            server.listen()
        return server

    def wait_until_client_follows(self, vip):
        """A move is complete before the client has seen its announcement, and datagrams to the former holder are lost."""
        with self.listen(self.holder.netns, vip, OPEN, UDP) as server, self.open_socket(self.cluster.client, vip, UDP) as client:
            wait_until(lambda: client.sendto(b"first", (vip, OPEN)) and is_readable(server), "the client reaches the holder", every=0.1)

    def flush(self, vip):
        """Returns when the holder has handled the client's earlier packets."""
        with self.listen(self.holder.netns, vip, OPEN, UDP) as server, self.open_socket(self.cluster.client, vip, UDP) as client:
            client.sendto(b"last", (vip, OPEN))
            while server.recv(16) != b"last":
                pass  # A datagram of wait_until_client_follows() may arrive late.

    def is_open(self, vip, port, protocol, data=b"request", has_options=False, server_port=None):
        with (
            self.listen(self.holder.netns, vip, server_port or port, protocol) as server,
            self.open_socket(self.cluster.client, vip, protocol) as client,
        ):
            if has_options:
                client.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_DSTOPTS, DESTINATION_OPTIONS)
            client.setblocking(False)
            if protocol == TCP:
                client.connect_ex((vip, port))
            elif protocol == UDP:
                client.sendto(data, (vip, port))
            else:
                client.sendto(struct.pack("!HHII", 5000, port, 0, 0), (vip, 0))
            for _ in range(2):  # A handshake needs two of the client's packets.
                self.flush(vip)
            return is_readable(server)

    def wait_open(self, *args, **options):
        wait_until(lambda: self.is_open(*args, **options), f"{args} is open", every=0.1)

    def connect(self, netns, source, server):
        """Returns both ends of a new TCP connection."""
        client = self.stack.enter_context(self.open_socket(netns, server.getsockname()[0], TCP))
        client.bind((source, 0))
        client.connect(server.getsockname())
        accepted = self.stack.enter_context(server.accept()[0])
        accepted.settimeout(PATIENCE_S)
        return client, accepted

    def get_client_address(self, vip):
        with self.open_socket(self.cluster.client, vip, UDP) as sock:
            sock.connect((vip, OPEN))
            return sock.getsockname()[0]


class TranslatedSite(Site):
    """Its servers listen on all addresses."""

    def listen(self, netns, address, port, protocol):
        return super().listen(netns, "::" if ":" in address else "0.0.0.0", port, protocol)

    def wait_for_input_filter(self, vip):
        """The packet fence closes the VIP's ports until the filter has its address, so flush() would lose its datagram."""
        wait_until(lambda: vip in self.holder.exec("nft", "list", "ruleset").stdout.partition("vipd-input")[2], "the filter has the VIP")
        self.wait_until_client_follows(vip)


@contextlib.contextmanager
def open_site(fence, n_nodes=1):
    with Cluster(n_nodes) as cluster, contextlib.ExitStack() as stack:
        # Packets that are sent from one processor keep their order.
        stack.callback(os.sched_setaffinity, 0, os.sched_getaffinity(0))
        for node in cluster:
            node.write_config(fence=fence)
        cluster.start().wait_formed()
        os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
        for prefix in (f"{VIP4}/16", f"{VIP6}/64"):
            cluster.add_vip(prefix, "--ports", PORTS, "--prefer", "a=100")
        for vip in VIPS:
            cluster.move(vip, cluster["a"])
        yield Site(cluster, stack)


def exchange(client, server):
    client.send(b"q")
    assert server.recv(1) == b"q"
    server.send(b"r")
    assert client.recv(1) == b"r"


def assert_closed(site):
    for vip in VIPS:
        for protocol in (TCP, UDP, SCTP):
            assert not site.is_open(vip, CLOSED, protocol)


@both_fences
def test_only_the_listed_ports_are_open(fence):
    with open_site(fence) as site:
        a = site.holder
        rules = f"""table inet published {{
            chain prerouting {{
                type nat hook prerouting priority -100;
                ip daddr {VIP4} tcp dport {FORWARDED} dnat ip to {VIP4}:{OPEN}
                ip6 daddr {VIP6} tcp dport {FORWARDED} dnat ip6 to [{VIP6}]:{OPEN}
            }}
        }}"""
        a.exec("nft", "-f", "-", input=rules)
        assert site.cluster.vip(VIP4)["ports"] == PORTS.split(",")
        assert_closed(site)
        for vip in VIPS:
            for port, protocol in [(OPEN, TCP), (OPEN, SCTP), (53, UDP), (FIRST, UDP), (15000, UDP), (LAST, UDP), (CLUSTER_PORT, TCP)]:
                site.wait_open(vip, port, protocol)
            for port, protocol in [(53, TCP), (FIRST, TCP), (FIRST - 1, UDP), (LAST + 1, UDP)]:
                assert not site.is_open(vip, port, protocol)
            assert not site.is_open(vip, FORWARDED, TCP, server_port=OPEN)
            site.wait_open(vip, 53, UDP, FRAGMENTED)
            assert not site.is_open(vip, CLOSED, UDP, FRAGMENTED)
            kernel.inside(site.cluster.client, lambda: ping(vip))
            with site.listen(a.netns, vip, CLOSED, TCP) as server:
                exchange(*site.connect(a.netns, vip, server))
        site.wait_open(VIP6, 53, UDP, has_options=True)
        assert not site.is_open(VIP6, CLOSED, UDP, has_options=True)
        site.cluster.add_vip(f"{OTHER_VIP}/16")
        site.wait_open(OTHER_VIP, CLOSED, TCP)
        a.exec("nft", "list", "ruleset")

        most = [f"{port}-{port + 98}/sctp" for port in range(30001, 36300, 100)] + [f"{OPEN}/udp"]
        a.vipctl("vip", "set", VIP4, "--ports", ",".join([*most, "1"]), code=2)
        a.vipctl("vip", "set", VIP4, "--ports", "none", code=2)
        site.set_vips("--ports", ",".join(most))
        for vip in VIPS:
            site.wait_open(vip, 36299, SCTP)
            eventually(lambda: site.is_open(vip, OPEN, TCP), False, every=0.1)
        site.set_vips("--ports", "all")
        assert "ports" not in site.cluster.vip(VIP4)
        for vip in VIPS:
            site.wait_open(vip, FORWARDED, TCP, server_port=OPEN)


def ping(address):
    protocol, request, reply = socket.IPPROTO_ICMP, b"\x08\0\xf7\xff", 0
    if ":" in address:
        protocol, request, reply = socket.IPPROTO_ICMPV6, b"\x80\0\0\0", 129
    with socket.socket(get_family(address), socket.SOCK_RAW, protocol) as sock:
        sock.settimeout(PATIENCE_S)
        sock.sendto(request + bytes(4), (address, 0))
        while sock.recv(128)[0 if ":" in address else 20] != reply:
            continue


@pytest.mark.in_ci("kernel")
@both_fences
def test_replies_pass_and_a_restart_opens_nothing(fence):
    with open_site(fence) as site:
        a, client = site.holder, site.cluster.client
        connections = []
        for vip in VIPS:
            address = site.get_client_address(vip)
            with site.listen(client, address, CLOSED, TCP) as server:
                connections.append(site.connect(a.netns, vip, server))
            with (
                site.listen(a.netns, vip, CLOSED, UDP) as asker,
                site.listen(client, address, 53, UDP) as server,
                site.listen(client, address, 54, UDP) as stranger,
            ):
                asker.sendto(b"request", (address, 53))
                sender = server.recvfrom(16)[1]
                stranger.sendto(b"unasked", sender)
                server.sendto(FRAGMENTED, sender)
                assert asker.recv(len(FRAGMENTED)) == FRAGMENTED

        servers = [site.stack.enter_context(site.listen(a.netns, vip, CLOSED, UDP)) for vip in VIPS]
        senders = [site.stack.enter_context(site.open_socket(client, vip, UDP)) for vip in VIPS]

        def send_and_test(condition):
            for sender, vip in zip(senders, VIPS):
                sender.sendto(b"unasked", (vip, CLOSED))
            return condition()

        a.signal(signal.SIGUSR2)
        wait_until(lambda: send_and_test(lambda: not a.running), "the daemon has exited", every=0.001)
        a.start()
        wait_until(lambda: send_and_test(lambda: a.vipctl_raw("status").returncode == 0), "the daemon is back")
        site.cluster.wait_formed()
        site.cluster.wait_held(*VIPS)
        assert not any(is_readable(server) for server in servers)
        for server in servers:
            server.close()
        assert_closed(site)
        for ends in connections:
            exchange(*ends)


def test_services_and_kept_connections_work_through_a_move():
    with open_site("kernel", n_nodes=3) as site:
        cluster, a, b = site.cluster, site.holder, site.cluster["b"]
        backend = "10.77.9.1"
        host = BackendHost(cluster, site.stack, "backend", [f"{backend}/16"])
        servers = {protocol: site.stack.enter_context(site.listen(host.netns, backend, 8000, protocol)) for protocol in (TCP, UDP)}
        site.stack.enter_context(site.listen(host.netns, backend, 8001, TCP)).listen(socket.SOMAXCONN)
        site.set_vips("--stateless", "yes")
        a.vipctl("settings", "set", "drain-timeout=1h")
        options = ["--vip", VIP4, "--to", f"{backend}:8000", "--wait"]
        a.vipctl("service", "add", "stream", "--allow", "all", "--port", str(SERVICE_PORT), "--check-port", "8001", *options)
        a.vipctl("service", "add", "datagrams", "--allow", "all", "--port", f"{SERVICE_PORT}/udp", *options)
        assert_closed(site)

        stream, datagrams = (site.stack.enter_context(site.open_socket(cluster.client, VIP4, protocol)) for protocol in (TCP, UDP))
        stream.connect((VIP4, SERVICE_PORT))
        accepted = site.stack.enter_context(servers[TCP].accept()[0])
        accepted.settimeout(PATIENCE_S)
        datagrams.sendto(b"request", (VIP4, SERVICE_PORT))
        data = b""
        while not data:  # The health checks send empty datagrams.
            data, sender = servers[UDP].recvfrom(16)
        with site.listen(a.netns, VIP6, OPEN, TCP) as server:
            kept = site.connect(cluster.client, site.get_client_address(VIP6), server)
        site.set_vips("--ports", f"{OPEN}/udp")

        for vip in VIPS:
            cluster.move(vip, b)
        site.holder = b
        for vip in VIPS:
            site.wait_until_client_follows(vip)

        def is_reply_delivered():
            servers[UDP].sendto(b"reply", sender)
            return is_readable(datagrams)

        wait_until(is_reply_delivered, "the backend reaches its silent client", every=0.1)
        exchange(stream, accepted)
        exchange(*kept)
        assert_closed(site)


def test_a_node_without_a_packet_fence_reports_that_it_closes_nothing():
    with open_site("addresses") as site:
        eventually(lambda: list_findings(site.holder, "ports-not-closed", "doctor"), every=0.2)
        site.set_vips("--ports", "all")
        eventually(lambda: list_findings(site.holder, "ports-not-closed", "doctor"), [], every=0.2)


def list_input_filters(node):
    return [line for line in node.exec("nft", "list", "tables").stdout.splitlines() if "vipd-input" in line]


def test_the_address_of_a_kubernetes_service_leads_only_to_translated_ports():
    """Like kube-proxy, the rules translate to a pod in the host's network. The UDP port OPEN is translated for the sake of flush()."""
    with Cluster(1) as cluster, contextlib.ExitStack() as stack:
        stack.callback(os.sched_setaffinity, 0, os.sched_getaffinity(0))
        cluster.start().wait_formed()
        os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
        site, a = TranslatedSite(cluster, stack), cluster["a"]
        a.exec("nft", "-f", "-", input=f"""table inet proxy {{
            chain prerouting {{
                type nat hook prerouting priority -100;
                ip daddr {VIP4} meta l4proto {{ tcp, udp }} th dport {OPEN} dnat ip to {a.ip4}
                ip6 daddr {VIP6} meta l4proto {{ tcp, udp }} th dport {OPEN} dnat ip6 to {a.ip6}
            }}
        }}""")
        for prefix in (f"{VIP4}/16", f"{VIP6}/64"):
            cluster.add_vip(prefix, "--ports", f"{PORTS},{CLOSED},{CLOSED}/udp,{CLOSED}/sctp")
        for vip in VIPS:
            site.wait_open(vip, CLOSED, TCP)
        assert list_input_filters(a) == []

        for vip in VIPS:
            a.vipctl("vip", "set", vip, "--managed-by", "kubernetes")
            site.wait_for_input_filter(vip)
            eventually(lambda: site.is_open(vip, CLOSED, TCP), False, every=0.1)
        assert_closed(site)
        for vip in VIPS:
            site.wait_open(vip, OPEN, TCP)
            kernel.inside(cluster.client, lambda: ping(vip))
            client_address = site.get_client_address(vip)
            with site.listen(cluster.client, client_address, 53, UDP) as server, site.open_socket(a.netns, vip, UDP) as own:
                own.bind((vip, 0))
                own.sendto(b"q", (client_address, 53))
                server.sendto(b"r", server.recvfrom(1)[1])
                assert own.recv(1) == b"r"

        site.set_vips("--ports", "all")
        eventually(lambda: list_input_filters(a), [], every=0.1)
        site.set_vips("--ports", PORTS)
        eventually(lambda: list_input_filters(a), every=0.1)
        assert a.terminate() == 0 and list_input_filters(a) == []


@pytest.mark.release
def test_a_new_address_of_a_service_is_never_open_and_a_restart_restores_the_filter():
    """The client sends all the time, to a MAC address that it knows already."""
    addresses = [f"10.77.2.{number}" for number in range(1, 21)]
    with Cluster(1) as cluster, contextlib.ExitStack() as stack:
        cluster.start().wait_formed()
        site, a = TranslatedSite(cluster, stack), cluster["a"]
        server = stack.enter_context(site.listen(a.netns, VIP4, OPEN, UDP))
        client = stack.enter_context(site.open_socket(cluster.client, VIP4, UDP))
        ip_batch([f"neighbour replace {address} lladdr {a.mac()} dev eth0" for address in addresses], cluster.client)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            for address in addresses:
                options = ["--ports", f"{OPEN}/udp", "--managed-by", "kubernetes", "--probe", "no"]
                addition = pool.submit(cluster.add_vip, f"{address}/16", *options)
                while not concurrent.futures.wait([addition], timeout=0.0002).done:
                    client.sendto(b"early", (address, OPEN))
                addition.result()
        client.sendto(b"last", (a.ip4, OPEN))
        assert server.recv(16) == b"last"
        restart_daemon(a)
        eventually(lambda: a.exec("nft", "list", "ruleset").stdout, lambda text: all(address in text for address in addresses), every=0.1)


@both_fences
def test_the_fence_of_a_killed_daemon_gives_up_only_stateless_vips(fence):
    """Another program then adds the addresses, as kube-vip would. The third VIP was stateless until just before the kill."""
    once_stateless = "10.77.1.3"
    with Cluster(1) as cluster, contextlib.ExitStack() as stack:
        cluster["a"].write_config(fence=fence)
        cluster.start().wait_formed()
        site, a = Site(cluster, stack), cluster["a"]
        for prefix in (f"{VIP4}/16", f"{VIP6}/64", f"{once_stateless}/16"):
            cluster.add_vip(prefix, "--stateless", "yes", "--ports", PORTS, "--managed-by", "robot")
        cluster.add_vip(f"{OTHER_VIP}/16")
        a.vipctl("vip", "set", once_stateless, "--stateless", "no", "--managed-by", "robot", "--wait")
        a.kill()
        for vip in (*VIPS, OTHER_VIP, once_stateless):
            wait_until(lambda: not a.has(vip), f"{vip} has expired", every=0.1)
            a.exec("ip", "address", "add", vip, "dev", "eth0", *(["nodad"] if ":" in vip else []))
        for vip in VIPS:
            wait_until(lambda: client_can_ping(cluster, vip), f"{vip} answers")
            with site.listen(a.netns, vip, CLOSED, TCP) as server:
                exchange(*site.connect(cluster.client, site.get_client_address(vip), server))
        assert not client_can_ping(cluster, OTHER_VIP) and not client_can_ping(cluster, once_stateless)
