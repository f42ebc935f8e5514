"""Compares vipd's services with other load balancers, using the same clients and servers at the same time.

Three nodes hold the VIPs, and two more hosts in their subnet are the backends. Each forwarding method (a "way") has its own port: a
service in each mode, nftables NAT, and HAProxy. The last two run on every node, so that their VIP moves like the others. Processor time
is the sum over the client, servers, proxies and daemons, including the kernel's packet processing in their context, so other load on the
machine matters little.
"""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import time
from statistics import median

from programs import clusters, on_one_processor, program, run_in, start_in

PORT = 9000  # port of the servers; the forwarding methods use the following ports
# The nftables NAT needs servers on a separate port. vipd's service would otherwise intercept their replies,
# because it handles every packet that goes from a backend's port to the VIP.
NFT_PORT = 9100
N_PER_KIND = 200  # number of connections of each kind in KINDS
SOURCES = ["10.77.0.240", "10.77.0.241", "10.77.0.242", "10.77.0.243"]
HOSTS = ["10.77.0.101", "10.77.0.102"]
KINDS = ["ping_pong", "idle", "download", "upload", "slow_answer"]
# Besides these forwarding methods there are two baselines, "server" and "node", which are direct connections
# to a backend host and to a node.
WAYS = ["nat", "direct", "nodes", "dnat", "range", "nftables", "HAProxy"]
VIPD_WAYS = WAYS[:5]
DNAT_WAYS = ["dnat", "range"]  # Both use mode dnat: the first one has one port, and the second one has RANGE.
RANGE, PORT_IN_RANGE = "20000-29999", 25000
CLIENT = "10.77.0.250"
DISTANT_SOURCES = ["10.78.2.1", "10.78.2.2", "10.78.2.3", "10.78.2.4"]  # In mode dnat, clients must be outside the backends' subnet.
ROUTED = ["routed", "one way"]  # These methods pass through a plain router, either in both directions or only towards the server.
ROUTER, ROUTED_ADDRESSES, SOURCE = "10.77.0.111", ["10.78.0.1", "10.78.0.2"], "10.78.1.1"
OPERATIONS = {"connect": 1000, "request": 2000, "stream": 150}  # number of operations in one measurement; for a stream, megabytes
NAMES = {"connect": "new connection", "request": "request", "stream": "gigabyte"}
FLOWS = 100000
EXCESS_LOAD = "Excess load of the busiest of 10 backends (%)"
EXCESS_LOAD_MAX_PERCENT = 7
MOVED_SLOTS = "Hash slots that move needlessly when a backend is removed"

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

# The source ports of the nftables NAT do not overlap with the ports of the VIP's services.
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


def read_process_cpu_s(process):
    """Returns the processor time of a running process, with all its threads. The clock id is that of clock_getcpuclockid()."""
    return time.clock_gettime((~process.pid << 3) | 2)


