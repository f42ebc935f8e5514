"""Services beside what else distributes connections: the same clients and servers, by six ways at the same time.

Three nodes hold the VIPs, two hosts beside them are backends. Each way has a port of its own: a service in each mode, nftables NAT and
HAProxy, which run on every node, so that their VIP moves as the others do. Processor time is that of all who take part (client, servers,
proxies, daemons), with the packets' way through the kernel in their context, so that others' load counts little."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import time
from statistics import median

from programs import clusters, program, run_in, start_in

PORT = 9000  # of the servers; those of the ways follow
NFT_PORT = 9100  # of servers for nftables: what a service's backend sends to the VIP from its port belongs to the service
EACH = 200  # connections of each of five kinds
SOURCES = ["10.77.0.240", "10.77.0.241", "10.77.0.242", "10.77.0.243"]
HOSTS = ["10.77.0.101", "10.77.0.102"]
KINDS = ["ping_pong", "idle", "download", "upload", "slow_answer"]
WAYS = ["nat", "direct", "nodes", "nftables", "HAProxy"]  # and "server" and "node": direct connections
OURS = WAYS[:3]
ROUTED = ["routed", "one way"]  # by a router that changes nothing: both ways, or only to the server
ROUTER, BEHIND, SOURCE = "10.77.0.111", ["10.78.0.1", "10.78.0.2"], "10.78.1.1"
OPERATIONS = {"connect": 1000, "request": 2000, "stream": 150}  # of a turn; a stream has so many MB
NAMES = {"connect": "new connection", "request": "request", "stream": "gigabyte"}
FLOWS = 100000
ROUNDS = 9

HAPROXY = shutil.which("haproxy", path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin")
HAPROXY_CONFIG = """\
global
    maxconn 8000
    nbthread 1
defaults
    mode tcp
    timeout connect 5s
    timeout client 1h
    timeout server 1h
listen bench
    bind :{port}
    balance source
    hash-type consistent
