"""Networks that a seed draws, in which either a service or the kernel's own NAT forwards the same ports of a VIP.

    far -- router ==== front (eth0), and perhaps a second uplink (eth2) ==== nodes, each with two containers
                                                                               |
    backends and their neighbour -- [inner router] -- inside (eth1) -----------+

Every network has both address families. Node a is the owner."""

import contextlib
import dataclasses
import random

import kernel
from cluster import CALM, Cluster, ip_batch, run, wait_until

FAMILIES = (4, 6)
PORTS = PORT, PORT_WITHOUT_DF = 7000, 7001  # The servers send their UDP replies from the second one without the DF bit.
VIP = {4: "10.77.1.1", 6: "fd77::1:1"}
FRONT, INSIDE, UPLINK, DEEP, FAR, PODS = 77, 80, 81, 90, 99, 17
ROUTER, GATEWAY, NEIGHBOUR, BACKEND_HOSTS, SERVER_POD, CLIENT_POD = 254, 100, 150, (201, 202), 2, 3
MTUS = (1500, 1500, 1400, 1450, 9000)


def address(family, network, host):
    return f"10.{network}.0.{host}" if family == 4 else f"fd{network}::{host}"


def prefix(family, network, host=0):
    return f"{address(family, network, host)}/{24 if family == 4 else 64}"


def configure_link(dev, network, host):
    return [f"link set {dev} up", f"addr add {prefix(4, network, host)} dev {dev}", f"addr add {prefix(6, network, host)} dev {dev} nodad"]


def add_routes(destination, network, host):
    """Returns the commands for a route of each family. The destination None is the default route."""
    return [f"route add {prefix(f, destination) if destination else 'default'} via {address(f, network, host)}" for f in FAMILIES]


@dataclasses.dataclass(frozen=True)
class Plan:
    mode: str = "nat"
    backends: str = "hosts"  # hosts, nodes, or ports that the nodes publish for containers
    has_inner_router: bool = False
    requests_by: int = FRONT  # the network over which the router sends packets to the VIP
    replies_by: int = FRONT  # the network of the nodes' route to the far client
    has_default_route: bool = True  # Otherwise the nodes have a route to the far network only.
    far_mtu: int = 1500
    uplink_mtu: int = 1500
    inside_mtu: int = 1500
    deep_mtu: int = 1500

    @classmethod
    def draw(cls, seed):
        choose = random.Random(seed).choice
        return cls(
            choose(["nat", "dnat"]),
            choose(["hosts", "hosts", "hosts", "nodes", "ports"]),
            choose([False, True]),
            choose([FRONT, FRONT, UPLINK]),
            choose([FRONT, UPLINK]),
            choose([True, True, False]),
            *(choose(MTUS) for _ in range(4)),
        )


