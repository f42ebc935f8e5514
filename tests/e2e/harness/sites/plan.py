"""What a site consists of, and what is broken in it. Nothing here touches the machine."""

import dataclasses
import random

from pairs import ARBITERS, GATEWAY

NODE_NAMES = {"pair": "ab", "witness": "abw", "three": "abc", "four": "abcd", "five": "abcde", "growing": "abcd"}
NEWCOMERS = {"growing": "cd"}  # These hosts join during the story.
WITNESS = "w"
VIP_NAMES = ["web", "db", "mail"]
# With "nodes", a VIP lists its nodes, as it does after an import from keepalived.
FEATURE_CHANCES = {"check": 0.5, "hook": 0.3, "unit": 0.3, "service": 0.3, "dnat": 0.25, "nodes": 0.2}
SERVICE_PORT, DNAT_PORT, FIRST_SERVER_PORT = 80, 81, 8000
# These extend the feature "service". With "range", the service also has PORT_RANGE. With "gateway", the VIP has a second service, in mode
# dnat, whose backend is not a node.
SERVICE_FEATURE_CHANCES = {"range": 0.4, "gateway": 0.4}
PORT_RANGE, GATEWAY_PORT = range(10000, 20000), 82
ROOMS = "ab"  # In a site with redundant routers, each of these nodes has its own room.
VRRP_GATEWAY = "10.77.0.249"
KEEPALIVED_ADDRESS = "10.77.1.100"
MANY_VIPS_N = 30  # This many VIPs are stateless in a site whose switch limits ARP.
ANNOUNCE_RATE, ANNOUNCE_RATE_CHANCE = 5, 0.5  # The manual advises that rate for such a switch.
SWITCH_FEATURE_CHANCES = {"arp-cache": 0.5, "port-filters": 0.5, "port-shutdown": 0.35}
VRRP_ADVERTS_S = [1, 0.1]
# The last two kinds reply from their own MAC addresses. With "unicast", the nodes do not even receive the advertisements.
ROUTER_WEIGHTS = {"virtual-mac": 6, "multicast": 2, "unicast": 2}


@dataclasses.dataclass(frozen=True)
class Routers:
    """Two routers that share the nodes' gateway by VRRP."""

    kind: str  # This is a key of ROUTER_WEIGHTS.
    advert_s: float

    def __str__(self):
        return f"VRRP every {self.advert_s} s ({self.kind})"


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


@dataclasses.dataclass(frozen=True)
class StatelessVip(Vip):
    """Its server runs on all nodes, and is broken and repaired together with that of another VIP."""

    follows: Vip

    def __str__(self):
        return "front"


@dataclasses.dataclass(frozen=True)
class KeepalivedVip(StatelessVip):
    """The address that keepalived keeps for the stateless VIP's server."""

    def __str__(self):
        return "keepalived"

    @property
    def address(self):
        return KEEPALIVED_ADDRESS


@dataclasses.dataclass(frozen=True)
class FurtherVip(StatelessVip):
    """A further stateless VIP for the server of the first one."""

    index: int

    def __str__(self):
        return f"front-{self.index}"

    @property
    def address(self):
        return f"10.77.3.{self.index}"


def fork_rng(rng, purpose):
    """Returns a new generator. It draws nothing from `rng`, so a seed keeps the rest of its site and its story."""
    return random.Random(f"{purpose} {rng.getstate()}")


def draw_weighted(rng, weights):
    """Returns a key of the dictionary."""
    return rng.choices(list(weights), list(weights.values()))[0]


