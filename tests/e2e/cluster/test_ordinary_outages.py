"""Takes clusters through the faults of docs/reference/without-quorum.md. After each, a client must be served again, either
without a person, or after the commands that `vipctl status` prints. Node a owns the VIP at first.

harness/stories.py has the verbs of the stories, and the class Outage adds those that state an expectation."""

import pytest

from cluster import CALM, DONE, PATIENCE_S, UNSAFE, Cluster, SafetyViolation, Timeout, wait_until
from pairs import ARBITERS as SHIPPED_ARBITERS
from pairs import Pair
from restarts import client_can_ping
from stories import SWITCHED_GATEWAY, DaemonStage, split_story, verb
from waits import eventually, stays

VIP = "10.77.1.1"


class Outage(DaemonStage):
    """A cluster with one VIP, and with an observer of that VIP once the story has begun."""

    witness = None

    @verb
    def move(self, name):
        """Moves the VIP. That node has then applied all earlier changes."""
        self.network.move(VIP, self.network[name])

    @verb
    def expect_holder(self, name):
        node = self.network[name]
        eventually(lambda: (self.network.owner(VIP, at=node), self.witness.answering(VIP)), (node, [name]))

    @verb
    def expect_answer(self, name):
        """The node alone answers for the VIP. It need not have a quorum."""
        eventually(lambda: self.witness.answering(VIP), [name])

    @verb
    def expect_expiry(self):
        wait_until(lambda: not self.witness.answering(VIP) and not any(node.has(VIP) for node in self.network), "the address expires")

    @verb
    def expect_only_voter(self, name):
        eventually(lambda: self.list_voters(name), [name])

    @verb
    def expect_voters(self, names):
        eventually(lambda: sorted(self.list_voters(names[0])), list(names))

    @verb
    def expect_takeover(self, name):
        eventually(lambda: [row["kind"] for row in self.network[name].rows("history")], lambda kinds: "takeover" in kinds, every=0.1)

    @verb
    def expect_lease_kept(self, name):
        stays(lambda: "lease-lost" not in self.network[name].log_text())

    @verb
    def expect_pair(self):
        self.network.wait_paired()


AUTO = []
TAKE = ["takeover a"]
FORCE = ["takeover a --force"]
TAKE_B = ["takeover b"]
UNDRAIN = ["undrain b"]

ARBITERS = ["none", "gateway", "shared-folder"]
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
    "uneven-blackout": ("repair c; cut_power ab; boot bc", AUTO),
    "ups-at-once": ("shut_down abc; boot bc", AUTO),
    "ups-20ms-apart": ("shut_down cba 0.02; boot bc", AUTO),
    "ups-in-turn": ("shut_down c; shut_down b; shut_down a; boot bc", TAKE),
    "two-reboot-in-turn": ("shut_down b; reboot c; boot b", AUTO),
    "two-reboot-at-once": ("reboot bc", AUTO),
    "crash-in-repair": ("repair c; cut_power b; wait 5; boot b", AUTO),
    "death-in-repair": ("repair c; cut_power a", ["takeover a c"]),
    "reboot-and-death-in-repair": ("repair c; reboot b; expect_voters abc; cut_power a; boot c", AUTO),
}
ADD_UNSTARTED = "vipctl node add c 10.77.0.241:7400"
# These rows of a pair are not about the timing, so they have the timing CALM. Each has its arbiters, a story, and the commands.
CALM_ROWS = {
    "other-dies": ("shared-folder gateway", "cut_power b; expect_takeover a; expect_holder a; expect_lease_kept a", AUTO),
    "survivor-pauses": ("none", "cut_power b; pause a; expect_expiry; resume a; expect_answer a", AUTO),
    "owner-sets-link-down": ("shared-folder", "expect_pair; link a off; expect_holder b", AUTO),
    "advice-names-third": ("none", f"{ADD_UNSTARTED}; move b; move a; cut_power a", ["takeover a c"]),
    "drained-is-switched-off": ("none", "vipctl drain b --wait; cut_power b; kill a; start a; expect_holder a", AUTO),
    "drained-with-third": ("gateway", f"{ADD_UNSTARTED}; vipctl drain b --wait; cut_power a; expect_only_voter b", UNDRAIN),
    "pairs-again-with-third": ("gateway", f"{ADD_UNSTARTED}; terminate b; expect_only_voter a; start b; expect_pair", AUTO),
}


def list_pair_cases():
    for row, (story, *commands) in PAIR_ROWS.items():
        assert len(commands) == len(ARBITERS), f"the row {row} needs a story, and then the commands for each of {ARBITERS}"
        expected = dict(zip(ARBITERS, commands))
        if row == "owner-dies":
            expected["etcd"] = expected["shared-folder"]
        for arbiter in expected:
            yield pytest.param(arbiter, Outage.check(story, "ab"), expected[arbiter], id=f"{row}-{arbiter}")