"""

# Its ports are none of those that services of the VIP have.
NFT = """\
table ip bench {{
    chain pre {{ type nat hook prerouting priority dstnat;
        ip daddr {vip} tcp dport {port} dnat to jhash ip saddr . tcp sport mod 2 seed 0x1 map {{ 0 : {first}, 1 : {second} }} : {to}
    }}
    chain post {{ type nat hook postrouting priority srcnat;
        ct status dnat ip daddr {{ {first}, {second} }} tcp dport {to} snat to {vip}:10000-65535
    }}
}}
"""


def cpu_s(process):
    """Processor time of a running process with all of its threads (CLOCK_PROCESS_CPUTIME_ID of another one)."""
    return time.clock_gettime((~process.pid << 3) | 2)


class Bed:
    """A cluster whose VIPs are served in every way."""

    WAYS = WAYS
    MORE = ()  # further VIPs that the backends have

    def __init__(self):
        self.running = []
        self.hosts = {}  # their namespaces
        self.cluster = clusters.Cluster(3)
        try:
            self._build()
        except BaseException:
            self.close()
            raise

    def _build(self):
        for source in SOURCES:
            clusters.ip("-n", self.cluster.client, "addr", "add", f"{source}/16", "dev", "eth0")
        self.web, self.films = (self.cluster.vip4(n).split("/")[0] for n in (0, 1))
        for address in HOSTS:
            self.hosts[address] = netns = self._add_host(address, self.films, *self.MORE)
            self._serve(netns)
            self._serve(netns, NFT_PORT)
        for node in self.cluster:
            self._add_rivals(node)
            self._serve(node.netns)
        self.cluster.start().wait_formed()
        a = self.cluster["a"]
        a.vipctl("settings", "set", "hold-down.first=0s", "hold-down.max=0s")
        for vip, name in ((self.web, "web"), (self.films, "films")):
            a.vipctl("vip", "add", f"{vip}/16", "--name", name, "--group", "front", "--wait")
        self._add_router()
        self.first = self.owner()  # the other nodes are backends
        others = [node.ip4 for node in self.cluster if node is not self.first]
        self.ways = {"server": (HOSTS[0], PORT), "node": (others[0], PORT), "direct": (self.films, PORT)}
        self.ways.update({way: (address, PORT) for way, address in zip(ROUTED, BEHIND)})
        self.ways.update({way: (self.web, PORT + 1 + n) for n, way in enumerate(way for way in self.WAYS if way != "direct")})
        for way, to in (("nat", HOSTS), ("direct", HOSTS), ("nodes", others)):
            direct, backends = way == "direct", ",".join(f"{address}:{PORT}" for address in to)
            a.vipctl("service", "add", way, "--vip", "films" if direct else "web", "--port", str(self.ways[way][1]), "--to", backends,
                     "--mode", "direct" if direct else "nat", "--wait")  # fmt: skip
        clusters.wait_until(self._all_up, 20, "backends that pass their checks", every=0.2)

    def owner(self):
        return self.cluster.wait_held("web", "films")[0]

    def move(self, to):
        self.cluster.any().vipctl("vip", "move", "web", "--to", to.name, "--wait")
        self.cluster.wait_held("web", "films")

    def _all_up(self):
        rows = self.cluster["a"].rows("service", "list")
        return len(rows) == len(OURS) and all(backend["state"] == "up" for row in rows for backend in row["backends"])

    def _run(self, netns, *command):
        self.running.append(start_in(netns, *command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL))
        return self.running[-1]

    def _serve(self, netns, port=PORT):
        self._run(netns, program("traffic"), "serve", port)

    def _add_host(self, address, *own):
        """Beside the nodes, with further addresses on lo that it does not tell of."""
        cluster, number = self.cluster, address.rsplit(".", 1)[1]
        netns = f"{cluster.prefix}-{number}"
        clusters.ip("netns", "add", netns)
        cluster.netns.append(netns)
        clusters.ip("-n", cluster.bridge, "link", "add", f"p-{number}", "type", "veth", "peer", "name", "eth0", "netns", netns)
        clusters.ip("-n", cluster.bridge, "link", "set", f"p-{number}", "master", "br0", "up")
        run_in(netns, "sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
        addresses = [f"addr add {address}/16 dev eth0", *(f"addr add {one}/32 dev lo" for one in own)]
        clusters.ip_batch(["link set lo up", "link set eth0 up", *addresses], netns)
        return netns

    def _add_router(self):
        """What another host on the way takes by itself: clients reach two further addresses of the first server by it."""
        router, (server, client) = self._add_host(ROUTER), (HOSTS[0], "10.77.0.250")
        for setting in ("ip_forward=1", "conf.all.send_redirects=0", "conf.eth0.send_redirects=0"):
            run_in(router, "sysctl", "-qw", f"net.ipv4.{setting}")
        clusters.ip_batch([*(f"route add {address} via {server}" for address in BEHIND), f"route add {SOURCE} via {client}"], router)
        lines = [f"addr add {SOURCE}/32 dev lo", f"route add {BEHIND[0]} via {ROUTER} src {SOURCE}", f"route add {BEHIND[1]} via {ROUTER}"]
        clusters.ip_batch(lines, self.cluster.client)
        lines = [*(f"addr add {address}/32 dev lo" for address in BEHIND), f"route add {SOURCE} via {ROUTER}"]
        clusters.ip_batch(lines, self.hosts[server])

    def _add_rivals(self, node):
        if HAPROXY is None:
            raise SystemExit("haproxy is not there: tests/install haproxy installs it")
        port = PORT + 1 + [way for way in WAYS if way != "direct"].index("nftables")
        for setting in ("ip_forward=1", "conf.all.send_redirects=0", "conf.eth0.send_redirects=0"):
            run_in(node.netns, "sysctl", "-qw", f"net.ipv4.{setting}")
        (node.folder / "nft").write_text(NFT.format(vip=self.web, port=port, to=NFT_PORT, first=HOSTS[0], second=HOSTS[1]))
        config = node.folder / "haproxy.cfg"
        servers = "".join(f"    server s{n} {address}:{PORT}\n" for n, address in enumerate(HOSTS))
        config.write_text(HAPROXY_CONFIG.format(port=port + 1) + servers)
        self._run(node.netns, HAPROXY, "-q", "-db", "-f", config)

    def track(self, on):
        """Loads nftables' rules, or removes them: with them, the kernel tracks each connection to a node."""
        for node in self.cluster:
            run_in(node.netns, "nft", *(["-f", node.folder / "nft"] if on else ["delete", "table", "ip", "bench"]))

    def clients(self, what, ways, each):
        """The clients of each way, once all of their connections are open."""
        all_of_them = {}
        for way in ways:
            address, port = self.ways[way]
            all_of_them[way] = start_in(self.cluster.client, program("traffic"), what, address, port, each, *SOURCES,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)  # fmt: skip
            self.running.append(all_of_them[way])
        for way, client in all_of_them.items():
            if client.stdout.readline() != "ready\n":
                raise clusters.Timeout(f"no connections by {way}")
        return all_of_them

    def cpu_s(self):
        """Of all servers, proxies and daemons."""
        return sum(cpu_s(process) for process in self.running + [node.process for node in self.cluster] if process.poll() is None)

    def close(self):
        for process in self.running:
            process.kill()
            process.wait()
        self.cluster.close()


