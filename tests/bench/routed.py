"""Compares failover of BGP-announced VIPs between vipd and keepalived with BIRD. Both use the same fabric: two racks with one router
each, a spine, and a client behind the spine.

The client sends a datagram every 5 ms. It cycles through 16 ports, because a router with two paths distributes the ports over both. Each
node replies with its name. An outage lasts from the first to the last unanswered datagram. It is not measured from the fault, because an
isolated node replies until its lease ends and a drain starts only after its command. The VIP counts as held twice while both the old and
the new owner reply.
"""

import contextlib
import functools
import os
import pathlib
import shutil
import socket
import sys
import threading
import time
from statistics import median

import rival
from programs import TOP, clusters, side_by_side, start_in

VIP, PORT, FLOWS, PERIOD_S = "10.9.0.50", 7007, 16, 0.005
AS, HOLD_S = 65100, 9
RACKS = {"a": (1, "10.1.1.10"), "b": (2, "10.1.2.10"), "c": (1, "10.1.1.12")}
ROUTERS = {"tor1": "10.1.1.1", "tor2": "10.1.2.1"}
EXAMPLE = TOP / "cluster-examples" / "bgp"
FRR = pathlib.Path("/usr/lib/frr")
# longest wait for an outage to end; it exceeds the BGP hold time, so a longer outage counts as permanent
WATCH_S = 14
LOSS_FREE_S = 1.5  # An outage is over after this time without loss.
DEADLINE_S = 60
LANES = [["power"], ["killed", "stopped"], ["firewall", "drain"]]  # Each list of faults gets its own fabric.
MANY_VIPS = 2000

BIRD = """\
log stderr all;
router id {own};
protocol device {{ scan time 1; }}
protocol direct {{ ipv4; interface "eth0"; }}
protocol bgp tor {{
  local as {number}; neighbor {router} as {router_as}; hold time {hold}; connect delay time 1; connect retry time 2; error wait time 1, 4;
  ipv4 {{ import none; export where net = {vip}/32; }};
}}
"""

KEEPALIVED = """\
vrrp_instance vip {{
    state BACKUP
    interface eth0
    version 3
    virtual_router_id 51
    priority {priority}
    advert_int 0.1
    unicast_src_ip {own}
    unicast_peer {{
        {others}
    }}
    virtual_ipaddress {{
        {vip}/32 dev eth0
    }}
}}
"""


