"""Measures split brain: for how long two nodes answer for one VIP, from the start of a fault until it is repaired.

Each fault lasts FAULT_S seconds. The observer queries every node directly, so the result does not depend on which of the
nodes a client happens to use."""

import contextlib
import functools
import time
from statistics import median

import outage
from programs import clusters, side_by_side

FAULT_S = 10
FAULTS = ["killed", "stopped", "firewall", "partition"]  # After these faults, the client still reaches the old owner.
SYSTEMS = [lambda: outage.Vipd("auto"), lambda: outage.Vipd("auto", is_stateless=True),
           lambda: outage.Keepalived(None), lambda: outage.Keepalived(0.02)]  # fmt: skip


def measure_fault(system, fault):
    """Returns the milliseconds of split brain, and whether two nodes still answered when the fault ended."""
    owner, vip = system.ready(fault), system.vip
    with system.cluster.witness(vip) as observer:
        clusters.wait_until(lambda: outage.alone(observer, vip, owner), "the owner alone answers", every=0.05)
        earlier_ms = observer.double_ms()  # The split brain of the previous fault may have lasted into this round.
        start_ns = time.monotonic_ns()
        system.strike(fault, owner)
        time.sleep(max(0, FAULT_S - (time.monotonic_ns() - start_ns) / 1e9))  # This is the length of the fault.
        answering = observer.answering(vip)
        split_ms = observer.double_ms() - earlier_ms
        # A result of zero would prove nothing if the VIP were down, or had not failed over although it must.
        expected = set(answering) if system.may_keep_vip(fault) else set(answering) - {owner.name}
        assert expected, f"no other node has taken over within {FAULT_S} s"
    system.cluster.witnesses.remove(observer)
    system.heal()
    return split_ms, len(answering) > 1


def measure_system(make_system, fault, rounds):
    with contextlib.closing(outage.Pool(make_system)) as pool:
        split_ms, until_repair = zip(*[pool.round(fault, measure_fault) for _ in range(rounds)])
    # A median of zero must not hide a split brain in a single round.
    return [{"system": pool.name, "fault": fault, "split_ms": median(split_ms) or max(split_ms),
             "until_repair": all(until_repair)}]  # fmt: skip


def measure(rounds):
    """Measures all systems and faults at the same time, each in its own cluster."""
    return side_by_side([functools.partial(measure_system, make, fault, rounds) for make in SYSTEMS for fault in FAULTS])
