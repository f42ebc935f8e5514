"""Tests a VIP that every node announces by BGP. The router spreads clients over all nodes (ECMP), and may
switch a connection to another node at any time."""

import contextlib
import errno
import re
import signal
import socket

import pytest
import witness
from backend_host import Host
from bgp_fabric import AS, ROUTER, Fabric
from cluster import CALM, HARNESS, TIMED_OUT, TOP, UNSAFE, kernel, run, wait_until
from restarts import lengthen_leases
from waits import eventually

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


class MultipathFabric(Fabric):
    """A fabric whose router uses all paths to a VIP, and chooses among them by addresses and ports."""

    router = re.sub(r"protocol bgp third.*\n", "", ROUTER.replace("protocol kernel {", "protocol kernel { merge paths yes;"))

    def __init__(self, n=3, **kwargs):
        super().__init__(n, **kwargs)
        run("ip", "netns", "exec", self.client, "sysctl", "-qw", "net.ipv4.fib_multipath_hash_policy=1")
        self.hosts = [Host(self, number, VIP) for number in (201, 202)]
        self.hosts.append(Host(self, 203, "10.9.0.51"))  # A backend in mode nat must not have the VIP.
        self.servers = [host.start_server("/usr/bin/python3", "-c", ECHO) for host in self.hosts]
        for host in self.hosts:
            host.run("ip", "route", "add", "default", "via", "10.77.0.250")

    def start_with_vip(self, *vip_options):
        """Starts the nodes that do not run yet and all BGP sessions, and adds the VIP `web`."""
        self.start().wait_formed()
        a = self.any()
        a.vipctl("settings", "set", f"bgp.as={AS}")
        self.start_birds()
        wait_until(lambda: {row["state"] for row in a.vipctl("bgp")["rows"]} == {"up"}, "all sessions")
        a.vipctl("vip", "add", VIP, "--name", "web", "--bgp", "--every-node", *vip_options, "--wait")

    def add_echo_service(self):
        backends = "10.77.0.201,10.77.0.202"
        self.any().vipctl("service", "add", "echo", "--allow", "all", "--vip", "web", "--port", "7", "--to", backends, "--mode", "direct",
                          "--wait")

    def list_next_hops(self):
        """Returns the names of the nodes that are the router's next hops for the VIP."""
        shown = run("ip", "netns", "exec", self.client, "ip", "route", "show", VIP).stdout
        return {node.name for node in self if re.search(rf"via {re.escape(node.ip4)}\b", shown)}

    def list_backend_connections(self):
        """Returns the connections of clients, and leaves out those of health checks."""
        command = ("ss", "-Htn", "state", "established", "sport :7 and not dst 10.77.0.0/24")
        return [line for host in self.hosts for line in host.run(*command).stdout.splitlines()]

    def close(self):
        for server in [server for host in getattr(self, "hosts", []) for server in host.servers] + getattr(self, "servers", []):
            server.kill()
            server.wait()
        super().close()


class Clients:
    """A set of long-lived connections from beyond the router to the VIP."""

    def __init__(self, cluster):
        self.sockets = kernel.inside(cluster.far, lambda: [self._connect_to_vip() for _ in range(CLIENTS)])

    @staticmethod
    def _connect_to_vip():
        return socket.create_connection((VIP, 7), timeout=20)

    def assert_all_echo(self):
        """Sends a message on every connection, and asserts that each is echoed."""
        for number, one in enumerate(self.sockets):
            one.sendall(b"%04d" % number)
        for number, one in enumerate(self.sockets):
            assert one.recv(64) == b"%04d" % number

    def assert_all_are_reset(self):
        for one in self.sockets:
            with pytest.raises(ConnectionResetError):
                one.recv(64)

    def close(self):
        for one in self.sockets:
            one.close()


@pytest.fixture(scope="module")
def fabric():
    with MultipathFabric(3, profile=CALM) as made:
        made.start_with_vip()
        made.add_echo_service()
        wait_until(lambda: made.list_next_hops() == {"a", "b", "c"}, "the router has three ways")
        yield made


@pytest.fixture
def clients(fabric):
    wait_until(lambda: fabric.list_next_hops() == {"a", "b", "c"}, "the router has three ways")
    made = Clients(fabric)
    made.assert_all_echo()
    yield made
    made.close()


def pick_owner_and_other_node(fabric):
    owner = fabric.vip("web")["owner"]
    return owner, next(node.name for node in fabric if node.name != owner)


