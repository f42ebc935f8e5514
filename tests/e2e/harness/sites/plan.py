"""What a site consists of, and what is broken in it. Nothing here touches the machine."""

import dataclasses
import random

from pairs import ARBITERS

NODE_NAMES = {"pair": "ab", "witness": "abw", "three": "abc", "five": "abcde"}
SHAPE_WEIGHTS = {"pair": 4, "witness": 2, "three": 3, "five": 1}
WITNESS = "w"
VIP_NAMES = ["web", "db", "mail"]
# With "nodes", a VIP lists its nodes, as it does after an import from keepalived.
FEATURE_CHANCES = {"check": 0.5, "hook": 0.3, "unit": 0.3, "service": 0.3, "dnat": 0.25, "nodes": 0.2}
SERVICE_PORT, DNAT_PORT, FIRST_SERVER_PORT = 80, 81, 8000
# These extend the feature "service". With "range", the service also has PORT_RANGE. With "gateway", the VIP has a second service, in mode
# dnat, whose backend is not a node.
SERVICE_FEATURE_CHANCES = {"range": 0.4, "gateway": 0.4}
PORT_RANGE, GATEWAY_PORT = range(10000, 20000), 82


@dataclasses.dataclass(frozen=True)
class Vip:
    """A VIP with its own web server. The server follows the VIP if that has the feature "unit", and otherwise runs on all nodes."""

    number: int
    home: str
    features: frozenset

    def __str__(self):
        return VIP_NAMES[self.number]

    @property
    def address(self):
        return f"10.77.1.{self.number + 1}"

    @property
    def distant_client(self):
        """The client's address outside the subnet, which the backend of the feature "gateway" reaches through this VIP."""
        return f"10.79.0.{self.number + 1}"

    @property
    def unit(self):
        return f"server-{self}.service"

    @property
    def server_port(self):
        return FIRST_SERVER_PORT + self.number

    @property
    def client_ports(self):
        ports = [port for feature, port in (("service", SERVICE_PORT), ("dnat", DNAT_PORT)) if feature in self.features]
        return ports or [self.server_port]

    @property
    def is_monitored(self):
        """Whether vipd has a way to notice that the server is dead."""
        return bool(self.features & {"check", "unit"}) or self.client_ports == [SERVICE_PORT]


def fork_rng(rng, purpose):
    """Returns a new generator. It draws nothing from `rng`, so a seed keeps the rest of its site and its story."""
    return random.Random(f"{purpose} {rng.getstate()}")


class Plan:
    """A random site."""

    def __init__(self, rng):
        (self.shape,) = rng.choices(list(SHAPE_WEIGHTS), list(SHAPE_WEIGHTS.values()))
        self.nodes = list(NODE_NAMES[self.shape])
        self.holders = [name for name in self.nodes if name != WITNESS]
        self.arbiter = rng.choice(["none", *ARBITERS]) if self.shape == "pair" else None
        if self.arbiter == "gateway":
            self.arbiter = fork_rng(rng, "arbiter").choice(["auto", "gateway"])
        self.fence = rng.choice(["kernel", "nftables"])
        self.has_cluster_network = rng.random() < 0.3
        self.vips = [self._draw_vip(rng, number) for number in range(rng.randint(2, len(VIP_NAMES)))]

    def _draw_vip(self, rng, number):
        features = {feature for feature, chance in FEATURE_CHANCES.items() if rng.random() < chance}
        # A service needs eBPF. Its backends are the servers on all nodes, but a unit runs on only one.
        if self.fence == "nftables" or "unit" in features:
            features.discard("service")
        if "service" in features:
            fork = fork_rng(rng, "ports")
            features.update(feature for feature, chance in SERVICE_FEATURE_CHANCES.items() if fork.random() < chance)
        return Vip(number, rng.choice("aab"), frozenset(features))

    def __str__(self):
        nodes = ", ".join(f"{name} (witness)" if name == WITNESS else name for name in self.nodes)
        arbiter = f"; arbiter {self.arbiter}" if self.arbiter else ""
        network = "; a separate cluster network" if self.has_cluster_network else ""
        vips = "".join(f"\n  {vip} on {vip.home}: {', '.join(sorted(vip.features)) or 'plain'}" for vip in self.vips)
        return f"nodes {nodes}{arbiter}; fence {self.fence}{network}{vips}"


class State:
    """What a story has done to a site so far."""

    def __init__(self, plan):
        self.plan = plan
        self.off, self.unplugged, self.drained = set(), set(), set()
        self.perhaps_drained = set()  # A drain of these nodes has timed out, and may still take effect.
        self.partitioned = set()  # A firewall drops vipd's packets between this node and the others.
        self.broken = set()  # It has (VIP, node) for each server that cannot start.
        self.hanging = None  # The hook or unit of this VIP hangs when a node releases the VIP.

    @property
    def running(self):
        return [name for name in self.plan.nodes if name not in self.off]

    @property
    def reachable(self):
        return [name for name in self.running if name not in self.unplugged]

    @property
    def connected(self):
        return [name for name in self.reachable if name not in self.partitioned]

    def list_able_nodes(self, vip):
        """Returns the nodes on which the client would be served if they had the address."""
        return [name for name in self.reachable if name != WITNESS and (vip, name) not in self.broken]

    def switch_off(self, names):
        self.off.update(names)
        self.unplugged.difference_update(names)  # A host boots with its cable plugged in.
