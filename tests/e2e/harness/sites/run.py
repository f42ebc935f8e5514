"""Runs the story of one seed, and prints what has come of it."""

import contextlib
import random
import time
import traceback

from sites.plan import Plan
from sites.rules import Referee
from sites.site import Site
from sites.story import draw_story
from sites.violations import TIMED_RULES, read_known
from witness import MS

TOLERATED_STALL_HEARTBEATS = 3  # docs/reference/timing.md promises that such a stall costs no lease.
TAIL_LINES = 40


def draw(seed):
    """Returns the plan and the story."""
    plan = Plan(random.Random(f"{seed}/site"))
    return plan, draw_story(random.Random(f"{seed}/story"), plan)


def describe(seed):
    plan, story = draw(seed)
    return f"site {seed}: {plan}\nstory:" + "".join(f"\n  {number}. {step}" for number, step in enumerate(story, 1))


def measure_stall_ms(site, since_s):
    """Returns the longest delay of the observer, which is a real-time process, and of the clock. Neither of them depends on vipd."""
    site.observers[-1].flush()
    unseen = [(end - start) / MS for observer in site.observers for start, end in observer.unseen if end / MS > since_s * 1000]
    return max([0, *unseen, *(late_s * 1000 for at, late_s in site.clock.delays if at > since_s)])


def play(site, story, known):
    """Stops at the first step with violations that are neither known nor explained by a stall, and returns them."""
    referee = Referee(site)
    starts, intervals_ms = [time.monotonic()], []
    for number, step in enumerate(story, 1):
        if not step.is_possible(site.state):
            print(f"step {number} has become impossible: {step}")
            site.end_hang()
            continue
        print(f"step {number}, at {site.clock.now:.0f} s: {step}", flush=True)
        starts.append(time.monotonic())
        status = site.console.read_status()
        intervals_ms.append(status["timing"]["interval_ms"] if status.get("node_quorum") or not intervals_ms else intervals_ms[-1])
        referee.violations.clear()
        referee.run_step(step)
        stall_ms = measure_stall_ms(site, starts[-2])  # A stall in the previous step may take effect only in this one.
        has_stalled = stall_ms > TOLERATED_STALL_HEARTBEATS * min(intervals_ms[-2:])
        if has_stalled:
            print(f"  stall: the machine stood still for {stall_ms:.0f} ms")
        new = []
        for violation in referee.violations:
            entry = violation.find_entry(known)
            if entry is not None:
                print(f"  known as {entry}: {violation}")
            elif has_stalled and violation.rule in TIMED_RULES:
                print(f"  inconclusive: {violation}")
            else:
                new.append(violation)
        if new:
            return new
    return []


def print_evidence(site):
    for host in site.hosts.values():
        print(f"--- log of {host.name}\n{host.read_daemon_log('--output=short-monotonic', f'--lines={TAIL_LINES}')}")
        if host.process is not None:
            print(f"--- status on {host.name}\n{host.run('vipctl', 'status', check=False).stdout}")
    print("--- notifications", *(f"{row['severity']}: {row['title']}" for row in site.read_notifications()), sep="\n")
    print(*(observer.report() for observer in site.observers), sep="\n")


def run_site(seed, profile, is_strict):
    """Returns the exit code. With is_strict, known violations count too."""
    print(describe(seed), flush=True)
    plan, story = draw(seed)
    start = time.monotonic()
    with contextlib.ExitStack() as stack:
        site = Site(plan, stack)
        try:
            site.start(profile)
            failures = play(site, story, {} if is_strict else read_known())
        except Exception:  # A command of the manual has failed, or the test itself. The evidence is needed in both cases.
            failures = [traceback.format_exc()]
        if not failures:
            print(f"site {seed}: no new violation in {time.monotonic() - start:.0f} s")
            return 0
        print(*(f"VIOLATION: {failure}" for failure in failures), describe(seed), sep="\n")
        options = (f" --profile {profile}" if profile else "") + (" --strict" if is_strict else "")
        print(f"once more: tests/nemesis --site --seed {seed}{options}", flush=True)
        print_evidence(site)
        return 1