class ServiceBench:
    """A cluster whose VIPs are served by every forwarding method."""

    WAYS = WAYS
    MORE = ()  # additional VIPs that the backends have on their loopback interface

    def __init__(self):
        self.running = []
        self.hosts = {}  # maps each backend's address to its network namespace
        self.cluster = clusters.Cluster(3, profile="default")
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
            self._start_server(netns)
            self._start_server(netns, NFT_PORT)
        for node in self.cluster:
            self._add_other_load_balancers(node)
            self._start_server(node.netns)
        self.cluster.start().wait_formed()
        a = self.cluster["a"]
        a.vipctl("settings", "set", "hold-down.first=0s", "hold-down.max=0s")
        for vip, name in ((self.web, "web"), (self.films, "films")):
            a.vipctl("vip", "add", f"{vip}/16", "--name", name, "--group", "front", "--wait")
        self._add_router()
        self.first = self.owner()  # The nodes other than this first owner serve as backends.
        others = [node.ip4 for node in self.cluster if node is not self.first]
        self.ways = {"server": (HOSTS[0], PORT), "node": (others[0], PORT), "direct": (self.films, PORT)}
        self.ways.update({way: (address, PORT) for way, address in zip(ROUTED, ROUTED_ADDRESSES)})
        self.ways.update({way: (self.web, PORT + 1 + n) for n, way in enumerate(way for way in self.WAYS if way != "direct")})
        for way, to in (("nat", HOSTS), ("direct", HOSTS), ("nodes", others)):
            direct, backends = way == "direct", ",".join(f"{address}:{PORT}" for address in to)
            a.vipctl("service", "add", way, "--allow", "all", "--vip", "films" if direct else "web", "--port", str(self.ways[way][1]),
                     "--to", backends, "--mode", "direct" if direct else "nat", "--wait")  # fmt: skip
        self._add_dnat_services()
        clusters.wait_until(self._all_backends_are_up, "backends that pass their checks", every=0.2)

    def _add_dnat_services(self):
        a, shop = self.cluster["a"], self.cluster.vip4(2).split("/")[0]
        a.vipctl("vip", "add", f"{shop}/16", "--name", "shop", "--group", "front", "--wait")
        self._route_replies_through(shop, [node.netns for node in self.cluster], DISTANT_SOURCES)
        backends = ",".join(f"{address}:{PORT}" for address in HOSTS)
        for way, ports, port in (("dnat", str(PORT), PORT), ("range", RANGE, PORT_IN_RANGE)):
            a.vipctl("service", "add", way, "--allow", "all", "--vip", "shop", "--port", ports, "--to", backends, "--mode", "dnat",
                     "--wait")
            self.ways[way] = (shop, port)

    def _route_replies_through(self, vip, balancers, sources):
        """Gives the client the addresses `sources` for its connections to `vip`, and makes `vip` the backends' gateway to them."""
        clusters.ip_batch([*(f"addr add {one}/32 dev lo" for one in sources), f"route add {vip} dev eth0 src {sources[0]}"],
                          self.cluster.client)
        for netns in balancers:
            clusters.ip_batch([f"route add {one} via {CLIENT}" for one in sources], netns)
        for netns in self.hosts.values():
            clusters.ip_batch([f"route add {one} via {vip}" for one in sources], netns)

    def owner(self):
        return self.cluster.wait_held("web", "films")[0]

    def move_vips(self, to):
        self.cluster.any().vipctl("vip", "move", "web", "--to", to.name, "--wait")
        self.cluster.wait_held("web", "films")

    def _all_backends_are_up(self):
        rows = self.cluster["a"].rows("service", "list")
        return len(rows) == len(VIPD_WAYS) and all(backend["state"] == "up" for row in rows for backend in row["backends"])

    def _start_program(self, netns, *command):
        self.running.append(start_in(netns, *command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL))
        return self.running[-1]

    def _start_server(self, netns, port=PORT):
        self._start_program(netns, program("traffic"), "serve", port)

    def _add_host(self, address, *own):
        """Adds a host to the nodes' subnet and returns its namespace. The host has the addresses `own` on lo, and does not answer ARP
        for them."""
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
        """Adds a plain router, to measure the cost of one extra hop alone. The client reaches two more addresses of the first server
        through it."""
        router, (server, client) = self._add_host(ROUTER), (HOSTS[0], CLIENT)
        for setting in ("ip_forward=1", "conf.all.send_redirects=0", "conf.eth0.send_redirects=0"):
            run_in(router, "sysctl", "-qw", f"net.ipv4.{setting}")
        clusters.ip_batch([*(f"route add {address} via {server}" for address in ROUTED_ADDRESSES), f"route add {SOURCE} via {client}"],
                          router)
        lines = [f"addr add {SOURCE}/32 dev lo", f"route add {ROUTED_ADDRESSES[0]} via {ROUTER} src {SOURCE}",
                 f"route add {ROUTED_ADDRESSES[1]} via {ROUTER}"]
        clusters.ip_batch(lines, self.cluster.client)
        lines = [*(f"addr add {address}/32 dev lo" for address in ROUTED_ADDRESSES), f"route add {SOURCE} via {ROUTER}"]
        clusters.ip_batch(lines, self.hosts[server])

    def _add_other_load_balancers(self, node):
        if HAPROXY is None:
            raise SystemExit("haproxy is not there: tests/install haproxy installs it")
        port = PORT + 1 + [way for way in WAYS if way != "direct"].index("nftables")
        for setting in ("ip_forward=1", "conf.all.send_redirects=0", "conf.eth0.send_redirects=0"):
            run_in(node.netns, "sysctl", "-qw", f"net.ipv4.{setting}")
        (node.folder / "nft").write_text(NFT.format(vip=self.web, port=port, to=NFT_PORT, first=HOSTS[0], second=HOSTS[1]))
        config = node.folder / "haproxy.cfg"
        servers = "".join(f"    server s{n} {address}:{PORT}\n" for n, address in enumerate(HOSTS))
        config.write_text(HAPROXY_CONFIG.format(port=port + 1) + servers)
        self._start_program(node.netns, HAPROXY, "-q", "-db", "-f", config)

    def set_nftables_rules(self, on):
        """Loads or removes the nftables rules. While they are loaded, the kernel tracks every connection to a node."""
        for node in self.cluster:
            run_in(node.netns, "nft", *(["-f", node.folder / "nft"] if on else ["delete", "table", "ip", "bench"]))

    def start_clients(self, what, ways, each):
        """Starts a client for each forwarding method, waits until all their connections are open, and returns the clients by method."""
        all_of_them = {}
        for way in ways:
            address, port = self.ways[way]
            sources = DISTANT_SOURCES if way in DNAT_WAYS else SOURCES
            all_of_them[way] = start_in(self.cluster.client, program("traffic"), what, address, port, each, *sources,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)  # fmt: skip
            self.running.append(all_of_them[way])
        for way, client in all_of_them.items():
            if client.stdout.readline() != "ready\n":
                raise clusters.Timeout(f"no connections by {way}")
        return all_of_them

    def total_cpu_s(self):
        """Returns the total processor time of all servers, proxies and daemons."""
        return sum(read_process_cpu_s(process) for process in self.running + [node.process for node in self.cluster]
                   if process.poll() is None)

    def close(self):
        for process in self.running:
            process.kill()
            process.wait()
        self.cluster.close()


