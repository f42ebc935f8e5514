"""Builds the site of a plan (site_plans.py) twice on the same hosts: once for stateless VIPs, and once for exclusive ones.

Each of these two lanes has its own interfaces, networks and ports, so that no route of one serves the other. Both have both families."""

import contextlib
import dataclasses
import json
import socket
import subprocess

import kernel
import witness
from cluster import Cluster, ip_batch, run, wait_until
from drawn_networks import FAMILIES, address, configure_link, prefix
from site_plans import PORT_FORWARDS, SERVICES

MANAGEMENT, PODS = 77, 17
VIP, ROUTER, NEAR, FAR_HOST, LAN_HOST, CONTAINER, FIRST_GUEST = 100, 254, 150, 1, 200, 2, 160
LOCAL_PORTS, REMOTE_PORTS = "7000-7999", "9000-9999"
CHECK_PORT, CONNTRACKD_PORT = 6000, 3780
TRANSPARENT_TABLE = 100
NFT_FAMILY = {4: "ip", 6: "ip6"}
DEFAULT_ROUTE = {4: "0.0.0.0/0", 6: "::/0"}

UNKNOWN_SEGMENT = "ct state new tcp flags & (syn | ack) != syn"
FIREWALLS = {
    "none": [],
    "drop-invalid": ["ct state invalid drop"],
    "drop-unknown": ["ct state invalid drop", f"{UNKNOWN_SEGMENT} drop"],
    "reject-unknown": ["ct state invalid drop", f"{UNKNOWN_SEGMENT} reject with tcp reset"],
}
CHAINS = {
    "early": "type filter hook prerouting priority -150",
    "dstnat": "type nat hook prerouting priority -100",
    "own_dstnat": "type nat hook output priority -100",
    "input": "type filter hook input priority 0",
    "forward": "type filter hook forward priority 0",
    "srcnat": "type nat hook postrouting priority 100",
}
CONNTRACKD_CONFIG = """
Sync {{
    Mode NOTRACK {{
        DisableInternalCache on
        DisableExternalCache on
    }}
    UDP {{
        Interface eth0
        IPv4_address {node.ip4}
        IPv4_Destination_Address {other.ip4}
        Port {port}
        RcvSocketBuffer 8388608
    }}
}}
General {{
    Systemd off
    LockFile {node.folder}/conntrackd.lock
    UNIX {{
        Path {node.folder}/conntrackd.sock
    }}
    # The default buffer overflows while conntrackd waits for a processor, and a lost event is never copied.
    # conntrackd ignores a size above the maximum.
    NetlinkBufferSize 8388608
    NetlinkBufferSizeMaxGrowth 8388608
    Filter From Userspace {{
        Protocol Accept {{
            TCP
        }}
        Address Ignore {{
            IPv4_address 127.0.0.1
            IPv4_address 10.77.0.0/16
        }}
    }}
}}
"""


@dataclasses.dataclass(frozen=True)
class Lane:
    """The numbers of a lane's networks and ports. A network's number also names the interfaces in it."""

    kind: str
    front: int
    transfer: int
    far: int
    lan: int
    first_port: int

    def get_port(self, service):
        """Returns the service's port on the VIP."""
        return self.first_port + SERVICES.index(service)

    def get_inner_port(self, service):
        """Returns the port to which a node translates the service's port for itself or for its container."""
        return self.get_port(service) + 50

    def get_remote_port(self, service):
        """Returns the port of the service's server on the LAN host or the far host."""
        return self.get_port(service) + 2000


LANES = STATELESS, EXCLUSIVE = Lane("stateless", 20, 30, 40, 50, 7000), Lane("exclusive", 21, 31, 41, 51, 7100)


def add_addresses(dev, network, host):
    return configure_link(dev, network, host)[1:]


def add_routes(destinations, network, host):
    return [f"route add {prefix(f, to)} via {address(f, network, host)}" for to in destinations for f in FAMILIES]


