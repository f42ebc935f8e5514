"""Measures the failover of stateless VIPs in several setups, beside keepalived with `advert_int 0.02`, and counts needless moves.

Each round measures an IPv4 and an IPv6 VIP at once."""

import contextlib
import functools
import random
import time
from statistics import median

import outage
from programs import CALM_S, clusters, side_by_side, sleep_until, start_daemons

import stories  # isort: skip  # `programs` has put tests/e2e on the path.
from pairs import Pair  # isort: skip

THREE, PAIR, MIXED = "Three nodes", "A pair", "The holder also has an exclusive VIP"
STALLED, MANY = "Five seconds after a stall of 0.2 s", "Ten VIPs of each family"
VIPD, RIVAL = outage.STATELESS, "keepalived, advert_int 0.02"
ADVERT_S = 0.02
MANY_VIPS_N = 10
EARLIER_STALL_S, AFTER_STALL_S = 0.2, 5
POWER_ROUNDS_FACTOR = 3  # The outage varies by a heartbeat interval, which is a third of it.
STALL, SILENCE = "daemon stalls for 0.3 s", "heartbeats are lost for 3 s"
STALL_S, SILENCE_S, AFTERMATH_S = 0.3, 3, 1


def stall(daemon, seconds):
    daemon.stop()
    time.sleep(seconds)
    daemon.cont()


class Vipd(outage.System):
    """A cluster with the default settings. Its stateless VIPs are in one group, so that they have one holder."""

    name, interval_s = VIPD, 0.02

    def __init__(self, setup):
        self.setup, self.owner, self.owner_leads = setup, None, False
        self.cluster = Pair(profile="auto").form() if setup == PAIR else start_daemons(clusters.Cluster(outage.NODES, profile="auto"))
        self.started = time.monotonic()
        vipctl = self.cluster.any().vipctl
        vipctl("settings", "set", "hold-down.first=0s", "hold-down.max=0s")  # So many faults are not flapping.
        numbers = range(MANY_VIPS_N if setup == MANY else 1)
        vips = [make(number) for number in numbers for make in (self.cluster.vip4, self.cluster.vip6)]
        vipctl("vip", "add", *vips, "--stateless", "yes", "--group", "all", "--no-probe", "--wait")
        self.vip, self.vip6 = vips[-2:]  # A node takes these last.
        self.exclusive_vips = [self.cluster.vip4(1)] if setup == MIXED else []
        for vip in self.exclusive_vips:
            self.cluster.add_vip(vip, "--no-probe")

    def move_to_owner(self):
        for vip in [self.vip, *self.exclusive_vips]:
            if self.cluster.owner(vip) is not self.owner:
                self.cluster.move(vip, self.owner)
                self.cluster.any().vipctl("vip", "set", vip.split("/")[0], "--unpin")

    def ready(self, _fault):
        """Returns the holder, which is the leader in every other round."""
        self.owner_leads = not self.owner_leads
        leader = self.cluster.leader()
        self.owner = leader if self.owner_leads else self.cluster.any(but=[leader.name])
        self.move_to_owner()
        strike_at = self.started + CALM_S
        if self.setup == STALLED:
            sleep_until(strike_at - AFTER_STALL_S)
            stall(self.owner, EARLIER_STALL_S)
            strike_at = time.monotonic() + AFTER_STALL_S
            self.cluster.wait_formed()
        sleep_until(strike_at - AFTER_STALL_S / 2)
        self.move_to_owner()  # A stall may have moved the VIPs.
        sleep_until(strike_at)
        return self.owner

    def strike(self, _fault, owner):
        owner.carry(False)

    def heal(self):
        """Boots the holder, so that the next round is not affected by what its daemon has learned."""
        self.cluster.heal()
        stories.cut_power([self.owner])
        stories.restore_power([self.owner])
        stories.unblock_port(self.owner)
        start_daemons(self.cluster).wait_held(self.vip, *self.exclusive_vips)
        self.started = time.monotonic()

    def close(self):
        self.cluster.close()


class Keepalived(outage.Keepalived):
    def __init__(self, setup):
        super().__init__(ADVERT_S, nodes=2 if setup == PAIR else outage.NODES)
        self.setup = setup

    def ready(self, fault):
        if self.setup == STALLED:
            stall(self.get_daemon(super().ready(fault)), EARLIER_STALL_S)
            time.sleep(AFTER_STALL_S)
        return super().ready(fault)


