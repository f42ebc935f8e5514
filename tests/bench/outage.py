"""Outages as a client sees them, vipd beside keepalived, by the same witness in namespaces of the same kind.

The client pings the VIP through its kernel's neighbour cache once a millisecond, whatever the answers; an outage lasts from
the old owner's last reply to the new owner's first. A round ends soon after the failover, so it can show that there was a split
brain, but not how long it would last: split_brain.py measures that."""

import collections
import contextlib
import random
import time

import rival
from programs import CALM_S, clusters, read_promises_ms, run_in, side_by_side, sleep_until, start_daemons
from statistics import median

NODES = 3
PROBE_MS = 1
QUIET_MS = 300  # one node alone has answered for so long before a fault
AFTER_S = 0.3  # still watched once another one answers
DEADLINE_S = 20
FAILURES_MAX = 3  # rounds that do not come to their end
EARLIER_PROMISES_S = 0.25
STALL_S = 0.7
HOST_STALLS_S, STALL_GAP_S = [0.01, 0.02, 0.03, 0.04], 0.1
EXCLUSIVE, STATELESS = "vipd, auto", "vipd, stateless"
PRIORITIES = [150, 100, 50]  # With closer priorities, both backups of keepalived would take over at once.
# The outage of a power loss varies by a heartbeat interval, which is a third of it. So those that have a target get more rounds.
POWER_LOSSES = {"power, IPv6": 1, "power": 3, "leader too": 3, "stalling host": 1, "after a stall": 2}
CALM_POWER_LOSSES = ["power, IPv6", "power", "leader too"]  # The benchmark causes no stall before these.
CALM_FAILOVER_MAX_MS = 100  # vipd expects a longer failover of a stateless VIP only if it must wait for a lease.
LOST_HEARTBEATS = ["firewall", "deaf"]  # The owner's kernel still answers the other nodes' probes.
STAY_S = 1.5  # A VIP that has not moved after three leases stays where it is.
DISTURBANCES_MAX = 3  # stalls of the machine, each of which disturbs all clusters of a pool

PARTITION = """\
table bridge partition {{
    chain forward {{
        type filter hook forward priority 0;
        iifname "p-{name}" oifname {{ {other_ports} }} drop
        oifname "p-{name}" iifname {{ {other_ports} }} drop
    }}
}}
"""


class Disturbed(Exception):
    """The machine has stalled, and the cluster remembers that for a minute."""


class System:
    """What one_round() measures. A subclass has `name`, `cluster`, `vip`, `interval_s`, ready(), strike(), heal() and close()."""

    is_partitioned = False

    def get_daemon(self, node):
        """Returns the object whose stop() and cont() suspend and resume the node's daemon."""
        return node

    def require_calm(self, _fault, _owner):
        """Raises Disturbed if the round would measure an earlier stall of the machine."""

    def may_keep_vip(self, _fault):
        """Returns whether the VIP may rightly stay on its owner."""
        return False

    def partition(self, node):
        """The switch passes no frame between the node and the other nodes, not even ARP. The client still reaches all of them."""
        other_ports = ", ".join(f'"p-{other.name}"' for other in self.cluster if other is not node)
        run_in(self.cluster.bridge, "nft", "-f", "-", input=PARTITION.format(name=node.name, other_ports=other_ports))
        self.is_partitioned = True

    def heal_network(self):
        self.cluster.heal()
        if self.is_partitioned:
            run_in(self.cluster.bridge, "nft", "delete", "table", "bridge", "partition")
            self.is_partitioned = False

    def stall_repeatedly(self, node):
        """Imitates a host whose processors stall."""
        daemon = self.get_daemon(node)
        for seconds in HOST_STALLS_S:
            daemon.stop()
            time.sleep(seconds)
            daemon.cont()
            time.sleep(STALL_GAP_S)


