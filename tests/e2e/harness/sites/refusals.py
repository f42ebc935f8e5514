"""Faults of the stateless VIP's server, and the rule `refusal`: no client is refused while another node can take that VIP."""

import contextlib
import math
import time

from debian_servers import SteadyClient, WebServer
from sites.plan import State
from sites.story import CHECK_VERDICT_S, Step

FAULT_COUNTS = [0, 1, 2, 2]
FIT_S = 8  # A node whose server has returned passes a default check by then, and no longer doubts it.
REFUSED = "not connected, ConnectionRefusedError"


class ServerFault(Step):
    """Strikes the server on the node that holds the stateless VIP. The fault ends with the step, so the rest of a story stays possible."""

    is_fault_of_vip = True
    effect_s = CHECK_VERDICT_S
    command = None

    def __init__(self, plan):
        self.vip = plan.stateless_vip
        self.node = None  # It is known only when the step begins.

    def is_possible(self, state):
        return not state.hanging and bool(state.list_able_nodes(self.vip.follows))

    def prepare(self, site):
        site.clock.wait(lambda: False, FIT_S)
        holders = (name for name in site.state.list_able_nodes(self.vip.follows) if site.network[name].has(self.vip.address))
        self.node = next(holders, None)

    def perform(self, site):
        if self.node is None:
            print(f"  no node with a working server holds {self.vip}")
            return
        self.struck_at = time.time()
        site.hosts[self.node].run("sh", "-ec", self.command.format(unit=self.vip.unit))


class ServerKill(ServerFault):
    kind, text = "server-kill", "the server of {vip} is killed on its holder, and is started when the step has been judged"
    command = "systemctl kill --signal=KILL {unit}"

    def record(self, state):
        state.with_killed_server = self.node

    def finish(self, site):
        if self.node is not None:
            site.hosts[self.node].systemctl("restart", self.vip.unit)
        site.state.with_killed_server = None


class ServerRestart(ServerFault):
    kind, text = "server-restart", "the server of {vip} is stopped on its holder, and starts a second later"
    command = "systemctl stop {unit}; sleep 1; systemctl start {unit}"


KINDS = [ServerKill, ServerRestart]


def list_places(plan, story, fault):
    """Returns the indexes of the steps before which the fault is possible."""
    state, places = State(plan), []
    for index, step in enumerate(story):
        if fault.is_possible(state):
            places.append(index)
        state.hanging = None
        step.record(state)
    return places


def add_faults(rng, plan, story):
    """Inserts faults between the steps of the story."""
    if "check" not in plan.stateless_vip.features:
        return
    rng.random()  # Without this draw, the seeds that tests name would have other stories.
    for _ in range(rng.choice(FAULT_COUNTS)):
        fault = rng.choice(KINDS)(plan)
        story.insert(rng.choice(list_places(plan, story, fault)), fault)


def find_obstacle(site, holder):
    """Returns why the manual does not promise an early move away from that node, or None if it does."""
    plan, state, vip = site.plan, site.state, site.plan.stateless_vip
    if plan.fence != "kernel":
        return "the nodes lack the eBPF packet fence"
    status = site.hosts[holder].read_status()
    if holder not in state.connected or not status.get("node_quorum"):
        return f"{holder} has no quorum"
    others = (set(state.list_able_nodes(vip.follows)) & set(state.connected)) - state.drained - state.perhaps_drained - {holder}
    if not any(row["name"] in others and row["status"] == "up" for row in status["nodes"]):
        return "no other node can serve"
    return None


@contextlib.contextmanager
def count_refusals(site, step):
    """Lets a client connect until the step has had its effect. Yields a list, which afterwards has the texts of the violations."""
    violations = []
    if not isinstance(step, ServerFault) or step.node is None:
        yield violations
        return
    obstacle = find_obstacle(site, step.node)
    server = WebServer()
    (server.port,) = step.vip.client_ports
    end = site.clock.now + step.effect_s
    with SteadyClient(site.stateless_client, step.vip.address, server) as client:
        yield violations
        site.clock.wait(lambda: site.clock.now >= end, math.inf)  # The block ends at once if no other node can serve.
    n_refused = client.count_outcomes().get(REFUSED, 0)
    print(f"  {step.vip} was on {step.node}, and {obstacle or 'must refuse nobody'}: {client}")
    if n_refused and not obstacle:
        violations.append(f"another node could take {step.vip} from {step.node}, but {n_refused} clients were refused")
