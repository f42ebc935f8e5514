"""Runs the story of one seed, and prints what has come of it."""

import contextlib
import dataclasses
import random
import time
import traceback

from sites import firewalls, long_faults, refusals, returns, single_faults
from sites.excuses import excuse_lapsed_lease, excuse_late_move, excuse_long_stall, excuse_lost_lease
from sites.paging import MonitoredSite, PagingReferee
from sites.plan import Plan, ReturnsPlan, SingleFaultsPlan
from sites.rules import Referee
from sites.site import Site
from sites.story import draw_story
from sites.violations import read_known

TAIL_LINES = 40
# Each plot has the class of its sites, and the function that draws its stories.
PLOTS = {
    "mixed": (Plan, draw_story),
    "returns": (ReturnsPlan, returns.draw_story),
    "single-faults": (SingleFaultsPlan, single_faults.draw_story),
}
PLOTS_BY_LAST_DIGIT = {"2": "returns", "4": "returns", "6": "single-faults", "8": "single-faults"}


def get_plot(seed):
    return PLOTS_BY_LAST_DIGIT.get(str(seed)[-1], "mixed")


def draw(seed, has_keepalived=False, has_many_vips=False, has_networks=False):
    """Returns the plan and the story. What an option adds changes nothing else in them."""
    plan_class, draw_steps = PLOTS[get_plot(seed)]
    plan = plan_class(random.Random(f"{seed}/site"))
    story = draw_steps(random.Random(f"{seed}/story"), plan)
    if has_keepalived:
        plan.add_keepalived(random.Random(f"{seed}/keepalived"))
        refusals.add_faults(random.Random(f"{seed}/refusals"), plan, story)
    if has_networks:
        plan.add_networks(random.Random(f"{seed}/networks"))
        firewalls.add_faults(random.Random(f"{seed}/firewalls"), plan, story)
    if has_many_vips and "port-shutdown" not in plan.switch_features:  # The kernel's ARP replies for them would exceed the limit.
        plan.add_further_vips(random.Random(f"{seed}/many"))
    return plan, story


@dataclasses.dataclass(frozen=True)
class Options:
    """The options of tests/nemesis that affect a story."""

    profile: str | None = None
    is_strict: bool = False  # Known violations and documented limits count too.
    has_keepalived: bool = False
    has_one_vip: bool = False
    has_paging: bool = False
    has_networks: bool = False

    def draw(self, seed):
        plan, story = draw(seed, self.has_keepalived, self.has_keepalived and not self.has_one_vip, self.has_networks)
        if self.has_paging:
            long_faults.add_fault(random.Random(f"{seed}/paging"), plan, story)
        return plan, story

    def list_words(self):
        flags = {"--strict": self.is_strict, "--keepalived": self.has_keepalived, "--one-vip": self.has_one_vip,
                 "--paging": self.has_paging, "--networks": self.has_networks}  # fmt: skip
        return (["--profile", self.profile] if self.profile else []) + [flag for flag, is_set in flags.items() if is_set]


def describe(seed, options):
    plan, story = options.draw(seed)
    return f"site {seed}: {plan}\nstory:" + "".join(f"\n  {number}. {step}" for number, step in enumerate(story, 1))


def play(site, story, known, accepts_limits=True):
    """Stops at the first step with violations that are neither known, nor documented, nor explained by a stall, and returns them."""
    referee = PagingReferee(site) if isinstance(site, MonitoredSite) else Referee(site)
    starts = [time.monotonic()]
    for number, step in enumerate(story, 1):
        if not step.is_possible(site.state):
            print(f"step {number} has become impossible: {step}")
            site.end_hang()
            continue
        print(f"step {number}, at {site.clock.now:.0f} s: {step}", flush=True)
        starts.append(time.monotonic())
        wall_start = time.time()
        referee.violations.clear()
        referee.run_step(step)
        excused = excuse_long_stall(site, starts[-2])  # A stall in the previous step may take effect only in this one.
        if referee.violations and not excused:
            excused = (excuse_lost_lease(site, wall_start) or excuse_lapsed_lease(site, wall_start)) | excuse_late_move(site, step)
        new = []
        for violation in referee.violations:
            entry = violation.find_entry(known)
            if entry is not None:
                print(f"  known as {entry}: {violation}")
            elif violation.is_documented_limit and accepts_limits:
                print(f"  limit: {violation}")
            elif violation.rule in excused:
                print(f"  inconclusive: {violation}")
            else:
                new.append(violation)
        if new or any(violation.rule == "one-holder" and violation.is_documented_limit for violation in referee.violations):
            return new  # The observer would report these two holders at each further step.
    return []


def print_evidence(site):
    for host in site.hosts.values():
        print(f"--- log of {host.name}\n{host.read_daemon_log('--output=short-monotonic', f'--lines={TAIL_LINES}')}")
        if host.process is not None:
            print(f"--- status on {host.name}\n{host.run('vipctl', 'status', check=False).stdout}")
    if site.console.process is not None:
        print(f"--- history\n{site.console.run('vipctl', 'history', '--limit', TAIL_LINES, check=False).stdout}")
    for name in site.switch.list_shut_nodes():
        print(f"--- the switch has shut down the port of {name}")
    offset_s = time.time() - time.monotonic()
    longest = sorted(site.read_stalls(), key=lambda stall: stall[0] - stall[1])[:TAIL_LINES]
    print("--- longest stalls", *(f"[{end - offset_s:.3f}] {(end - start) * 1000:.0f} ms" for start, end in sorted(longest)), sep="\n")
    print("--- notifications", *(f"{row['severity']}: {row['title']}" for row in site.read_notifications()), sep="\n")
    print(*(observer.report() for observer in site.observers), sep="\n")


def run_site(seed, options):
    """Returns the exit code."""
    print(describe(seed, options), flush=True)
    plan, story = options.draw(seed)
    start = time.monotonic()
    with contextlib.ExitStack() as stack:
        site = MonitoredSite(plan, stack) if options.has_paging else Site(plan, stack)
        try:
            site.start(options.profile)
            failures = play(site, story, {} if options.is_strict else read_known(), accepts_limits=not options.is_strict)
        except Exception:  # A command of the manual has failed, or the test itself. The evidence is needed in both cases.
            failures = [traceback.format_exc()]
        if not failures:
            print(f"site {seed}: no new violation in {time.monotonic() - start:.0f} s")
            return 0
        print(*(f"VIOLATION: {failure}" for failure in failures), describe(seed, options), sep="\n")
        print(f"once more: tests/nemesis --site --seed {seed}", *options.list_words(), flush=True)
        print_evidence(site)
        return 1