class Vipd(System):
    """The product, with one of its timings."""

    # The faults that a daemon survives come last, because it remembers them as stalls.
    FAULTS = ["drain", "SIGTERM", "killed", *POWER_LOSSES, "firewall", "deaf", "stopped"]

    def __init__(self, profile, is_stateless=False):
        self.name, self.is_stateless = STATELESS if is_stateless else f"vipd, {profile}", is_stateless
        self.interval_s = 0.1 if profile == "default" else 0.02
        self.cluster = start_daemons(clusters.Cluster(NODES, profile=profile))
        self.started = time.monotonic()
        self.cluster.any().vipctl("settings", "set", "hold-down.first=0s", "hold-down.max=0s")  # so many faults are not flapping
        self.vip, self.vip6 = self.cluster.vip4(0), self.cluster.vip6(0)
        kind = ["--stateless", "yes"] if is_stateless else []
        self.cluster.any().vipctl("vip", "add", self.vip, self.vip6, *kind, "--group", "both", "--no-probe", "--wait")
        self.victim = self.fault = None

    def wait_until_settled(self, fault):
        """A voter that has just started delays a failover by the longest possible promise. It gets no short lease yet, either."""
        if self.cluster.profile != "auto":
            sleep_until(self.started + 0.6)
        else:
            sleep_until(self.started + (CALM_S if self.is_stateless and fault in POWER_LOSSES else 3.5))

    def choose_owner(self, fault):
        """Returns the leader if the fault is about it, and otherwise a follower."""
        leader = self.cluster.leader()
        if fault == "leader too":
            return leader
        followers = [node for node in self.cluster if node is not leader]
        if fault == "after a stall":
            return min(followers, key=read_promises_ms(self.cluster).get)  # The other one was stalled in the previous round.
        return random.choice(followers)

    def stall_other_follower(self, owner):
        other = self.cluster.any(but=[owner.name, self.cluster.leader().name])
        other.stop()
        time.sleep(STALL_S)
        other.cont()
        self.cluster.wait_formed()
        time.sleep(STALL_S)  # The cluster gets this long to react to the stall.

    def ready(self, fault):
        """The owner, which is the leader only where that is the fault."""
        self.wait_until_settled(fault)
        owner = self.choose_owner(fault)
        if fault == "stalling host":
            self.stall_repeatedly(owner)
        self.cluster.move(self.vip, owner)
        time.sleep(EARLIER_PROMISES_S)  # Only an owner asks for the shortest lease, and its earlier promises must end first.
        if fault == "after a stall":
            self.stall_other_follower(owner)
        if self.cluster.profile == "auto" and fault in POWER_LOSSES:
            why = owner.vipctl("settings")["timing"]["why"]
            print(f"  {self.name}: {fault}: the owner's promise is {read_promises_ms(self.cluster)[owner]} ms ({why})", flush=True)
        return owner

    def require_calm(self, fault, owner):
        if not self.is_stateless or fault not in CALM_POWER_LOSSES:
            return
        if self.cluster.leader().vipctl("status")["failover_ms"] > CALM_FAILOVER_MAX_MS:
            raise Disturbed(f"a stall of the machine makes a failover from {owner.name} wait for its lease")

    def may_keep_vip(self, fault):
        return self.is_stateless and fault in LOST_HEARTBEATS

    def move_away(self, owner):
        self.cluster.move(self.vip, self.cluster.any(but=[owner.name]))

    def strike(self, fault, owner):
        self.victim, self.fault = owner, fault
        if fault in POWER_LOSSES:
            owner.carry(False)
        elif fault == "killed":
            owner.kill()
        elif fault == "stopped":
            owner.stop()
        elif fault == "firewall":
            self.cluster.isolate(owner.name, everything=True)
        elif fault == "partition":
            self.partition(owner)
        elif fault == "deaf":
            others = [node.name for node in self.cluster if node is not owner]
            self.cluster.block(others, [owner.name], one_way=True, everything=True)
        elif fault == "drain":
            self.cluster.any().vipctl("drain", owner.name)
        elif fault == "SIGTERM":
            owner.terminate()

    def heal(self):
        if self.fault == "drain":
            self.cluster.any().vipctl("undrain", self.victim.name)
            return
        if self.fault in POWER_LOSSES:
            self.victim.kill()  # No daemon survives a power loss.
        self.heal_network()
        self.victim.carry(True)
        if self.fault == "stopped":
            self.victim.cont()
        start_daemons(self.cluster).wait_held(self.vip)
        self.started = time.monotonic()

    def close(self):
        self.cluster.close()


