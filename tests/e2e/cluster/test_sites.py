"""Whole sites under the nemesis, and the proof that its rules can fail."""

import contextlib
import random
import re
import shutil
import signal

import pytest

from cluster import wait_until
from networks import FIREWALL_HOOKS
from pairs import ARBITERS
from seeds import RUN_SEED
from sites import firewalls, refusals, returns, single_faults, story
from sites.batch import select_seeds, summarize
from sites.comparison import measure_lag_s
from sites.connections import measure_hang_s
from sites.excuses import find_causing_stall_ms, find_stall_in_hold_ms
from sites.plan import FEATURE_CHANCES, NODE_NAMES, ROUTER_WEIGHTS, SERVICE_FEATURE_CHANCES, SWITCH_FEATURE_CHANCES, State
from sites.rules import Referee
from sites.run import draw, get_plot, play
from sites.site import Site
from sites.violations import RULES, Violation, read_known
from nemesis_runs import TIMEOUT_S, begin, end, nemesis, violation_first

# Each of these seeds has its own timing.
FIXED_SEEDS = {
    427417: "wan",  # Two nodes and a witness: a unit is broken on the passive node, the active one is drained, and a firewall follows.
    357751: "auto",  # A pair: a node is replaced, a UPS shuts both down, only the first one boots, and its daemon pauses twice.
}
# These cost too much for CI. Each tells the story of a fault that vipd has had, except 63, which has mode dnat and a wide range of ports.
RELEASE_SEEDS = {63, 1767, 10149, 10649, 16330, 104381, 134425}
# These are for releases too, and have the default timing. Each is about returning hosts or a single fault.
SHORT_SEEDS = {
    44: "removed-nodes-with-a-snapshot",
    32: "majority-boots-cut-off",
    742: "only-voter-boots-cut-off",
    34: "two-takeovers",
    292: "two-takeovers-and-new-nodes",
    16: "storage-network",
    138: "room-with-the-master-router",
    68: "link-between-rooms",
    8: "routers-that-cannot-be-seen",
    256: "hanging-daemon-in-a-pair",
    318: "restart-with-a-typo-in-a-pair",
    178: "failed-restart-in-a-pair",
    126: "replacement-of-a-voter",
}
PLANTED_SEED = 104381  # Its site has two nodes and a witness, and both VIPs are on a.
PAIR_SEED = 34  # Its site is a pair without an arbiter.
NEW_SEEDS_N = 12
NEW_KEEPALIVED_SEEDS_N = 6
# In 78007, a person takes over beside a node that serves without a quorum. In 78068, two rooms with a holder each are joined again.
KEEPALIVED_SEEDS = [78007, 78068]
# Each has a pair in which the stateless VIP's server is killed, and is restarted. In 360, it is behind DNAT, and is once the only server.
REFUSAL_SEEDS = [109, 360]
# The pages of these stories are judged. The first five have only failovers and planned work, and the others a slow unit or a power cut.
PAGING_SEEDS = [5008, 5009, 5018, 5024, 5036, 5007, 5055, 5022, 5025, 5038]
HOST_PROGRAMS = ["systemd-nspawn", "nginx", "keepalived"]
KNOWN = read_known()
OTHER_SEEDS = sorted(RELEASE_SEEDS | {entry["seed"] for entry in KNOWN.values()} - set(FIXED_SEEDS))

pytestmark = [pytest.mark.weight(2), pytest.mark.limit(TIMEOUT_S + 60)]
needs_hosts = pytest.mark.skipif(not all(map(shutil.which, HOST_PROGRAMS)), reason="packages are missing: tests/install all")


def skip_if_inconclusive(text):
    """A story whose violations a stall explains has neither passed nor failed."""
    violations = re.findall(r"^  inconclusive: (.*)", text, re.MULTILINE)
    if violations:
        pytest.skip(f"inconclusive: {'; '.join(violations)}")