class Plan:
    """A random site with any features."""

    shape_weights = {"pair": 4, "witness": 2, "three": 3, "five": 1}
    cluster_network_chance, storage_network_chance = 0.3, 0.25
    routers = None
    stateless_vip = keepalived_vip = None  # These are not among `vips`, so that the story and the other rules leave them out.
    further_vips = ()  # A site that has these has a switch that limits ARP.
    announce_rate = 0  # This is the setting `announce.rate`.
    has_distant_client = False  # The client of the stateless VIPs and of keepalived is beyond a gateway.
    switch_features = frozenset()  # These are keys of SWITCH_FEATURE_CHANCES.
    has_fixed_course = False  # Each step of the story relies on what the previous one has left, so no other fault may come between.
    is_whole_before_faults = False  # The story mends each fault before the next one.

    def __init__(self, rng):
        self.shape = self._draw_shape(rng)
        self.nodes = list(NODE_NAMES[self.shape])
        self.newcomers = list(NEWCOMERS.get(self.shape, ""))
        self.holders = [name for name in self.nodes if name != WITNESS]
        self.arbiter = self._draw_arbiter(rng) if len(self.nodes) - len(self.newcomers) == 2 else None
        self.fence = rng.choice(["kernel", "nftables"])
        self.has_cluster_network = rng.random() < self.cluster_network_chance
        # The hosts share this network, of which vipd is told nothing.
        self.has_storage_network = fork_rng(rng, "second network").random() < self.storage_network_chance
        self.vips = self._draw_vips(rng)

    @property
    def gateway(self):
        return VRRP_GATEWAY if self.routers else GATEWAY

    def add_keepalived(self, rng):
        """Adds a stateless VIP, and an address of keepalived with the same server, the same check and the same home."""
        follows = next((vip for vip in self.vips if vip.is_monitored), self.vips[0])
        features = {"check"} if follows.is_monitored else set()
        if rng.random() < FEATURE_CHANCES["dnat"]:
            features.add("dnat")
        fields = len(VIP_NAMES), rng.choice("aab"), frozenset(features), follows
        self.stateless_vip, self.keepalived_vip = StatelessVip(*fields), KeepalivedVip(*fields)

    def add_networks(self, rng):
        """Moves the client beyond a gateway, and draws what the switch does."""
        features = {feature for feature, chance in SWITCH_FEATURE_CHANCES.items() if rng.random() < chance}
        if any("service" in vip.features for vip in self.vips):
            features.discard("port-filters")  # A service forwards packets that have the client's address as their source.
        if "port-shutdown" in features and self.arbiter == "gateway":
            self.announce_rate = ANNOUNCE_RATE  # The manual asks for this, to leave room for the arbiter's probes.
        self.has_distant_client, self.switch_features = True, frozenset(features)

    def add_further_vips(self, rng):
        first = self.stateless_vip
        fields = first.number, first.home, first.features - {"dnat"}, first.follows
        self.further_vips = [FurtherVip(*fields, index) for index in range(2, MANY_VIPS_N + 1)]
        self.announce_rate = ANNOUNCE_RATE if rng.random() < ANNOUNCE_RATE_CHANCE else 0

    @property
    def stateless_vips(self):
        return [self.stateless_vip, *self.further_vips] if self.stateless_vip else []

    @property
    def announcing_s(self):
        """The switch's limit may delay the announcement of a VIP by this much."""
        return MANY_VIPS_N / ANNOUNCE_RATE if self.further_vips else 0

    @property
    def all_vips(self):
        return [*self.vips, self.stateless_vip] if self.stateless_vip else self.vips

    def _draw_shape(self, rng):
        return draw_weighted(rng, self.shape_weights)

    def _draw_arbiter(self, rng):
        return rng.choice(["none", *ARBITERS])

    def _draw_vips(self, rng):
        return [self._draw_vip(rng, number) for number in range(rng.randint(2, len(VIP_NAMES)))]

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
        network += "; a storage network" if self.has_storage_network else ""
        network += f"; two rooms with {self.routers}" if self.routers else ""
        vips = "".join(f"\n  {vip} on {vip.home}: {', '.join(sorted(vip.features)) or 'plain'}" for vip in self.all_vips)
        if self.stateless_vip:
            vips += f"; stateless, beside keepalived; its server breaks with that of {self.stateless_vip.follows}"
        if self.further_vips:
            vips += f"; {len(self.further_vips)} more like it; the switch limits ARP, and announce.rate is {self.announce_rate}"
        if self.has_distant_client:
            vips += f"\n  its client is beyond a gateway; switch: {', '.join(sorted(self.switch_features)) or 'plain'}"
        if "port-shutdown" in self.switch_features:
            vips += f"; announce.rate is {self.announce_rate}"
        return f"nodes {nodes}{arbiter}; fence {self.fence}{network}{vips}"


