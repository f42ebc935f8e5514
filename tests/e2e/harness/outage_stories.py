"""Plays overlapping faults on three nodes, with a client on each VIP, and lets outage_oracle.py judge the history."""

import concurrent.futures
import contextlib
import random
import socket
import threading
import time

import kernel
from cluster import Cluster, ip_batch, wait_until
from outage_oracle import judge_outages
from stories import DaemonStage, verb

CHECK_INTERVAL_S = 1
CLIENT_INTERVAL_S, CLIENT_TIMEOUT_S = 0.1, 0.3
QUIET_S = 8  # The leader has recorded an outage by this time after its end.
FIRST_PORT = 8000
VIPS = {"one": ["--nodes", "c"], "two": ["--nodes", "c"], "free": ["--prefer", "c"], "edge": ["--prefer", "b", "--stateless", "yes"]}
# Each fault of a node has the steps that begin and end it.
NODE_FAULTS = [("cut_power {}", "boot {}"), ("unplug {}", "plug {}"), ("partition {}", "heal"), ("pause {}", "resume {}"),
               ("kill {}", "start {}"), ("terminate {}", "start {}"), ("restart {}", "wait 0")]  # fmt: skip


def draw_story(seed):
    """Returns a line of steps, in which two to four faults of different nodes and servers overlap."""
    rng = random.Random(f"outages {seed}")
    victims = rng.sample([*"abc", *VIPS], rng.randint(2, 4))
    node_faults = rng.sample(NODE_FAULTS, len(victims))
    steps = []
    for victim, (begin, end) in zip(victims, node_faults):
        if victim in VIPS:
            nodes = rng.choice(["abc", "abc", "bc", "c"])
            begin, end = f"stop_server {nodes} {{}}", f"start_server {nodes} {{}}"
        first_s = rng.uniform(0, 15)
        steps += [(first_s, begin.format(victim)), (first_s + rng.uniform(3, 20), end.format(victim))]
    steps.sort()
    waits = [at_s - before_s for (before_s, _), (at_s, _) in zip([steps[0], *steps], steps)]
    return "; ".join(f"wait {wait_s:.1f}; {step}" for wait_s, (_, step) in zip(waits, steps))


class OutageStage(DaemonStage):
    """Each VIP has its own server on every node, a check of that server, and a client."""

    def __init__(self, network, vips):
        super().__init__(network)
        self.vips = vips
        self.servers = {}
        self.stopped_at = {}
        self.failed_checks = {vip: [] for vip in vips}
        self.gaps = {vip: [] for vip in vips}
        self.served_at = dict.fromkeys(vips, 0)

    def get_endpoint(self, vip):
        number = list(self.vips).index(vip)
        return self.network.vip4(number).split("/")[0], FIRST_PORT + number

    @verb
    def start_server(self, names, *words):
        """The servers of the named VIPs listen on these nodes. The kernel completes the handshakes, so they accept nothing."""
        for vip in words:
            for name in names:
                address = ("", self.get_endpoint(vip)[1])
                self.servers[name, vip] = kernel.inside(self.network[name].netns, lambda at=address: socket.create_server(at, backlog=4096))
            if vip in self.stopped_at:
                self.failed_checks[vip].append((self.stopped_at.pop(vip), time.time()))

    @verb
    def stop_server(self, names, *words):
        for vip in words:
            self.stopped_at[vip] = time.time()
            for name in names:
                self.servers.pop((name, vip)).close()

    def _run_client(self, vip, done):
        address, port = self.get_endpoint(vip)
        while not done.wait(CLIENT_INTERVAL_S):
            try:
                socket.create_connection((address, port), CLIENT_TIMEOUT_S).close()
            except OSError:
                continue
            now = time.time()
            if self.served_at[vip] != 0 and now - self.served_at[vip] > CLIENT_TIMEOUT_S + CLIENT_INTERVAL_S:
                self.gaps[vip].append((self.served_at[vip], now))
            self.served_at[vip] = now

    def wait_until_served(self):
        now = time.time()
        wait_until(lambda: min(self.served_at.values()) > now, "every client is served", every=CLIENT_INTERVAL_S)

    @contextlib.contextmanager
    def serve_clients(self):
        """Adds the VIPs, and runs their servers and clients."""
        done = threading.Event()
        self.start_server("abc", *self.vips)
        # Linux would send its ARP requests only once a second, and so lengthen the outages.
        ip_batch(["ntable change name arp_cache dev eth0 retrans 200"], self.network.client)
        for number, (vip, options) in enumerate(self.vips.items()):
            self.vipctl("check", "add", vip, "--tcp", f"127.0.0.1:{FIRST_PORT + number}", "--every", f"{CHECK_INTERVAL_S}s")
            self.vipctl("vip", "add", self.network.vip4(number), "--name", vip, "--require", vip, *options)
        with concurrent.futures.ThreadPoolExecutor(len(self.vips)) as pool:
            clients = [pool.submit(kernel.inside, self.network.client, lambda at=vip: self._run_client(at, done)) for vip in self.vips]
            try:
                self.wait_until_served()
                yield self
            finally:
                done.set()
                for server in self.servers.values():
                    server.close()
            for client in clients:
                client.result()

    def list_outages(self, vip):
        return [event for event in self.network.any().rows("history", "--vip", vip) if event["kind"] == "outage"]

    def judge(self):
        """Waits until the outages are over and recorded. Returns the oracle's sentences."""

        def is_quiet():
            self.wait_until_served()
            return all(time.time() > last + QUIET_S for gaps in self.gaps.values() for first, last in gaps if last - first > 1)

        self.network.wait_formed()
        self.wait(QUIET_S)
        wait_until(is_quiet, "the clients have had no outage for a while", every=0.5)
        texts = []
        for vip in self.vips:
            texts += judge_outages(vip, self.list_outages(vip), self.gaps[vip], self.failed_checks[vip], CHECK_INTERVAL_S)
        return texts

    def print_timeline(self, start):
        for vip in self.vips:
            print(f"{vip}: its client had", *(f"[{first - start:.1f}, {last - start:.1f}]" for first, last in self.gaps[vip]))
            for event in self.list_outages(vip):
                print(f"  [{event['from'] / 1000 - start:.1f}, {event['until'] / 1000 - start:.1f}] {event['text']}")


def run_outage_story(seed, profile):
    """Returns the exit code."""
    story = draw_story(seed)
    print(f"seed {seed}: {story}", flush=True)
    with Cluster(3, profile) as cluster, OutageStage(cluster.start().wait_formed(), VIPS).serve_clients() as stage:
        stage.play("wait 3")  # The VIPs reach the nodes that they prefer.
        start = time.time()
        stage.play(story)
        texts = stage.judge()
        stage.print_timeline(start)
        if texts:
            print(*(f"VIOLATION: {text}" for text in texts), sep="\n")
            print(f"The story began at {time.strftime('%T', time.localtime(start))}.")
            print(cluster.any().vipctl_raw("events", "--limit", "100").stdout)
    return 1 if texts else 0
