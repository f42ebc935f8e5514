"""Tests the drain of a backend of a sticky service (docs/design/services.md)."""

import contextlib
import socket

import kernel
import pytest
from backend_hosts import BackendHost
from cluster import CALM, PATIENCE_S, Cluster, ip_batch
from waits import eventually, wait_listening

pytestmark = pytest.mark.release

VIP = "10.77.1.1"
BACKENDS = ["10.77.0.201", "10.77.0.202"]
CLIENTS = ["10.77.3.1", "10.77.3.2", "10.77.3.3"]  # Two of three clients must share a backend.
PORT = 80
# This server sends its own address, and keeps the connection until the client closes it.
SERVER = f"""
import contextlib, socketserver

class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError):
            self.request.sendall(self.request.getsockname()[0].encode())
            self.request.recv(1)

socketserver.ThreadingTCPServer(("", {PORT}), Handler).serve_forever()
"""


@contextlib.contextmanager
def connect(cluster, client):
    """Keeps a connection to the VIP open during the block, and yields the address of its backend."""
    with kernel.inside(cluster.client, lambda: socket.create_connection((VIP, PORT), PATIENCE_S, (client, 0))) as connection:
        yield connection.recv(100).decode()
        connection.shutdown(socket.SHUT_WR)
        assert connection.recv(1) == b""


def find_backend(cluster, client):
    with connect(cluster, client) as backend:
        return backend


def find_clients_of_one_backend(cluster):
    """Returns a backend, and two clients that the hash sends to it."""
    choices = {client: find_backend(cluster, client) for client in CLIENTS}
    backend = max(BACKENDS, key=list(choices.values()).count)
    return backend, [client for client in CLIENTS if choices[client] == backend][:2]


def add_sticky_service(cluster, stack):
    """Adds the service shop, whose servers run until the ExitStack `stack` is closed."""
    for number, address in enumerate(BACKENDS):
        host = BackendHost(cluster, stack, f"server{number}", [f"{address}/16"])
        host.start("/usr/bin/python3", "-c", SERVER)
        wait_listening(host.netns, f":{PORT}")
    ip_batch([f"addr add {client}/16 dev eth0" for client in CLIENTS], cluster.client)
    options = ["--to", ",".join(BACKENDS), "--sticky", "client", "--fall", "100"]  # A busy machine must not make a backend fail.
    cluster["a"].vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", str(PORT), *options, "--wait")


def wait_until_backends_are_used(cluster):
    owner = cluster.owner("web")
    owner.vipctl("service", "undrain", "shop", BACKENDS[0], "--wait")
    eventually(lambda: [backend["state"] for backend in owner.vipctl("service", "show", "shop")["backends"]], ["up", "up"])


@contextlib.contextmanager
def drain_under_a_client(cluster):
    """Drains a backend, at which one client has a connection from before the drain, and one that began during the drain.

    Yields the backend, the client, and a function that closes the older connection. Both connections must end in order."""
    wait_until_backends_are_used(cluster)
    drained, (proxy, other_client) = find_clients_of_one_backend(cluster)
    with contextlib.ExitStack() as before_drain:
        assert before_drain.enter_context(connect(cluster, proxy)) == drained
        cluster["a"].vipctl("service", "drain", "shop", drained)
        eventually(lambda: find_backend(cluster, other_client) != drained, what="the drain has begun")
        with connect(cluster, proxy) as backend:
            assert backend == drained
            yield drained, proxy, before_drain.close


def move_to_another_node(cluster):
    cluster.move("web", next(other for other in cluster if other is not cluster.owner("web")))


def test_drain_of_a_sticky_service_ends_although_the_connections_of_a_client_overlap():
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        cluster.start().wait_formed()
        cluster["a"].vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--wait")
        add_sticky_service(cluster, stack)
        with drain_under_a_client(cluster) as (drained, proxy, close_older_connection):
            move_to_another_node(cluster)
            eventually(lambda: find_backend(cluster, proxy), drained, "the older connection keeps its client after the move")
            close_older_connection()
            eventually(lambda: find_backend(cluster, proxy) != drained, what="the client leaves with its older connection")
        cluster["a"].vipctl("service", "drain", "shop", drained, "--wait")