def notify_clients_of_fault(clients):
    """Signals to the clients that the fault takes place now."""
    for client in clients.values():
        client.stdin.write("now\n")
        client.stdin.flush()


def collect_client_reports(clients):
    """Waits for the clients to exit, and returns their reports on how their connections fared."""
    found = {way: json.loads(client.stdout.readline()) for way, client in clients.items()}
    for client in clients.values():
        client.wait()
    return found


def choose_baseline_method(way):
    """Returns the baseline for a forwarding method's cost, which is a direct connection to the same host."""
    return "node" if way == "nodes" else "server"


def make_result_row(what, values):
    return {"what": what, "values": values}


def count_survivors(bed, each):
    """Imitates a power loss by cutting the owner's link, while connections of all KINDS are active over
    every forwarding method. Counts the connections that survive."""
    bed.move_vips(bed.first)
    clients = bed.start_clients("live", bed.WAYS, each)
    time.sleep(1.5)  # Flow synchronisation may take this long to send a change to the other nodes.
    bed.first.carry(False)
    notify_clients_of_fault(clients)
    found = collect_client_reports(clients)
    bed.first.carry(True)
    bed.cluster.wait_formed().wait_held("web", "films")
    return found


def measure_power_loss(bed, each, rounds):
    """Returns the rows of each method's worst round."""
    def count_all(report):
        return sum(report[kind] for kind in KINDS)

    reports = [count_survivors(bed, each) for _ in range(rounds)]
    found = {way: min((report[way] for report in reports), key=count_all) for way in bed.WAYS}
    total = {way: count_all(found[way]) for way in bed.WAYS}
    rows = [make_result_row(f"Connections that survive a power loss, of {5 * each:,}", total) | {"opened": 5 * each}]
    return rows + [make_result_row(f"... of {each}: {kind.replace('_', ' ')}", {way: found[way][kind] for way in bed.WAYS})
                   for kind in KINDS]


def spread():
    """Computes how evenly clients are distributed over backends. The result is the same for all modes."""
    found = json.loads(clusters.run(program("spread"), 10).stdout)
    every = lambda key: {way: found[key] for way in VIPD_WAYS}  # noqa: E731
    return [make_result_row(EXCESS_LOAD, every("percent")),
            make_result_row("... while one of them is down, the worst case", every("without_one")),
            make_result_row("... 10 that are left of 32, the worst of 500 cases", every("left")),
            make_result_row(MOVED_SLOTS, every("others_moved"))]  # fmt: skip


def list_bpf_maps(process):
    """Returns the properties from /proc/PID/fdinfo of each eBPF map that a daemon has open, by map id."""
    found = {}
    for path in pathlib.Path(f"/proc/{process.pid}/fdinfo").iterdir():
        with contextlib.suppress(OSError):  # The descriptor may have been closed meanwhile.
            about = dict(line.split(":", 1) for line in path.read_text().splitlines() if ":" in line)
            if "map_id" in about:
                found[int(about["map_id"])] = {key: int(about[key], 0) for key in ("memlock", "max_entries", "value_size")}
    return found


def find_flow_map_id(node):
    """Returns the id of a node's flow map. The map is recognised by its size: at least FLOWS_MAX entries of 40 bytes
    (src/io/balance/map.h)."""
    tables = list_bpf_maps(node.process).items()
    return next((number for number, one in tables if one["max_entries"] >= 131072 and one["value_size"] == 40), None)


def wait_for_bpf_map_entry_count(table, wanted):
    """Waits until an eBPF map has `wanted` entries. Returns the number of entries, and the monotonic time at which it was reached, or 0
    after a timeout."""
    return [int(word) for word in clusters.run(program("entries"), table, wanted, 30).stdout.split()]


