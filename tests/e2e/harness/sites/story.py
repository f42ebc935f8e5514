"""The steps of which a story is drawn. A fault stays until a later step happens to mend it.

A fault of a host or of the network is a line in the vocabulary of stories.py. The steps that need servers or systemd are only here."""

import concurrent.futures

from cluster import DONE, NOT_FOUND, TIMED_OUT
from sites.plan import WITNESS, State, fork_rng

STEPS_MIN, STEPS_MAX = 2, 6
AGE_CHANCE = 0.25
SILENCE_CHANCE, SILENCE_STEPS_MAX = 0.5, 3
PAUSES_S = [0.1, 0.7, 4]  # They outlast the shortest lease, that of the profile default, and the longest one.
CHECK_VERDICT_S = 8  # A default check has reached a new verdict by then.
REMOVAL_S = 15
ELECTION_S = 15


class Step:
    """Something that happens to one node, to one VIP's server, or to the whole site."""

    kind = None
    text = None
    line = None  # A step without a line has its own perform().
    weight = 2
    is_planned = False  # The step must not harm the client.
    is_fault_of_vip = False  # The step must not disturb any VIP but its own.
    is_failure_of_node = False  # No VIP may stay down if the status has said that any one node can fail.
    is_fault_of_room = False  # The step can take a node's gateway away, or give each node its own.
    makes_site_whole = False  # The site must get back the redundancy that it had at first.
    is_passing = False  # The fault ends with the step, so a cluster that had a quorum must serve again without a person.
    may_follow_hang = False  # The step can move VIPs, and does not itself wait for a hook or unit.
    silenced_node = None  # The step pauses or stops the daemon of this node for some time.
    strikes_all_nodes = False  # No node is a bystander.
    struck_at = None  # The step has stopped the stateless VIP's server at this time of the wall clock.
    effect_s = 1  # vipd may need this long to notice the step, even if the client notices nothing.

    def __init__(self, rng, state):
        names = state.plan.nodes
        (self.node,) = rng.choices(names, [2 if name == state.running[0] else 1 for name in names])
        self.vip = rng.choice(state.plan.vips)

    def __str__(self):
        line = f" ({self.format_line()})" if self.line else ""
        return self.text.format(**vars(self)) + line

    @property
    def can_cost_a_vote(self):
        """Whether the step takes its node away from the others, at least for a moment."""
        return self.is_failure_of_node or self.silenced_node is not None

    def format_line(self):
        return self.line.format(**vars(self))

    def is_possible(self, state):
        """It is asked when the story is drawn, and again before the step, because following vipd's advice changes the state too."""
        raise NotImplementedError

    def prepare(self, site):
        """Runs before the rules begin to watch the step."""

    def perform(self, site):
        """Returns False if vipd has refused the step."""
        site.play(self.format_line())

    def record(self, state):
        """Notes the step's lasting effect."""

    def finish(self, site):
        """Runs the commands with which a person reacts to the step. The stateless VIP has been judged without them."""


class Age(Step):
    kind, text = "age", "the cluster has been in use for long enough to have a Raft snapshot"
    line = "age"

    def is_possible(self, state):
        return state.connected == state.members


class PowerLoss(Step):
    kind, text = "power-loss", "{node} loses power"
    line = "cut_power {node}"
    weight = 6
    is_failure_of_node = True

    def is_possible(self, state):
        return self.node in state.running and state.reachable != [self.node]

    def record(self, state):
        state.switch_off([self.node])


class Shutdown(PowerLoss):
    kind, text = "shutdown", "{node} is shut down"
    line = "shut_down {node}"
    weight = 3
    is_failure_of_node = False
    can_cost_a_vote = True


class Boot(Step):
    kind, text = "boot", "{node} boots"
    line = "boot {node}"
    weight = 6
    effect_s = 4

    def is_possible(self, state):
        return self.node in state.off

    def record(self, state):
        state.off.remove(self.node)


