"""A site with everything that vipd puts into a kernel, and a watch for whatever a restart changes there."""

import contextlib
import json
import re
import signal
import time

import kernel
import tcx_programs
from cluster import PATIENCE_S, ip, ip_batch, wait_until
from filter_watch import watch_programs, watch_tables
from restarts import USUAL_LIFETIME_S, get_shortest_lifetime_s
from traffic import start_script
from waits import eventually
from witness import spawn

FAR_CLIENT = "192.0.2.1"  # Only a VIP's own route leads to this address of the client.
BACKEND = "10.77.0.199"
ECHO_PORT, SERVICE_PORT = 9000, 9001
UNIT = "[Service]\nExecStart=/bin/sleep infinity\n"

# Each row has a VIP's name, its address, and its further options.
STATELESS_VIPS = [
    ("proxy", "10.77.1.1/16", "--stateless", "--ports", f"{ECHO_PORT}/udp"),
    ("proxy6", "fd77::1:1/64", "--stateless", "--route", "2001:db8::/32 via fd77::c"),
    ("router", "10.77.1.2/16", "--stateless", "--route", "192.0.2.0/24 via 10.77.0.250 table 100", "--rule", "from 10.77.1.2 table 100"),
]
EXCLUSIVE_VIPS = [
    ("database", "10.77.1.3/16", "--source", "yes", "--source-subnet", "yes"),
    ("gateway", "10.77.1.4/16", "--vmac", "yes", "--route", "blackhole 198.51.100.0/24"),
    ("island", "10.99.0.1/24", "--dev", "eth0"),
    ("shop", "10.77.1.5/16"),
]

ECHO = """
import select, socket, sys
servers = []
for address in sys.argv[2:]:
    server = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
    server.setsockopt(socket.SOL_IP, 15, 1)  # IP_FREEBIND
    server.setsockopt(socket.SOL_SOCKET, 33, 1 << 22)  # SO_RCVBUFFORCE
    server.bind((address, int(sys.argv[1])))
    servers.append(server)
print("ready", flush=True)
while True:
    for server in select.select(servers, [], [])[0]:
        try:
            server.sendto(*server.recvfrom(100))
        except OSError:
            pass  # The client counts the reply as lost.
"""

# The client numbers its datagrams, and repeats none. It counts from the first reply of each flow until it gets SIGUSR1.
# It then prints how many datagrams each flow has lost.
CLIENT = """
import json, select, signal, socket, sys, time
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
flows, waiting, first = {}, {}, {}
for name, (source, target, port) in json.loads(sys.argv[1]).items():
    flow = socket.socket(socket.AF_INET6 if ":" in target else socket.AF_INET, socket.SOCK_DGRAM)
    flow.setsockopt(socket.SOL_SOCKET, 33, 1 << 22)
    flow.bind((source, 0))
    flows[flow], waiting[name] = (name, (target, port)), set()
number, next_at, end = 0, 0, None
while end is None or (any(waiting.values()) and time.monotonic() < end):
    if end is None and time.monotonic() >= next_at:
        number, next_at = number + 1, time.monotonic() + 0.01
        for flow, (name, target) in flows.items():
            waiting[name].add(number)
            flow.sendto(b"%d" % number, target)
    if end is None and signal.sigpending():
        end = time.monotonic() + 5
    for ready in select.select(flows, [], [], 0.01)[0]:
        name, answered = flows[ready][0], int(ready.recv(100))
        if name not in first:
            first[name] = answered
            waiting[name] -= set(range(answered))
            if len(first) == len(flows):
                print("ready", flush=True)
        waiting[name].discard(answered)
print(json.dumps({name: len(numbers) for name, numbers in waiting.items() if numbers}), flush=True)
"""

# These keys of `status` count time or work, have times in their sentences, or name the leader, which a restart hands over.
VOLATILE_KEY = re.compile(r".*_ms|.*_us|leader|term|index|applied|commit|counters|text|warnings|why|timing")
# vipd adds and deletes such a route at once, to make sockets look up their routes again.
CACHE_FLUSH = re.compile(r"\[ROUTE\]Deleted throw .* metric 1979711488")
EVENTS_OF_A_RESTART = {"leader", "return"}


def flatten(value, path=""):
    """Returns a set with a line for each value in nested dictionaries and lists, so that a difference is easy to read."""
    if isinstance(value, dict):
        return {line for key, item in value.items() if not VOLATILE_KEY.fullmatch(key) for line in flatten(item, f"{path}/{key}")}
    if isinstance(value, list):
        return {line for number, item in enumerate(value) for line in flatten(item, f"{path}/{number}")}
    return {f"{path}: {value}"}


