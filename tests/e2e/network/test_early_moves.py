"""Tests that a stateless VIP leaves a server that has stopped listening at the first refused client (docs/design/early-moves.md)."""

import contextlib
import errno
import select
import socket
import struct
import time

import pytest

import kernel
from cluster import CALM, PATIENCE_S, Cluster
from published_ports import NFT_DNAT, SERVER_PORT, TCP, UDP, VIP4, VIP6, VIPS, Site, get_container
from service_probes import read_metric
from waits import eventually, stays

HEALTH_PORT = 8404
REPETITION_S = 5  # vipd repeats a failed extra run of a check for this long.
EXCLUSIVE_VIP = "10.77.1.2"
TOTAL_RETRANSMISSIONS = struct.Struct("100xI")  # This is the member tcpi_total_retrans of struct tcp_info.
SERVED, SERVED_LATE, REFUSED_AT_ONCE, REFUSED_LATE = "served", "served late", "refused at once", "refused late"
# The client's second SYN is refused only if the machine is too slow to move the VIP within a second.
HELD_BACK = (SERVED_LATE, REFUSED_LATE)


class Proxies:
    """A pair with a server and a health port on each node. The check runs once an hour, unless a test changes that."""

    def __init__(self, cluster, sockets):
        self.cluster = cluster
        self.sockets = sockets
        self.a, self.b = cluster
        self.health = {node: self.listen(node.netns, HEALTH_PORT) for node in cluster}
        self.listen(self.b.netns)
        self.a.vipctl("check", "add", "server", "--tcp", f"127.0.0.1:{HEALTH_PORT}", "--every", "1h", "--rise", "1")
        for prefix in (f"{VIP4}/16", f"{VIP6}/64"):
            cluster.add_vip(prefix, "--stateless", "yes", "--require", "server")
        eventually(self.get_verdicts, {"a": "passes", "b": "passes"})
        self.move_vips(self.a)

    def open_socket(self, netns, address, kind):
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        opened = self.sockets.enter_context(kernel.inside(netns, lambda: socket.socket(family, kind)))
        opened.settimeout(PATIENCE_S)
        return opened

    def listen(self, netns, port=SERVER_PORT, kind=TCP, address="::"):
        server = self.open_socket(netns, address, kind)
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.bind((address, port))
        if kind == TCP:
            server.listen(socket.SOMAXCONN)
        return server

    def move_vips(self, node):
        for vip in VIPS:
            self.cluster.move(vip, node)
        for vip in VIPS:
            self.forget_neighbour(vip)

    def forget_neighbour(self, vip):
        """The client then sends to the holder, even if the holder's announcement is still on its way."""
        self.cluster.any().exec("ip", "-n", self.cluster.client, "neigh", "flush", "to", vip)

    def get_verdicts(self):
        return self.a.rows("check", "list")[0]["nodes"]

    def count_runs(self):
        return read_metric(self.a, 'vipd_check_runs_total{check="server"}')

    def list_early_moves(self):
        return [event for event in self.a.rows("history") if event.get("cause") == "clients-refused"]

    def connect(self, vip, port=SERVER_PORT):
        """Returns the fate of one connection. It is late if the client had to repeat its SYN."""
        with self.open_socket(self.cluster.client, vip, TCP) as client:
            client.setblocking(False)
            client.connect_ex((vip, port))
            poll = select.poll()
            poll.register(client, select.POLLOUT)
            assert poll.poll(PATIENCE_S * 1000)
            info = client.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TOTAL_RETRANSMISSIONS.size)
            error = client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        is_late = TOTAL_RETRANSMISSIONS.unpack(info)[0] > 0
        if error == 0:
            return SERVED_LATE if is_late else SERVED
        assert error == errno.ECONNREFUSED
        return REFUSED_LATE if is_late else REFUSED_AT_ONCE

    def serve_once(self, vip, netns=None, port=SERVER_PORT):
        """Lets a server of node a accept one client, and stop listening."""
        with self.listen(netns or self.a.netns):
            assert self.connect(vip, port) in (SERVED, SERVED_LATE)

    @contextlib.contextmanager
    def failing_check(self, node):
        self.health[node].close()
        yield
        self.health[node] = self.listen(node.netns, HEALTH_PORT)
        # A failed extra run is repeated until one passes. A repetition must not find the port closed for the next case.
        select.select([self.health[node]], [], [], REPETITION_S)

    def wait_for_vips_on(self, node):
        eventually(lambda: [node.has(vip) for vip in VIPS], all, f"{node.name} has the VIPs")