def load_rules(netns, rules):
    """Each rule begins with the name of its chain. A host without rules does not track connections."""
    if not rules:
        return
    used = {rule.split()[0] for rule in rules}
    lines = ["add table inet site", *(f"add chain inet site {chain} {{ {CHAINS[chain]}; }}" for chain in CHAINS if chain in used)]
    lines += [f"add rule inet site {rule}" for rule in rules]
    kernel.inside(netns, lambda: run("nft", "-f", "-", input="\n".join(lines) + "\n"))


class TwinSite(Cluster):
    """A pair of nodes, of which a is the first owner. `hosts` maps the name of each host to its namespace."""

    def __init__(self, plan):
        self.plan, self.hosts = plan, {}
        self.resources = contextlib.ExitStack()
        self.check_servers = {}
        super().__init__(2)

    def close(self):
        self.resources.close()
        super().close()

    # -- the hosts and their links --

    def _build(self):
        super()._build()
        for node in self:
            node.extra["interfaces"] = None
        self.start()  # The election takes a while, so it runs while the rest is built.
        self._add_hosts()
        self._add_links()
        self._configure_outside()
        for number, node in enumerate(self, 1):
            self._configure_node(number, node)

    def _add_hosts(self):
        kinds = ["container", "guest"] if self.plan.is_bridged else ["container"]
        names = ["near", "far", "lan", *(f"{kind}-{node.name}" for kind in kinds for node in self)]
        self.hosts = {name: f"{self.prefix}-{name}" for name in names}
        self.netns += self.hosts.values()
        ip_batch([f"netns add {netns}" for netns in self.hosts.values()])
        self.hosts |= {"router": self.client} | {f"node-{node.name}": node.netns for node in self}
        for name, netns in self.hosts.items():
            is_node = name.startswith("node-")
            forwards = int(is_node or name == "router")
            kernel.sysctl(netns, ipv4__ip_forward=forwards, ipv6__conf__all__forwarding=forwards, ipv6__conf__default__accept_dad=0)
            kernel.sysctl(netns, **{f"ipv4__conf__{dev}__rp_filter": 0 for dev in ["default", *kernel.links(netns)]})
            kernel.sysctl(netns, ipv4__conf__all__rp_filter=self.plan.rp_filter if is_node else 0)

    def _add_links(self):
        lines = []
        for lane in LANES:
            members = {
                lane.front: ["router", "near", "node-a", "node-b"],
                lane.far: ["router", "far"],
                lane.lan: ["lan", "node-a", "node-b"],
            }
            for network, names in members.items():
                lines.append(f"link add br{network} up type bridge mcast_snooping 0")
                for name in names:
                    is_port = self.plan.is_bridged and network == lane.front and name.startswith("node-")
                    peer = f"name {'port' if is_port else 'net'}{network} netns {self.hosts[name]}"
                    lines.append(f"link add {name}{network} up master br{network} type veth peer {peer}")
        ip_batch(lines, self.bridge)

    def _configure_outside(self):
        router, near, far, lan = add_addresses("eth0", MANAGEMENT, ROUTER), [], [], []
        for lane in LANES:
            router += configure_link(f"net{lane.front}", lane.front, ROUTER) + add_addresses(f"net{lane.front}", lane.transfer, ROUTER)
            router += configure_link(f"net{lane.far}", lane.far, ROUTER) + add_routes([lane.lan], lane.front, VIP)
            near += configure_link(f"net{lane.front}", lane.front, NEAR)
            far += configure_link(f"net{lane.far}", lane.far, FAR_HOST)
            far += add_routes([lane.front, lane.transfer, lane.lan], lane.far, ROUTER)
            lan += configure_link(f"net{lane.lan}", lane.lan, LAN_HOST)
            if self.plan.gateway != "none":
                lan += add_routes([lane.front, lane.transfer, lane.far], lane.lan, VIP)
        for name, lines in {"router": router, "near": near, "far": far, "lan": lan}.items():
            ip_batch(["link set lo up", *lines], self.hosts[name])
        rules = [f"forward {rule}" for rule in FIREWALLS[self.plan.router_firewall]]
        load_rules(self.hosts["router"], rules + (["forward iifname eth0 drop"] if self.plan.management == "filtered" else []))

    def _configure_node(self, number, node):
        plan, container = self.plan, self.hosts[f"container-{node.name}"]
        with contextlib.suppress(FileNotFoundError):  # Without br_netfilter, no bridge is filtered.
            kernel.sysctl(node.netns, **{f"bridge__bridge-nf-call-{what}": int(plan.filters_bridge) for what in ("iptables", "ip6tables")})
        lines = [f"link add pods type veth peer name eth0 netns {container}", *configure_link("pods", PODS, 1)]
        for lane in LANES:
            lines += self._list_link_commands(lane, number, node)
        if plan.management != "none":
            lines += [f"route add default via {address(family, MANAGEMENT, ROUTER)} metric 2000" for family in FAMILIES]
        ip_batch(lines, node.netns)
        for family in FAMILIES:
            self._add_host_routes(node, family)
        gateways = [f"route add default via {address(family, PODS, 1)}" for family in FAMILIES]
        ip_batch(["link set lo up", *configure_link("eth0", PODS, CONTAINER), *gateways], container)
        if plan.is_bridged:
            lines = [line for lane in LANES for line in configure_link(f"net{lane.front}", lane.front, FIRST_GUEST + number)]
            ip_batch(lines, self.hosts[f"guest-{node.name}"])
        load_rules(node.netns, self._list_node_rules())

    def _list_link_commands(self, lane, number, node):
        front, lan, lines = f"net{lane.front}", f"net{lane.lan}", []
        if self.plan.is_bridged:
            lines += [
                f"link add {front} type bridge mcast_snooping 0",
                f"link set port{lane.front} up master {front}",
                f"link add tap{lane.front} up master {front} type veth peer name {front} netns {self.hosts[f'guest-{node.name}']}",
            ]
        lines += [f"link set {front} up", f"link set {lan} up"]
        if self.plan.own_front != "none":
            lines += add_addresses(front, self._get_router_network(lane), number)
        if self.plan.has_own_lan_address:
            lines += add_addresses(lan, lane.lan, number)
        return lines

    # -- routes and rules --

    def _get_router_network(self, lane):
        return lane.transfer if self.plan.own_front == "transfer" else lane.front

    def _list_ways_to_far(self, lane, family):
        """Returns (owner, "route" or "rule", text) for the way to the far network. The owner is "host", "vip" or "gateway"."""
        via = f"via {address(family, self._get_router_network(lane), ROUTER)} dev net{lane.front}"
        route = f"{prefix(family, lane.far)} {via}"
        rule = f"from {address(family, lane.front, VIP)} priority 1000 table {lane.front}"
        table = [f"{DEFAULT_ROUTE[family]} {via} table {lane.front}", f"throw {prefix(family, lane.lan)} table {lane.front}"]

        def list_policy(rule_owner, table_owner):
            return [(rule_owner, "rule", rule), *((table_owner, "route", text) for text in table)]

        return {
            "management": [],
            "host-route": [("host", "route", route)],
            "gateway-route": [("gateway", "route", route)],
            "vip-route": [("vip", "route", route)],
            # A host has one default route, so the exclusive twin has a route to its own far network.
            "vip-default-route": [("vip", "route", f"default {via}" if lane is STATELESS else route)],
            "host-rule-and-table": list_policy("host", "host"),
            "vip-rule": list_policy("vip", "host"),
            "vip-table": list_policy("host", "vip"),
            "vip-rule-and-table": list_policy("vip", "vip"),
        }[self.plan.way_to_far]

    def _add_host_routes(self, node, family):
        lines = [f"{kind} add {text}" for lane in LANES for owner, kind, text in self._list_ways_to_far(lane, family) if owner == "host"]
        if "proxy-as-client" in self.plan.services:
            lines.append(f"rule add fwmark 1 priority 500 table {TRANSPARENT_TABLE}")
            lines.append(f"route add local {DEFAULT_ROUTE[family]} dev lo table {TRANSPARENT_TABLE}")
        if lines:
            run("ip", f"-{family}", "-n", node.netns, "-batch", "-", input="\n".join(lines) + "\n")

    # -- the nodes' firewall and NAT --

    def _list_node_rules(self):
        plan = self.plan
        rules = [f"{chain} {rule}" for chain in ("input", "forward") for rule in FIREWALLS[plan.firewall]]
        if "proxy-as-client" in plan.services:
            rules.append("early meta l4proto tcp socket transparent 1 meta mark set 1")
        if plan.forwards():
            # A router that first sees a server's segment of a translated connection breaks it. Chance must not decide the comparison.
            rules.append(f"early tcp sport {REMOTE_PORTS} ct state new drop")
        if plan.has_conntrackd:
            rules.append("early ct state new ct event set new,related,reply,assured,protoinfo")  # docs/recipes/routers.md
        if any("container" in name for name in plan.services + plan.clients):
            rules += [f"srcnat {NFT_FAMILY[family]} saddr {prefix(family, PODS)} masquerade" for family in FAMILIES]
        for lane in LANES:
            rules += [rule for family in FAMILIES for service in plan.services for rule in self._list_nat_rules(lane, family, service)]
        return rules

    def _list_nat_rules(self, lane, family, service):
        ip, vip = NFT_FAMILY[family], address(family, lane.front, VIP)
        to_vip = f"{ip} daddr {vip} tcp dport {lane.get_port(service)}"
        to_server = f"srcnat meta nfproto ipv{family} tcp dport {lane.get_remote_port(service)}"

        def translate(network, host, port):
            target = address(family, network, host)
            target = f"[{target}]" if family == 6 else target
            return [f"{chain} {to_vip} fib daddr type local dnat {ip} to {target}:{port}" for chain in ("dstnat", "own_dstnat")]

        if service == "redirect":
            return [f"dstnat {to_vip} fib daddr type local redirect to :{lane.get_inner_port(service)}"]
        if service in ("container", "proxy-in-container"):
            return translate(PODS, CONTAINER, lane.get_inner_port(service))
        if service in PORT_FORWARDS:
            sources = {
                "port-forward": [],
                "port-forward-masquerade": [f"{to_server} masquerade"],
                "port-forward-snat": [f"{to_server} snat {ip} to {address(family, lane.lan, VIP)}"],
            }
            return translate(lane.lan, LAN_HOST, lane.get_remote_port(service)) + sources[service]
        if service == "outbound":
            sources = {"none": [], "masquerade": [f"{to_server} masquerade"], "snat": [f"{to_server} snat {ip} to {vip}"]}
            return sources[self.plan.outbound_nat]
        return []

    # -- conntrackd --

    def _start_conntrackd(self, node, other):
        kernel.sysctl(node.netns, netfilter__nf_conntrack_tcp_be_liberal=1)
        config = node.folder / "conntrackd.conf"
        config.write_text(CONNTRACKD_CONFIG.format(node=node, other=other, port=CONNTRACKD_PORT))
        command = ["ip", "netns", "exec", node.netns, "conntrackd", "-C", config]
        process = witness.spawn(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.resources.callback(process.wait)
        self.resources.callback(process.kill)
        wait_until(lambda: node.exec("conntrackd", "-C", config, "-s", check=False).returncode == 0, "conntrackd runs")

    def list_tracked_client_ports(self, node):
        """Returns the source ports of the established connections in the node's conntrack table."""
        listed = node.exec("conntrack", "-L", "-p", "tcp", "--state", "ESTABLISHED").stdout
        return {int(line.partition("sport=")[2].split()[0]) for line in listed.splitlines()}

    # -- the VIPs --

    def _describe_vip(self, lane, family, role):
        plan = self.plan
        network = lane.front if role == "vip" else lane.lan
        is_host_prefix = role == "vip" and plan.is_host_prefix
        vip = {
            "address": f"{address(family, network, VIP)}/{32 if family == 4 else 128}" if is_host_prefix else prefix(family, network, VIP),
            "dev": f"net{network}",
            "stateless": lane is STATELESS and (role, plan.gateway) != ("gateway", "exclusive"),
            "group": f"{lane.kind}-{'site' if role == 'vip' or plan.gateway == 'in-group' else 'lan'}",
            "probe": False,
        }
        if role == "vip" and plan.has_vmac:
            vip["vmac"] = family
        if role == "gateway" and plan.is_gateway_source:
            vip["source-subnet"] = True
        for owner, kind, text in self._list_ways_to_far(lane, family):
            if owner == role:
                vip.setdefault(kind, []).append(text)
        return vip

    def _make_document(self):
        roles = ["vip"] if self.plan.gateway == "none" else ["vip", "gateway"]
        vips = {f"{lane.kind}-{role}{f}": self._describe_vip(lane, f, role) for lane in LANES for role in roles for f in FAMILIES}
        group = {"prefer": {"a": 101, "b": 100}}
        document = {"settings": {"drain-timeout": "1h", "failback": "auto"}, "vips": vips}
        if self.plan.move == "weighted check":
            check = {"tcp": f"127.0.0.1:{CHECK_PORT}", "every": "500ms", "timeout": "500ms", "fall": 6, "rise": 1, "weight": 2}
            document["checks"] = {"wanted": check}
            group["require"] = ["wanted"]
        return document | {"groups": {vip["group"]: group for vip in vips.values()}}

    def add_vips(self):
        a, b = self
        if self.plan.has_conntrackd:
            self._start_conntrackd(a, b)
            self._start_conntrackd(b, a)
        for node in self:
            server = kernel.inside(node.netns, lambda: socket.create_server(("127.0.0.1", CHECK_PORT), backlog=socket.SOMAXCONN))
            self.check_servers[node] = self.resources.enter_context(server)
        self.wait_formed()
        path = self.folder / "cluster.json"
        path.write_text(json.dumps(self._make_document()))
        a.vipctl("apply", "-f", path, "--force", "--wait")
        wait_until(lambda: self.has_all_vips(a), "a has all VIPs")

    def has_all_vips(self, node):
        """Returns whether the node holds every VIP, and no other node has one of the addresses."""
        rows = node.rows("vip", "list")
        vips = {row["address"].partition("/")[0] for row in rows}
        if {(row["owner"], row["state"]) for row in rows} != {(node.name, "held")}:
            return False
        return all(other.addresses() & vips == (vips if other is node else set()) for other in self)

    def move_vips(self):
        """Moves all VIPs to b. It does not wait for their connections."""
        a, b = self
        if self.plan.move == "drain":
            a.vipctl("drain", "a")
        elif self.plan.move == "weighted check":
            self.check_servers[a].close()
        else:
            order = {"before": ["gateway", "vip"], "after": ["vip", "gateway"], "exclusive": ["vip", "gateway"]}
            for role in order.get(self.plan.gateway, ["vip"]):
                for lane in LANES:
                    a.vipctl("vip", "move", f"{lane.kind}-{role}4", "--to", "b", "--wait")
        wait_until(lambda: self.has_all_vips(b), "b has all VIPs")

    def forget_neighbours(self, node):
        """Does at once what time does: the node must find its neighbours again."""
        ip_batch([f"neigh flush dev net{network}" for lane in LANES for network in (lane.front, lane.lan)], node.netns)
