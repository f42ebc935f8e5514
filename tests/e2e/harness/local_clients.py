"""A cluster with a service whose clients run on the nodes."""

import time

from cluster import CALM, Cluster, ip, ip_batch, wait_until
from traffic import CLIENT, SERVER, read_next_client_round, start_script

VIPS = {4: "10.77.1.1", 6: "fd77::1:1"}
BACKENDS = {4: ["10.77.0.201", "10.77.0.202"], 6: ["fd77::201", "fd77::202"]}
HOSTS = {4: ["10.77.0.203", "10.77.0.204"], 6: ["fd77::203", "fd77::204"]}  # backends for mode direct, which have the VIP on lo
CONNECTIONS = 6
PORTS = {"nat": 80, "direct": 81, "nodes": 82, "udp": 53}

# This server echoes each datagram.
UDP_SERVER = """
import socket, sys
with socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM) as one:
    one.bind((sys.argv[1], int(sys.argv[2])))
    while True:
        one.sendto(*one.recvfrom(100))
"""

# This client works like CLIENT, but with UDP sockets.
UDP_CLIENT = """
import socket, sys, time
family = socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET
all = [socket.socket(family, socket.SOCK_DGRAM) for _ in range(int(sys.argv[3]))]
for one in all:
    one.connect((sys.argv[1], int(sys.argv[2])))
    one.settimeout(0.5)
for number in range(10**6):
    begun, good = time.monotonic(), 0
    for one in all:
        try:
            one.send(b"%d" % number)
            while one.recv(100) != b"%d" % number: pass
            good += 1
        except OSError: pass
    print(begun, good, 0, flush=True)
    time.sleep(0.05)
"""


class Scene:
    """Three nodes, a VIP with one service for each forwarding mode, and a container on node b. Either all
    hosts have a route to the container, or b masquerades it."""

    def __init__(self, stack, family, translated=False):
        self.cluster, self.stack, self.family = stack.enter_context(Cluster(3, profile=CALM)), stack, family
        self.translated = translated
        self.a, self.b = self.cluster.start()["a"], self.cluster["b"]
        self.cluster.wait_formed()
        self.a.vipctl("vip", "add", f"{VIPS[family]}/{16 if family == 4 else 64}", "--name", "web", "--nodes", "a,b", "--wait")
        self.a.vipctl("vip", "move", "web", "--to", "a", "--wait")
        self.box = self.create_namespace("box")
        self.create_container()
        self.clients = {}

    def create_namespace(self, name):
        name = f"{self.cluster.prefix}-{name}"
        self.cluster.netns.append(name)
        ip("netns", "add", name)
        ip("-n", name, "link", "set", "lo", "up")
        return name

    def create_container(self):
        ip("-n", self.b.netns, "link", "add", "docker0", "type", "veth", "peer", "name", "eth0", "netns", self.box)
        for netns, dev, number in ((self.b.netns, "docker0", 1), (self.box, "eth0", 2)):
            addresses = [f"addr add {address} dev {dev}" for address in (f"172.17.0.{number}/16", f"fd17::{number}/64 nodad")]
            ip_batch([f"link set {dev} up", *addresses], netns)
        ip_batch(["route add default via 172.17.0.1", "route add ::/0 via fd17::1"], self.box)
        self.b.exec("sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")
        for netns in (self.cluster["a"].netns, self.cluster["c"].netns, self.cluster.client):
            self.add_route_to_container(netns)
        if self.translated:
            # The container's connections are masqueraded to source ports that no process on node b can
            # choose later (docs/design/services.md, limits). The source ports of b's own processes are
            # translated too, as netfilter does when a port is already in use.
            self.b.exec("nft", "add table inet nat; add chain inet nat out { type nat hook postrouting priority 100; }; "
                        "add rule inet nat out iifname docker0 oifname eth0 meta l4proto { tcp, udp } masquerade to :1024-8000; "
                        "add rule inet nat out oifname lo udp dport 53 snat to :8001-16000;")  # fmt: skip

    def format_prefix_length(self):
        return "16" if self.family == 4 else "64 nodad"

    def add_route_to_container(self, netns):
        if self.translated:
            return
        ip("-n", netns, "route", "add", *(["172.17.0.0/16", "via", self.b.ip4] if self.family == 4 else ["fd17::/64", "via", self.b.ip6]))

    def add_service(self, mode):
        vip, port = VIPS[self.family], PORTS[mode]
        if mode in ("nat", "udp"):
            backends = [(self.cluster.client, address, 8080) for address in BACKENDS[self.family]]
            for address in BACKENDS[self.family] if mode == "nat" else []:
                ip_batch([f"addr add {address}/{self.format_prefix_length()} dev eth0"], self.cluster.client)
        elif mode == "nodes":
            backends = [(node.netns, node.ip4 if self.family == 4 else node.ip6, 8080) for node in self.cluster]
        else:
            backends = [(self.create_direct_backend(address), address, port) for address in HOSTS[self.family]]
        for netns, address, at in backends:
            own = address if mode != "direct" else "0.0.0.0" if self.family == 4 else "::"
            self.stack.enter_context(start_script(netns, UDP_SERVER if mode == "udp" else SERVER, own, at))
        for netns, address, at in backends:  # A backend that fails its first check would take seconds to come up.
            query = ["ss", "-Hln", "-u" if mode == "udp" else "-t", "src", f"*:{at}" if mode == "direct" else f"[{address}]:{at}"]
            wait_until(lambda: ip("netns", "exec", netns, *query).stdout, f"{address} listens")
        pool = ",".join(f"{address}:{at}" if self.family == 4 else f"[{address}]:{at}" for _, address, at in backends)
        self.a.vipctl("service", "add", mode, "--allow", "all", "--vip", "web", "--port", f"{port}/udp" if mode == "udp" else str(port),
                      "--to", pool, *(["--mode", "direct"] if mode == "direct" else []), "--wait")  # fmt: skip
        states = lambda: {row["state"] for row in self.a.vipctl("service", "show", mode)["backends"]}  # noqa: E731
        wait_until(lambda: states() == {"up"}, f"{mode}: all are up, and {vip} is served")

    def create_direct_backend(self, address):
        """Creates a backend host for mode direct, with the VIP on lo, and returns its namespace."""
        host = self.create_namespace(address[-3:])
        ip("-n", self.cluster.bridge, "link", "add", f"p-{address[-3:]}", "type", "veth", "peer", "name", "eth0", "netns", host)
        ip("-n", self.cluster.bridge, "link", "set", f"p-{address[-3:]}", "master", "br0", "up")
        ip("netns", "exec", host, "sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
        ip_batch(["link set eth0 up", f"addr add {address}/{self.format_prefix_length()} dev eth0", f"addr add {VIPS[self.family]} dev lo"],
                 host)
        self.add_route_to_container(host)
        return host

    def start_clients(self, mode, begun=""):
        for who, netns in (("process", self.b.netns), ("container", self.box)):
            client = start_script(netns, UDP_CLIENT if mode == "udp" else CLIENT, VIPS[self.family], PORTS[mode], CONNECTIONS)
            self.clients[f"{mode}: {who}{begun}"] = self.stack.enter_context(client)

    def wait_all_connections_work(self, when, but=()):
        since = time.monotonic()
        for name, client in self.clients.items():
            if name.startswith(but):
                continue
            wait_until(lambda client=client: read_next_client_round(client, since)[0] == CONNECTIONS,
                       f"{when}, {name}: all connections work")
