"""Describes a site around a VIP, and draws one from a seed. twin_sites.py builds it.

    far -- router == front ====== nodes a and b ====== LAN == LAN host
             |       near        each with a container,
             |                   and perhaps a guest on the front
             +-- management (eth0) --+
"""

import dataclasses
import random

# These services end on the node that accepts the connection, or in its container.
PROXIES = ("proxy", "proxy-from-vip", "proxy-from-gateway", "proxy-as-client", "proxy-to-far", "proxy-in-container")
LOCAL_SERVICES = ("server", "redirect", "container", *PROXIES)
PUBLISHED_SERVICES = ("redirect", "container", "proxy-in-container")  # A NAT rule leads to these.
# The nodes only forward these. The first three are ports of the VIP, and the others pass through the site in either direction.
PORT_FORWARDS = ("port-forward", "port-forward-masquerade", "port-forward-snat")
FORWARDED_SERVICES = (*PORT_FORWARDS, "inbound", "outbound")
SERVICES = (*LOCAL_SERVICES, *FORWARDED_SERVICES)
SERVICES_THAT_NEED_A_GATEWAY = {"proxy-from-vip", "proxy-from-gateway", "proxy-as-client", *FORWARDED_SERVICES} - {PORT_FORWARDS[1]}

# These are the ways in which a node finds the far network. Whatever belongs to a VIP moves with it.
WAYS_OF_THE_VIP = ("vip-route", "vip-default-route", "vip-rule-and-table", "vip-table")
WAYS_THAT_NEED_AN_ADDRESS = ("host-route", "host-rule-and-table", "vip-rule", "gateway-route")


@dataclasses.dataclass(frozen=True)
class Plan:
    """The defaults describe a server on a plain host."""

    move: str = "vip move"  # "vip move", "drain" or "weighted check"
    services: tuple = ("server",)
    clients: tuple = ("far", "near")
    styles: tuple = ("busy", "idle", "listening")  # See twin_traffic.Kind.
    proxies_reconnect: bool = False  # For an idle client, a proxy opens a connection to its server for each request.
    own_front: str = "subnet"  # The nodes' own addresses are in the VIP's "subnet", in a "transfer" network, or there are "none".
    is_host_prefix: bool = False  # The VIP is a /32 or a /128.
    way_to_far: str = "host-route"
    management: str = "none"  # The nodes have a default route there, and the router lets it be "open" or "filtered".
    gateway: str = "none"  # The LAN's gateway is a VIP "in-group", or one that moves "before" or "after", or an "exclusive" one.
    has_own_lan_address: bool = True
    is_gateway_source: bool = False  # The gateway has `source-subnet`.
    outbound_nat: str = "none"  # "none", "snat" or "masquerade"
    has_conntrackd: bool = False
    firewall: str = "none"  # a key of twin_sites.FIREWALLS
    router_firewall: str = "none"
    rp_filter: int = 0
    is_bridged: bool = False
    filters_bridge: bool = False
    has_vmac: bool = False

    def __str__(self):
        """Returns the expression for this plan, without the defaults."""
        changed = [field.name for field in dataclasses.fields(self) if getattr(self, field.name) != field.default]
        return f"Plan({', '.join(f'{name}={getattr(self, name)!r}' for name in changed)})"

    def forwards(self):
        return any(service in FORWARDED_SERVICES for service in self.services)


def draw_plan(seed):
    """Every site lets the far client reach the nodes' own server. Other combinations may not work, and are then not judged."""
    rng = random.Random(seed)
    own_front = rng.choice(["subnet", "subnet", "subnet", "transfer", "none"])
    gateway = rng.choice(["none", "none", "in-group", "in-group", "in-group", "before", "after", "exclusive"])
    management = rng.choice(["none", "none", "open", "filtered"])
    is_bridged = rng.random() < 0.35
    way_to_far = rng.choice(_list_ways(own_front, gateway, management))
    services = [service for service in SERVICES[1:] if gateway != "none" or service not in SERVICES_THAT_NEED_A_GATEWAY]
    clients = rng.sample(["near", "lan", "node-a", "node-b", "container-a", "container-b"], 2)
    plan = Plan(
        move=rng.choice(["vip move", "vip move", "drain", "drain", "weighted check"]),
        services=("server", *rng.sample(services, rng.randint(1, 4))),
        clients=("far", *clients, *(["guest-a", "guest-b"] if is_bridged else [])),
        own_front=own_front,
        is_host_prefix=own_front == "subnet" and rng.random() < 0.25,
        way_to_far=way_to_far,
        management=management,
        gateway=gateway,
        has_own_lan_address=gateway == "none" or rng.random() < 0.7,
        outbound_nat=rng.choice(["none", "snat", "masquerade"]),
        firewall=rng.choice(["none", "none", "drop-invalid", "drop-invalid", "drop-unknown", "reject-unknown"]),
        router_firewall=rng.choice(["none", "none", "drop-invalid"]),
        rp_filter=rng.choice([0, 2] if way_to_far == "management" else [0, 1, 2]),
        is_bridged=is_bridged,
        filters_bridge=is_bridged and rng.random() < 0.7,
        has_vmac=own_front == "subnet" and not is_bridged and rng.random() < 0.15,
    )
    if plan.forwards() and rng.random() < 0.3:
        # conntrackd's copy of an entry would race with the entry that the other node makes, if both saw the same packets.
        clients = ("far", "near", "lan", *plan.clients[3:])
        plan = dataclasses.replace(plan, has_conntrackd=True, clients=clients, filters_bridge=False)
    return dataclasses.replace(
        plan,
        styles=("idle",) if rng.random() < 0.25 else plan.styles,
        proxies_reconnect=any(service in PROXIES for service in plan.services) and rng.random() < 0.5,
        is_gateway_source=gateway != "none" and plan.has_own_lan_address and rng.random() < 0.25,
    )


def _list_ways(own_front, gateway, management):
    ways = list(WAYS_OF_THE_VIP)
    if own_front != "none":
        ways += [way for way in WAYS_THAT_NEED_AN_ADDRESS if way != "gateway-route" or gateway != "none"]
        ways += ["host-route"] * 10  # It is the commonest way, and the one with which most connections can be kept.
    if management == "open":
        ways += ["management"] * 2
    return ways
