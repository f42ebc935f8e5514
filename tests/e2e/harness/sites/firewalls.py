"""A host's firewall closes, as it does when people rehearse a failover. It hits keepalived and the servers as well as vipd."""

from networks import FIREWALL_HOOKS, close_firewall, open_firewall
from sites.refusals import list_places
from sites.story import Partition, Step

FAULT_COUNTS = [0, 1, 1, 2]


class Firewall(Step):
    """Strikes the node that holds the stateless VIP. The fault ends with the step, so the rest of a story stays possible."""

    kind, text = "firewall", "the firewall on the holder of {vip} drops IP packets ({traffic}) until the step has been judged"
    can_cost_a_vote = is_passing = True
    effect_s = Partition.effect_s

    def __init__(self, rng, plan):
        self.vip, self.traffic = plan.stateless_vip, rng.choice(list(FIREWALL_HOOKS))
        self.makes_site_whole = plan.has_fixed_course
        self.node = None  # It is known only when the step begins.

    def is_possible(self, state):
        return not state.hanging and len(state.list_able_nodes(self.vip.follows)) > 1

    def prepare(self, site):
        self.node = next(iter(site.list_stateless_holders()[self.vip]), None)

    def perform(self, site):
        print(f"  the holder is {self.node or 'no node'}")
        if self.node is not None:
            close_firewall(site.network[self.node], self.traffic)

    def record(self, state):
        state.behind_firewall = self.node

    def finish(self, site):
        if self.node is not None:
            open_firewall(site.network[self.node])
        site.state.behind_firewall = None


def add_faults(rng, plan, story):
    """Inserts faults between the steps of the story, or before all of them if it has a fixed course."""
    for _ in range(rng.choice(FAULT_COUNTS)):
        fault = Firewall(rng, plan)
        story.insert(0 if plan.has_fixed_course else rng.choice(list_places(plan, story, fault)), fault)
