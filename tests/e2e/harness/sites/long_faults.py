"""Faults that test the pager. Each strikes a site that is whole, lasts for a drawn time, and is mended within its step."""

import concurrent.futures

from sites.plan import State, draw_weighted
from sites.story import Step

SILENCE_RULES = """table ip silence {{
    chain input {{
        type filter hook input priority 0
        ip saddr != {{ 127.0.0.1, {nodes} }} tcp dport {port} drop
    }}
}}
"""
SLOW_START = "/etc/systemd/system/{unit}.d/slow.conf"


def load_rules(nodes, rules):
    """All nodes get the rules at once, because a client's outage begins with the first silent backend, and vipd's with the last."""
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        list(pool.map(lambda node: node.exec("nft", "-f", "-", input=rules), nodes))


class LongFault(Step):
    lengths_s = (20, 30)
    makes_site_whole = strikes_all_nodes = True

    def __init__(self, rng, state):
        super().__init__(rng, state)
        self.seconds = rng.choice(self.lengths_s)
        self.vip = next((vip for vip in state.plan.vips if self.suits(vip)), None)

    def suits(self, vip):
        return True

    def is_possible(self, state):
        return self.vip is not None

    @staticmethod
    def let_pass(site, seconds):
        site.clock.wait(lambda: False, seconds)


class LongBlackout(LongFault):
    kind, text = "long-blackout", "all hosts are without power for {seconds} s"
    lengths_s = (15, 35)

    def perform(self, site):
        names = site.state.running
        site.cut_power(names)
        self.let_pass(site, self.seconds)
        site.boot(names)


class SlowRestart(LongFault):
    kind, text = "slow-restart", "the unit of {vip} is restarted, and takes {seconds} s to start"
    lengths_s = (3, 18, 25)

    def suits(self, vip):
        return "unit" in vip.features

    def perform(self, site):
        host = site.hosts[site.find_holder(self.vip)]
        drop_in = SLOW_START.format(unit=self.vip.unit)
        host.write(drop_in, f"[Service]\nExecStartPre=/bin/sleep {self.seconds}\n")
        host.systemctl("daemon-reload")
        host.run("systemctl", "restart", self.vip.unit, check=False)  # vipd may stop the unit meanwhile.
        host.path(drop_in).unlink()
        host.systemctl("daemon-reload")


class SilentBackends(LongFault):
    """The checks come from the nodes' own addresses, and still pass."""

    kind, text = "silent-backends", "the backends of {vip} answer no client for {seconds} s"

    def suits(self, vip):
        return "service" in vip.features

    def list_targets(self, site):
        return site.plan.holders

    def endure(self, site):
        self.let_pass(site, self.seconds)

    def perform(self, site):
        addresses = ", ".join(node.ip4 for node in site.network)
        nodes = [site.network[name] for name in self.list_targets(site)]
        load_rules(nodes, SILENCE_RULES.format(nodes=addresses, port=self.vip.server_port))
        self.endure(site)
        load_rules(nodes, "delete table ip silence")


class SilentBackendsAndMove(SilentBackends):
    kind, text = "silent-backends-and-move", "the backends of {vip} answer no client for {seconds} s before a move, and after it"

    def endure(self, site):
        self.let_pass(site, self.seconds)
        other = next(name for name in site.plan.holders if name != site.find_holder(self.vip))
        site.console.try_vipctl("vip", "move", self.vip, "--to", other, "--force")
        self.let_pass(site, self.seconds)


class OneSilentBackend(SilentBackends):
    kind, text = "one-silent-backend", "one backend of {vip} answers no client for {seconds} s"

    def list_targets(self, site):
        return [next(name for name in site.plan.holders if name != site.find_holder(self.vip))]


# Few sites have a service or a unit, so these get most of the weight.
KIND_WEIGHTS = {SilentBackends: 20, SilentBackendsAndMove: 20, OneSilentBackend: 10, SlowRestart: 10, LongBlackout: 1}
BLACKOUT_CHANCE = 0.4


def add_fault(rng, plan, story):
    """Puts at most one such fault before the story's first step."""
    state = State(plan)
    steps = {kind: kind(rng, state) for kind in KIND_WEIGHTS}
    weights = {kind: weight for kind, weight in KIND_WEIGHTS.items() if steps[kind].is_possible(state)}
    if len(weights) > 1 or rng.random() < BLACKOUT_CHANCE:
        story.insert(0, steps[draw_weighted(rng, weights)])
