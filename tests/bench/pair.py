"""Measures a pair with each arbiter beside two nodes of keepalived: the outage when the owner loses power, and the number of holders
while the nodes cannot reach each other. The outage is measured as in `outage`."""

import contextlib
import random
import re
import time
from statistics import median

import outage
from programs import clusters

from pairs import ARBITERS, Pair  # isort: skip  # `programs` has put tests/e2e on the path.

TARGET_MS = 500  # plus the arbiter's own time
GATEWAY_PROMISE_MS = 1000
PARTITION_S = 5  # keepalived takes over after 3.6 s.
HEARTBEAT_MAX_S = 1  # keepalived's interval, which is a multiple of vipd's


def wait_for_random_phase():
    """The outage depends on the time since the last heartbeat, which would otherwise be the same in every round."""
    time.sleep(random.uniform(0, HEARTBEAT_MAX_S))


class KeepalivedPair(outage.Keepalived):
    def __init__(self):
        super().__init__(None, nodes=2)

    def strike(self, fault, owner):
        wait_for_random_phase()
        super().strike(fault, owner)


class VipdPair:
    """A pair with the timing `default`. It has the methods that outage.one_round() calls."""

    def __init__(self, arbiter):
        self.name = f"vipd, {arbiter}"
        self.cluster = Pair(arbiter).form()
        self.cluster.any().vipctl("settings", "set", "hold-down.first=0s", "hold-down.max=0s")
        self.vip = self.cluster.vip4(0)
        self.cluster.add_vip(self.vip)
        self.owner_leads = False
        self.survivor = None

    def ready(self, _fault):
        """Returns the owner, which is the leader in every other round."""
        self.owner_leads = not self.owner_leads
        leader = self.cluster.leader()
        owner = leader if self.owner_leads else self.cluster.other(leader)
        self.cluster.move(self.vip, owner)
        return owner

    def strike(self, _fault, owner):
        self.survivor = self.cluster.other(owner)
        wait_for_random_phase()
        self.cluster.power_off(owner)

    def heal(self):
        self.cluster.heal()
        for node in self.cluster:
            if not node.running:
                self.cluster.power_on(node)
        self.cluster.wait_paired().wait_held(self.vip)

    def get_arbiter_ms(self):
        """Returns the arbiter's own time in the last takeover: a program's run time, or one promise for the gateway."""
        if self.cluster.arbiter == "gateway":
            return GATEWAY_PROMISE_MS
        return int(re.findall(r"answer=yes took_ms=(\d+)", self.survivor.log_text())[-1])

    def close(self):
        self.cluster.close()


def isolate_ports(cluster):
    """The switch passes no frame between the nodes, not even ARP."""
    clusters.ip_batch([f"link set p-{node.name} type bridge_slave isolated on" for node in cluster], cluster.bridge)


def filter_packets(cluster):
    cluster.block(["a"], ["b"], everything=True)


def count_holders(system, partition):
    """Returns 2 if both nodes ever answer at once during the partition, and otherwise how many answer at its end."""
    owner = system.ready("partitioned")
    with system.cluster.witness(system.vip) as witness:
        clusters.wait_until(lambda: outage.alone(witness, system.vip, owner), outage.DEADLINE_S, "the owner alone answers", every=0.05)
        partition(system.cluster)
        time.sleep(PARTITION_S)
        if witness.double_ms() > 0:
            return 2
        return len(witness.answering(system.vip, outage.QUIET_MS))


def measure_partitions(system):
    """This comes last, because the ports stay isolated."""
    filtered = count_holders(system, filter_packets)
    system.heal()
    return {"holders_filtered": filtered, "holders_isolated": count_holders(system, isolate_ports)}


def summarize_outages(outages_ms):
    return {"rounds": len(outages_ms), "median_ms": median(outages_ms), "worst_ms": max(outages_ms)}


def measure_power_losses(system, rounds):
    outages_ms = []
    arbiter_times_ms = []
    for _ in range(rounds):
        outage_ms, twice_ms = outage.one_round(system, "power")
        assert twice_ms == 0, f"{system.name}: two nodes answered for {twice_ms} ms"
        outages_ms.append(outage_ms)
        arbiter_times_ms.append(system.get_arbiter_ms())
    arbiter_ms = median(arbiter_times_ms)
    return {**summarize_outages(outages_ms), "arbiter_ms": arbiter_ms, "target_ms": TARGET_MS + arbiter_ms}


def measure_vipd(arbiter, rounds):
    with contextlib.closing(VipdPair(arbiter)) as system:
        # Without an arbiter, the outage lasts until a person acts.
        power_losses = {} if arbiter == "none" else measure_power_losses(system, rounds)
        return {"system": system.name, **power_losses, **measure_partitions(system)}


def measure_keepalived(rounds):
    with contextlib.closing(KeepalivedPair()) as system:
        outages_ms = [outage.one_round(system, "power")[0] for _ in range(rounds)]
        return {"system": system.name, **summarize_outages(outages_ms), **measure_partitions(system)}


def measure(rounds):
    """Returns a row for each arbiter, and one for keepalived."""
    rows = [measure_vipd(arbiter, rounds) for arbiter in ["none", *ARBITERS]]
    return [*rows, measure_keepalived(rounds)]