def run_story(seed, say, *options):
    code, text = nemesis("--site", "--seed", str(seed), *options)
    assert code == 0, violation_first(text)
    say("\n".join([text.splitlines()[-1], *re.findall(r"^  stall: .*", text, re.MULTILINE)]))
    skip_if_inconclusive(text)
    return text


@pytest.mark.in_ci("357751")
@needs_hosts
@pytest.mark.parametrize("seed", [*FIXED_SEEDS, *(pytest.param(seed, marks=pytest.mark.release) for seed in OTHER_SEEDS)])
def test_a_fixed_seed_shows_its_known_violations_and_no_new_one(seed, say):
    text = run_story(seed, say, "--profile", FIXED_SEEDS.get(seed, "wan"))
    missed = [name for name, entry in KNOWN.items() if entry["seed"] == seed and f"  known as {name}:" not in text]
    has_stalled = "  stall: " in text  # A VIP may then have left the node that the story strikes.
    assert not missed or has_stalled, f"if {missed} is fixed, delete it from tests/known-violations.toml\n{text}"


@pytest.mark.in_ci("5007")
@needs_hosts
@pytest.mark.skipif(not shutil.which("prometheus-alertmanager"), reason="packages are missing: tests/install all")
@pytest.mark.parametrize("seed", PAGING_SEEDS)
def test_the_pages_and_lengths_are_those_of_the_client(seed, say):
    run_story(seed, say, "--paging")


@needs_hosts
@pytest.mark.release
@pytest.mark.parametrize("seed", SHORT_SEEDS, ids=SHORT_SEEDS.get)
def test_a_short_story_shows_no_violation(seed, say):
    run_story(seed, say)


@needs_hosts
@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.parametrize("number", range(NEW_SEEDS_N))
def test_a_new_seed_shows_no_new_violation(number, say):
    run_story(RUN_SEED + number, say)


@needs_hosts
@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.parametrize("number", range(len(KEEPALIVED_SEEDS) + NEW_KEEPALIVED_SEEDS_N))
def test_a_stateless_vip_serves_whenever_keepalived_does(number, say):
    seeds = [*KEEPALIVED_SEEDS, *(RUN_SEED + NEW_SEEDS_N + offset for offset in range(NEW_KEEPALIVED_SEEDS_N))]
    run_story(seeds[number], say, "--keepalived")


@needs_hosts
@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.parametrize("seed", REFUSAL_SEEDS)
def test_a_server_that_stops_refuses_no_client(seed, say):
    assert "must refuse nobody" in run_story(seed, say, "--keepalived", "--one-vip"), "the rule has applied to no step"


@needs_hosts
@pytest.mark.release
def test_refused_clients_are_found():
    plan, _ = draw(REFUSAL_SEEDS[0], has_keepalived=True)
    with contextlib.ExitStack() as stack:
        plan.fence = "nftables"  # Only the eBPF packet fence notices refused clients.
        site = Site(plan, stack)
        site.start("wan")
        plan.fence = "kernel"  # The referee goes by the plan.
        referee = Referee(site)
        for kind in refusals.KINDS:
            referee.run_step(kind(plan))
    assert [violation.rule for violation in referee.violations].count("refusal") == len(refusals.KINDS)


def plant_second_holder(site, vip):
    """The witness answers for the VIP for a moment. Its daemon is stopped meanwhile, and so cannot prevent that."""
    host = site.hosts["w"]
    host.systemctl("stop", "vipd")
    host.node.exec("ip", "address", "add", f"{vip.address}/32", "dev", "eth0")
    wait_until(site.observers[-1].double_ms, "two nodes answer", every=0.3)
    host.node.exec("ip", "address", "del", f"{vip.address}/32", "dev", "eth0")
    host.systemctl("start", "vipd")


