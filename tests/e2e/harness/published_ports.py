"""A cluster whose nodes each have a container, and publish ports with NAT."""

import contextlib
import secrets
import selectors
import socket
import threading

import kernel
from cluster import CALM, Cluster, ip, ip_batch, wait_until

VIP4, VIP6 = VIPS = "10.77.1.1", "fd77::1:1"
CLIENTS = "10.77.0.250", "fd77::c"
GUEST4, GUEST6 = "172.17.0.2", "fd17::2"
SERVER_PORT = 8000  # No rule translates this port.
NFT_DNAT, NFT_REDIRECT, IPTABLES_DNAT, IPTABLES_REDIRECT = TRANSLATED_PORTS = 81, 82, 83, 84
SERVICE_PORT = 85
TCP, UDP = socket.SOCK_STREAM, socket.SOCK_DGRAM

NFT_RULES = f"""
table inet published {{
    chain prerouting {{
        type nat hook prerouting priority dstnat;
        meta l4proto {{ tcp, udp }} th dport {NFT_DNAT} dnat ip to {GUEST4}:{SERVER_PORT}
        meta l4proto {{ tcp, udp }} th dport {NFT_DNAT} dnat ip6 to [{GUEST6}]:{SERVER_PORT}
        meta l4proto {{ tcp, udp }} th dport {NFT_REDIRECT} redirect to :{SERVER_PORT}
    }}
    chain postrouting {{
        type nat hook postrouting priority srcnat;
        ip saddr {GUEST4} masquerade
        ip6 saddr {GUEST6} masquerade
    }}
}}
"""


