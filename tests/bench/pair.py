"""Measures the outage when the owner loses power, in a pair with each arbiter, with a stateless VIP and none, and with keepalived."""

import functools
import time

import outage
from programs import run_in, side_by_side

from pairs import ARBITERS, Pair  # isort: skip  # `programs` has put tests/e2e on the path.

SETTLE_S = 1.5  # After this time, a restarted node's promises have ended, and the switch allows a full burst of ARP frames again.

# Frames for the observer do not count, because a real network has no host that asks every few milliseconds.
ARP_LIMIT = """\
table netdev switch {{
    chain port_{name} {{
        type filter hook ingress device "p-{name}" priority 0;
        arp daddr ip 10.77.0.199-10.77.0.231 accept
        ether type arp limit rate over 15/second burst 15 packets drop
    }}
}}
"""


def limit_arp(cluster):
    """Makes the switch pass 15 ARP frames a second from each node, as ARP inspection does by default."""
    run_in(cluster.bridge, "nft", "-f", "-", input="".join(ARP_LIMIT.format(name=node.name) for node in cluster))


class KeepalivedPair(outage.Keepalived):
    def __init__(self, advert_s):
        super().__init__(advert_s, nodes=2)
        limit_arp(self.cluster)


class VipdPair(outage.System):
    """A pair with the timing `default`. Without an arbiter, it has a stateless VIP and automatic timing."""

    interval_s = 0.1

    def __init__(self, arbiter):
        is_stateless = arbiter == "none"
        self.name = f"vipd, {arbiter}"
        self.cluster = Pair(arbiter, profile="auto" if is_stateless else "default")
        limit_arp(self.cluster)
        self.cluster.form()
        self.cluster.any().vipctl("settings", "set", "hold-down.first=0s", "hold-down.max=0s")
        self.vip = self.cluster.vip4(0)
        self.cluster.add_vip(self.vip, "--stateless", "yes" if is_stateless else "no")
        self.owner_leads = False

    def ready(self, _fault):
        """Returns the owner, which is the leader in every other round."""
        self.owner_leads = not self.owner_leads
        leader = self.cluster.leader()
        owner = leader if self.owner_leads else self.cluster.other(leader)
        self.cluster.move(self.vip, owner)
        self.cluster.wait_paired()
        time.sleep(SETTLE_S)
        return owner

    def strike(self, _fault, owner):
        self.cluster.power_off(owner)

    def heal(self):
        self.cluster.heal()
        for node in self.cluster:
            if not node.running:
                self.cluster.power_on(node)
        self.cluster.wait_paired().wait_held(self.vip)

    def close(self):
        self.cluster.close()


def measure(rounds):
    """Returns a row for each system. The rounds are doubled, because the owner leads in only half of them."""
    power = {"power": 2 * rounds}
    lanes = [functools.partial(outage.measure_system, functools.partial(VipdPair, arbiter), power) for arbiter in [*ARBITERS, "none"]]
    rivals = [functools.partial(outage.measure_system, functools.partial(KeepalivedPair, advert_s), power, pool_size=2)
              for advert_s in (None, 0.02)]  # fmt: skip
    return side_by_side([*lanes, *rivals])