@needs_hosts
@pytest.mark.release
def test_planted_faults_are_found():
    class Sabotage(story.PowerLoss):
        """Behind vipd's back, a firewall locks the client out, and a route disappears."""

        is_planned = is_fault_of_vip = True

        def perform(self, site):
            rule = f"table ip planted {{ chain input {{ type filter hook input priority 0; tcp dport {web.server_port} drop; }}; }}"
            for node in site.network:
                node.exec("nft", rule)
            site.network["b"].exec("ip", "route", "del", "default")

        def record(self, state):
            pass

    plan, steps = draw(PLANTED_SEED)
    web, db = plan.vips
    with contextlib.ExitStack() as stack:
        site = Site(plan, stack)
        site.start("wan")
        referee = Referee(site)
        referee.acknowledged.add("never-added")
        sabotage = Sabotage(random.Random(0), site.state)
        sabotage.vip = db
        referee.run_step(sabotage)
        plant_second_holder(site, db)
        referee.run_step(steps[-1])
    found = {violation.rule for violation in referee.violations if violation.find_entry(KNOWN) is None}
    assert found == RULES - {"stateless", "refusal", "bystander", "paging", "arp-limit"}


@needs_hosts
@pytest.mark.release
def test_an_exclusive_vip_does_not_keep_up_with_keepalived():
    plan, _ = draw(PAIR_SEED, has_keepalived=True)
    vip = plan.stateless_vip
    with contextlib.ExitStack() as stack:
        site = Site(plan, stack)
        site.start("wan")
        site.console.vipctl("vip", "set", vip, "--stateless", "no")
        site.console.vipctl("vip", "move", vip, "--to", "a", "--wait")
        referee = Referee(site)
        referee.run_step(returns.TakeOver("b", site.state))
    assert "stateless" in [violation.rule for violation in referee.violations]


@needs_hosts
@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.parametrize("does_machine_stall", [False, True])
def test_a_lost_lease_excuses_a_move_only_in_a_measured_stall(does_machine_stall, capsys):
    class Pause(story.Restart):
        """The holder's daemon stands still until it has lost a VIP, as if another VIP's fault had blocked it."""

        is_fault_of_vip = True

        def perform(self, site):
            if does_machine_stall:
                site.stall_meter.send_signal(signal.SIGSTOP)
            site.hosts["a"].systemctl("kill", "--signal=STOP", "vipd")
            wait_until(lambda: site.find_holder(web) == "b", "the VIP fails over", every=0.3)
            site.hosts["a"].systemctl("kill", "--signal=CONT", "vipd")
            site.stall_meter.send_signal(signal.SIGCONT)

    plan, _ = draw(PLANTED_SEED)
    web, db = plan.vips
    with contextlib.ExitStack() as stack:
        site = Site(plan, stack)
        site.start("wan")
        pause = Pause(random.Random(0), site.state)
        pause.vip, pause.node = db, "w"
        violations = play(site, [pause], {})
    assert [violation.rule for violation in violations] == ([] if does_machine_stall else ["independence", "bystander"])
    assert ("inconclusive: independence" in capsys.readouterr().out) == does_machine_stall


def test_a_stall_explains_only_a_fence_that_fits_its_time_and_length():
    fence = {"kind": "fence", "cause": "heartbeat-timeout", "at_ms": 100_000, "silent_ms": 400}
    stall = (99.5, 99.75)
    assert find_causing_stall_ms(fence, [stall]) == 250
    assert not find_causing_stall_ms(fence, [(97, 98), (99.9, 99.95), (100.1, 101)])
    assert not find_causing_stall_ms({**fence, "cause": "shut-down"}, [stall])
    assert not find_causing_stall_ms({**fence, "kind": "move"}, [stall])


def test_only_a_long_stall_during_the_hold_explains_refused_clients():
    assert find_stall_in_hold_ms(100, [(100.25, 100.75)]) == 500
    assert not find_stall_in_hold_ms(100, [(99, 99.9), (100.1, 100.2), (102, 103)])