class Network(Cluster):
    """`clients` maps the name of each client to its namespace. `servers` lists the namespace and the two addresses of each server."""

    def __init__(self, plan):
        self.plan, self.clients, self.servers, self.backends = plan, {}, [], []
        super().__init__(3, profile=CALM)

    def _build(self):
        super()._build()
        self.owner = self["a"]
        self.clients |= {"near": self.client, "owner": self.owner.netns, "other node": self.nodes[-1].netns}
        ip_batch([f"link add br{network} up type bridge mcast_snooping 0" for network in (INSIDE, UPLINK, DEEP, FAR)], self.bridge)
        self._add_outside()
        for number, node in enumerate(self, 1):
            self._set_up_node(number, node)
        if self.plan.backends == "hosts":
            self._add_backend_hosts()

    def _add_host(self, name, is_router=False):
        netns = f"{self.prefix}-{name}"
        self.netns.append(netns)
        ip_batch([f"netns add {netns}"])
        self._set_sysctls(netns, is_router)
        ip_batch(["link set lo up"], netns)
        return netns

    @staticmethod
    def _set_sysctls(netns, is_router):
        kernel.sysctl(netns, ipv4__ip_forward=int(is_router), ipv6__conf__all__forwarding=int(is_router), ipv6__conf__default__accept_dad=0)
        kernel.sysctl(netns, **{f"ipv4__conf__{dev}__rp_filter": 0 for dev in ["all", "default", *kernel.links(netns)]})
        kernel.sysctl(netns, ipv4__icmp_ratelimit=0, ipv6__icmp__ratelimit=0)
        with contextlib.suppress(FileNotFoundError):
            kernel.sysctl(netns, **{f"bridge__bridge-nf-call-{what}": 1 for what in ("iptables", "ip6tables")})

    def _plug(self, netns, dev, network, host):
        plan = self.plan
        mtu = {FRONT: 1500, FAR: plan.far_mtu, UPLINK: plan.uplink_mtu, INSIDE: plan.inside_mtu, DEEP: plan.deep_mtu}[network]
        bridge = "br0" if network == FRONT else f"br{network}"
        peer = f"name {dev} mtu {mtu} netns {netns}"
        ip_batch([f"link add v{network}-{host} up mtu {mtu} master {bridge} type veth peer {peer}"], self.bridge)
        ip_batch(configure_link(dev, network, host), netns)

    def _add_outside(self):
        self.router, far = self._add_host("router", is_router=True), self._add_host("far")
        for network in (FRONT, UPLINK, FAR):
            self._plug(self.router, f"eth{network}", network, ROUTER)
        routes = [f"route add {VIP[f]} via {address(f, UPLINK, 1)}" for f in FAMILIES if self.plan.requests_by == UPLINK]
        ip_batch([f"route add 10.77.0.0/16 dev eth{FRONT}", *routes], self.router)
        self._plug(far, "eth0", FAR, 1)
        ip_batch(add_routes(None, FAR, ROUTER), far)
        self.clients["far"] = far

    def _set_up_node(self, number, node):
        node.extra["interfaces"] = "[eth0, eth1]"
        self._set_sysctls(node.netns, is_router=self.plan.backends != "hosts")
        self._plug(node.netns, "eth1", INSIDE, number)
        self._plug(node.netns, "eth2", UPLINK, number)
        ip_batch(add_routes(None if self.plan.has_default_route else FAR, self.plan.replies_by, ROUTER), node.netns)
        if self.plan.backends == "hosts":
            return
        own = {4: node.ip4, 6: node.ip6}
        self.backends.append(own)
        ip_batch(["link add pods type bridge mcast_snooping 0", *configure_link("pods", PODS, 1)], node.netns)
        rules = [f"postrouting {ip} saddr {prefix(f, PODS)} oifname != pods masquerade" for f, ip in ((4, "ip"), (6, "ip6"))]
        if node is self.owner:
            self.clients["container"] = self._add_container(node, CLIENT_POD)
        if self.plan.backends == "nodes":
            self.servers.append((node.netns, own))
        else:
            self.servers.append((self._add_container(node, SERVER_POD), {f: address(f, PODS, SERVER_POD) for f in FAMILIES}))
            for family in FAMILIES:
                rules += make_dnat_rules(family, own[family], address(family, PODS, SERVER_POD))
        add_nat_table(node.netns, "pods", rules)

    def _add_container(self, node, host):
        pod = self._add_host(f"{node.name}{host}")
        ip_batch([f"link add pod{host} up master pods type veth peer name eth0 netns {pod}"], node.netns)
        ip_batch([*configure_link("eth0", PODS, host), *add_routes(None, PODS, 1)], pod)
        return pod

    def _add_backend_hosts(self):
        self.backend_network, gateway = INSIDE, GATEWAY
        if self.plan.has_inner_router:
            self.backend_network, gateway = DEEP, ROUTER
            inner = self._add_host("inner", is_router=True)
            self._plug(inner, "eth0", INSIDE, ROUTER)
            self._plug(inner, "eth1", DEEP, ROUTER)
            ip_batch(add_routes(None, INSIDE, GATEWAY), inner)
            for node in self:
                ip_batch(add_routes(DEEP, INSIDE, ROUTER), node.netns)
        for host in (*BACKEND_HOSTS, NEIGHBOUR):
            netns = self._add_host(f"host{host}")
            self._plug(netns, "eth0", self.backend_network, host)
            ip_batch(add_routes(None, self.backend_network, gateway), netns)
            if host == NEIGHBOUR:
                self.clients["neighbour"] = netns
            else:
                self.backends.append({family: address(family, self.backend_network, host) for family in FAMILIES})
                self.servers.append((netns, self.backends[-1]))

    def forward_by_kernel(self):
        """Makes the owner a plain Linux router. In mode dnat, it uses SNAT for the clients to which a backend would reply directly."""
        self._set_sysctls(self.owner.netns, is_router=True)
        gateways = configure_link("eth1", INSIDE, GATEWAY)
        ip_batch([f"addr add {VIP[4]}/16 dev eth0", f"addr add {VIP[6]}/64 dev eth0 nodad preferred_lft 0", *gateways], self.owner.netns)
        rules = []
        for family, ip in ((4, "ip"), (6, "ip6")):
            backend = self.backends[-1][family]
            is_dnat = self.plan.mode == "dnat" and self.plan.backends == "hosts"
            clients = f"{ip} saddr {prefix(family, self.backend_network)}" if is_dnat else ""
            rules += make_dnat_rules(family, VIP[family], backend)
            rules.append(f"postrouting {clients} {ip} daddr {backend} ct status dnat snat {ip} to {VIP[family]}")
        add_nat_table(self.owner.netns, "reference", rules)

    def forward_by_service(self):
        self.start().wait_formed()
        vips = {"web4": f"{VIP[4]}/16", "web6": f"{VIP[6]}/64"} | {f"gateway{f}": prefix(f, INSIDE, GATEWAY) for f in FAMILIES}
        for name, vip in vips.items():
            self.owner.vipctl("vip", "add", vip, "--name", name, "--nodes", "a", "--group", "front", "--wait")
        backends = ",".join(backend[family] for backend in self.backends for family in FAMILIES)
        for protocol in ("tcp", "udp"):
            ports = f"{PORT},{PORT_WITHOUT_DF}/{protocol}"
            options = ("--mode", self.plan.mode, "--tcp", "--on-fail", "keep", "--wait")
            self.owner.vipctl("service", "add", protocol, "--allow", "all", "--vip", "web4,web6", "--port", ports,
                              "--to", backends, *options)
        wait_until(self._are_backends_up, "all backends pass", every=0.2)

    def _are_backends_up(self):
        return {backend["state"] for row in self.owner.rows("service", "list") for backend in row["backends"]} == {"up"}


def make_dnat_rules(family, original, new):
    ip = "ip" if family == 4 else "ip6"
    match = f"{ip} daddr {original} meta l4proto {{ tcp, udp }} th dport {PORT}-{PORT_WITHOUT_DF}"
    return [f"{chain} {match} dnat {ip} to {new}" for chain in ("prerouting", "output")]


def add_nat_table(netns, name, rules):
    """Each rule begins with the name of its hook."""
    hooks = {"prerouting": -100, "output": -100, "postrouting": 100}
    lines = [f"add table inet {name}"]
    lines += [f"add chain inet {name} {hook} {{ type nat hook {hook} priority {priority}; }}" for hook, priority in hooks.items()]
    lines += [f"add rule inet {name} {rule}" for rule in rules]
    kernel.inside(netns, lambda: run("nft", "-f", "-", input="\n".join(lines) + "\n"))