@contextlib.contextmanager
def open_proxies(**start_options):
    with Cluster(2, profile=CALM) as cluster, contextlib.ExitStack() as sockets:
        for node in cluster:
            node.start(**start_options)
        cluster.wait_formed()
        yield Proxies(cluster, sockets)


@pytest.fixture
def proxies():
    with open_proxies() as opened:
        yield opened


@pytest.mark.in_ci("b")
@pytest.mark.parametrize("leader", ["a", "b"])
def test_the_first_refused_client_moves_the_vips_of_its_server(proxies, leader):
    a, b = proxies.cluster
    a.vipctl("leader", "transfer", leader, "--wait")
    proxies.cluster.add_vip(f"{EXCLUSIVE_VIP}/16", "--require", "server")
    proxies.cluster.move(EXCLUSIVE_VIP, a)
    for count, vip in enumerate(VIPS, 1):
        proxies.move_vips(a)
        proxies.serve_once(vip)
        with proxies.failing_check(a):
            assert proxies.connect(vip) in HELD_BACK
            proxies.wait_for_vips_on(b)
        assert len(proxies.list_early_moves()) == count * len(VIPS)
    assert proxies.get_verdicts() == {"a": "passes", "b": "passes"}
    assert proxies.cluster.owner(EXCLUSIVE_VIP) is a
    assert "the server on a stopped listening, as check server confirmed" in a.vipctl_raw("history", "-o", "json").stdout


@pytest.mark.release
def test_a_weighted_check_moves_the_vips_too_unless_it_was_failing_already(proxies):
    a, b = proxies.cluster
    a.vipctl("check", "set", "server", "--weight", "2")
    a.vipctl("check", "add", "other", "--tcp", "127.0.0.1:9", "--every", "100ms", "--weight", "2")
    for vip in VIPS:
        a.vipctl("vip", "set", vip, "--require", "server,other")
    eventually(lambda: {row["name"]: row["nodes"] for row in a.rows("check", "list")},
               {"server": {"a": "passes", "b": "passes"}, "other": {"a": "fails", "b": "fails"}})
    proxies.move_vips(a)
    proxies.serve_once(VIP4)
    with proxies.failing_check(a):
        assert proxies.connect(VIP4) in HELD_BACK
        proxies.wait_for_vips_on(b)
        eventually(lambda: proxies.connect(VIP4), SERVED)


@pytest.mark.release
def test_a_container_behind_a_port_forward_and_a_udp_server_move_the_vips_too(proxies):
    a, b = proxies.cluster
    for node in proxies.cluster:
        Site.add_container(proxies.cluster, node)
        Site.publish_ports(node)
    proxies.listen(get_container(b))
    for vip in VIPS:
        proxies.move_vips(a)
        proxies.serve_once(vip, get_container(a), NFT_DNAT)
        with proxies.failing_check(a):
            assert proxies.connect(vip, NFT_DNAT) in HELD_BACK
            proxies.wait_for_vips_on(b)

        proxies.move_vips(a)
        client = proxies.open_socket(proxies.cluster.client, vip, UDP)
        client.connect((vip, SERVER_PORT))
        with proxies.listen(a.netns, kind=UDP, address=vip) as server:
            client.send(b"query")
            server.sendto(*server.recvfrom(16))
            assert client.recv(16) == b"query"
        with proxies.failing_check(a):
            client.send(b"query")
            with pytest.raises(ConnectionRefusedError):
                client.recv(16)
            proxies.wait_for_vips_on(b)


