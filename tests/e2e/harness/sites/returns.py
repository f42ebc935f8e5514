"""The plot `returns`: a person takes over, perhaps twice, and changes the members. Then the other hosts return.

The node that has taken over last serves until the end. A person takes over only from hosts that are off."""

import concurrent.futures

from sites.plan import State, draw_weighted
from sites.story import Age, Mend, Step, insist, remove_node

AGE_CHANCE = 0.6
REMOVAL_CHANCE, REMOVE_ALL_CHANCE = 0.45, 0.7
TOGETHER_CHANCE, WITHOUT_HEARTBEATS_CHANCE = 0.4, 0.6
BOOT_GAPS_S = [0, 2, 6]  # The next host boots before, while and after the previous one learns of the takeover.
# This happens before the last takeover. The last two leave one voter, which then fails.
PRELUDE_WEIGHTS = {"nothing": 5, "takeover": 4, "shutdowns": 2}


class PlotStep(Step):
    """The plot chooses the nodes of this step, and has made it possible."""

    strikes_all_nodes = True  # A takeover suspends every lease, and a returning node may make another one yield.

    def __init__(self, node, names=()):
        self.node, self.names, self.vip = node, "".join(sorted(names)), None

    def is_possible(self, state):
        return True


class ShutDownOthers(PlotStep):
    kind, text = "last-node", "all hosts but {node} are shut down in turn"

    def __init__(self, node, names):
        super().__init__(node, names)
        self.line = "; ".join(f"shut_down {name}" for name in names)

    def record(self, state):
        state.switch_off(self.names)


class TakeOver(PlotStep):
    kind, text = "takeover", "only {node} has power, and a person takes over there"

    def __init__(self, node, state):
        super().__init__(node, set(state.members) - {node})
        self.line = f"cut_power {''.join(name for name in state.running if name != node)}"
        if node in state.off:
            self.line += f"; boot {node}"

    def finish(self, site):
        words = ["takeover", *self.names]
        if "arp-cache" in site.plan.switch_features:
            words.append("--force")  # The switch answers for the hosts that are off, and the refusal advises this option.
        assert insist(site, *words), site.console.run("vipctl", *words, check=False).stderr

    def record(self, state):
        state.switch_off(self.names)
        state.off.discard(self.node)
        state.taker = self.node


class Remove(PlotStep):
    kind, text = "remove", "the person removes {names}"

    def perform(self, site):
        for name in self.names:
            assert remove_node(site, site.console, name), f"{name} cannot be removed"

    def record(self, state):
        state.removed.update(self.names)


class Grow(PlotStep):
    kind, text = "grow", "{names} join as new nodes"
    line = "boot {names}"
    effect_s = 4

    def perform(self, site):
        super().perform(site)
        token = site.console.vipctl("invite")["token"]
        with concurrent.futures.ThreadPoolExecutor() as pool:  # Each join takes over ten seconds while a member is off.
            list(pool.map(lambda name: site.join(site.hosts[name], token), self.names))

    def record(self, state):
        state.off.difference_update(self.names)
        state.unjoined.clear()


class Return(PlotStep):
    """If heartbeat cables are unplugged, the hosts have only the VIPs' link to learn that another node serves."""

    kind, text = "return", "the other hosts return"
    is_planned = True
    effect_s = 6  # By then they have elected a leader, or a former only voter has stopped waiting for the others.

    def __init__(self, rng, state):
        super().__init__(state.taker, state.off)
        self.unplugged = ""
        if state.plan.has_cluster_network and rng.random() < WITHOUT_HEARTBEATS_CHANCE:
            # Without the cable of the node that serves, the returning hosts reach each other.
            self.unplugged = rng.choice([self.names, self.node] if state.running == [self.node] else [self.names])
        if rng.random() < TOGETHER_CHANCE:
            self.line = f"boot {self.names}"
        else:
            first, *others = rng.sample(self.names, len(self.names))
            self.line = f"boot {first}" + "".join(f"; wait {rng.choice(BOOT_GAPS_S)}; boot {name}" for name in others)
        if self.unplugged:
            self.line = f"unplug_heartbeats {self.unplugged}; {self.line}"

    def record(self, state):
        state.off.clear()
        state.without_heartbeats.update(self.unplugged)


def draw_story(rng, plan):
    """Returns a list of steps."""
    state, story = State(plan), []

    def add(step):
        step.record(state)
        story.append(step)

    if rng.random() < AGE_CHANCE:
        add(Age(rng, state))
    first, last = rng.sample([name for name in state.members if name in plan.holders], 2)
    prelude = draw_weighted(rng, PRELUDE_WEIGHTS)
    if prelude == "takeover" or plan.newcomers:
        add(TakeOver(first, state))
    elif prelude == "shutdowns" and plan.holders == plan.nodes:
        add(ShutDownOthers(first, [name for name in state.members if name != first]))
    add(TakeOver(last, state))
    if rng.random() < REMOVAL_CHANCE:
        failed = [name for name in state.members if name != last]
        add(Remove(last, failed if rng.random() < REMOVE_ALL_CHANCE else rng.choice(failed)))
    if plan.newcomers:
        add(Grow(last, plan.newcomers))
    add(Return(rng, state))
    return [*story, Mend(rng, state)]


KINDS = [ShutDownOthers, TakeOver, Remove, Grow, Return]