class Fabric(clusters.Cluster):
    """A cluster whose nodes are in two subnets. The routers of cluster-examples/bgp connect them to the client."""

    def __init__(self):
        self.programs = []
        super().__init__(len(RACKS), profile="default")

    def _build(self):
        routers = {name: f"{self.prefix}-{name}" for name in (*ROUTERS, "spine")}
        self.netns += [self.bridge, self.client, self.watcher, *routers.values()] + [node.netns for node in self.nodes]
        clusters.ip_batch([f"netns add {name}" for name in self.netns])
        for name in self.netns:
            clusters.ip_batch(["link set lo up"], name)
        for rack in (1, 2):
            clusters.ip_batch([f"link add rack{rack} type bridge", f"link set rack{rack} up"], self.bridge)
        for number, (name, address) in enumerate(ROUTERS.items(), 1):
            self._connect_to_rack(name, routers[name], number, address)
            clusters.ip_batch([f"link add {name} type veth peer name spine netns {routers[name]}", f"link set {name} up",
                               f"addr add 10.0.{number}.0/31 dev {name}"], routers["spine"])  # fmt: skip
            clusters.ip_batch(["link set spine up", f"addr add 10.0.{number}.1/31 dev spine"], routers[name])
        clusters.ip_batch([f"link add client type veth peer name eth0 netns {self.client}", "link set client up",
                           "addr add 172.16.0.1/24 dev client"], routers["spine"])  # fmt: skip
        clusters.ip_batch(["link set eth0 up", "addr add 172.16.0.10/24 dev eth0", "route add default via 172.16.0.1"], self.client)
        for node in self.nodes:
            rack, node.ip4 = RACKS[node.name]
            node.folder.mkdir()
            self._connect_to_rack(node.name, node.netns, rack, node.ip4)
            clusters.ip_batch([f"route add default via {list(ROUTERS.values())[rack - 1]}"], node.netns)
            self._start_program(node.netns, sys.executable, __file__, node.name)
        for netns in routers.values():
            clusters.kernel.sysctl(netns, ipv4__ip_forward=1, ipv4__fib_multipath_hash_policy=1)
        self.folder.chmod(0o755)
        # The spine uses both of two equally long paths, as real fabrics do.
        both = "router bgp 65000\n bgp bestpath as-path multipath-relax"
        text = (EXAMPLE / "spine.conf").read_text().replace("router bgp 65000", both)
        self._start_router("spine", routers["spine"], text)
        text = (EXAMPLE / "router.conf").read_text()
        for number, name in enumerate(ROUTERS, 1):
            own = text.replace("ROUTER-AS", f"6500{number}").replace("SPINE", f"10.0.{number}.0").replace("RACK", f"10.1.{number}.0/24")
            self._start_router(name, routers[name], own)
        self._make_key()
        clusters.wait_until(lambda: all(self.client_reaches(node.ip4) for node in self.nodes), "ways to the racks", every=0.2)

    def _connect_to_rack(self, name, netns, rack, address):
        lines = [f"link add p-{name} type veth peer name eth0 netns {netns}", f"link set p-{name} master rack{rack} up"]
        clusters.ip_batch(lines, self.bridge)
        clusters.ip_batch(["link set eth0 up", f"addr add {address}/24 dev eth0"], netns)

    def _start_program(self, netns, *command):
        with open(self.folder / "programs.log", "ab") as log:
            self.programs.append(start_in(netns, *command, stdout=log, stderr=log))

    def _start_router(self, name, netns, text):
        folder = self.folder / name
        folder.mkdir()
        (folder / "zebra.conf").write_text(f"hostname {name}\n")
        (folder / "bgpd.conf").write_text(text)
        for path in (folder, *folder.iterdir()):
            shutil.chown(path, "frr", "frr")
        for daemon in ("zebra", "bgpd"):
            self._start_program(netns, FRR / daemon, "-u", "frr", "-g", "frr", "-f", folder / f"{daemon}.conf", "-i",
                                folder / f"{daemon}.pid",
                                "-z", folder / "zserv.api", "--vty_socket", folder)  # fmt: skip
            clusters.wait_until((folder / f"{daemon}.vty").exists, f"{daemon} of {name}")

    def start_bird(self, node, config):
        self._start_program(node.netns, "bird", "-f", "-c", config, "-s", config.with_suffix(".ctl"))

    def client_reaches(self, address):
        return clusters.run("ip", "netns", "exec", self.client, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0

    def close(self):
        for program in self.programs:
            with contextlib.suppress(ProcessLookupError):
                program.kill()
                program.wait()
        super().close()


class Client:
    """Sends numbered datagrams to the VIP from a thread, and records which node replies to each."""

    def __init__(self, cluster):
        def open_client_sockets():
            return [socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) for _ in range(FLOWS)]

        self.sockets = clusters.kernel.inside(cluster.client, open_client_sockets)
        self.sent, self.answers, self.ends = [], {}, False
        self.thread = threading.Thread(target=self._send_and_receive, daemon=True)
        self.thread.start()

    def _send_and_receive(self):
        due = time.monotonic()
        while not self.ends:
            number = len(self.sent)
            self.sent.append(time.monotonic())
            with contextlib.suppress(OSError):  # A missing route or an ICMP error simply counts as a datagram without a reply.
                self.sockets[number % FLOWS].sendto(str(number).encode(), (VIP, PORT))
            for one in self.sockets:
                with contextlib.suppress(OSError):
                    while True:
                        at, _, name = one.recv(64).decode().partition(" ")
                        self.answers[int(at)] = name
            due = max(due + PERIOD_S, time.monotonic() - 1)
            time.sleep(max(0, due - time.monotonic()))

    def is_loss_free(self, seconds=LOSS_FREE_S, by=None):
        """Returns whether every datagram of the last `seconds` got a reply. If `by` is given, all replies must come from that node."""
        now = time.monotonic()
        recent = [n for n in range(len(self.sent)) if now - seconds < self.sent[n] < now - 0.2]
        heard = {self.answers.get(n) for n in recent}
        return self.sent[0] < now - seconds and None not in heard and by in (None, *heard) and (by is None or len(heard) == 1)

    def measure_outage_since(self, fault, owner):
        """Returns the length of the outage, and the time during which both `owner` and another node
        replied, in milliseconds. Only datagrams that were sent after the time `fault` count."""
        after = [n for n in range(len(self.sent)) if fault < self.sent[n] < self.sent[-1] - 0.2]
        lost = [self.sent[n] for n in after if n not in self.answers]
        old = [self.sent[n] for n in after if self.answers.get(n) == owner]
        new = [self.sent[n] for n in after if self.answers.get(n, owner) != owner]
        twice = max(0.0, old[-1] - new[0]) if old and new else 0.0
        twice = float("inf") if twice and old[-1] > self.sent[-1] - 1 else twice
        return 1000 * (lost[-1] - lost[0] + PERIOD_S if lost else 0.0), 1000 * twice

    def close(self):
        self.ends = True
        self.thread.join()
        for one in self.sockets:
            one.close()


