"""Takes clusters with default settings through the faults of docs/repair/quorum.md. After each, a client must be served again, either
without a person, or after the commands that `vipctl status` prints. Node a owns the VIP at first.

harness/stories.py has the verbs of the stories."""

import pytest

from cluster import DONE, PATIENCE_S, UNSAFE, Cluster, SafetyViolation, Timeout, wait_until
from pairs import Pair
from restarts import client_can_ping
from stories import SWITCHED_GATEWAY, DaemonStage
from waits import eventually

AUTO = []
TAKE = ["takeover a"]
FORCE = ["takeover a --force"]
TAKE_B = ["takeover b"]
UNDRAIN = ["undrain b"]

ARBITERS = ["none", "auto", "shared-folder"]
# Each row has a story, and the commands that each of the arbiters needs.
PAIR_ROWS = {
    "owner-dies": ("cut_power a", TAKE, AUTO, AUTO),
    "other-dies": ("cut_power b", AUTO, AUTO, AUTO),
    "daemon-gone": ("kill a", TAKE + FORCE, FORCE, AUTO),
    "cable-pulled": ("unplug a", TAKE, AUTO, AUTO),
    "firewall": ("firewall a", AUTO, AUTO, AUTO),
    "switch-reboots": ("arbiter off; unplug ab; wait; plug ab; arbiter on", AUTO, AUTO, AUTO),
    "gateway-reboots": ("gateway off; wait; gateway on", AUTO, AUTO, AUTO),
    "death-without-switch": ("arbiter off; unplug ab; wait 2; cut_power a; wait 2; plug b; arbiter on", TAKE, TAKE, AUTO),
    "death-without-arbiter": ("arbiter off; cut_power b; wait 3; arbiter on", AUTO, TAKE_B, AUTO),
    "survivor-stalls": ("cut_power b; wait; stall a 0.7", AUTO, AUTO, AUTO),
    "survivor-upgrades": ("cut_power b; wait; restart a", TAKE_B, AUTO, AUTO),
    "survivor-reboots": ("cut_power b; wait; reboot a", TAKE_B, AUTO, AUTO),
    "both-reboot": ("reboot ab", AUTO, AUTO, AUTO),
    "blackout": ("cut_power ab; boot b", TAKE, TAKE, AUTO),
    "uneven-blackout": ("cut_power b; wait 2; cut_power a; boot b", TAKE, TAKE, FORCE),
    "ups-in-turn": ("shut_down b; shut_down a; boot b", TAKE, TAKE, TAKE),
    "survivor-drained": ("vipctl drain b --wait; cut_power a", TAKE + UNDRAIN, UNDRAIN, UNDRAIN),
    "third-unstarted": ("vipctl node add c 10.77.0.241:7400; wait 1; cut_power b", AUTO, AUTO, AUTO),
}
THREE_ROWS = {
    "owner-dies": ("cut_power a", AUTO),
    "switch-reboots": ("unplug abc; wait; plug abc", AUTO),
    "blackout-two-boot": ("cut_power abc; boot bc", AUTO),
    "blackout-one-boots": ("cut_power abc; boot b", ["takeover a c"]),
    "uneven-blackout": ("repair c; cut_power ab; boot bc", TAKE),
    "ups-at-once": ("shut_down abc; boot bc", AUTO),
    "ups-20ms-apart": ("shut_down cba 0.02; boot bc", AUTO),
    "ups-in-turn": ("shut_down c; shut_down b; shut_down a; boot bc", TAKE),
    "two-reboot-in-turn": ("shut_down b; reboot c; boot b", AUTO),
    "two-reboot-at-once": ("reboot bc", AUTO),
    "crash-in-repair": ("repair c; cut_power b; wait 5; boot b", AUTO),
    "death-in-repair": ("repair c; cut_power a", ["takeover a c"]),
    "reboot-and-death-in-repair": ("repair c; reboot b; wait; cut_power a; boot c", TAKE),
}
# CI runs these rows with the default timing. The other ones are left to `tests/run --release`.
PAIR_ROWS_IN_CI = {("owner-dies", arbiter) for arbiter in [*ARBITERS, "etcd"]}
THREE_ROWS_IN_CI = {"owner-dies"}