def test_a_story_with_an_excused_violation_is_no_pass():
    skip_if_inconclusive("step 1, at 9 s: a boots\n  stall: the machine stood still for 1600 ms\n")
    with pytest.raises(pytest.skip.Exception, match="^inconclusive: status: web is not served$"):
        skip_if_inconclusive("  stall: the machine stood still for 1600 ms\n  inconclusive: status: web is not served\n")


def test_seeds_draw_every_shape_feature_and_step():
    drawn = [draw(seed) for seed in range(200)]
    assert {plan.shape for plan, _ in drawn} == set(NODE_NAMES)
    assert {plan.arbiter for plan, _ in drawn} == {None, "none", *ARBITERS}
    assert {plan.fence for plan, _ in drawn} == {"kernel", "nftables"}
    assert any(vip.features >= {"check", "unit"} for plan, _ in drawn for vip in plan.vips), "no check has the scope owner"
    assert {feature for plan, _ in drawn for vip in plan.vips for feature in vip.features} == {*FEATURE_CHANCES, *SERVICE_FEATURE_CHANCES}
    assert {plan.routers.kind for plan, _ in drawn if plan.routers} == set(ROUTER_WEIGHTS)
    assert {plan.has_storage_network for plan, _ in drawn} == {False, True}
    mixed_kinds = {*story.KINDS, *story.KINDS_AFTER_SILENCE, story.Age, story.Mend}
    short_kinds = {*returns.KINDS, *single_faults.KIND_WEIGHTS, single_faults.Restore}
    short_kinds |= {*single_faults.DAEMON_KINDS, single_faults.VoterReplacement}
    assert {type(step) for _, steps in drawn for step in steps} == mixed_kinds | short_kinds


def test_keepalived_changes_nothing_else_that_a_seed_draws():
    for seed in range(200):
        (plan, steps), (extended_plan, extended_steps) = draw(seed), draw(seed, has_keepalived=True, has_many_vips=True)
        assert str(extended_plan).startswith(f"{plan}\n  front on ")
        assert [str(step) for step in extended_steps if type(step) not in refusals.KINDS] == list(map(str, steps))


def test_networks_change_no_other_step_that_a_seed_draws():
    for seed in range(200):
        (plan, steps), (extended_plan, extended_steps) = draw(seed, has_keepalived=True), draw(seed, has_keepalived=True, has_networks=True)
        assert str(extended_plan).startswith(f"{plan}\n  its client is beyond a gateway")
        assert [str(step) for step in extended_steps if not isinstance(step, firewalls.Firewall)] == list(map(str, steps))


def test_seeds_draw_every_network():
    drawn = [draw(seed, has_keepalived=True, has_networks=True) for seed in range(200)]
    assert {feature for plan, _ in drawn for feature in plan.switch_features} == set(SWITCH_FEATURE_CHANCES)
    assert {step.traffic for _, steps in drawn for step in steps if isinstance(step, firewalls.Firewall)} == set(FIREWALL_HOOKS)


def list_server_faults(seed):
    """Returns the kind of each fault of the stateless VIP's server."""
    _, steps = draw(seed, has_keepalived=True)
    return [type(step) for step in steps if type(step) in refusals.KINDS]


def test_seeds_draw_each_fault_of_a_server():
    drawn = {fault for seed in range(200) for fault in list_server_faults(seed)}
    assert drawn == set(refusals.KINDS)
    assert all(set(list_server_faults(seed)) == set(refusals.KINDS) for seed in REFUSAL_SEEDS)
    assert not any(map(list_server_faults, KEEPALIVED_SEEDS))