class Vipd:
    name = "vipd, default"

    def __init__(self):
        self.cluster = Fabric().start().wait_formed()
        any_node = self.cluster.any()
        any_node.vipctl("settings", "set", f"bgp.as={AS}", f"bgp.hold={HOLD_S}s", "hold-down.first=0s", "hold-down.max=0s")
        for node in self.cluster:
            config = node.data / "bgp" / "bird.conf"
            clusters.wait_until(config.exists, "the file for BIRD")
            self.cluster.start_bird(node, config)
        clusters.wait_until(self.all_bgp_sessions_are_up, "the sessions", every=0.2)
        any_node.vipctl("vip", "add", VIP, "--name", "web", "--bgp", "--wait")

    def all_bgp_sessions_are_up(self):
        return [row["state"] for row in self.cluster.any().vipctl("bgp")["rows"]] == ["up"] * len(RACKS)

    def owner(self):
        return self.cluster.wait_held("web")[0]

    def inject_fault(self, fault, owner):
        if fault == "power":
            owner.carry(False)
        elif fault == "killed":
            owner.kill()
        elif fault == "stopped":
            owner.stop()
        elif fault == "firewall":
            self.cluster.isolate(owner.name)
        elif fault == "drain":
            self.cluster.any(but=[owner.name]).vipctl("drain", owner.name)

    def heal(self):
        self.cluster.heal()
        for node in self.cluster:
            node.carry(True)
            if node.running and node.state() == "T":
                node.cont()
        self.cluster.start().leader()
        for node in self.cluster:
            self.cluster.any().vipctl("undrain", node.name)
        self.cluster.wait_formed()
        clusters.wait_until(self.all_bgp_sessions_are_up, "the sessions", every=0.2)

    def close(self):
        self.cluster.close()


class Keepalived:
    """Runs keepalived with unicast VRRP between the racks. BIRD announces the VIP on whichever node has it on an interface."""

    name = "keepalived and BIRD, advert_int 0.1"

    def __init__(self):
        self.cluster = Fabric()
        self.all = []
        for number, node in enumerate(self.cluster):
            one = rival.Keepalived(node, f"{VIP}/32", 100 - number, 0.1)
            others = "\n        ".join(other.ip4 for other in self.cluster if other is not node)
            one.config.write_text(KEEPALIVED.format(priority=100 - number, own=node.ip4, others=others, vip=VIP))
            rack = RACKS[node.name][0]
            config = node.folder / "bird.conf"
            router = list(ROUTERS.values())[rack - 1]
            config.write_text(BIRD.format(own=node.ip4, number=AS, router=router, router_as=65000 + rack, hold=HOLD_S, vip=VIP))
            self.cluster.start_bird(node, config)
            one.start()
            self.all.append(one)

    def owner(self):
        first = self.all[0].node
        clusters.wait_until(lambda: first.has(VIP), "the first one has the address")
        return first

    def inject_fault(self, fault, _owner):
        first = self.all[0]
        if fault == "power":
            first.node.carry(False)
        elif fault == "killed":
            first.kill()
        elif fault == "stopped":
            first.stop()
        elif fault == "firewall":
            self.cluster.isolate(first.name, everything=True)
        elif fault == "drain":
            first.terminate()

    def heal(self):
        self.cluster.heal()
        for one in self.all:
            one.node.carry(True)
            if one.running:
                one.cont()
            else:
                one.clean()
                one.start()

    def close(self):
        for one in self.all:
            one.close()
        self.cluster.close()