def tell(clients):
    """That it has happened."""
    for client in clients.values():
        client.stdin.write("now\n")
        client.stdin.flush()


def results(clients):
    """What became of their connections."""
    found = {way: json.loads(client.stdout.readline()) for way, client in clients.items()}
    for client in clients.values():
        client.wait()
    return found


def beside(way):
    """What its cost is compared with: a direct connection to the same host."""
    return "node" if way == "nodes" else "server"


def row(what, target, values, limit=""):
    return {"what": what, "target": target, "values": values, "limit": limit}


def power(bed, each):
    """The owner's cable is dead, in the middle of the five kinds by all ways."""
    bed.move(bed.first)
    clients = bed.clients("live", bed.WAYS, each)
    time.sleep(1.5)  # as long as a copy of what changed may take
    bed.first.carry(False)
    tell(clients)
    found = results(clients)
    bed.first.carry(True)
    bed.cluster.wait_formed().wait_held("web", "films")
    total = {way: sum(found[way][kind] for kind in KINDS) for way in bed.WAYS}
    rows = [row(f"owner loses power: of {5 * each} connections go on", "99.9 %", total, "flows that began in the last 20 ms before it")]
    return rows + [row(f"... of {each}: {kind.replace('_', ' ')}", "", {way: found[way][kind] for way in bed.WAYS}) for kind in KINDS]


def one_move(bed, way, each):
    """What became of connections that ask and are answered, and for how long their VIP was away, in ms."""
    clients = bed.clients("asking", [way], each)
    to = next(node for node in bed.cluster if node is not bed.owner())
    with bed.cluster.witness(bed.ways[way][0], ping_ms=1) as witness:
        seen = witness.of(bed.ways[way][0])
        clusters.wait_until(lambda: len(seen.pings) > 500, 20, "the VIP answers", every=0.05)
        since = time.monotonic_ns()
        tell(clients)
        bed.move(to)
        found = results(clients)[way]
        seen.unseen = ()
        gone_ms = seen.ping_outage_ms(since=since)
    bed.cluster.witnesses.remove(witness)
    print(f"  planned move, {way}: {found}, VIP away {gone_ms:.1f} ms", flush=True)
    return found, gone_ms


def planned(bed, each):
    """The VIPs move, for one way after the other."""
    found = {way: one_move(bed, way, each) for way in OURS}
    each_way = lambda key: {way: one[key] for way, (one, _) in found.items()}  # noqa: E731
    beyond = {way: max(0, one["slowest_ms"] - gone_ms) for way, (one, gone_ms) in found.items()}
    return [row(f"planned move: of {5 * each} connections go on", "all", each_way("ping_pong")),
            row("... slowest answer, ms beyond the VIP's own move", "20", beyond,
                "pauses of the machine; after a lost packet it would be 200"),
            row("... answers that took longer than 100 ms", "", each_way("late")),
            row("... slowest answer in the seconds before, ms", "", each_way("before_ms"))]  # fmt: skip


def spread():
    """Arithmetic, which is the same for all modes."""
    found = json.loads(clusters.run(program("spread"), 10).stdout)
    every = lambda key: {way: found[key] for way in OURS}  # noqa: E731
    return [row("fullest of 10 backends, % above its share", "7", every("percent"), "whole slots, of which there are 16,381"),
            row("... while one of them is down, the worst case", "7", every("without_one"), "chance"),
            row("... 10 that are left of 32, the worst of 500 cases", "7", every("left"), "chance"),
            row("slots of others that move when one backend leaves", "0", every("others_moved"))]  # fmt: skip


def tables_of(process):
    """The kernel's tables that a daemon has open: what /proc/PID/fdinfo says of each."""
    found = {}
    for path in pathlib.Path(f"/proc/{process.pid}/fdinfo").iterdir():
        with contextlib.suppress(OSError):  # it may be closed by now
            about = dict(line.split(":", 1) for line in path.read_text().splitlines() if ":" in line)
            if "map_id" in about:
                found[int(about["map_id"])] = {key: int(about[key], 0) for key in ("memlock", "max_entries", "value_size")}
    return found


