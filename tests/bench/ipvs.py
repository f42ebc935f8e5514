"""Compares vipd's services with IPVS, using the same clients, connections and backends. It runs on Debian's kernel in a guest
(guest.py).

IPVS forwards packets unchanged, like a service in mode direct. With a Maglev hash and sloppy_tcp, another node can continue its
connections. IPVS runs on every node, and vipd moves its VIP too. Its cost is measured on a separate host that has none of vipd's eBPF
programs. That host also runs IPVS with NAT, which corresponds to mode dnat.
"""

import json
import sys

import guest
import services
from programs import clusters, program, run_in

N_PER_KIND = 40  # number of connections of each kind in services.KINDS
DIRECTOR, ALONE = "10.77.0.110", "10.77.9.1"  # the separate host that runs only IPVS, and its VIP
MASQUERADING, ITS_CLIENT = "10.77.9.2", "10.78.3.1"  # that host's VIP for NAT (`ipvsadm -m`), and the client's address for it
OPERATIONS = {"connect": 50, "request": 500, "stream": 40}  # number of operations in one measurement; for a stream, megabytes


class IpvsBench(services.ServiceBench):
    WAYS = [*services.VIPD_WAYS, "IPVS"]
    MORE = (ALONE,)

    def _build(self):
        super()._build()
        self.ways["IPVS"] = (self.films, services.NFT_PORT)
        director = self._add_host(DIRECTOR)
        clusters.ip("-n", director, "addr", "add", f"{ALONE}/16", "dev", "eth0")
        self._configure_ipvs(director, ALONE)
        clusters.ip("-n", director, "addr", "add", f"{MASQUERADING}/16", "dev", "eth0")
        for setting in ("ip_forward=1", "conf.all.send_redirects=0", "conf.eth0.send_redirects=0"):
            run_in(director, "sysctl", "-qw", f"net.ipv4.{setting}")
        self._route_replies_through(MASQUERADING, [director], [ITS_CLIENT])
        self._configure_ipvs(director, MASQUERADING, "-m")

    def _add_other_load_balancers(self, node):
        self._configure_ipvs(node.netns, self.films)

    @staticmethod
    def _configure_ipvs(netns, vip, method="-g"):
        at = f"{vip}:{services.NFT_PORT}"
        run_in(netns, "sysctl", "-qw", "net.ipv4.vs.sloppy_tcp=1")
        run_in(netns, "ipvsadm", "-A", "-t", at, "-s", "mh", "-b", "mh-port")
        for host in services.HOSTS:
            run_in(netns, "ipvsadm", "-a", "-t", at, "-r", f"{host}:{services.NFT_PORT}", method)


def measure_instruction_costs(bed):
    """Measures the cost of each forwarding method in instructions. The guest's clock advances by one
    nanosecond per instruction, and the guest has one processor. The elapsed time therefore counts all
    instructions of an operation."""
    ways = {**bed.ways, "IPVS": (ALONE, services.NFT_PORT), "IPVS, NAT": (MASQUERADING, services.NFT_PORT)}
    rows = []
    for (what, count), target in zip(OPERATIONS.items(), ("1.30", "1.15", "1.20")):
        took = {}
        for way, (address, port) in ways.items():
            found = json.loads(run_in(bed.cluster.client, program("traffic"), "cost", address, port, what, count))
            # A stream uses the mean, because a megabyte may already be buffered when the client reads it.
            took[way] = found["mean_ns" if what == "stream" else "p10_ns"]
        ratio = {way: took[way] / took[services.choose_baseline_method(way)] for way in [*bed.WAYS, "IPVS, NAT", *services.ROUTED]}
        title = f"Instructions per {services.NAMES[what]}, relative to a direct connection"
        rows.append(services.make_result_row(title, target, ratio, "one more host on the way"))
    return rows


def measure_inside_guest():
    bed = IpvsBench()
    try:
        return measure_instruction_costs(bed) + services.measure_power_loss(bed, N_PER_KIND)
    finally:
        bed.close()


def measure():
    lacking = guest.describe_missing_programs()
    if lacking:
        print(f"  SKIPPED: {lacking}", flush=True)
        return []
    said = guest.run_script_in_guest("ipvs.py")
    return json.loads(said.strip().splitlines()[-1])


if __name__ == "__main__":
    json.dump(measure_inside_guest(), sys.stdout)