def measure_failover_after_fault(system, fault):
    owner = system.owner()
    client = Client(system.cluster)
    try:
        clusters.wait_until(lambda: client.is_loss_free(by=owner.name), "the owner alone answers", every=0.05)
        struck = time.monotonic()
        system.inject_fault(fault, owner)
        while time.monotonic() < struck + WATCH_S and not (time.monotonic() > struck + 2 * LOSS_FREE_S and client.is_loss_free()):
            time.sleep(0.05)
        over = client.is_loss_free()
        outage, twice = client.measure_outage_since(struck, owner.name)
    finally:
        client.close()
    system.heal()
    return outage if over else float("inf"), twice


def require_routers():
    if not (FRR / "bgpd").exists() or shutil.which("bird", path=os.environ.get("PATH", "") + ":/usr/sbin") is None:
        raise SystemExit("FRR or BIRD is not there: tests/install installs them")


def measure_system(make, faults, rounds):
    rows = []
    with contextlib.closing(make()) as system:
        for fault in faults:
            outages, twice = zip(*[measure_failover_after_fault(system, fault) for _ in range(rounds)])
            print(f"  {system.name}: {fault}: {', '.join(f'{ms:.0f}' for ms in outages)} ms", flush=True)
            rows.append({"system": system.name, "fault": fault, "rounds": rounds, "median_ms": median(outages),
                         "worst_ms": max(outages), "twice_worst_ms": max(twice)})  # fmt: skip
    return rows


def measure(rounds):
    require_routers()
    return side_by_side([functools.partial(measure_system, make, faults, rounds) for make in (Vipd, Keepalived) for faults in LANES])


def count_spine_routes_to_rack(cluster, rack):
    """Returns the number of VIPs that the spine sends to that rack alone."""
    shown = clusters.run("ip", "-n", f"{cluster.prefix}-spine", "route", "show", "root", "10.9.0.0/16").stdout
    return sum(f" via 10.0.{rack}.1 " in line for line in shown.splitlines() if line.startswith("10.9."))


def measure_many_vips(rounds):
    """Cuts off a node with MANY_VIPS routed VIPs, and measures when the spine sends all of them to the other rack."""
    require_routers()
    took_ms = []
    with contextlib.closing(Vipd()) as system:
        cluster = system.cluster
        document = cluster.folder / "many.yaml"
        settings = "bgp: true, nodes: [a, b], prefer: {a: 100}, failback: auto"
        vips = [f"  v{i}: {{address: 10.9.{1 + i // 200}.{1 + i % 200}/32, {settings}}}\n" for i in range(MANY_VIPS)]
        document.write_text("vips:\n" + "".join(vips))
        cluster.any().vipctl("apply", "--prune", "-f", document, "--force", "--wait", timeout=DEADLINE_S)
        timing = cluster.any().vipctl("settings")["timing"]
        lease_ms = timing["promise_ms"] - timing["margin_ms"] - timing["interval_ms"]  # The lease ends no sooner than this.
        for _ in range(rounds):
            clusters.wait_until(lambda: count_spine_routes_to_rack(cluster, 1) == MANY_VIPS, "all routes to a", every=0.2)
            struck = time.monotonic()
            cluster["a"].carry(False)
            clusters.wait_until(lambda: count_spine_routes_to_rack(cluster, 2) == MANY_VIPS, "all routes to b", every=0.05)
            took_ms.append(1000 * (time.monotonic() - struck) - lease_ms)
            print(f"  {MANY_VIPS} VIPs: {took_ms[-1]:.0f} ms after the lease's end", flush=True)
            system.heal()
    return [{"vips": MANY_VIPS, "rounds": rounds, "median_ms": round(median(took_ms)), "worst_ms": round(max(took_ms))}]


def run_node_name_udp_server(name):
    """Runs the UDP service of a node, which replies to each datagram with the node's name."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as at:
        at.setsockopt(socket.IPPROTO_IP, 15, 1)  # IP_FREEBIND allows binding to the VIP while the node does not have it.
        at.bind((VIP, PORT))
        while True:
            what, client = at.recvfrom(64)
            with contextlib.suppress(OSError):  # The packet fence may drop the reply.
                at.sendto(what + b" " + name.encode(), client)


if __name__ == "__main__":
    run_node_name_udp_server(sys.argv[1])
