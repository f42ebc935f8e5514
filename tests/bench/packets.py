"""Measures what the packet fence and a service add to a packet, beside a plain address, two empty programs and IPVS.

measure() counts the instructions of client and server in a guest (guest.py). measure_cores() takes the processor time on this machine,
while all its processors send to one port."""

import contextlib
import json
import os
import subprocess
import sys
from statistics import median

import guest
from connections import real_time_priority, run_traffic, wait_until_connected
from ipvs import SNAT_RULES
from programs import clusters, program, run_in, start_in

PORT, OTHER_PORT = 9000, 9001  # No service has the second one.
OPERATIONS = {"datagram": 50, "request": 50, "connect": 20, "stream": 10}  # the number in one measurement; for a stream, megabytes
TITLES = ["UDP", "TCP request", "New connection", "Bulk"]
SIZES = [1, 1000]  # VIPs of each family
N_DATAGRAMS_PER_CORE = 10000
N_ROUNDS_OF_CORES = 5  # for each round of the other parts, because times vary more than counts
CLIENT = "10.77.0.250"

# Node a runs vipd. The other namespaces of the cluster run no daemon.
VIPD, PLAIN, EMPTY, IPVS, IPVS_SNAT = "abcde"

# Each mode has the method of IPVS that does the same work, and the host for it.
MODES = {"nat": ("-m", IPVS_SNAT), "dnat": ("-m", IPVS), "direct": ("-g", IPVS)}


class Bed(contextlib.ExitStack):
    """One host with vipd, one with empty programs, and a plain one. All have the same number of addresses."""

    def __enter__(self):
        super().__enter__()
        self.cluster = self.enter_context(clusters.Cluster(5, profile="default", founders=1))
        self.cluster.start(VIPD).wait_formed()
        assert "packet fence: kernel" in self.cluster[VIPD].vipctl_raw("status", "-o", "wide").stdout, self.cluster[VIPD].log_text()
        run_in(self.cluster[EMPTY].netns, program("empty"), "eth0")
        self.n_vips = 0
        self.tcp_servers = []
        return self

    @staticmethod
    def get_vip(host, family, number=0):
        """The addresses give each host a routing table of the same shape."""
        index = "abcde".index(host) + 1
        if family == 6:
            return f"fd77::{index}:{number + 1:x}"
        return f"10.77.{128 + 8 * index + number // 250}.{1 + number % 250}"

    def get_own_address(self, host, family):
        return self.cluster[host].ip6 if family == 6 else self.cluster[host].ip4

    def add_vips(self, n_vips):
        """Adds addresses until each host has `n_vips` of each family."""
        def list_new(host):
            return [f"{self.get_vip(host, family, number)}/{length}" for family, length in ((4, 16), (6, 64))
                    for number in range(self.n_vips, n_vips)]

        node = self.cluster[VIPD]
        node.vipctl("vip", "add", *list_new(VIPD), "--wait")
        for host in (PLAIN, EMPTY):
            clusters.ip_batch([f"addr add {vip} dev eth0" + (" nodad" if ":" in vip else "") for vip in list_new(host)],
                              self.cluster[host].netns)
        self.n_vips = n_vips

    def serve(self, host, address, port=PORT):
        self.tcp_servers.append(self.enter_context(run_traffic(self.cluster[host].netns, "serve", port, address)))
        self.echo(host, address, port)

    def echo(self, host, address, port=PORT):
        wait_until_connected(self.enter_context(run_traffic(self.cluster[host].netns, "echo", port, address)))

    def set_server_policy(self, policy, priority):
        for server in self.tcp_servers:
            os.sched_setscheduler(server.pid, policy, os.sched_param(priority))

    def count_instructions(self, address, rounds, port=PORT):
        """Returns the instructions for each operation. The 10th percentile of the best round leaves out the daemon and the timers."""
        def count(what):
            return json.loads(run_in(self.cluster.client, program("traffic"), "cost", address, port, what, OPERATIONS[what]))["p10_ns"]

        def count_stream():
            """The number of a stream's packets would vary if its ends preempted each other."""
            with real_time_priority():
                self.set_server_policy(os.sched_getscheduler(0), os.sched_getparam(0).sched_priority)
                found = count("stream")
            self.set_server_policy(os.SCHED_OTHER, 0)
            return found

        counts = [{what: count_stream() if what == "stream" else count(what) for what in OPERATIONS} for _ in range(rounds)]
        return {what: min(one[what] for one in counts) for what in OPERATIONS}