class Blackout(Step):
    kind, text = "blackout", "all hosts lose power, and it returns for some"
    line = "cut_power {everyone}; boot {returning}"
    weight = 1
    strikes_all_nodes = True
    effect_s = Boot.effect_s

    def __init__(self, rng, state):
        super().__init__(rng, state)
        names = state.plan.nodes
        self.everyone = "".join(names)
        self.returning = "".join(sorted(rng.sample(names, rng.randint(1, len(names)))))

    def is_possible(self, state):
        return True

    def record(self, state):
        state.switch_off(state.plan.nodes)
        state.off.difference_update(self.returning)


class BlackoutWithUps(Blackout):
    kind, text = "ups", "a UPS shuts all hosts down, {node} last, and power returns for some"

    def __init__(self, rng, state):
        super().__init__(rng, state)
        order = sorted(state.running, key=lambda name: name == self.node)
        self.line = "".join(f"shut_down {name}; " for name in order) + "boot {returning}"

    def is_possible(self, state):
        return self.node in state.running


class Unplug(Step):
    kind, text = "unplug", "the cable of {node} to the VIPs' network is pulled"
    line = "unplug {node}"
    is_failure_of_node = may_follow_hang = True
    effect_s = 4

    def is_possible(self, state):
        return self.node in state.reachable and len(state.reachable) > 1

    def record(self, state):
        state.unplugged.add(self.node)


class Plug(Step):
    kind, text = "plug", "the cable of {node} is plugged in"
    line = "plug {node}"
    weight = 4
    effect_s = Boot.effect_s

    def is_possible(self, state):
        return self.node in state.unplugged

    def record(self, state):
        state.unplugged.remove(self.node)


class Restart(Step):
    kind, text = "restart", "vipd is restarted on {node}"
    line = "restart {node}"
    weight = 1
    can_cost_a_vote = True
    effect_s = Boot.effect_s

    def is_possible(self, state):
        return self.node in state.running


class Pause(Step):
    kind, text = "pause", "vipd stands still on {node}"
    line = "stall {node} {seconds}"
    weight = 6
    is_passing = True
    effect_s = Boot.effect_s

    def __init__(self, rng, state):
        super().__init__(rng, state)
        self.seconds = rng.choice(PAUSES_S)
        self.silenced_node = self.node

    def is_possible(self, state):
        return self.node in state.running


class Partition(Step):
    kind, text = "partition", "a firewall separates vipd on {node} from the others"
    line = "partition {node}"
    weight = 6
    is_failure_of_node = True
    effect_s = 6  # The node serves until the longest lease has ended.

    def is_possible(self, state):
        return self.node in state.reachable and len(state.reachable) > 1 and not state.partitioned

    def record(self, state):
        state.partitioned.add(self.node)


class Heal(Step):
    kind, text = "heal", "the firewall is repaired"
    line = "heal"
    weight = 4
    is_passing = True
    effect_s = Boot.effect_s

    def is_possible(self, state):
        return bool(state.partitioned)

    def record(self, state):
        state.partitioned.clear()


class Break(Step):
    kind, text = "break", "the server of {vip} gets an invalid configuration on {node}"
    weight = 5
    is_fault_of_vip = may_follow_hang = True

    @property
    def effect_s(self):
        return Step.effect_s if "unit" in self.vip.features else CHECK_VERDICT_S

    def list_targets(self, plan):
        return [self.node]

    def is_possible(self, state):
        return self.vip.is_monitored and self.vip != state.hanging and self.node in state.list_able_nodes(self.vip)

    def perform(self, site):
        for name in self.list_targets(site.plan):
            site.hosts[name].deploy_server(self.vip, is_valid=False)

    def record(self, state):
        state.broken.update((self.vip, name) for name in self.list_targets(state.plan))


class BreakEverywhere(Break):
    kind, text = "break-everywhere", "the server of {vip} gets an invalid configuration on all nodes"
    weight = 2
    may_follow_hang = False

    def list_targets(self, plan):
        return plan.holders


