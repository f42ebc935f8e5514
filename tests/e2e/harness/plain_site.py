"""A cluster with one VIP that has no check, simple servers behind it, and clients."""

import contextlib
import socket
import threading

import kernel
from cluster import CALM, Cluster, wait_until
from waits import after, eventually, stays

VIP4, VIP6 = "10.77.1.1", "fd77::1:1"
PREFIXES = {VIP4: f"{VIP4}/16", VIP6: f"{VIP6}/64"}
TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM
PORT, OTHER_PORT = 8080, 8443
IP_FREEBIND = 15
N_CLIENTS = 5  # These are more than the fence needs to count a port as served, or as refusing.
CLIENT_TIMEOUT_S = 0.3
SURVEYS_S = 1  # The daemon judges the ports several times in this time.


def open_socket(netns, address, kind):
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    return kernel.inside(netns, lambda: socket.socket(family, kind))


class Server:
    """Answers every client with the name of its node, until it is stopped."""

    def __init__(self, node, address, kind, port):
        self.socket = open_socket(node.netns, address, kind)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.setsockopt(socket.SOL_IP, IP_FREEBIND, 1)
        self.socket.bind((address, port))
        self.socket.settimeout(0.02)
        if kind == TCP:
            self.socket.listen()
        self.name = node.name.encode()
        self.is_stopped = threading.Event()
        self.thread = threading.Thread(target=self.run, args=[self.answer_connection if kind == TCP else self.answer_datagram])
        self.thread.start()

    def answer_connection(self):
        with self.socket.accept()[0] as connection:
            connection.send(self.name)

    def answer_datagram(self):
        self.socket.sendto(self.name, self.socket.recvfrom(1)[1])

    def run(self, answer):
        while not self.is_stopped.is_set():
            with contextlib.suppress(OSError):
                answer()

    def close(self):
        self.is_stopped.set()
        self.thread.join()
        self.socket.close()


class Site:
    """A cluster with one VIP on node a, which has no check."""

    def __init__(self, cluster, resources, vip, kind):
        self.cluster, self.resources, self.vip, self.kind = cluster, resources, vip, kind

    def start_server(self, node, port=PORT, address=None):
        return self.resources.enter_context(contextlib.closing(Server(node, address or self.vip, self.kind, port)))

    def ask(self, port=PORT, source=None):
        """Returns the name of the node that has answered a new client, or None."""
        with open_socket(self.cluster.client, self.vip, self.kind) as client, contextlib.suppress(OSError):
            client.settimeout(CLIENT_TIMEOUT_S)
            if source:
                client.bind((source, 0))
            client.connect((self.vip, port))
            if self.kind == UDP:
                client.send(b"?")
            return client.recv(16).decode()
        return None

    def serve_clients(self, port=PORT):
        for _ in range(N_CLIENTS):
            wait_until(lambda: self.ask(port) == "a", "a answers")

    def get_problems(self):
        status = self.cluster.any().vipctl_raw("status").stdout
        return " ".join(status.split()) if "clients are refused" in " ".join(status.split()) else ""

    def ask_and_get_problems(self):
        self.ask()
        return self.get_problems()

    def assert_harmless(self, send_traffic):
        def is_undisturbed():
            send_traffic()
            return self.cluster["a"].has(self.vip) and not self.get_problems()

        for _ in range(N_CLIENTS):
            send_traffic()
        stays(is_undisturbed, what="the VIP is served by a", until=after(SURVEYS_S))
        assert not [event for event in self.cluster.any().rows("history") if event.get("cause") == "clients-refused"]


@contextlib.contextmanager
def open_site(vip=VIP4, kind=TCP, stateless="yes"):
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as resources:
        cluster.start().wait_formed()
        for node in cluster:
            kernel.sysctl(node.netns, ipv4__icmp_ratelimit=0, ipv6__icmp__ratelimit=0)
        cluster.add_vip(PREFIXES[vip], "--stateless", stateless, "--prefer", "a=100")
        eventually(lambda: cluster["a"].has(vip), True)
        yield Site(cluster, resources, vip, kind)
