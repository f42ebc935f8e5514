"""The nemesis in short, and that it finds what it looks for. In long: tests/nemesis --rounds 200."""

import os
import random
import re
import signal

import pytest

import pair_faults
from cluster import PATIENCE_S, Cluster
from compacted import column
from faults import KINDS
from ground import Ground, find_cgroup2
from nemesis_runs import TIMEOUT_S, begin, end, nemesis, violation_first
from pairs import ARBITERS
from seeds import RUN_SEED
from stories import DaemonStage, split_story

# A campaign is (rounds, seed, nodes, profile), and runs in a process of its own.
SHORT_CAMPAIGNS = {"three-nodes": (len(KINDS), 25, 3, "auto"), "five-nodes": (28, 26, 5, "fast")}
LONG_CAMPAIGNS = [(54, RUN_SEED, 3, "auto"), (54, RUN_SEED + 2, 3, "default"), (46, RUN_SEED + 1, 5, "fast"), (46, RUN_SEED + 3, 5, "fast")]
SEED = "25"
PAIR_ROUNDS = 10
# Each seed has several rounds that wait for a takeover, and also a pause and a partition.
PAIR_SEEDS = {"none": "1314", "shared-folder": "665", "etcd": "4780", "gateway": "3880"}
PAIR_PROFILES = {"none": "default", "shared-folder": "auto", "etcd": "default", "gateway": "auto"}


def run_together(campaigns, options):
    """Returns (exit code, what it printed) for each campaign."""
    running = [
        begin("--rounds", str(rounds), "--seed", str(seed), "--nodes", str(nodes), "--profile", profile, *options)
        for rounds, seed, nodes, profile in campaigns
    ]
    try:
        return [end(process) for process in running]
    finally:
        for process in running:
            if process.poll() is None:
                process.terminate()
                process.wait(PATIENCE_S)


def check_campaigns(campaigns, say, *options):
    """Returns what they printed. One runs for each processor, because its daemons and its witness, all real-time processes, can fill one."""
    processors = len(os.sched_getaffinity(0))
    ended = []
    for first in range(0, len(campaigns), processors):
        ended += run_together(campaigns[first:first + processors], options)
    for (rounds, *_), (code, text) in zip(campaigns, ended):
        assert code == 0, violation_first(text)
        assert re.search(rf"^rounds {rounds}, .*double ownership 0 ms", text, re.MULTILINE), text
        say(text.splitlines()[-1])
    return "".join(text for _, text in ended)


@pytest.mark.exclusive
@pytest.mark.limit(TIMEOUT_S + 60)
@pytest.mark.in_ci("three-nodes")
@pytest.mark.parametrize("name", SHORT_CAMPAIGNS)
def test_every_kind_of_fault(name, say):
    text = check_campaigns([SHORT_CAMPAIGNS[name]], say, "--in-turn")
    struck = set(re.findall(r"^([a-z-]+) +[1-9]\d* +\d", text, re.MULTILINE))
    assert struck == {kind for kind, fault in KINDS.items() if not fault.by_name and not fault.missing()}, text
    missing = [f"{kind}: {fault.missing()}" for kind, fault in KINDS.items() if fault.missing()]
    if missing:
        pytest.skip(f"the other faults have passed; {'; '.join(missing)}")


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.limit(TIMEOUT_S + 60)
def test_random_faults(say):
    check_campaigns(LONG_CAMPAIGNS, say)


@pytest.mark.release
@pytest.mark.skipif(find_cgroup2() is None, reason="no cgroup v2 controller is mounted")
def test_a_daemon_is_frozen_without_cgroup_v1():
    hide_v1 = '[ ! -d /sys/fs/cgroup/freezer ] || mount -t tmpfs none /sys/fs/cgroup/freezer; exec "$0" "$@"'
    code, text = end(begin("--faults", "freeze", "--rounds", "1", "--seed", SEED, "--profile", "wan",
                           before=["unshare", "--mount", "sh", "-ec", hide_v1]))  # fmt: skip
    assert code == 0 and "round 1: freeze" in text, violation_first(text)