class Repair(Step):
    kind, text = "repair", "the server of {vip} is repaired on {node}"
    weight = 6
    effect_s = CHECK_VERDICT_S

    def is_possible(self, state):
        return (self.vip, self.node) in state.broken

    def perform(self, site):
        site.hosts[self.node].deploy_server(self.vip, is_valid=True)
        if "unit" in self.vip.features:
            site.console.try_vipctl("vip", "set", self.vip, "--unit", self.vip.unit)  # The manual asks for this after a repair.

    def record(self, state):
        state.broken.remove((self.vip, self.node))


class Hang(Step):
    kind, text = "hang", "the hook or unit of {vip} will hang if the next step releases that VIP"
    effect_s = 0

    def is_possible(self, state):
        return bool(self.vip.features & {"hook", "unit"}) and len(state.reachable) > 1

    def perform(self, site):
        for host in site.hosts.values():
            host.write(f"/etc/site/{self.vip}.hangs", "")

    def record(self, state):
        state.hanging = self.vip


class Drain(Step):
    kind, text = "drain", "{node} is drained"
    weight = 4
    is_planned = True

    def is_possible(self, state):
        return self.node in state.reachable and self.node not in state.drained and self.node != WITNESS

    def perform(self, site):
        def has_released():
            return not any(site.network[self.node].has(vip.address) for vip in site.plan.vips)

        code = site.console.run("vipctl", "drain", self.node, check=False).returncode
        if code == TIMED_OUT:
            site.state.perhaps_drained.add(self.node)
        if code != DONE:
            return False
        site.clock.wait(has_released, CHECK_VERDICT_S)  # The node may keep a VIP that would not work elsewhere.
        return True

    def record(self, state):
        state.drained.add(self.node)


class Undrain(Step):
    kind, text = "undrain", "{node} is undrained"
    is_planned = True

    def is_possible(self, state):
        return self.node in state.drained

    def perform(self, site):
        return site.console.try_vipctl("undrain", self.node) is not None

    def record(self, state):
        state.drained.remove(self.node)


class Maintenance(Step):
    kind, text = "maintenance", "a rolling maintenance restarts the server of {vip}"
    weight = 1
    is_planned = True
    is_valid = True

    # The hosts have no SSH. The command leaves the node's name in a file, and the test does the work.
    COMMAND = ["sh", "-c", "touch /root/{node}.turn; while test -e /root/{node}.turn; do sleep 0.1; done"]
    OPTIONS = ["--yes", "--drain-timeout", "20s", "--return-timeout", "20s"]
    TIMEOUT_S = 600

    def is_possible(self, state):
        return state.reachable == state.plan.nodes and (self.is_valid or self.vip.is_monitored)

    def perform(self, site):
        words = ["vipctl", "maintenance", "run", *self.OPTIONS, "--", *self.COMMAND]
        pool = concurrent.futures.ThreadPoolExecutor(1)
        running = pool.submit(site.console.run, *words, check=False, timeout=self.TIMEOUT_S)
        pool.shutdown(wait=False)
        while concurrent.futures.wait([running], timeout=0.1).not_done:
            for turn in site.console.path("/root").glob("*.turn"):
                self._work_on(site, turn.stem)
                turn.unlink()
        if running.result().returncode == 0:
            return True
        site.console.try_vipctl("maintenance", "abort")
        site.state.drained.update(row["name"] for row in site.console.vipctl("node", "list") if row["status"] in ("draining", "drained"))
        return False

    def _work_on(self, site, name):
        if name == WITNESS:
            return
        site.hosts[name].deploy_server(self.vip, self.is_valid)
        if self.is_valid:
            site.state.broken.discard((self.vip, name))
        else:
            site.state.broken.add((self.vip, name))


class BadMaintenance(Maintenance):
    kind, text = "bad-maintenance", "a rolling maintenance gives the server of {vip} an invalid configuration"
    weight = 2
    is_valid = False


def remove_node(site, host, name):
    """Returns whether the node could be removed. A command that has timed out may have removed it too."""

    def try_to_remove():
        return host.run("vipctl", "node", "remove", name, "--force", "--wait", check=False).returncode in (DONE, NOT_FOUND)

    return site.clock.wait(try_to_remove, REMOVAL_S)