def list_pair_cases():
    for row, (story, *commands) in PAIR_ROWS.items():
        expected = dict(zip(ARBITERS, commands, strict=True))
        if (row, "etcd") in PAIR_ROWS_IN_CI:
            expected["etcd"] = expected["shared-folder"]
        for arbiter in expected:
            marks = [] if (row, arbiter) in PAIR_ROWS_IN_CI else [pytest.mark.release]
            yield pytest.param(arbiter, DaemonStage.check(story, "ab"), expected[arbiter], id=f"{row}-{arbiter}", marks=marks)


def list_three_cases():
    for row, (story, expected) in THREE_ROWS.items():
        marks = [] if row in THREE_ROWS_IN_CI else [pytest.mark.release]
        yield pytest.param(DaemonStage.check(story, "abc"), expected, id=row, marks=marks)


def find_advice(node):
    """Returns the first command in the node's status that would change something, without its comment, or None."""
    for problem in node.vipctl("status")["problems"]:
        command = problem.get("command", "").split("  #")[0].removeprefix("vipctl ")
        if command.startswith(("takeover", "undrain")):
            return command
    return None


def follow_advice(stage, vip, expected):
    """Acts as a person who arrives a little later, until the client is served. Returns the commands."""
    cluster = stage.network
    node = cluster["b"] if cluster["b"].running else cluster["a"]
    commands = []

    def look():
        if client_can_ping(cluster, vip):
            return "served"
        return len(commands) < len(expected) and find_advice(node)

    stage.wait()
    while (command := wait_until(look, f"service or advice after {commands}", every=0.2)) != "served":
        done = node.vipctl_raw(*command.split(), "--timeout", f"{PATIENCE_S // 2}s")
        if done.returncode == UNSAFE and "add --force" in " ".join(node.vipctl_raw("status").stdout.split()):
            commands.append(command)  # The named host still answers.
            command += " --force"
            done = node.vipctl_raw(*command.split(), "--timeout", f"{PATIENCE_S // 2}s")
        assert done.returncode == DONE, f"{command}: {done.stderr}\n{node.vipctl_raw('status').stdout}"
        commands.append(command)
    return commands


def check_vip_is_kept(cluster, vip):
    try:
        eventually(lambda: cluster.vip(vip), what="the VIP is in the table")
    except Timeout:
        raise SafetyViolation(f"{vip} was acknowledged, and is not in the table of {cluster.any().name}") from None


def play(stage, story, expected, say):
    cluster = stage.network
    vip = cluster.vip4(0).split("/")[0]
    cluster.add_vip(cluster.vip4(0))
    cluster.move(vip, cluster["a"])
    wait_until(lambda: all(cluster.vip(vip, at=node)["owner"] == "a" for node in cluster), "all know the owner")
    with cluster.witness(vip, period_ms=10) as witness:
        cluster.wait_served(witness, vip)
        stage.play(story)
        try:
            commands = follow_advice(stage, vip, expected)
        finally:
            check_vip_is_kept(cluster, vip)  # A stall may excuse a VIP that stays down, but not one that is lost.
        wait_until(lambda: witness.answering(vip), "the observer gets a reply")
        say(f"{commands}, longest outage {witness.of(vip).outage_ms():.0f} ms")
        witness.assert_single()
    assert commands == expected


@pytest.mark.short_lease
@pytest.mark.parametrize(("arbiter", "story", "expected"), list(list_pair_cases()))
def test_two_machines(arbiter, story, expected, say):
    with Pair(arbiter, SWITCHED_GATEWAY, profile=None) as pair:
        stage = DaemonStage(pair)
        stage.gateway("on")
        pair.form()
        play(stage, story, expected, say)


@pytest.mark.short_lease
@pytest.mark.parametrize(("story", "expected"), list(list_three_cases()))
def test_three_machines(story, expected, say):
    with Cluster(3, profile=None) as cluster:
        play(DaemonStage(cluster.start().wait_formed()), story, expected, say)


@pytest.mark.parametrize("story", ["cut_pwoer a", "boot c", "boot", "boot a b", "repair ab", "wait a", "gateway of", "wait;", "play a"])
def test_a_misspelt_story_is_rejected(story):
    with pytest.raises(ValueError):
        DaemonStage.check(story, "ab")