@pytest.mark.parametrize(
    ("outages", "keepalived_outages", "lag_s"),
    [
        ([(0, 9)], [], 0),  # It has ended before the rule applied.
        ([(5, 13)], [(0, 1)], 3),
        ([(20, 30)], [(20, 24)], 6),
        ([(20, 30)], [(18, 31)], 0),
        ([(20, 30)], [(27, 40)], 7),
        ([(20, 30)], [(22, 23), (27, 28)], 4),
        ([(20, 22), (30, 33)], [(24, 28)], 3),
    ],
)
def test_an_outage_counts_only_while_keepalived_serves(outages, keepalived_outages, lag_s):
    assert measure_lag_s(outages, keepalived_outages, since=10) == lag_s


@pytest.mark.parametrize(
    ("waiting_since", "outages", "hang_s"),
    [
        (None, [(0, 1)], 0),
        (20, [(0, 1)], 10),
        (20, [(20, 23)], 4),  # TCP may wait for another 3 s after the outage.
        (20, [(20, 25)], 0),
    ],
)
def test_a_connection_hangs_only_beyond_the_backoff_of_tcp(waiting_since, outages, hang_s):
    assert measure_hang_s(waiting_since, outages, now=30) == hang_s


def test_a_person_takes_over_only_from_hosts_that_are_off():
    for plan, steps in map(draw, select_seeds(0, 200, ["returns"])):
        state = State(plan)
        for step in steps:
            if isinstance(step, returns.TakeOver):
                _, switched_off, *_ = step.format_line().replace(";", "").split()
                assert set(step.names) <= state.off | set(switched_off), f"{plan}\n{step}"
            step.record(state)


def test_the_lines_of_a_story_have_known_verbs():
    for plan, steps in map(draw, range(200)):
        for step in steps:
            if step.line:
                Site.check(step.format_line(), plan.nodes)


def test_an_entry_covers_only_its_rules_in_its_circumstances():
    known = {"entry": {"rules": ["advice"], "when": ["no-quorum", "node-off"]}}
    assert Violation("advice", "", {"no-quorum", "node-off", "held"}).find_entry(known) == "entry"
    assert Violation("advice", "", {"no-quorum"}).find_entry(known) is None
    assert Violation("status", "", {"no-quorum", "node-off"}).find_entry(known) is None


def test_only_a_stated_assumption_excuses_a_fault_of_a_room():
    facts = {"routers:unicast", "fault-of-room", "conditional-promise"}
    assert Violation("one-holder", "", facts).is_documented_limit
    assert not Violation("advice", "", facts).is_documented_limit
    assert not any(Violation("one-holder", "", facts - {fact}).is_documented_limit for fact in facts)


def test_a_range_of_seeds_can_leave_plots_out():
    assert select_seeds(9, 3, ["mixed", "returns", "single-faults"]) == [9, 10, 11]
    assert [get_plot(seed) for seed in select_seeds(9, 5, ["returns"])] == ["returns"] * 5


def test_the_line_of_a_story_names_its_result():
    assert summarize(0, "step 1, at 9 s: a boots\n") == ("passed", "")
    assert summarize(0, "  inconclusive: status: web is not served\n") == ("inconclusive", "status: web is not served")
    assert summarize(1, "  limit: redundancy: x\nVIOLATION: one-holder: y\n") == ("FAILED", "one-holder: y")
    assert summarize(1, "VIOLATION: Traceback (most recent call last):\n  File x\nRuntimeError: y\n") == ("FAILED", "RuntimeError: y")


def test_a_range_of_seeds_goes_on_after_a_failure(tmp_path):
    without_programs = ["env", f"VIPD_BIN={tmp_path}", f"TMPDIR={tmp_path}"]
    code, text = end(begin("--site", "--seed", "1", "--stories", "2", before=without_programs))
    assert code == 1 and re.findall(r"^(\d+) .* FAILED ", text, re.MULTILINE) == ["1", "2"], text


def test_a_site_refuses_the_options_of_rounds():
    code, text = nemesis("--site", "--nodes", "5")
    assert code == 2 and "--nodes cannot be used with --site" in text, text
