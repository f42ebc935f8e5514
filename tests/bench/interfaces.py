"""Times readiness, pauses, reviews and the history through vipctl, the library and the web server, at two sizes.

The figure is processor time, of the caller and all daemons together. No request may grow faster than the number of VIPs."""

import contextlib
import ctypes
import socket
import subprocess
import time
import urllib.request

from drain import read_children_cpu_s
from programs import clusters, start_in
from rest import cpu_s
from scale import BATCH_S, told

import kernel
from sites.port_traffic import EchoServer, Port

SIZES = (170, 1700)
N_NODES = 5
PORTS = [Port(number, "tcp") for number in (25, 80, 443, 8080)]
N_CLIENTS_TO_LEARN = 3
VIPS_TAUGHT_AT_ONCE = 850  # The packet fence counts the clients of 4,096 new ports at a time.
GROWTH_TARGET = 1.5  # This limits the cost for each VIP in the large cluster, relative to the small one.
WEB_ADDRESS = ("127.0.0.1", 7480)
POLL_S = 2
REST_S = 10


class Site:
    """Every node has a server for each port, and vipd has learnt these ports for each VIP."""

    def __init__(self, n_vips, stack):
        self.cluster = stack.enter_context(clusters.Cluster(N_NODES, profile="wan"))
        self.cluster.start().wait_formed()
        self.asked, self.standby = self.cluster["b"], self.cluster["e"]
        self.servers = {(node, port): EchoServer(node.netns, ["0.0.0.0"], port) for node in self.cluster for port in PORTS}
        stack.callback(self._close_servers)
        prefixes = [self.cluster.vip4(number) for number in range(n_vips)]
        self.vips = [prefix.partition("/")[0] for prefix in prefixes]
        told(self.asked, "vip", "add", *prefixes, "--stateless", "yes", "--prefer", "a=100", "--no-probe", "--wait", "--timeout", "100s")
        self.web = start_in(self.asked.netns, clusters.VIPCTL, "--socket", self.asked.control, "web", stdout=subprocess.DEVNULL,
                            stderr=subprocess.DEVNULL)  # fmt: skip
        stack.callback(self._end_web_server)
        self._teach_ports()

    def _close_servers(self):
        for server in self.servers.values():
            server.close()

    def _end_web_server(self):
        self.web.terminate()
        self.web.wait()

    def _connect_to_each_port(self, vips):
        for target in [(vip, port.number) for vip in vips for port in PORTS] * N_CLIENTS_TO_LEARN:
            socket.create_connection(target, timeout=BATCH_S).close()

    def _has_all_ports(self, vip):
        rows = self.asked.vipctl("vip", "show", vip).get("readiness", ())
        return sum(row["state"] == "works" for row in rows) == N_NODES * len(PORTS)

    def _teach_ports(self):
        # By this route the client needs one entry in the kernel's table of neighbours, instead of one for each VIP.
        clusters.ip_batch([f"route add 10.77.0.0/20 via {self.cluster['a'].ip4}"], self.cluster.client)
        for first in range(0, len(self.vips), VIPS_TAUGHT_AT_ONCE):
            vips = self.vips[first : first + VIPS_TAUGHT_AT_ONCE]
            kernel.inside(self.cluster.client, lambda vips=vips: self._connect_to_each_port(vips))
            clusters.wait_until(lambda vips=vips: self._has_all_ports(vips[-1]), "all ports of a VIP", every=POLL_S)

    def stop_server_on_standby(self):
        self.servers.pop((self.standby, PORTS[0])).close()
        clusters.wait_until(lambda: self.asked.vipctl("status")["problems"], "a failing port", every=POLL_S)

    def _has_failed_over(self):
        return all(row["state"] == "held" and row["owner"] != "a" for row in self.asked.rows("vip", "list"))

    def cut_power_of_owner(self):
        self.cluster["a"].carry(False)
        clusters.wait_until(self._has_failed_over, "the failover of all VIPs", every=POLL_S)
        clusters.wait_until(lambda: any(row["kind"] == "outage" for row in self.asked.rows("history")), "an outage", every=POLL_S)

    def read_cpu_s(self):
        servers_s = sum(cpu_s(pid) for pid in [self.web.pid, *(node.pid for node in self.cluster)])
        return servers_s + read_children_cpu_s()

    def run_vipctl(self, *words, exits_with=0):
        done = self.asked.vipctl_raw(*words, timeout=BATCH_S)
        assert done.returncode == exits_with, done.stderr

    def get(self, path):
        host, port = WEB_ADDRESS
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        kernel.inside(self.asked.netns, lambda: opener.open(f"http://{host}:{port}{path}", timeout=BATCH_S).read())

    def list_with_library(self, operation):
        library = ctypes.CDLL(clusters.BIN / "libvipd.so")
        client, reply = ctypes.c_void_p(), ctypes.c_void_p()
        assert library.vipd_client_open(str(self.asked.control).encode(), ctypes.byref(client)) == 0
        assert library.vipd_list(client, operation.encode(), None, None, 0, ctypes.byref(reply)) == 0
        assert library.vipd_reply_code(reply) == 0
        library.vipd_reply_free(reply)
        library.vipd_client_close(client)

    def pause_and_resume(self):
        self.run_vipctl("vip", "pause", *self.vips)
        self.run_vipctl("vip", "resume", *self.vips)