@pytest.mark.in_ci("gateway")
@pytest.mark.limit(TIMEOUT_S + 60)
@pytest.mark.parametrize("arbiter", ["none", *ARBITERS])
def test_a_pair_survives_random_faults(arbiter, say):
    pair = ["--nodes", "2", "--arbiter", arbiter, "--profile", PAIR_PROFILES[arbiter]]
    code, text = nemesis(*pair, "--rounds", str(PAIR_ROUNDS), "--seed", PAIR_SEEDS[arbiter])
    assert code == 0, violation_first(text)
    assert re.search(rf"^rounds {PAIR_ROUNDS}, .*double ownership 0 ms", text, re.MULTILINE), text
    assert re.search(r"^takeovers [1-9]", text, re.MULTILINE), text
    say("; ".join(text.splitlines()[-2:]))


@pytest.mark.release
@pytest.mark.limit(TIMEOUT_S + 60)
@pytest.mark.parametrize("arbiter", ["none", "gateway"])
def test_an_aged_pair_survives_random_faults(arbiter):
    code, text = nemesis("--nodes", "2", "--arbiter", arbiter, "--aged", "--rounds", str(PAIR_ROUNDS), "--seed", str(RUN_SEED))
    assert code == 0, violation_first(text)


def test_an_aged_node_has_a_snapshot_and_no_vip():
    with Cluster(1) as cluster:
        DaemonStage(cluster.start().wait_formed()).play("age")
        assert column(cluster["a"], "SELECT idx FROM snapshot")
        assert cluster["a"].vipctl("vip", "list") == []


def test_a_fault_accepts_what_another_one_has_just_done():
    with Ground(1, random.Random(0)) as ground:
        (node,) = ground
        ground.start_node(node)
        ground.end(node, by=signal.SIGABRT)
        node.link("down")
        for kind in ("stop", "terminate", "port-dead", "kill", "restart-keeping", "crash-loop"):
            fault = KINDS[kind](ground, random.Random(0), [])
            fault.node = node
            fault.do(node)
            fault.relent()
        assert ground.mend() == [(node, -signal.SIGABRT)], "a later daemon must not hide the crash"


@pytest.mark.release
@pytest.mark.parametrize("nodes", [pytest.param("3", marks=pytest.mark.release), "2"])
def test_what_is_planted_is_found(nodes):
    code, text = nemesis("--selftest", "--seed", SEED, "--nodes", nodes)
    assert code == 0 and "selftest: all found" in text, text


def test_a_drawn_story_is_a_line_for_the_table_of_outages():
    kinds = list(pair_faults.KINDS.values())
    drawn = [pair_faults.draw_story(random.Random(seed), "none", kinds) for seed in range(2000)]
    assert {name for names, _ in drawn for name in names} == set(pair_faults.KINDS)
    for _, story in drawn:
        steps = split_story(DaemonStage.check(story, "ab"))
        assert [word for word, _ in steps].count("take_over_from") <= 1, story


def test_a_failure_prints_the_command_that_repeats_its_story():
    story = "wait 0.1; take_over_from a"  # The step fails, because that host is not off.
    code, text = nemesis("--nodes", "2", "--story", story)
    assert code == 1 and "only from a host that is off" in text, text
    assert re.search(rf'^once more: tests/nemesis .*--nodes 2 .*--story "{story}"$', text, re.MULTILINE), text


def test_a_misspelt_story_is_refused():
    code, text = nemesis("--nodes", "2", "--story", "cut_power a; bot a")
    assert code == 2 and "'bot a' has no known verb" in text, text


def test_a_wrong_argument_is_told():
    code, text = nemesis("--faults", "kil")
    assert code == 2 and "no such fault: kil" in text, text


def test_an_arbiter_needs_two_nodes():
    code, text = nemesis("--arbiter", "gateway")
    assert code == 2 and "only a pair has an arbiter" in text, text


@pytest.mark.release
@pytest.mark.parametrize("seed", [1000, 1001, 1008, 1014])
def test_the_status_says_what_the_clients_of_ports_get(seed):
    code, text = nemesis("--ports", "--seed", str(seed))
    assert code == 0, violation_first(text)