@contextlib.contextmanager
def watch_holder(system, fault):
    """Yields the holder and a witness, at a random time between two heartbeats. Heals the system afterwards."""
    owner, vips = system.ready(fault), (system.vip, system.vip6)
    with system.cluster.witness(*vips, ping_ms=outage.PROBE_MS) as witness:
        clusters.wait_until(lambda: all(outage.alone(witness, vip, owner) for vip in vips), "the holder alone answers", every=0.05)
        time.sleep(random.uniform(0, system.interval_s))
        yield owner, witness
    system.cluster.witnesses.remove(witness)
    system.heal()


def measure_power_loss(system, fault):
    """Returns the outages of the IPv4 and the IPv6 VIP in milliseconds."""
    vips = (system.vip, system.vip6)
    with watch_holder(system, fault) as (owner, witness):
        since = time.monotonic_ns()
        system.strike(fault, owner)
        time.sleep(outage.AFTER_S)  # Polling would take processor time from the failover.
        clusters.wait_until(lambda: all(outage.taken_over(witness, vip, owner, since) for vip in vips), "another node answers", every=0.05)
        return [outage.measure_handover_ms(witness.of(vip).pings, owner, since) for vip in vips]


def detect_moves(system, fault):
    """Returns whether another node has answered for the IPv4 VIP, and for the IPv6 VIP."""
    with watch_holder(system, fault) as (owner, witness):
        if fault == STALL:
            stall(owner, STALL_S)
        else:
            system.cluster.isolate(owner.name)
            time.sleep(SILENCE_S)
            system.cluster.heal()
        time.sleep(AFTERMATH_S)
        return [witness.of(vip).nodes() != [owner.name] for vip in (system.vip, system.vip6)]


def measure_outages(kind, setup, rounds):
    with contextlib.closing(outage.Pool(functools.partial(kind, setup))) as pool:
        by_family = list(zip(*[pool.round("power", measure_power_loss) for _ in range(rounds)]))
    rows = []
    for family, outages in zip((4, 6), by_family):
        print(f"  {pool.name}: {setup}, IPv{family}: {', '.join(f'{ms:.0f}' for ms in outages)} ms", flush=True)
        rows.append({"system": pool.name, "setup": setup, "family": family, "rounds": rounds,
                     "median_ms": median(outages), "worst_ms": max(outages)})  # fmt: skip
    return rows


def count_moves(setup, rounds):
    with contextlib.closing(outage.Pool(functools.partial(Vipd, setup))) as pool:
        return [{"setup": setup, "fault": fault, "rounds": rounds,
                 "moves": sum(any(pool.round(fault, detect_moves)) for _ in range(rounds))}
                for fault in (STALL, SILENCE)]  # fmt: skip


def measure(rounds):
    """Returns rows with outages, and then rows with counts of moves."""
    power_rounds = POWER_ROUNDS_FACTOR * rounds
    return side_by_side([
        *(functools.partial(measure_outages, Vipd, setup, power_rounds) for setup in (THREE, PAIR, MIXED, STALLED, MANY)),
        *(functools.partial(measure_outages, Keepalived, setup, power_rounds) for setup in (THREE, PAIR, STALLED)),
        *(functools.partial(count_moves, setup, rounds) for setup in (THREE, PAIR)),
    ])  # fmt: skip


def compare(rows):
    """Returns the rows of the table of targets."""
    medians = {(row["system"], row["setup"], row["family"]): row["median_ms"] for row in rows if "median_ms" in row}
    references = {THREE: (RIVAL, THREE), PAIR: (RIVAL, PAIR), MIXED: (RIVAL, THREE), STALLED: (RIVAL, STALLED), MANY: (VIPD, THREE)}
    ratios = []
    for setup, reference in references.items():
        compared = "one VIP" if setup == MANY else "keepalived"
        target = {THREE: 0.8, PAIR: 0.8, MANY: 1.5}.get(setup, 1)
        for family in (4, 6):
            ratios.append((f"{setup}, IPv{family}, to {compared}", medians[VIPD, setup, family] / medians[*reference, family], target))
    moves = [(f"{row['setup']}: moves in {row['rounds']} rounds in which the holder's {row['fault']}", row["moves"], 0)
             for row in rows if "moves" in row]  # fmt: skip
    return ratios + moves
