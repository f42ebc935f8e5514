"""A VIP that every node announces: the router spreads clients over all nodes, and may send a connection by another one at any time."""

import errno
import re
import socket

import pytest
from cluster import CALM, UNSAFE, kernel, run, wait_until
from test_bgp import AS, ROUTER, Fabric
from test_services import Host

VIP = "10.9.0.50"
ECHO = """
import socketserver
class Echo(socketserver.BaseRequestHandler):
    def handle(self):
        while said := self.request.recv(64):
            self.request.sendall(said)
class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address, daemon_threads, request_queue_size = True, True, 256
Server(("", 7), Echo).serve_forever()
"""
CLIENTS = 60


class Spread(Fabric):
    """The router uses all ways to a VIP, and chooses by addresses and ports."""

    router = re.sub(r"protocol bgp third.*\n", "", ROUTER.replace("protocol kernel {", "protocol kernel { merge paths yes;"))

    def __init__(self, n=3, **kwargs):
        super().__init__(n, **kwargs)
        run("ip", "netns", "exec", self.client, "sysctl", "-qw", "net.ipv4.fib_multipath_hash_policy=1")
        self.hosts = [Host(self, number, VIP) for number in (201, 202)]
        self.servers = [host.serve("/usr/bin/python3", "-c", ECHO) for host in self.hosts]
        for host in self.hosts:
            host.run("ip", "route", "add", "default", "via", "10.77.0.250")

    def ways(self):
        """The nodes to which the router sends the VIP's clients."""
        shown = run("ip", "netns", "exec", self.client, "ip", "route", "show", VIP).stdout
        return {node.name for node in self if re.search(rf"via {re.escape(node.ip4)}\b", shown)}

    def close(self):
        for server in [server for host in getattr(self, "hosts", []) for server in host.servers] + getattr(self, "servers", []):
            server.kill()
            server.wait()
        super().close()


class Clients:
    """Connections from behind the router, each of which is used all the time."""

    def __init__(self, cluster):
        self.sockets = kernel.inside(cluster.far, lambda: [self._connect() for _ in range(CLIENTS)])

    @staticmethod
    def _connect():
        return socket.create_connection((VIP, 7), timeout=20)

    def speak(self):
        """Each is answered."""
        for number, one in enumerate(self.sockets):
            one.sendall(b"%04d" % number)
        for number, one in enumerate(self.sockets):
            assert one.recv(64) == b"%04d" % number

    def close(self):
        for one in self.sockets:
            one.close()


@pytest.fixture(scope="module")
def fabric():
    with Spread(3, profile=CALM) as made:
        made.start().wait_formed()
        a = made.any()
        a.vipctl("settings", "set", f"bgp.as={AS}")
        made.start_birds()
        wait_until(lambda: {row["state"] for row in a.vipctl("bgp")["rows"]} == {"up"}, 60, "all sessions")
        a.vipctl("vip", "add", VIP, "--name", "web", "--bgp", "--every-node", "--wait")
        a.vipctl("service", "add", "echo", "--vip", "web", "--port", "7", "--to", "10.77.0.201,10.77.0.202", "--mode", "direct", "--wait")
        wait_until(lambda: made.ways() == {"a", "b", "c"}, 30, "the router has three ways")
        yield made


@pytest.fixture
def clients(fabric):
    wait_until(lambda: fabric.ways() == {"a", "b", "c"}, 60, "the router has three ways")
    made = Clients(fabric)
    made.speak()
    yield made
    made.close()


def owner_and_another(fabric):
    owner = fabric.vip("web")["owner"]
    return owner, next(node.name for node in fabric if node.name != owner)


def test_no_connection_breaks_when_a_node_is_drained(fabric, clients):
    for name in owner_and_another(fabric):
        fabric.any(but=[name]).vipctl("drain", name, "--wait")
        wait_until(lambda gone=name: fabric.ways() == {"a", "b", "c"} - {gone}, 30, "the router has two ways")
        clients.speak()
        fabric.any().vipctl("undrain", name, "--wait")
        wait_until(lambda: fabric.ways() == {"a", "b", "c"}, 30, "the router has three ways again")
        clients.speak()


@pytest.mark.parametrize("which", [0, 1], ids=["its owner", "another node"])
def test_none_breaks_when_a_daemon_hangs(fabric, clients, which):
    """BIRD goes on announcing its route. The others' is preferred as soon as it is fenced."""
    name = owner_and_another(fabric)[which]
    fabric[name].stop()
    try:
        wait_until(lambda: fabric.ways() == {"a", "b", "c"} - {name}, 30, "the router has two ways")
        clients.speak()
    finally:
        fabric[name].cont()
    fabric.wait_formed()
    wait_until(lambda: fabric.ways() == {"a", "b", "c"}, 30, "the router has three ways again")
    clients.speak()


@pytest.mark.parametrize("_round", range(5))
def test_connections_keep_their_backend_when_the_pool_changes(fabric, clients, _round):
    """Each node knows of the others' connections, which none could calculate any more: also of those of the last milliseconds. In rounds,
    because a node's timer for telling them may happen to run out in time."""
    a = fabric.any()
    other = owner_and_another(fabric)[1]
    a.vipctl("service", "drain", "echo", "10.77.0.201")
    try:
        a.vipctl("drain", other, "--wait")
        wait_until(lambda: fabric.ways() == {"a", "b", "c"} - {other}, 30, "the router has two ways")
        clients.speak()
    finally:
        a.vipctl("undrain", other, "--wait")
        a.vipctl("service", "undrain", "echo", "10.77.0.201", "--wait")


def test_what_is_for_no_service_is_answered_by_the_owner(fabric):
    """Whichever node the router chooses: the client is refused, and does not wait."""

    def attempt():
        with socket.socket() as one:
            one.settimeout(3)
            return one.connect_ex((VIP, 9))

    assert {kernel.inside(fabric.far, attempt) for _ in range(30)} == {errno.ECONNREFUSED}
    assert fabric.answered(VIP)


def test_it_is_told_who_announces_it(fabric):
    a = fabric.any()
    owner = fabric.vip("web")["owner"]
    assert {row["vips"] for row in a.vipctl("bgp")["rows"] if ":" not in row["neighbor"]} == {1}
    for command in (("status",), ("explain", "vip", "web")):
        said = " ".join(a.vipctl_raw(*command).stdout.split())
        assert re.search(r"announce.*\ba, b and c\b", said), said
    assert f"the rest is for {owner} alone" in said


def test_it_goes_with_bgp_alone(fabric):
    for command in (("add", "10.77.3.9", "--every-node"), ("set", "web", "--bgp", "no")):
        done = fabric.any().vipctl_raw("vip", *command)
        assert done.returncode == UNSAFE and "--every-node" in done.stderr, done


@pytest.mark.parametrize("_round", range(3))
def test_clients_of_a_vip_that_is_disabled_are_told(fabric, clients, _round):
    """By the owner, also those that another node has forwarded for some milliseconds only."""
    a = fabric.any()
    a.vipctl("vip", "disable", "web", "--wait")
    try:
        for one in clients.sockets:
            with pytest.raises(ConnectionResetError):
                one.recv(64)
    finally:
        a.vipctl("vip", "enable", "web", "--wait")
