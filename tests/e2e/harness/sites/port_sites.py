"""The sites of `tests/nemesis --ports`, whose VIPs have no check. The rules compare vipd's verdicts on ports with what
clients get (docs/dev/testing.md)."""

import contextlib
import dataclasses
import json
import random
import threading
import time
import traceback

import kernel
from cluster import Cluster, ip_batch
from sites.client import Clock
from sites.port_traffic import EchoServer, Port, PortClient
from stories import DaemonStage

HEALTHY_IN_OUTAGE_MAX_S = 15
STANDBY_NAMED_MAX_S = 30
LEARNING_MAX_S = 40
SETTLING_S = 5  # A step lasts at least this long, and otherwise until all clients are served or STEP_MAX_S is over.
SERVER_RESTART_S = 1
STEP_MAX_S = HEALTHY_IN_OUTAGE_MAX_S + 5
POLL_S = 0.7
WATCHED_VIPS_MAX = 3  # Only these VIPs keep their clients once their ports are learnt.
CROWD_N = 40
FIRST_PORT = Port(8080, "tcp")
SECOND_PORTS = (Port(8443, "tcp"), Port(53, "udp"), Port(123, "udp"))
CLIENT_INTERVALS_S = {"few": 1, "pool": 0.3, "crowd": 0.03}
CALM_STEPS = (("idle", 70), ("idle", 130), ("restart_server",), ("restart_vipd", "holder"), ("restart_vipd", "standby"))
MOVES = (("cut_power",), ("drain",), ("move",))


class Violation(AssertionError):
    pass


@dataclasses.dataclass(frozen=True)
class PortPlan:
    n_nodes: int
    n_vips: int
    is_stateless: bool
    is_ipv6: bool
    binds_to_vips: bool  # Otherwise the servers listen on all addresses.
    clients: str
    second_port: Port

    def __str__(self):
        return (f"{self.n_nodes} nodes, {self.n_vips} {'stateless' if self.is_stateless else 'exclusive'} IPv{6 if self.is_ipv6 else 4} "
                f"VIPs, ports {FIRST_PORT} and {self.second_port} at {'the VIPs' if self.binds_to_vips else 'all addresses'}, "
                f"clients: {self.clients}")  # fmt: skip


def draw(seed):
    """Returns the plan and the story. A step is the name of a method of PortSite, with its arguments."""
    rng = random.Random(f"{seed}/ports")
    n_nodes = rng.choice((2, 3, 3, 4))
    plan = PortPlan(n_nodes, rng.choice((1, 1, 3, 20)), n_nodes == 2 or rng.random() < 0.7, rng.random() < 0.3, rng.random() < 0.3,
                    rng.choice(list(CLIENT_INTERVALS_S)), rng.choice(SECOND_PORTS))  # fmt: skip

    def draw_fault(whose):
        return ("break_port", whose, rng.choice((FIRST_PORT, plan.second_port)), rng.choice(("server", "firewall")))

    story = []
    for _ in range(2):
        episode = [draw_fault("standby")] if rng.random() < 0.7 else []
        episode.append(rng.choice(MOVES) if episode and rng.random() < 0.6 else draw_fault("holder"))
        episode.insert(rng.randrange(len(episode) + 1), rng.choices(CALM_STEPS, weights=(2, 1, 3, 4, 2))[0])
        story += [*episode, ("mend",)]
    return plan, story


def format_step(step):
    return " ".join(map(str, step))


def describe(seed):
    plan, story = draw(seed)
    return f"site {seed}: {plan}\nstory:" + "".join(f"\n  {number}. {format_step(step)}" for number, step in enumerate(story, 1))