def measure_rest(site):
    """Returns the milliseconds that the daemons use in a second without requests."""
    before_s = site.read_cpu_s()
    time.sleep(REST_S)
    return 1000 * (site.read_cpu_s() - before_s) / REST_S


def measure_request(site, request, rounds):
    """Returns the milliseconds of the cheapest round, because the daemons' own work falls into some rounds."""
    results = []
    for _ in range(rounds):
        before_s = site.read_cpu_s() + time.process_time()
        request()
        results.append(site.read_cpu_s() + time.process_time() - before_s)
    return 1000 * min(results)


def measure_size(n_vips, rounds):
    """Returns the milliseconds of each request. A standby fails one port of every VIP, and the history has an outage of them all."""
    with contextlib.ExitStack() as stack:
        site = Site(n_vips, stack)
        vip = site.vips[-1]
        site.stop_server_on_standby()
        requests = {
            "`vipctl status`": lambda: site.run_vipctl("status"),
            "`vipctl vip show`": lambda: site.run_vipctl("vip", "show", vip),
            "`vipctl vip list -o json`": lambda: site.run_vipctl("vip", "list", "-o", "json"),
            "`vipctl drain --dry-run`": lambda: site.run_vipctl("drain", "a", "--dry-run"),
            "`vipctl vip set`, refused for a port with clients": lambda: site.run_vipctl("vip", "set", vip, "--ports", "80", exits_with=3),
            "`vipctl vip pause` and `resume` of all VIPs": site.pause_and_resume,
            "`vipd_list()` of the VIPs": lambda: site.list_with_library("vip.list"),
            "`/metrics`": lambda: site.get("/metrics"),
            "`/api/status`": lambda: site.get("/api/status"),
            "`/api/vips`": lambda: site.get("/api/vips"),
        }
        results = {"One second at rest": measure_rest(site)}
        results |= {what: measure_request(site, request, rounds) for what, request in requests.items()}
        site.cut_power_of_owner()
        requests = {
            "`vipctl history`": lambda: site.run_vipctl("history"),
            "`vipd_list()` of the history": lambda: site.list_with_library("history"),
            "`/api/history` of one VIP": lambda: site.get(f"/api/history?vip={vip}"),
        }
        return results | {what: measure_request(site, request, rounds) for what, request in requests.items()}


def measure(rounds):
    small, large = (measure_size(n_vips, rounds) for n_vips in SIZES)
    return [{"what": what, "small_ms": small[what], "large_ms": large[what]} for what in small]


def make_table(rows):
    return ["Request", *(f"{n_vips:,} VIPs (ms)" for n_vips in SIZES)], [[row["what"], row["small_ms"], row["large_ms"]] for row in rows]


def compare(rows):
    small, large = SIZES
    worst = max(rows, key=lambda row: row["large_ms"] / row["small_ms"])
    growth = worst["large_ms"] / worst["small_ms"] * small / large
    return [(f"Cost for each of {large:,} VIPs, to each of {small}, in the worst request", growth, GROWTH_TARGET)]