class Keepalived(System):
    """The other one; the first node is preferred, and takes the address back when it can (its default)."""

    # A deaf one goes on, because VRRP asks nothing of it.
    FAULTS = ["power", "power, IPv6", "stalling host", "killed", "stopped", "firewall", "SIGTERM"]

    def __init__(self, advert_s, nodes=NODES):
        shown = "its defaults" if advert_s is None else f"advert_int {advert_s:g}"
        self.name, self.interval_s = f"keepalived, {shown}", advert_s or rival.ADVERT_DEFAULT_S
        self.cluster = clusters.Cluster(nodes, profile="default")
        self.vip, self.vip6 = self.cluster.vip4(0), self.cluster.vip6(0)
        self.all = [rival.Keepalived(node, self.vip, priority, advert_s, self.vip6) for node, priority in zip(self.cluster, PRIORITIES)]
        for one in self.all:
            one.start()

    def get_daemon(self, node):
        return next(one for one in self.all if one.node is node)

    def move_away(self, owner):
        self.get_daemon(owner).terminate()
        clusters.wait_until(lambda: self.all[1].node.has(self.vip), "the second one has the address", every=0.05)

    def ready(self, fault):
        first = self.all[0].node

        def has_both_alone():
            return all(node.has(vip) == (node is first) for node in self.cluster for vip in (self.vip, self.vip6))

        clusters.wait_until(has_both_alone, "only the first one has the addresses", every=0.05)
        if fault == "stalling host":
            self.stall_repeatedly(first)
            clusters.wait_until(has_both_alone, "the first one has the addresses again", every=0.05)
        # After a split brain, the client may still send to the other node.
        clusters.ip("-n", self.cluster.client, "neigh", "flush", "dev", "eth0")
        return first

    def strike(self, fault, _owner):
        first = self.all[0]
        if fault in POWER_LOSSES:
            first.node.carry(False)
        elif fault == "killed":
            first.kill()
        elif fault == "stopped":
            first.stop()
        elif fault == "firewall":
            self.cluster.isolate(first.name, everything=True)
        elif fault == "partition":
            self.partition(first.node)
        elif fault == "SIGTERM":
            first.terminate()

    def heal(self):
        self.heal_network()
        for one in self.all:
            one.node.carry(True)
            if one.running:
                one.cont()
            else:
                one.clean()
                one.start()

    def close(self):
        for one in self.all:
            one.close()
        self.cluster.close()


def alone(witness, vip, owner):
    """The owner, and nobody else, has answered for a while, and the client hears it."""
    pings = witness.of(vip).pings
    return witness.answering(vip, QUIET_MS) == [owner.name] and pings and pings[-1][2] == owner.name


def taken_over(witness, vip, owner, since):
    """Another node answers the client."""
    return any(node != owner.name for heard, _, node in reversed(witness.of(vip).pings) if heard > since)


def measure_handover_ms(pings, owner, since):
    """Returns the time from the owner's last reply to the first reply of another node."""
    first = min(heard for heard, _, node in pings if heard > since and node != owner.name)
    # The request's time is used, so that a client that reads its replies late cannot shorten the outage.
    last = max(asked for heard, asked, node in pings if heard <= first and node == owner.name)
    return (first - last) / 1e6


