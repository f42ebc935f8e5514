"""The plot `single-faults`: one fault at a time strikes a site that is whole, to test what its status promises."""

from sites.plan import ROOMS, State, draw_weighted
from sites.story import Mend, PowerLoss, Step, Unplug

FAULTS_MIN, FAULTS_MAX = 2, 3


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


def draw_story(rng, plan):
    """Returns a list of steps, in which no kind of fault occurs twice."""
    whole, faults, weights = State(plan), [], dict(KIND_WEIGHTS)
    length = rng.randint(FAULTS_MIN, FAULTS_MAX)
    while len(faults) < length:
        kind = draw_weighted(rng, weights)
        step = kind(rng, whole)
        if step.is_possible(whole):
            faults.append(step)
            del weights[kind]
    story = [step for fault in faults for step in (fault, Restore(rng, whole))]
    return [*story[:-1], Mend(rng, whole)]