class RestartSite:
    """`hosts` are the nodes' SystemdHost objects by name. Without them, the test runs the daemons itself, and the site has no unit.

    On a busy machine, a late probe or check can change the status and the history. So a test in CI turns `compares_reports` off,
    and with it the costly watches of eBPF programs and nftables tables."""

    def __init__(self, cluster, hosts=None, compares_reports=True):
        self.cluster, self.hosts, self.compares_reports = cluster, hosts, compares_reports
        self.running = list(cluster)
        self.flows = {}
        self.stack = contextlib.ExitStack()

    def __enter__(self):
        return self

    def __exit__(self, *failure):
        self.stack.close()

    # -- building the site --

    def vipctl(self, node, *words):
        """Returns the command's answer, whatever its exit code is."""
        words = (*words, "-o", "json")
        done = self.hosts[node.name].run("vipctl", *words, check=False) if self.hosts else node.vipctl_raw(*words)
        return json.loads(done.stdout or "null")

    def change(self, *words):
        node = self.running[0]
        (self.hosts[node.name] if self.hosts else node).vipctl(*words)

    def start(self):
        ip_batch([f"addr add {FAR_CLIENT}/32 dev lo", "route add 10.99.0.0/24 dev eth0"], self.cluster.client)
        for node in self.cluster:
            ip_batch(["route add default via 10.77.0.198", "neigh add 10.77.0.198 lladdr 02:00:00:00:00:98 dev eth0"], node.netns)
            if self.hosts:
                self.hosts[node.name].write("/etc/systemd/system/app.service", UNIT)
                self.hosts[node.name].write("/etc/vipd/units.d/app.service", "")
                self.hosts[node.name].power_on()
            else:
                node.start()
        self._start_echo(self.cluster.watcher, BACKEND)
        if self.hosts:
            for host in self.hosts.values():
                host.wait_booted()
            wait_until(self._are_all_up, "all nodes are up")
        else:
            self.cluster.wait_formed()
        self.change("check", "add", "works", "--file", "/etc/passwd")

    def _start_echo(self, netns, *addresses):
        server = self.stack.enter_context(start_script(netns, ECHO, str(ECHO_PORT), *addresses))
        assert server.stdout.readline() == "ready\n"

    def add_vips(self, rows, owner=None):
        """Gives the VIPs to `owner`, or to the nodes in turn."""
        for number, (name, address, *options) in enumerate(rows):
            node = owner or self.running[number % len(self.running)]
            unit = ["--unit", "app"] if self.hosts and name == "database" else []
            self.change("vip", "add", address, "--name", name, "--prefer", node.name, *options, *unit, "--wait")
            source = FAR_CLIENT if name == "router" else ""
            self.flows[name] = (source, address.split("/")[0], ECHO_PORT)
        self.change("vip", "set", "proxy", "--require", "works")
        for node in self.running:
            self._start_echo(node.netns, *(self.flows[name][1] for name, *_ in rows))

    def add_service(self):
        port = f"{SERVICE_PORT}/udp"
        self.change("service", "add", "dns", "--allow", "all", "--vip", "shop", "--port", port, "--to", f"{BACKEND}:{ECHO_PORT}", "--wait")
        self.flows["service"] = ("", self.flows["shop"][1], SERVICE_PORT)

    # -- faults and restarts --

    def cut_power(self, node):
        node.link("down")
        node.kill()
        self.running.remove(node)

    def _has_quorum(self):
        return 2 * len(self.running) > len(self.cluster.nodes)

    def _are_all_up(self):
        def list_up_nodes(asked):
            rows = self.vipctl(asked, "node", "list")
            return {row["name"] for row in rows if row["status"] == "up" and row["lease_ms"] > 0} if isinstance(rows, list) else set()

        return all(list_up_nodes(asked) >= {node.name for node in self.running} for asked in self.running)

    def restart(self, node, away_s=0):
        """Restarts the daemon, and waits until it has replaced the packet fence."""
        logged = len(node.log_text())
        if self.hosts:
            self.hosts[node.name].systemctl("restart", "vipd")
        else:
            node.signal(signal.SIGUSR2)
            assert node.process.wait(PATIENCE_S) == 0
            time.sleep(away_s)  # This is how slow the start is.
            node.start()
        if self._has_quorum():
            wait_until(self._are_all_up, "all nodes are up")
        else:
            wait_until(lambda: " hold: " in node.log_text()[logged:], f"{node.name} holds its VIPs again")
            wait_until(lambda: get_shortest_lifetime_s(node) >= USUAL_LIFETIME_S - 1, f"{node.name} has renewed its addresses")

    # -- the watch --

    def _describe_kernel(self, node):
        def show(*command):
            return sorted(re.sub(r"(valid|preferred)_lft \S+| autojoin", "", node.exec(*command).stdout).splitlines())

        devices = sorted(kernel.links(node.netns))
        has_tcx = tcx_programs.kernel_supports_tcx()
        return {
            "addresses": show("ip", "-o", "address"),
            "routes": [line for line in show("ip", "route", "show", "table", "all") if "203.0.113." not in line],
            "rules": show("ip", "-4", "rule") + show("ip", "-6", "rule"),
            "neighbours": show("ip", "neigh", "show", "nud", "permanent") + show("ip", "neigh", "show", "proxy"),
            "nftables": [re.sub(r"_[0-9a-f]+$", "", line) for line in show("nft", "list", "tables")],
            "programs": {dev: [len(tcx_programs.list_program_ids(node, dev, side)) for side in tcx_programs.SIDES if has_tcx]
                         for dev in devices},
            "sysctls": show("grep", "-r", ".", "/proc/sys/net/ipv4/conf", "--include=arp_*", "--include=ignore_*", "--include=promote*"),
            "unit": self.hosts and self.hosts[node.name].systemctl("show", "-P", "InvocationID", "app"),
        }

    def _describe_status(self, node):
        if not self.compares_reports:
            return None
        status = self.vipctl(node, "status")
        if not self._has_quorum():  # A daemon that has had no leader sends no heartbeats, and knows only its connections.
            status["nodes"] = [row if row["name"] == node.name else row["status"] for row in status["nodes"]]
            status["problems"] = [problem["cause"] for problem in status["problems"]]
        return status

    def _describe(self):
        return flatten({node.name: {"status": self._describe_status(node), **self._describe_kernel(node)} for node in self.running})

    def _list_events(self):
        events = self.vipctl(self.running[0], "history", "--limit", "1000") if self.compares_reports else []
        return {event["number"]: event for event in events if event["kind"] not in EVENTS_OF_A_RESTART}

    @contextlib.contextmanager
    def _monitor_kernel(self, node):
        """Yields a function that returns what the kernel has deleted so far. It forgets the neighbours that it has learnt by itself."""
        path = node.folder / "monitor"

        def wait_for_marker(number):
            def has_seen_marker():
                ip("-n", node.netns, "route", "replace", "unreachable", f"203.0.113.{number}", "table", "200", "mtu", str(next(mtus)))
                return f"203.0.113.{number} " in path.read_text()

            mtus = iter(range(1000, 65000))
            wait_until(has_seen_marker, "the monitor has caught up")

        def list_deletions():
            wait_for_marker(2)
            lines = [line for line in path.read_text().splitlines() if "Deleted" in line and not CACHE_FLUSH.match(line)]
            return [line for line in lines if not line.startswith("[NEIGH]") or "PERMANENT" in line]

        command = ["ip", "-o", "-n", node.netns, "monitor", "label", "link", "address", "route", "rule", "neigh"]
        with open(path, "w", encoding="utf-8") as output, spawn(command, stdout=output) as monitor:
            try:
                wait_for_marker(1)
                yield list_deletions
            finally:
                monitor.kill()

    @contextlib.contextmanager
    def assert_nothing_changes(self):
        """Requires that the block loses no packet, deletes nothing from a kernel, and leaves the status and the history as they were."""
        with contextlib.ExitStack() as stack:
            client = stack.enter_context(start_script(self.cluster.client, CLIENT, json.dumps(self.flows)))
            assert client.stdout.readline() == "ready\n"
            before, events = self._wait_until_settled(), self._list_events()
            watches = [self._monitor_kernel, watch_programs, watch_tables] if self.compares_reports else [self._monitor_kernel]
            monitors = [(node.name, stack.enter_context(watch(node))) for node in self.running for watch in watches]
            yield
            self._wait_until_settled()
            client.send_signal(signal.SIGUSR1)
            lost = json.loads(client.stdout.readline())
            deleted = [(name, line) for name, list_deletions in monitors for line in list_deletions()]
            new_events = [event for number, event in self._list_events().items() if number not in events]
            assert not (lost or deleted or new_events), f"lost packets: {lost}\ndeleted: {deleted}\nnew events: {new_events}"
            eventually(lambda: sorted(self._describe() ^ before), [], "the same kernels and the same status")

    def _wait_until_settled(self):
        descriptions = [set(), set()]

        def list_recent_changes():
            descriptions.append(self._describe())
            return sorted(set.union(*descriptions[-3:]) - set.intersection(*descriptions[-3:]))

        eventually(list_recent_changes, [], "the site has settled", every=1)
        return descriptions[-1]