def watch_outage_ms(system, fault, witness, vip, owner, since):
    """Waits for the fault's effect. If the VIP stays on its owner, the outage is the longest time between two replies."""
    if system.may_keep_vip(fault):
        time.sleep(STAY_S)
        if not taken_over(witness, vip, owner, since) and alone(witness, vip, owner):
            return witness.of(vip).ping_outage_ms(since)
    clusters.wait_until(lambda: taken_over(witness, vip, owner, since), "another answers", every=0.05)
    time.sleep(AFTER_S)
    return measure_handover_ms(witness.of(vip).pings, owner, since)


def one_round(system, fault):
    """(outage, held twice) in milliseconds."""
    owner = system.ready(fault)
    system.require_calm(fault, owner)
    vip = system.vip6 if fault == "power, IPv6" else system.vip
    with system.cluster.witness(vip, ping_ms=PROBE_MS) as witness:
        time.sleep(random.uniform(0, system.interval_s))  # The outage depends on the time since the last heartbeat.
        clusters.wait_until(lambda: alone(witness, vip, owner), "the owner alone answers", every=0.05)
        since = time.monotonic_ns()
        system.strike(fault, owner)
        outage = watch_outage_ms(system, fault, witness, vip, owner, since)
        twice = witness.double_ms()
    system.cluster.witnesses.remove(witness)
    system.heal()
    return outage, twice


def row_of(system, fault, outages, twice):
    return {"system": system, "fault": fault, "rounds": len(outages), "median_ms": median(outages),
            "worst_ms": max(outages), "twice_rounds": sum(ms > 0 for ms in twice), "twice_worst_ms": max(twice)}  # fmt: skip


class Pool:
    """Equal systems that take turns, so that each recovers from its fault while the others are measured."""

    def __init__(self, make, size=1):
        self.make, self.failures, self.disturbances = make, 0, 0
        self.systems = collections.deque(make() for _ in range(size))
        self.name = self.systems[0].name

    def replace_first(self, why):
        print(f"  {self.name}: a cluster is replaced: {why}", flush=True)
        self.systems[0].close()
        self.systems[0] = self.make()

    def round(self, fault, measure_round=one_round):
        """Returns the result of measure_round(). A round that is disturbed or does not finish is reported and repeated."""
        while True:
            try:
                return measure_round(self.systems[0], fault)
            except Disturbed as disturbance:
                self.disturbances += 1
                if self.disturbances > DISTURBANCES_MAX * len(self.systems):
                    raise
                self.replace_first(f"{fault}: {disturbance}")
            except AssertionError as late:  # a Timeout, or a command that was refused as the machine had stood still
                self.failures += 1
                if self.failures > FAILURES_MAX:
                    raise
                self.replace_first(f"{fault}: {late}")
            finally:
                self.systems.rotate(-1)

    def close(self):
        for system in self.systems:
            system.close()


def measure_system(make, rounds_by_fault, pool_size=1):
    """Returns a row for each fault. `make` is a function that creates the system."""
    rows = []
    with contextlib.closing(Pool(make, pool_size)) as pool:
        for fault, rounds in rounds_by_fault.items():
            outages, twice = zip(*[pool.round(fault) for _ in range(rounds)])
            print(f"  {pool.name}: {fault}: {', '.join(f'{ms:.0f}' for ms in outages)} ms", flush=True)
            rows.append(row_of(pool.name, fault, outages, twice))
    return rows


def measure(rounds):
    def count_rounds(faults):
        return {fault: rounds * POWER_LOSSES.get(fault, 1) for fault in faults}

    return side_by_side([
        lambda: measure_system(lambda: Vipd("auto"), dict.fromkeys(Vipd.FAULTS, rounds), pool_size=2),
        lambda: measure_system(lambda: Vipd("auto", is_stateless=True), count_rounds(Vipd.FAULTS), pool_size=5),
        lambda: measure_system(lambda: Keepalived(None), dict.fromkeys(Keepalived.FAULTS, rounds), pool_size=2),
        lambda: measure_system(lambda: Keepalived(0.02), count_rounds(Keepalived.FAULTS)),
    ])  # fmt: skip