def count_fence(bed, rounds):
    """Returns a row for each number of VIPs, family, and kind of address."""
    targets = {}
    for family in (4, 6):
        targets[family, "VIP"] = {host: bed.get_vip(host, family) for host in (PLAIN, EMPTY, VIPD)}
        targets[family, "own address"] = {host: bed.get_own_address(host, family) for host in (PLAIN, EMPTY, VIPD)}
    for n_vips in SIZES:
        is_first = bed.n_vips == 0
        bed.add_vips(n_vips)
        for (family, kind), addresses in targets.items():
            for host, address in addresses.items() if is_first else ():
                bed.serve(host, address)
            plain, empty, vipd = (bed.count_instructions(address, rounds) for address in addresses.values())
            yield {"kind": kind, "family": family, "vips": n_vips, "plain": plain, "rival": empty, "vipd": vipd}


def route_replies(bed, host, vip, source):
    """Gives the client an address outside the subnet for its packets to `vip`, and makes `vip` the backend's gateway to it."""
    clusters.ip_batch([f"addr add {source}/32 dev lo", f"route add {vip} dev eth0 src {source}"], bed.cluster.client)
    clusters.ip_batch([f"route add {source} via {CLIENT}"], bed.cluster[host].netns)
    clusters.ip_batch([f"route add {source} via {vip}"], bed.cluster[PLAIN].netns)


def prepare_backend(bed, mode, host, vip):
    if mode == "dnat":
        route_replies(bed, host, vip, vip.replace("10.77.", "10.79."))
    if mode == "direct":
        run_in(bed.cluster[PLAIN].netns, "sysctl", "-qw", "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
        clusters.ip("-n", bed.cluster[PLAIN].netns, "addr", "add", f"{vip}/32", "dev", "lo")
        bed.serve(PLAIN, vip)


def add_ipvs_service(bed, mode, vip):
    method, host = MODES[mode]
    netns = bed.cluster[host].netns
    prepare_backend(bed, mode, host, vip)
    clusters.ip("-n", netns, "addr", "add", f"{vip}/16", "dev", "eth0")
    for protocol in ("-t", "-u"):
        run_in(netns, "ipvsadm", "-A", protocol, f"{vip}:{PORT}", "-s", "mh", "-b", "mh-port")
        run_in(netns, "ipvsadm", "-a", protocol, f"{vip}:{PORT}", "-r", f"{bed.cluster[PLAIN].ip4}:{PORT}", method)
    settings = ["ip_forward=1", "conf.all.send_redirects=0", "conf.eth0.send_redirects=0"]
    if host == IPVS_SNAT:
        settings.append("vs.conntrack=1")
        run_in(netns, "nft", SNAT_RULES)
    run_in(netns, "sysctl", "-qw", *(f"net.ipv4.{setting}" for setting in settings))


def add_vipd_service(bed, mode, vip):
    node = bed.cluster[VIPD]
    node.vipctl("vip", "add", f"{vip}/16", "--name", mode, "--wait")
    prepare_backend(bed, mode, VIPD, vip)
    for protocol in ("tcp", "udp"):
        node.vipctl("service", "add", f"{mode}-{protocol}", "--allow", "all", "--vip", mode, "--port", f"{PORT}/{protocol}",
                    "--to", f"{bed.cluster[PLAIN].ip4}:{PORT}", "--mode", mode, "--tcp", "--wait")  # fmt: skip


def count_services(bed, rounds):
    """Returns a row for each mode, and one for the other traffic of their host. The plain host is the only backend."""
    plain = bed.count_instructions(bed.cluster[PLAIN].ip4, rounds)
    for number, mode in enumerate(MODES, 1):
        own, rivals = f"10.77.100.{number}", f"10.77.101.{number}"
        add_vipd_service(bed, mode, own)
        add_ipvs_service(bed, mode, rivals)
        yield {"kind": "service", "mode": mode, "plain": plain, "rival": bed.count_instructions(rivals, rounds),
               "vipd": bed.count_instructions(own, rounds)}
    addresses = {host: bed.cluster[host].ip4 for host in (PLAIN, EMPTY, VIPD)}
    for host, address in addresses.items():
        bed.serve(host, address, OTHER_PORT)
    plain, empty, vipd = (bed.count_instructions(address, rounds, OTHER_PORT) for address in addresses.values())
    yield {"kind": "beside services", "family": 4, "plain": plain, "rival": empty, "vipd": vipd}


def measure(rounds):
    lacking = guest.describe_missing_programs()
    if lacking:
        raise SystemExit(lacking)
    return json.loads(guest.run_script_in_guest(f"packets.py {rounds}").strip().splitlines()[-1])


@contextlib.contextmanager
def on_processor(number):
    allowed = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {number})
    try:
        yield
    finally:
        os.sched_setaffinity(0, allowed)


