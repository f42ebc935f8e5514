"""The plot `single-faults`: one fault at a time strikes a site that is whole, to test what its status promises."""

from sites.plan import ROOMS, State, draw_weighted, fork_rng
from sites.story import Mend, PowerLoss, Step, Unplug

FAULTS_MIN, FAULTS_MAX = 2, 3
DAEMON_FAULT_CHANCE = 0.6
REPLACEMENT_S = 30


class UnplugHeartbeats(Step):
    kind, text = "unplug-heartbeats", "the heartbeat cable of {node} is pulled"
    line = "unplug_heartbeats {node}"
    is_failure_of_node = True
    effect_s = Unplug.effect_s

    def is_possible(self, state):
        return state.plan.has_cluster_network

    def record(self, state):
        state.without_heartbeats.add(self.node)


class UnplugStorage(Step):
    kind, text = "unplug-storage", "the cable of {node} to the storage network is pulled"
    line = "storage_cable {node} off"
    is_failure_of_node = True
    effect_s = 2

    def is_possible(self, state):
        return state.plan.has_storage_network

    def record(self, state):
        state.without_storage.add(self.node)


class Kill(Step):
    """With the gateway as the arbiter, no node takes over from a host that answers ARP. The client must be served all the same."""

    kind, text = "kill", "vipd is killed on {node}, and systemd restarts it"
    line = "kill {node}"
    is_failure_of_node = is_passing = True
    effect_s = 3

    def is_possible(self, state):
        return True


class DaemonHang(Step):
    """Nobody resumes the daemon."""

    kind, text = "daemon-hang", "vipd hangs on {node}, until systemd restarts it"
    line = "pause {node}"
    is_failure_of_node = is_passing = True
    effect_s = 13  # This outlasts the unit's WatchdogSec=.

    @property
    def silenced_node(self):
        return self.node

    def is_possible(self, state):
        return True


class RestartWithTypo(Step):
    kind, text = "restart-with-typo", "vipd is restarted on {node} with a misspelt key in its file"
    line = "misspell_config {node}; restart {node}"
    is_failure_of_node = is_planned = True
    effect_s = 3

    @property
    def silenced_node(self):
        return self.node

    def is_possible(self, state):
        return True

    def record(self, state):
        state.without_daemon.add(self.node)


class FailedRestart(RestartWithTypo):
    kind, text = "failed-restart", "vipd is restarted on {node}, and its unit fails to start"
    line = "break_unit {node}; restart {node}"
    is_planned = False
    effect_s = 6

    def is_possible(self, state):
        return state.plan.routers is None  # With such routers, a pair may have no arbiter.


class VoterReplacement(PowerLoss):
    kind, text = "voter-replacement", "a voter loses power, and a standby replaces it"
    effect_s = 2

    def __str__(self):
        return self.text

    def is_possible(self, state):
        return state.plan.shape == "four"

    def perform(self, site):
        def list_voters(host):
            return [row["name"] for row in host.read_status().get("nodes", []) if row["role"] == "voter"]

        site.console.vipctl("settings", "set", "voters.replace=2s")
        voters = list_voters(site.console)
        if self.node not in voters:
            self.node = voters[-1]
        super().perform(site)
        other = site.hosts[next(name for name in voters if name != self.node)]
        successors = set(site.plan.nodes) - {self.node}
        assert site.clock.wait(lambda: set(list_voters(other)) == successors, REPLACEMENT_S), f"{self.node} is not replaced"
        other.vipctl("settings", "set", "voters.replace=60s")


class RoomPowerLoss(Step):
    kind, text = "room-power-loss", "the room of {node} loses power, with its router"
    line = "router {node} off; cut_power {node}"
    is_failure_of_node = is_fault_of_room = True
    effect_s = 3

    def is_possible(self, state):
        return state.plan.routers is not None and self.node in ROOMS

    def record(self, state):
        state.switch_off([self.node])
        state.routers_off.add(self.node)


class SplitRooms(Step):
    kind, text = "split-rooms", "the link between the rooms fails"
    line = "room_link off"
    is_failure_of_node = is_fault_of_room = True
    effect_s = 6  # With default timers, the backup router has become a master by then.

    def is_possible(self, state):
        return state.plan.routers is not None

    def record(self, state):
        state.are_rooms_split = True


class Restore(Mend):
    kind, text = "restore", "the fault is mended, and the VIPs are moved home"
    makes_site_whole = True


KIND_WEIGHTS = {PowerLoss: 2, Unplug: 4, UnplugHeartbeats: 3, UnplugStorage: 1, Kill: 1, RoomPowerLoss: 6, SplitRooms: 4}
DAEMON_KINDS = [DaemonHang, RestartWithTypo, FailedRestart]


def draw_first_faults(rng, state):
    """Returns the faults in which vipd itself could cause an outage."""
    steps = [VoterReplacement(rng, state)]
    if rng.random() < DAEMON_FAULT_CHANCE:
        steps.append(rng.choice(DAEMON_KINDS)(rng, state))
    return [step for step in steps if step.is_possible(state)]


def draw_story(rng, plan):
    """Returns a list of steps, in which no kind of fault occurs twice."""
    whole, faults, weights = State(plan), [], dict(KIND_WEIGHTS)
    first_faults = draw_first_faults(fork_rng(rng, "daemon"), whole)
    length = rng.randint(FAULTS_MIN, FAULTS_MAX)
    while len(faults) < length:
        kind = draw_weighted(rng, weights)
        step = kind(rng, whole)
        if step.is_possible(whole):
            faults.append(step)
            del weights[kind]
    story = [step for fault in [*first_faults, *faults] for step in (fault, Restore(rng, whole))]
    return [*story[:-1], Mend(rng, whole)]