def wait_for_stalled_daemons(fabric):
    """A stalled daemon neither sends nor stores flows. Each one has sent its own after the first round of requests, and has stored
    those of the others after the second. Without a stall, this takes much less than the interval of the flow synchronisation."""
    for node in 2 * fabric.nodes:
        wait_until(lambda: node.rows("node", "list"), f"{node.name} replies")


def test_no_connection_breaks_when_a_node_is_drained(fabric, clients):
    for name in pick_owner_and_other_node(fabric):
        fabric.any(but=[name]).vipctl("drain", name, "--wait")
        wait_until(lambda gone=name: fabric.list_next_hops() == {"a", "b", "c"} - {gone}, "the router has two ways")
        clients.assert_all_echo()
        fabric.any().vipctl("undrain", name, "--wait")
        wait_until(lambda: fabric.list_next_hops() == {"a", "b", "c"}, "the router has three ways again")
        clients.assert_all_echo()


@pytest.mark.parametrize("which", [0, 1], ids=["its owner", "another node"])
def test_no_connection_breaks_when_a_daemon_hangs(fabric, clients, which):
    """The hung node's BIRD keeps announcing its route. The other nodes' routes are preferred as soon as the cluster has fenced that
    node."""
    name = pick_owner_and_other_node(fabric)[which]
    fabric[name].stop()
    try:
        wait_until(lambda: fabric.list_next_hops() == {"a", "b", "c"} - {name}, "the router has two ways")
        clients.assert_all_echo()
    finally:
        fabric[name].cont()
    fabric.wait_formed()
    wait_until(lambda: fabric.list_next_hops() == {"a", "b", "c"}, "the router has three ways again")
    clients.assert_all_echo()


@pytest.mark.parametrize("_round", range(5))
def test_connections_keep_their_backend_when_the_pool_changes(fabric, clients, _round):
    """After the set of backends changes, the hash no longer leads to the backends of open connections.
    Each node must therefore know the flows of the others, even the newest. The test is repeated
    because a single run can pass by chance, if a node's timer for flow synchronisation happens to fire
    in time."""
    a = fabric.any()
    other = pick_owner_and_other_node(fabric)[1]
    a.vipctl("service", "drain", "echo", "10.77.0.201")
    try:
        a.vipctl("drain", other, "--wait")
        wait_until(lambda: fabric.list_next_hops() == {"a", "b", "c"} - {other}, "the router has two ways")
        wait_for_stalled_daemons(fabric)
        clients.assert_all_echo()
    finally:
        a.vipctl("undrain", other, "--wait")
        a.vipctl("service", "undrain", "echo", "10.77.0.201", "--wait")


def test_owner_answers_traffic_that_matches_no_service(fabric):
    """Whichever node the router chooses, a connection to a port without a service is refused instead of timing out."""

    def connect_to_closed_port():
        with socket.socket() as one:
            one.settimeout(3)
            return one.connect_ex((VIP, 9))

    wait_until(lambda: fabric.list_next_hops() == {"a", "b", "c"}, "the router has three ways")
    assert {kernel.inside(fabric.far, connect_to_closed_port) for _ in range(30)} == {errno.ECONNREFUSED}
    assert fabric.answers_ping(VIP)


def test_status_lists_the_nodes_that_announce_the_vip(fabric):
    a = fabric.any()
    owner = fabric.vip("web")["owner"]
    wait_until(lambda: {row["vips"] for row in a.vipctl("bgp")["rows"] if ":" not in row["neighbor"]} == {1}, "BIRD's counts arrive")
    for command in (("status",), ("explain", "vip", "web")):
        said = " ".join(a.vipctl_raw(*command).stdout.split())
        assert re.search(r"announce.*\ba, b and c\b", said), said
    assert f"only {owner} handles other traffic" in said


def assert_clients_are_served_through(fabric, names):
    eventually(fabric.list_next_hops, names)
    with contextlib.closing(Clients(fabric)) as clients:
        clients.assert_all_echo()
    eventually(fabric.list_next_hops, names)


def test_node_announces_the_vip_only_after_it_has_loaded_its_programs():
    library = witness.compiled(TOP / "build" / "e2e", HARNESS / "held_maps.c", ["-shared", "-fPIC"])
    with MultipathFabric(3, profile=CALM) as fabric:
        hold = fabric["b"].folder / "hold"
        fabric["b"].start(before=("env", f"LD_PRELOAD={library}", f"HELD_MAPS={hold}"))
        fabric.start_with_vip("--prefer", "a=100")
        hold.touch()
        try:
            fabric["a"].vipctl("service", "add", "echo", "--allow", "all", "--vip", "web", "--port", "7", "--to", "10.77.0.201",
                               "--mode", "direct")
            wait_until(lambda: hold.stat().st_size > 0, "b is loading its programs")
            # The owner announces the VIP all along, and refuses connections until it has set up the service.
            eventually(lambda: fabric["a"].vipctl("service", "show", "echo")["backends"][0]["state"], "up")
            assert_clients_are_served_through(fabric, {"a", "c"})
        finally:
            hold.unlink()
        assert_clients_are_served_through(fabric, {"a", "b", "c"})