def list_calm_cases():
    for row, (arbiters, story, expected) in CALM_ROWS.items():
        for arbiter in arbiters.split():
            assert arbiter in {*ARBITERS, *SHIPPED_ARBITERS}, f"the row {row} names the unknown arbiter {arbiter}"
            yield pytest.param(arbiter, Outage.check(story, "ab"), expected, id=f"{row}-{arbiter}")


def list_three_cases():
    for row, (story, expected) in THREE_ROWS.items():
        yield pytest.param(Outage.check(story, "abc"), expected, id=row)


def find_advice(node):
    """Returns the first command in the node's status that would change something, without its comment, or None."""
    for problem in node.vipctl("status")["problems"]:
        command = problem.get("command", "").split("  #")[0].removeprefix("vipctl ")
        if command.startswith(("takeover", "undrain")):
            return command
    return None


def follow_advice(stage, expected):
    """Acts as a person until the client is served. Returns the commands."""
    cluster = stage.network
    node = cluster["b"] if cluster["b"].running else cluster["a"]
    commands = []

    def look():
        if client_can_ping(cluster, VIP):
            return "served"
        return len(commands) < len(expected) and find_advice(node)

    while (command := wait_until(look, f"service or advice after {commands}", every=0.2)) != "served":
        done = node.vipctl_raw(*command.split(), "--timeout", f"{PATIENCE_S // 2}s")
        if done.returncode == UNSAFE and "add --force" in " ".join(node.vipctl_raw("status").stdout.split()):
            commands.append(command)  # The named host still answers.
            command += " --force"
            done = node.vipctl_raw(*command.split(), "--timeout", f"{PATIENCE_S // 2}s")
        assert done.returncode == DONE, f"{command}: {done.stderr}\n{node.vipctl_raw('status').stdout}"
        commands.append(command)
    return commands


def check_vip_is_kept(cluster):
    try:
        eventually(lambda: cluster.vip(VIP), what="the VIP is in the table")
    except Timeout:
        raise SafetyViolation(f"{VIP} was acknowledged, and is not in the table of {cluster.any().name}") from None


def play(stage, story, expected, say):
    cluster = stage.network
    cluster.add_vip(f"{VIP}/16")
    cluster.move(VIP, cluster["a"])
    wait_until(lambda: all(cluster.vip(VIP, at=node)["owner"] == "a" for node in cluster), "all know the owner")
    with cluster.witness(VIP, period_ms=10) as witness:
        cluster.wait_served(witness, VIP)
        stage.witness = witness
        stage.play(story)
        if not split_story(story)[-1][0].startswith("expect_"):
            stage.wait()  # A person arrives a little later, when the fault has had its effect.
        try:
            commands = follow_advice(stage, expected)
        finally:
            check_vip_is_kept(cluster)  # A stall may excuse a VIP that stays down, but not one that is lost.
        wait_until(lambda: witness.answering(VIP), "the observer gets a reply")
        say(f"{commands}, longest outage {witness.of(VIP).outage_ms():.0f} ms")
        witness.assert_single()
    assert commands == expected


def play_in_pair(arbiter, profile, story, expected, say):
    with Pair(arbiter, SWITCHED_GATEWAY, profile=profile) as pair:
        stage = Outage(pair)
        stage.gateway("on")
        pair.form()
        play(stage, story, expected, say)


@pytest.mark.in_ci("owner-dies-gateway", "owner-dies-etcd")
@pytest.mark.short_lease
@pytest.mark.parametrize(("arbiter", "story", "expected"), list(list_pair_cases()))
def test_two_machines(arbiter, story, expected, say):
    play_in_pair(arbiter, None, story, expected, say)


@pytest.mark.in_ci("other-dies-shared-folder", "survivor-pauses-none", "owner-sets-link-down-shared-folder")
@pytest.mark.parametrize(("arbiter", "story", "expected"), list(list_calm_cases()))
def test_two_calm_machines(arbiter, story, expected, say):
    play_in_pair(arbiter, CALM, story, expected, say)


@pytest.mark.in_ci("owner-dies")
@pytest.mark.short_lease
@pytest.mark.parametrize(("story", "expected"), list(list_three_cases()))
def test_three_machines(story, expected, say):
    with Cluster(3, profile=None) as cluster:
        play(Outage(cluster.start().wait_formed()), story, expected, say)


@pytest.mark.parametrize("story", ["cut_pwoer a", "boot c", "boot", "boot a b", "repair ab", "wait a", "gateway of", "wait;", "play a"])
def test_a_misspelt_story_is_rejected(story):
    with pytest.raises(ValueError):
        Outage.check(story, "ab")