class PortSite:
    """The holder and the standby of a step are those of the first VIP."""

    def __init__(self, plan, profile, stack):
        self.plan, self.stack = plan, stack
        self.cluster = stack.enter_context(Cluster(plan.n_nodes, profile=profile))
        self.clock = stack.enter_context(contextlib.closing(Clock()))
        self.stage = DaemonStage(self.cluster)
        self.prefixes = [(self.cluster.vip6 if plan.is_ipv6 else self.cluster.vip4)(i) for i in range(plan.n_vips)]
        self.vips = [prefix.partition("/")[0] for prefix in self.prefixes]
        self.listen_addresses = self.vips if plan.binds_to_vips else ["::" if plan.is_ipv6 else "0.0.0.0"]
        self.ports = (FIRST_PORT, plan.second_port)
        self.servers = {}  # by node and port
        self.clients = []
        self.firewalled = set()
        self.ever_broken = set()  # Each is a node's name and a port.
        self.unreported_since = {}  # By client: since then it has failed at a known port, and the status has been healthy.
        stack.callback(self._stop_servers)

    # -- The hosts --

    def _start_server(self, node, port):
        self.servers[node, port] = EchoServer(node.netns, self.listen_addresses, port)

    def _start_servers(self):
        for node in self.cluster:
            for port in self.ports:
                if (node, port) not in self.servers:
                    self._start_server(node, port)

    def _stop_servers(self):
        for server in self.servers.values():
            server.close()

    def _add_client_addresses(self):
        n_sources = CROWD_N if self.plan.clients == "crowd" else 1
        sources = [f"fd77::2:{i + 1:x}" if self.plan.is_ipv6 else f"10.77.200.{i + 1}" for i in range(n_sources)]
        ip_batch([f"addr add {source}/{'64 nodad' if self.plan.is_ipv6 else 16} dev eth0" for source in sources], self.cluster.client)
        return sources

    def start(self):
        self.cluster.start().wait_formed()
        for node in self.cluster:
            kernel.sysctl(node.netns, ipv4__icmp_ratelimit=0, ipv6__icmp__ratelimit=0)
        self._start_servers()
        self.cluster.any().vipctl("vip", "add", *self.prefixes, "--stateless", "yes" if self.plan.is_stateless else "no", "--wait")
        sources = self._add_client_addresses()
        for target in [(vip, port) for vip in self.vips for port in self.ports]:
            every_s = CLIENT_INTERVALS_S[self.plan.clients if target[0] == self.vips[0] else "few"]
            client = PortClient(self.cluster.client, target, self.clock, every_s=every_s, sources=sources,
                                is_pool=self.plan.clients == "pool")  # fmt: skip
            self.clients.append(self.stack.enter_context(contextlib.closing(client)))
        for vip in self.vips:
            if not self.clock.wait(lambda vip=vip: len({port for _, port in self._read_states(vip)[1]}) == len(self.ports), LEARNING_MAX_S):
                raise Violation(f"learning: VIP {vip} lacks a port after {LEARNING_MAX_S} s")
        for client in self.clients[WATCHED_VIPS_MAX * len(self.ports) :]:
            client.close()
        del self.clients[WATCHED_VIPS_MAX * len(self.ports) :]
        self._watch(STANDBY_NAMED_MAX_S / 2)  # The nodes probe each other meanwhile.

    # -- The rules --

    def _ask(self, *words):
        """Returns the answer of a running node, or an empty one."""
        done = self.cluster.any().vipctl_raw(*words, "-o", "json", "--timeout", "2s")
        return json.loads(done.stdout) if done.returncode == 0 else {}

    def _read_states(self, vip):
        """Returns the name of the VIP's owner, and the states by node's name and port."""
        row = self._ask("vip", "show", vip)
        return row.get("owner"), {(item["node"], Port(item["port"], item["protocol"])): item["state"] for item in row.get("readiness", ())}

    def _check_client(self, client, is_healthy):
        is_unreported = is_healthy and client.failing_since is not None
        if is_unreported:
            owner, states = self._read_states(client.vip)
            is_unreported = states.get((owner, client.port), "unknown") != "unknown"
        if not is_unreported:
            self.unreported_since.pop(client, None)
        elif self.clock.now - self.unreported_since.setdefault(client, self.clock.now) >= HEALTHY_IN_OUTAGE_MAX_S:
            raise Violation(f"healthy: port {client.port} of {client.vip} has got nothing on {owner} for {HEALTHY_IN_OUTAGE_MAX_S} s")

    def _check_rules(self):
        """Returns the nodes and ports that the status calls failing."""
        problems = self._ask("status").get("problems")
        for client in self.clients:
            self._check_client(client, is_healthy=problems == [])
        failing = {(row["node"], Port(row["port"], row["protocol"])) for row in problems or () if "port" in row}
        for node, port in failing - self.ever_broken:
            raise Violation(f"false-alarm: port {port} has never been broken on {node}")
        return failing

    def _watch(self, seconds, until=lambda failing: False):
        """Applies the rules for that long. Returns whether `until` has ended it earlier."""
        deadline = self.clock.now + seconds
        while self.clock.now < deadline:
            if until(self._check_rules()):
                return True
            time.sleep(POLL_S)
        return False

    def play(self, step):
        getattr(self, step[0])(*step[1:])
        self._watch(SETTLING_S)
        self._watch(STEP_MAX_S, until=lambda _: all(client.failing_since is None for client in self.clients))

    # -- The steps --

    def _find(self, whose):
        """Returns the node that has the VIP in its kernel, or the running node after it."""
        running = [node for node in self.cluster if node.running]
        index = next((i for i, node in enumerate(running) if node.has(self.vips[0])), 0)
        return running[(index + (whose == "standby")) % len(running)]

    def break_port(self, whose, port, how):
        node = self._find(whose)
        state = self._read_states(self.vips[0])[1].get((node.name, port))
        self.ever_broken.add((node.name, port))
        if how == "firewall":
            self.firewalled.add(node)
            node.exec("nft", "add table inet host; add chain inet host input { type filter hook input priority 0; }; "
                      f"add rule inet host input {port.protocol} dport {port.number} drop")  # fmt: skip
        elif (node, port) in self.servers:
            self.servers.pop((node, port)).close()
        if whose == "standby" and state == "works" and not self._watch(STANDBY_NAMED_MAX_S, lambda failing: (node.name, port) in failing):
            raise Violation(f"standby: the status does not name port {port} on {node.name} after {STANDBY_NAMED_MAX_S} s")

    def restart_server(self):
        """The holder's server is away for a second, which the status must not report."""
        key = (self._find("holder"), FIRST_PORT)
        if key not in self.servers:
            return
        self.servers.pop(key).close()
        restart = threading.Timer(SERVER_RESTART_S, self._start_server, key)  # A slow `status` must not prolong the gap.
        restart.start()
        self.stack.callback(restart.join)
        self._watch(STEP_MAX_S, until=lambda _: key in self.servers)

    def restart_vipd(self, whose):
        self.stage.restart(self._find(whose).name)

    def idle(self, seconds):
        for client in self.clients:
            client.is_idle = True
        self._watch(seconds)
        for client in self.clients:
            client.is_idle = False

    def cut_power(self):
        self.stage.cut_power(self._find("holder").name)

    def drain(self):
        """vipd may refuse this step and the next."""
        self._ask("drain", self._find("holder").name)

    def move(self):
        self._ask("vip", "move", self.vips[0], "--to", self._find("standby").name)

    def mend(self):
        self._start_servers()
        while self.firewalled:
            self.firewalled.pop().exec("nft", "delete table inet host")
        self.stage.boot("".join(node.name for node in self.cluster if not node.running))
        for node in self.cluster:
            self.clock.wait(lambda node=node: self._ask("undrain", node.name), STEP_MAX_S)
        start = self.clock.now
        if not self._watch(STANDBY_NAMED_MAX_S, until=lambda _: all(client.answered_at >= start for client in self.clients)):
            raise Violation("recovery: a client gets nothing, although everything is mended")

    def print_evidence(self):
        for words in (["status"], ["vip", "show", self.vips[0]], ["history", "--limit", "40"]):
            print(f"--- {' '.join(words)}\n{self.cluster.any().vipctl_raw(*words).stdout}")
        print(self.cluster.tails())


def run_site(seed, profile):
    """Returns the exit code."""
    print(describe(seed), flush=True)
    plan, story = draw(seed)
    with contextlib.ExitStack() as stack:
        site = PortSite(plan, profile, stack)
        try:
            site.start()
            for number, step in enumerate(story, 1):
                print(f"step {number}, at {site.clock.now:.0f} s: {format_step(step)}", flush=True)
                site.play(step)
        except Exception as error:  # The evidence is also needed if the test itself has failed.
            print(f"VIOLATION: {error if isinstance(error, Violation) else traceback.format_exc()}")
            print(f"once more: tests/nemesis --ports --seed {seed}", flush=True)
            site.print_evidence()
            return 1
    print(f"site {seed}: no violation")
    return 0