def test_node_that_cannot_run_services_does_not_announce_the_vip():
    with MultipathFabric(3, profile=CALM) as fabric:
        fabric["b"].extra["fence"] = "nftables"
        fabric.start_with_vip("--prefer", "a=100")
        fabric.add_echo_service()
        assert_clients_are_served_through(fabric, {"a", "c"})
        wait_until(lambda: "announced by a and c" in " ".join(fabric["a"].vipctl_raw("status").stdout.split()), "the status leaves b out")

        [effect] = fabric["a"].vipctl("vip", "set", "web", "--nodes", "b", "--dry-run")["services"]
        assert "b cannot run services" in effect["text"], effect
        failure = fabric["a"].vipctl("vip", "set", "web", "--nodes", "b", "--wait", code=TIMED_OUT)
        assert "cannot forward service echo" in failure["error"]
        said = " ".join(fabric["a"].vipctl_raw("explain", "vip", "web").stdout.split())
        assert "b cannot run services" in said and "All of them forward" not in said, said


def test_every_node_option_requires_bgp(fabric):
    for command in (("add", "10.77.3.9", "--every-node"), ("set", "web", "--bgp", "no")):
        done = fabric.any().vipctl_raw("vip", *command)
        assert done.returncode == UNSAFE and "--every-node" in done.stderr, done


@pytest.mark.parametrize("_round", range(3))
def test_disabling_the_vip_resets_connections_on_all_nodes(fabric, clients, _round):
    """The owner resets the connections, including those that another node began to forward only milliseconds ago."""
    a = fabric.any()
    a.vipctl("vip", "disable", "web", "--wait")
    try:
        clients.assert_all_are_reset()
    finally:
        a.vipctl("vip", "enable", "web", "--wait")


@contextlib.contextmanager
def expect_resets_after_stall(fabric):
    """Connects clients while a daemon is paused, so its kernel begins flows that no other node knows. Yields that node and the VIP's owner.
    When the daemon runs again, both ends of all connections must be reset."""
    lengthen_leases(fabric)
    owner = fabric[fabric.vip("web")["owner"]]
    stalled = next(node for node in fabric if node not in (owner, fabric.leader()))
    wait_until(lambda: fabric.list_next_hops() == {"a", "b", "c"}, "the router has three ways")
    stalled.stop()
    with contextlib.ExitStack() as stack:
        try:
            clients = stack.enter_context(contextlib.closing(Clients(fabric)))
            clients.assert_all_echo()
            yield stalled, owner
        finally:
            stalled.cont()
        clients.assert_all_are_reset()
        eventually(fabric.list_backend_connections, [])


def test_stalled_node_resets_its_connections_after_the_others_have_withdrawn_a_disabled_vip(fabric):
    with expect_resets_after_stall(fabric) as (stalled, owner):
        owner.vipctl("vip", "disable", "web", "--wait")
        eventually(fabric.list_next_hops, {stalled.name})
    eventually(fabric.list_next_hops, set())


@pytest.mark.release
def test_connections_of_a_stalled_node_are_reset_when_their_service_is_deleted(fabric):
    with expect_resets_after_stall(fabric) as (_, owner):
        owner.vipctl("service", "del", "echo", "--wait")


@pytest.mark.in_ci("vip disable web-direct-10.77.0.201")
@pytest.mark.parametrize("mode, backend", [("direct", "10.77.0.201"), ("nat", "10.77.0.203")])
@pytest.mark.parametrize("command", ["vip disable web", "service del echo"])
def test_connections_are_reset_although_the_router_keeps_its_routes(fabric, request, command, mode, backend):
    """A client's reply to the probe that precedes its reset may then reach any node."""
    fabric.any().vipctl("service", "set", "echo", "--mode", mode, "--to", backend, "--wait")
    clients = request.getfixturevalue("clients")
    router = fabric.birds[fabric.client]
    router.send_signal(signal.SIGSTOP)
    try:
        fabric.any().vipctl(*command.split(), "--wait")
        clients.assert_all_are_reset()
        eventually(fabric.list_backend_connections, [])
    finally:
        router.send_signal(signal.SIGCONT)