class Replace(Step):
    """Follows docs/repair/recovery.md."""

    kind, text = "replace", "{node} is replaced by a new node of that name"
    effect_s = Boot.effect_s

    @property
    def silenced_node(self):
        return self.node

    def is_possible(self, state):
        return state.reachable == state.plan.nodes and not state.drained

    def perform(self, site):
        host = site.hosts[self.node]
        other = next(other for other in site.hosts.values() if other is not host)
        host.systemctl("stop", "vipd")
        if site.plan.arbiter:
            other.try_vipctl("takeover", self.node, "--force")
        if not remove_node(site, other, self.node):
            host.systemctl("start", "vipd")
            return False
        site.join(host, other.vipctl("invite")["token"], "--replace")
        return True


def have_one_leader(site):
    leaders = {host.read_status().get("leader") for host in site.members}
    return len(leaders) == 1 and None not in leaders


def insist(site, *words):
    """Repeats a command that fails, because the console's daemon may be restarting. Returns whether it has succeeded in time."""
    return site.clock.wait(lambda: site.console.try_vipctl(*words) is not None, ELECTION_S)


class Mend(Step):
    """Ends every story."""

    kind, text = "mend", "everything is mended"
    effect_s = 0

    def is_possible(self, state):
        return True

    def perform(self, site):
        state = site.state
        site.end_hang()
        site.rejoin_network()
        for name in state.without_storage:
            site.storage_cable(name, "on")
        for name in state.without_daemon:
            site.hosts[name].repair_daemon()
        for name in state.routers_off:
            site.router(name, "on")
        for vip, name in state.broken:
            site.hosts[name].deploy_server(vip, is_valid=True)
        site.plug(state.unplugged)
        if state.off:
            site.boot(sorted(state.off))
        if state.routers_off:
            site.rooms.wait_for_master()
        # A node that has missed a takeover may lead by itself until it meets the others, and would then discard these commands.
        site.clock.wait(lambda: have_one_leader(site), ELECTION_S)
        for vip in {vip for vip, _ in state.broken if "unit" in vip.features}:
            insist(site, "vip", "set", vip, "--unit", vip.unit)
        for name in state.drained | state.perhaps_drained:
            insist(site, "undrain", name)

    def record(self, state):
        for faults in (state.off, state.unplugged, state.partitioned, state.drained, state.perhaps_drained, state.broken):
            faults.clear()
        state.without_storage.clear()
        state.without_daemon.clear()
        state.routers_off.clear()


KINDS = [PowerLoss, Shutdown, Boot, Blackout, BlackoutWithUps, Unplug, Plug, Restart, Break, BreakEverywhere, Repair, Hang, Drain, Undrain,
         Maintenance, BadMaintenance, Replace]  # fmt: skip
# In these faults a daemon falls silent while its host still answers. They begin the second part of a story, which has no planned work
# and no boots: a host would boot without the firewall's rules.
SILENCE_KINDS = [Pause, Partition]
KINDS_AFTER_SILENCE = [*SILENCE_KINDS, Heal, PowerLoss, Restart]


def draw_step(rng, state, kinds):
    """Returns a step that is possible, and records it in the state."""
    while True:
        (kind,) = rng.choices(kinds, [kind.weight for kind in kinds])
        step = kind(rng, state)
        if step.is_possible(state) and (step.may_follow_hang or not state.hanging):
            state.hanging = None
            step.record(state)
            return step


def draw_story(rng, plan):
    """Returns a list of steps."""
    state, story = State(plan), []
    fork = fork_rng(rng, "age")
    prelude = [Age(fork, state)] if fork.random() < AGE_CHANCE else []
    length = rng.randint(STEPS_MIN, STEPS_MAX)
    while len(story) < length or state.hanging:
        story.append(draw_step(rng, state, KINDS))
    if rng.random() < SILENCE_CHANCE:
        story.append(draw_step(rng, state, SILENCE_KINDS))
        story += [draw_step(rng, state, KINDS_AFTER_SILENCE) for _ in range(rng.randrange(SILENCE_STEPS_MAX))]
    return [*prelude, *story, Mend(rng, state)]