def test_a_server_that_has_stopped_listening_finishes_its_requests(proxies):
    a, b = proxies.cluster
    a.vipctl("settings", "set", "drain-timeout=1h")
    client = proxies.open_socket(proxies.cluster.client, VIP4, TCP)
    with proxies.listen(a.netns) as server:
        client.connect((VIP4, SERVER_PORT))
        accepted = proxies.sockets.enter_context(server.accept()[0])
    with proxies.failing_check(a):
        assert proxies.connect(VIP4) in HELD_BACK
        proxies.wait_for_vips_on(b)
        a.vipctl("check", "set", "server", "--every", "100ms")
        eventually(proxies.get_verdicts, {"a": "fails", "b": "passes"})
        eventually(lambda: a.vipctl("node", "show", "a")["kept_connections"], 1)
        client.send(b"q")
        accepted.settimeout(PATIENCE_S)
        accepted.send(accepted.recv(1))
        assert client.recv(1) == b"q"


@pytest.mark.release
def test_the_vips_return_at_once_if_the_next_server_has_stopped_unnoticed(proxies):
    a, b = proxies.cluster
    proxies.serve_once(VIP4)
    with proxies.failing_check(b):
        with proxies.failing_check(a):
            proxies.connect(VIP4)
            proxies.wait_for_vips_on(b)
        proxies.wait_for_vips_on(a)
    assert proxies.get_verdicts() == {"a": "passes", "b": "passes"}


@pytest.mark.release
def test_refusals_start_few_checks_and_pass_at_once_where_a_move_cannot_help(proxies):
    a, b = proxies.cluster
    a.vipctl("leader", "transfer", "a", "--wait")  # The node then has applied each change when its command returns.
    n_runs = proxies.count_runs()
    with proxies.listen(a.netns):
        for vip in VIPS:
            assert proxies.connect(vip) in (SERVED, SERVED_LATE)
            assert {proxies.connect(vip, port) for port in range(9000, 9100)} == {REFUSED_AT_ONCE}
    stays(proxies.count_runs, n_runs, "a port scan starts no check")

    # The check passes, so the port is forgotten.
    assert proxies.connect(VIP4) == REFUSED_LATE
    eventually(proxies.count_runs, n_runs + 1)
    assert proxies.connect(VIP4) == REFUSED_AT_ONCE

    start = time.monotonic()
    for _ in range(200):
        with proxies.listen(a.netns):
            proxies.connect(VIP4)
        with proxies.open_socket(proxies.cluster.client, VIP4, TCP) as impatient:
            impatient.setblocking(False)
            impatient.connect_ex((VIP4, SERVER_PORT))
    assert proxies.count_runs() - (n_runs + 1) <= 1 + time.monotonic() - start

    proxies.serve_once(VIP6)
    a.vipctl("drain", b.name, "--wait")
    eventually(lambda: a.vipctl_raw("node", "list").stdout, lambda text: "drained" in text)
    with proxies.failing_check(a):
        assert proxies.connect(VIP6) == REFUSED_AT_ONCE
    assert proxies.list_early_moves() == []


@pytest.mark.release
def test_a_server_that_crashes_again_and_again_does_not_get_the_vip_back_at_once(proxies):
    a, b = proxies.cluster
    a.vipctl("check", "set", "server", "--every", "1s", "--fall", "100")
    for vip in VIPS:
        a.vipctl("vip", "set", vip, "--prefer", "a=100", "--failback", "auto")
    for _ in range(3):
        proxies.wait_for_vips_on(a)
        proxies.forget_neighbour(VIP4)
        proxies.serve_once(VIP4)
        with proxies.failing_check(a):
            assert proxies.connect(VIP4) in HELD_BACK
            proxies.wait_for_vips_on(b)
            restarted = time.monotonic()
    proxies.wait_for_vips_on(a)
    assert time.monotonic() - restarted >= 10