def time_datagrams(bed, address, processors):
    """Returns the median time of a request and its reply, in ns, while each processor has a client."""
    clients = []
    for number in processors:
        with on_processor(number):
            clients.append(start_in(bed.cluster.client, program("traffic"), "cost", address, PORT, "datagram", N_DATAGRAMS_PER_CORE,
                                    stdout=subprocess.PIPE))
    return median(json.loads(client.communicate()[0])["mean_ns"] for client in clients)


def read_counts(node):
    """Returns the attempts and the answers of each port that the node reports."""
    return [(row["attempts"], row["answers"]) for row in node.vipctl("vip", "show", Bed.get_vip(VIPD, 4)).get("clients") or []]


def measure_cores(rounds):
    """Returns a row for one processor, and one for all. It fails unless vipd has counted every datagram."""
    processors = sorted(os.sched_getaffinity(0))
    rounds *= N_ROUNDS_OF_CORES
    with Bed() as bed:
        bed.add_vips(1)
        vips = {host: bed.get_vip(host, 4) for host in (PLAIN, EMPTY, VIPD)}
        for number in processors:
            with on_processor(number):
                for host, vip in vips.items():
                    bed.echo(host, vip)
        rows = []
        for used in (processors[:1], processors):
            times = [{host: time_datagrams(bed, vip, used) for host, vip in vips.items()} for _ in range(rounds)]
            ratios = {host: median(one[host] / one[PLAIN] for one in times) for host in (EMPTY, VIPD)}
            rows.append({"cores": len(used), "plain_ns": median(one[PLAIN] for one in times), "rival": ratios[EMPTY], "vipd": ratios[VIPD]})
        n_sent = rounds * N_DATAGRAMS_PER_CORE * (1 + len(processors))
        clusters.wait_until(lambda: read_counts(bed.cluster[VIPD]) == [(n_sent, n_sent)], "every datagram is counted", every=0.2)
    return rows


def describe_case(row):
    if row["kind"] == "service":
        return f"Mode `{row['mode']}`"
    if row["kind"] == "beside services":
        return "IPv4 own address, beside those services"
    return f"IPv{row['family']} {row['kind']}, {row['vips']:,} VIP{'s' * (row['vips'] > 1)}"


def make_table(rows):
    def describe(row, what):
        return f"{row['vipd'][what] / row['plain'][what]:.3f} ({row['rival'][what] / row['plain'][what]:.3f})"

    plain = ["Instructions for a plain IPv4 address", *(round(count) for count in rows[0]["plain"].values())]
    return ["Destination", *TITLES], [plain, *([describe_case(row), *(describe(row, what) for what in OPERATIONS)] for row in rows)]


def compare(rows):
    """Each target holds for the worst operation."""
    def compare_with_empty(row):
        percent = max(row["vipd"][what] / row["rival"][what] for what in OPERATIONS) * 100 - 100
        return f"{describe_case(row)}: added to two empty programs (%)", percent, 3 if row["kind"] == "VIP" else 1

    def compare_with_ipvs(row):
        share = max((row["vipd"][what] - row["plain"][what]) / max(row["rival"][what] - row["plain"][what], 1) for what in OPERATIONS)
        return f"{describe_case(row)}: added to a direct connection, to what IPVS adds", share, 0.5

    return [compare_with_ipvs(row) if row["kind"] == "service" else compare_with_empty(row) for row in rows]


def make_cores_table(rows):
    return (["Processors", "Plain address (ns)", "Two empty programs", "VIP"],
            [[row["cores"], round(row["plain_ns"]), f"{row['rival']:.3f}", f"{row['vipd']:.3f}"] for row in rows])


if __name__ == "__main__":
    with Bed() as guests_bed:
        json.dump([row for count in (count_fence, count_services) for row in count(guests_bed, int(sys.argv[1]))], sys.stdout)