def flows_table(node):
    """The id of its table of flows (src/io/balance/map.h: FLOWS_MAX entries of 40 bytes, and some for each processor)."""
    tables = tables_of(node.process).items()
    return next((number for number, one in tables if one["max_entries"] >= 131072 and one["value_size"] == 40), None)


def entries(table, wanted):
    """How many it has, once these are so many; and when that was, by the monotonic clock, or 0."""
    return [int(word) for word in clusters.run(program("entries"), table, wanted, 30).stdout.split()]


def returning(bed, count):
    """The owner knows so many flows, and another node comes back without any."""
    cluster = bed.cluster
    to = ",".join(f"{address}:{port}" for address in HOSTS for port in (PORT, NFT_PORT))  # each has 64,000 ports for the VIP
    cluster.any().vipctl("service", "add", "many", "--vip", "web", "--port", f"{PORT}/udp", "--to", to, "--tcp", "--wait")
    run_in(cluster.client, program("traffic"), "flows", PORT, count, bed.web, *SOURCES)
    open_flows = min(count, entries(flows_table(bed.owner()), 0)[0])  # a few datagrams may be lost; closed connections are there, too
    node = next(node for node in cluster if node is not bed.owner())
    node.terminate()
    began = time.monotonic_ns()
    node.start()
    table = clusters.wait_until(lambda: flows_table(node), 20, "a table of flows")
    first = entries(table, 1)[1]
    known, at = entries(table, open_flows * 99 // 100)
    memory = sum(one["memlock"] for one in tables_of(node.process).values()) / 1e6
    cluster.any().vipctl("service", "del", "many")
    since = [(when - began) / 1e6 for when in (first, at)]
    print(f"  {known} of {open_flows} flows: the first one {since[0]:.0f} ms after the start, the last one {since[1]:.0f}", flush=True)
    took, copied = ({"nat": ms if at else None} for ms in (since[1], since[1] - since[0]))
    return [row(f"{count:,} open flows: a node has them so many ms after its daemon's start", "1,000", took, "joining the others"),
            row("... from the first one to the last, ms", "", copied, "a pace that leaves room for heartbeats"),
            row("... memory of the kernel's tables, MB", "", {"nat": memory}, "room for 131,072 flows, always")]  # fmt: skip


def at_rest(bed):
    """What the daemons use of a processor when there is nothing to forward."""
    before, since = bed.cpu_s(), time.monotonic()
    time.sleep(1)  # the length of a look
    return (bed.cpu_s() - before) / (time.monotonic() - since)


def turn(bed, way, what, count, rest):
    """(processor time, 10th percentile of the time) of one operation, in µs. What the daemons do anyway, `rest`, is no part of it."""
    address, port = bed.ways[way]
    if way == "nftables":
        bed.track(True)
    before, since = bed.cpu_s(), time.monotonic()
    found = json.loads(run_in(bed.cluster.client, program("traffic"), "cost", address, port, what, count))
    took = bed.cpu_s() - before - rest * (time.monotonic() - since)
    if way == "nftables":
        bed.track(False)
    return (found["cpu_ns"] / 1000 + took * 1e6) / count, found["p10_ns"] / 1000


def costs(bed, rounds):
    """Ratios of what was measured one after the other, so that a neighbour's load is the same for both."""
    ways = ["server", "node", *WAYS, *ROUTED]
    took = {(way, what): [] for way in ways for what in OPERATIONS}
    for n in range(rounds):
        rest = at_rest(bed)
        for what, count in OPERATIONS.items():
            for way in ways if n % 2 else reversed(ways):
                took[way, what].append(turn(bed, way, what, count, rest))
    rows = []
    for what, target in (("connect", "1.30"), ("request", "1.15"), ("stream", "1.20")):
        pairs = {way: zip(took[way, what], took[beside(way), what]) for way in ways[2:]}
        ratio = {way: median(one[0] / direct[0] for one, direct in both) for way, both in pairs.items()}
        rows.append(row(f"processor time, {NAMES[what]}: times a direct connection", target, ratio, "one more host on the way"))
    best = {way: min(one[1] for one in took[way, "request"]) for way in ways}
    rows.append(row("latency that is added to a request, µs", "5", {way: best[way] - best[beside(way)] for way in ways[2:]}, "the same"))
    return rows


def measure(each=EACH, rounds=ROUNDS, flows=FLOWS):
    bed = Bed()
    try:
        rows = costs(bed, rounds)
        bed.track(True)
        rows += planned(bed, each)
        rows = power(bed, each) + rows
        return rows + spread() + returning(bed, flows)
    finally:
        bed.close()