def measure_restart_ms(node, open_flows):
    """Restarts the node, and returns the time until it has received the flows."""
    node.cluster.wait_formed()
    node.terminate()
    began = time.monotonic_ns()
    node.start()
    table = clusters.wait_until(lambda: find_flow_map_id(node), "a table of flows")
    known, at = wait_for_bpf_map_entry_count(table, open_flows * 99 // 100)
    assert at, f"the node has received only {known} of {open_flows} flows"
    return (at - began) / 1e6


def measure_flow_sync_after_restart(bed, count, rounds):
    """Measures how long a restarted node takes to receive `count` flows from the owner."""
    cluster = bed.cluster
    # Each backend provides 64,000 NAT ports for the VIP, so several backends are needed for this many flows.
    to = ",".join(f"{address}:{port}" for address in HOSTS for port in (PORT, NFT_PORT))
    cluster.any().vipctl("service", "add", "many", "--allow", "all", "--vip", "web", "--port", f"{PORT}/udp", "--to", to, "--tcp", "--wait")
    took_ms = []
    for _ in range(rounds):
        run_in(cluster.client, program("traffic"), "flows", PORT, count, bed.web, *SOURCES)  # Idle flows would expire.
        # A few datagrams may be lost, and the map also contains closed connections.
        open_flows = min(count, wait_for_bpf_map_entry_count(find_flow_map_id(bed.owner()), 0)[0])
        took_ms.append(measure_restart_ms(cluster.any(but=[bed.owner().name]), open_flows))
    return [make_result_row(f"Time for a starting node to receive {count:,} open connections (ms)", {"nat": median(took_ms)})]


def measure_idle_cpu_share(bed):
    """Returns the share of a processor that the daemons use while there is nothing to forward."""
    before, since = bed.total_cpu_s(), time.monotonic()
    time.sleep(1)  # This is the sampling period.
    return (bed.total_cpu_s() - before) / (time.monotonic() - since)


def measure_operation_cost(bed, way, what, count, rest):
    """Returns the processor time and the 10th percentile of the latency of one operation, in µs. `rest`
    is the share of a processor that is used without traffic, and is subtracted from the processor
    time."""
    address, port = bed.ways[way]
    if way == "nftables":
        bed.set_nftables_rules(True)
    before, since = bed.total_cpu_s(), time.monotonic()
    found = json.loads(run_in(bed.cluster.client, program("traffic"), "cost", address, port, what, count))
    took = bed.total_cpu_s() - before - rest * (time.monotonic() - since)
    if way == "nftables":
        bed.set_nftables_rules(False)
    return (found["cpu_ns"] / 1000 + took * 1e6) / count, found["p10_ns"] / 1000


def measure_operations(bed, rounds):
    """Returns the processor time and the latency in each round, by method and operation.

    A request takes 20 to 50 µs longer if it has to wake another processor, and the scheduler decides that anew for each client. The
    clients, servers and proxies therefore all run on one processor."""
    ways = ["server", "node", *WAYS, *ROUTED]
    took = {(way, what): [] for way in ways for what in OPERATIONS}
    with on_one_processor([process.pid for process in bed.running]):
        for n in range(rounds):
            rest = measure_idle_cpu_share(bed)
            for what, count in OPERATIONS.items():
                for way in ways if n % 2 else reversed(ways):
                    took[way, what].append(measure_operation_cost(bed, way, what, count, rest))
    return took


def measure_cpu_costs(bed, rounds):
    """Compares each method with a direct connection. Both are measured in the same round, so other load affects them equally."""
    took = measure_operations(bed, rounds)

    def compare_with_baseline(what, compare):
        return {way: median(map(compare, took[way, what], took[choose_baseline_method(way), what])) for way in [*WAYS, *ROUTED]}

    rows = [make_result_row(f"CPU time per {NAMES[what]}, relative to a direct connection",
                            compare_with_baseline(what, lambda one, direct: one[0] / direct[0])) for what in OPERATIONS]
    added_us = compare_with_baseline("request", lambda one, direct: one[1] - direct[1])
    assert all(added_us[way] > 0 for way in ROUTED), f"the baseline is wrong, because a router cannot shorten a request: {added_us}"
    return [*rows, make_result_row("Latency added to a request (µs)", added_us)]


def measure(rounds):
    bed = ServiceBench()
    try:
        rows = measure_cpu_costs(bed, rounds)
        bed.set_nftables_rules(True)
        rows = measure_power_loss(bed, N_PER_KIND, rounds) + rows
        return rows + spread() + measure_flow_sync_after_restart(bed, FLOWS, rounds)
    finally:
        bed.close()