class SimplePlan(Plan):
    """A site for a short story. Each of a and b is the home of one VIP, which has no hook, unit or service."""

    arbiter_weights = None
    has_fixed_course = True

    def _draw_arbiter(self, rng):
        return draw_weighted(rng, self.arbiter_weights)

    def _draw_vips(self, rng):
        return [Vip(number, home, self._draw_features(rng)) for number, home in enumerate("ab")]

    @staticmethod
    def _draw_features(rng):
        return frozenset(["dnat"] if rng.random() < FEATURE_CHANCES["dnat"] else [])


class ReturnsPlan(SimplePlan):
    shape_weights = {"pair": 5, "witness": 2, "three": 9, "five": 1, "growing": 3}
    arbiter_weights = {"none": 2, "gateway": 1}
    cluster_network_chance = 0.5


class SingleFaultsPlan(SimplePlan):
    shape_weights = {"pair": 8, "witness": 1, "three": 1}
    arbiter_weights = {"gateway": 7, "shared-folder": 1}
    storage_network_chance, rooms_chance, standby_chance = 0.5, 0.55, 0.15
    is_whole_before_faults = True

    def __init__(self, rng):
        super().__init__(rng)
        if self.holders == list(ROOMS) and rng.random() < self.rooms_chance:
            self.routers = Routers(draw_weighted(rng, ROUTER_WEIGHTS), rng.choice(VRRP_ADVERTS_S))
        if self.routers and self.arbiter == "gateway":
            self.arbiter = "none"  # The manual forbids the setting `arbiter=gateway` with such routers.

    def _draw_shape(self, rng):
        shape = super()._draw_shape(rng)
        return "four" if fork_rng(rng, "standby").random() < self.standby_chance else shape


class State:
    """What a story has done to a site so far."""

    def __init__(self, plan):
        self.plan = plan
        self.off, self.unplugged, self.drained = set(plan.newcomers), set(), set()
        self.unjoined, self.removed = set(plan.newcomers), set()
        self.without_heartbeats, self.without_storage = set(), set()  # These cables are unplugged.
        self.without_daemon = set()  # vipd cannot start on these hosts.
        self.routers_off, self.are_rooms_split = set(), False
        self.taker = None  # The story has taken over on this node, which serves from then on.
        self.perhaps_drained = set()  # A drain of these nodes has timed out, and may still take effect.
        self.partitioned = set()  # A firewall drops vipd's packets between this node and the others.
        self.broken = set()  # It has (VIP, node) for each server that cannot start.
        self.with_killed_server = None  # The stateless VIP's server is dead on this node until the step ends.
        self.behind_firewall = None  # The firewall of this host drops IP packets until the step ends.
        self.hanging = None  # The hook or unit of this VIP hangs when a node releases the VIP.

    @property
    def members(self):
        return [name for name in self.plan.nodes if name not in self.unjoined | self.removed]

    @property
    def running(self):
        return [name for name in self.members if name not in self.off]

    @property
    def reachable(self):
        return [name for name in self.running if name not in self.unplugged]

    @property
    def connected(self):
        return [name for name in self.reachable if name not in self.partitioned | self.without_heartbeats | self.without_daemon]

    @property
    def is_network_split(self):
        return bool(self.partitioned or self.without_heartbeats or self.are_rooms_split)

    def list_able_nodes(self, vip):
        """Returns the nodes on which the client would be served if they had the address."""
        return [name for name in self.reachable if name not in {WITNESS, *self.without_daemon} and (vip, name) not in self.broken]

    def switch_off(self, names):
        self.off.update(names)
        self.unplugged.difference_update(names)  # A host boots with its cable plugged in.