class Site(Cluster):
    """Three nodes that publish ports of their own server and of a container's. The servers only record what they receive."""

    def __init__(self, fence):
        self.sockets = []
        self.servers = selectors.DefaultSelector()
        self.received = set()  # (host's name, line)
        self.is_closing = False
        self.receiver = threading.Thread(target=self.receive)
        super().__init__(3, profile=CALM)
        for node in self:
            node.extra["fence"] = fence

    def begin(self, *vip_options):
        """Starts the servers and the daemons, and puts the VIPs on a."""
        client_mac = kernel.links(self.client)["eth0"].mac
        for node in self:
            # A pinned client would send its neighbour advertisements for the owner to the wrong node.
            ip("-n", node.netns, "neigh", "replace", CLIENTS[1], "lladdr", client_mac, "dev", "eth0")
            self.add_container(node)
            self.publish_ports(node)
            self.add_server(node.netns, node.name)
            self.add_server(get_container(node), node.name)
        self.add_server(self.client, "client")
        self.receiver.start()
        self.start().wait_formed()
        for vip in (f"{VIP4}/16", f"{VIP6}/64"):
            self.add_vip(vip, "--prefer", "a=100,b=50", *vip_options)
        self.move_vips(self["a"])

    def close(self):
        self.is_closing = True
        if self.receiver.is_alive():
            self.receiver.join()
        for sock in [*self.sockets, self.servers]:
            sock.close()
        super().close()

    def add_container(self, node):
        guest = get_container(node)
        ip("netns", "add", guest)
        self.netns.append(guest)
        for netns in (node.netns, guest):
            kernel.sysctl(netns, ipv6__conf__default__accept_dad=0)
        ip_batch([f"link add guest0 type veth peer name eth0 netns {guest}", "link set guest0 up",
                  "addr add 172.17.0.1/24 dev guest0", "addr add fd17::1/64 dev guest0"], node.netns)  # fmt: skip
        ip_batch(["link set eth0 up", f"addr add {GUEST4}/24 dev eth0", f"addr add {GUEST6}/64 dev eth0",
                  "route add default via 172.17.0.1", "route add ::/0 via fd17::1"], guest)  # fmt: skip
        set_forwarding(node, 1)

    @staticmethod
    def publish_ports(node):
        node.exec("nft", "-f", "-", input=NFT_RULES)
        for program, guest in (("iptables-restore", GUEST4), ("ip6tables-restore", f"[{GUEST6}]")):
            targets = f"{IPTABLES_DNAT} -j DNAT --to {guest}:{SERVER_PORT}", f"{IPTABLES_REDIRECT} -j REDIRECT --to-ports {SERVER_PORT}"
            rules = [f"-A PREROUTING -p {protocol} --dport {target}" for protocol in ("tcp", "udp") for target in targets]
            node.exec(program, input="\n".join(["*nat", *rules, "COMMIT\n"]))

    def open_socket(self, netns, address, kind):
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        sock = kernel.inside(netns, lambda: socket.socket(family, kind))
        self.sockets.append(sock)
        return sock

    def add_server(self, netns, name):
        for kind in (TCP, UDP):
            server = self.open_socket(netns, "::", kind)
            server.bind(("::", SERVER_PORT))
            if kind == TCP:
                server.listen(128)
            self.servers.register(server, selectors.EVENT_READ, name)

    def receive(self):
        while not self.is_closing:
            for key, _ in self.servers.select(0.05):
                if key.fileobj.getsockopt(socket.SOL_SOCKET, socket.SO_ACCEPTCONN):
                    connection, _ = key.fileobj.accept()
                    self.sockets.append(connection)
                    self.servers.register(connection, selectors.EVENT_READ, key.data)
                    continue
                data = b""
                with contextlib.suppress(OSError):
                    data = key.fileobj.recv(4096)
                self.received.update((key.data, line) for line in data.decode().splitlines())
                if not data:
                    self.servers.unregister(key.fileobj)

    def move_vips(self, node):
        for vip in VIPS:
            self.move(vip, node)

    def pin_client(self, mac):
        """Makes the client send the VIPs' packets to this MAC address, whoever announces them."""
        kernel.sysctl(self.client, ipv6__conf__eth0__accept_redirects=0)
        ip_batch([f"neigh replace {vip} lladdr {mac} dev eth0 nud permanent" for vip in VIPS], self.client)

    def open_flows(self, addresses=VIPS, ports=TRANSLATED_PORTS, kinds=(TCP, UDP), netns=None):
        """Returns a socket for each combination, by its description. A TCP socket may still be connecting."""
        flows = {}
        for address, port, kind in ((a, p, k) for a in addresses for p in ports for k in kinds):
            sock = self.open_socket(netns or self.client, address, kind)
            sock.setblocking(False)
            sock.connect_ex((address, port))
            flows[f"{kind.name} from port {sock.getsockname()[1]} to {address} port {port}"] = sock
        return flows

    def wait_delivered(self, flows, name):
        label = secrets.token_hex(4)
        missing = dict(flows)

        def is_delivered():
            for flow in self.list_delivered(missing, label, name):
                del missing[flow]
            send_label(missing, label)
            return not missing

        wait_until(is_delivered, f"{name} receives all of {list(flows)}", every=0.05)

    def list_delivered(self, flows, label, name):
        return [flow for flow in flows if (name, f"{label} {flow}") in self.received]

    def wait_for_earlier_packets(self, node):
        """Sends packets to the node's own addresses. They follow the client's earlier packets through the same rules."""
        self.wait_delivered(self.open_flows((node.ip4, node.ip6)), node.name)

    def assert_translates_nothing(self, node, established=None):
        flows = {**(established or {}), **self.open_flows()}
        label = secrets.token_hex(4)
        for _ in range(2):  # The first round lets the TCP sockets connect.
            send_label(flows, label)
            self.wait_for_earlier_packets(node)
        assert self.list_delivered(flows, label, node.name) == []

    def establish_flows(self, node):
        self.pin_client(node.mac())
        flows = self.open_flows()
        self.wait_delivered(flows, node.name)
        return flows

    def wait_failed_over(self, node):
        """Waits until the node has lost the VIPs' addresses, and its container reaches the new owner."""
        owners = self.wait_held(*VIPS, but=[node.name])
        wait_until(lambda: not any(node.has(vip) for vip in VIPS), "the addresses are gone")
        for vip, owner in zip(VIPS, owners):
            self.wait_delivered(self.open_flows([vip], [SERVER_PORT], [UDP], get_container(node)), owner.name)

    def assert_forwards_to_owners(self):
        for vip, owner in zip(VIPS, self.wait_held(*VIPS, but=["a"])):
            self.wait_delivered(self.open_flows([vip], [SERVER_PORT]), owner.name)


def get_container(node):
    return f"{node.netns}-guest"


def set_forwarding(node, value):
    kernel.sysctl(node.netns, ipv4__ip_forward=value, ipv6__conf__all__forwarding=value)


def send_label(flows, label):
    for flow, sock in flows.items():
        with contextlib.suppress(OSError):  # The socket is not connected, or has been reset.
            sock.send(f"{label} {flow}\n".encode())
