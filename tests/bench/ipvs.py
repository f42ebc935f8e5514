"""Compares vipd's services with IPVS, using the same clients, connections and backends. It runs on Debian's kernel in a guest
(guest.py).

IPVS forwards packets unchanged, like a service in mode direct. With a Maglev hash and sloppy_tcp, another node can continue its
connections. IPVS runs on every node, and vipd moves its VIP too. Its cost is measured on a separate host that has none of vipd's eBPF
programs. That host also runs IPVS with NAT, which corresponds to mode dnat. A second such host adds SNAT, which corresponds to mode nat.
"""

import json
import sys
from statistics import median

import guest
import services
from programs import clusters, program, run_in

N_PER_KIND = 40  # number of connections of each kind in services.KINDS
DIRECTOR, ALONE = "10.77.0.110", "10.77.9.1"  # the separate host that runs only IPVS, and its VIP
MASQUERADING, ITS_CLIENT = "10.77.9.2", "10.78.3.1"  # that host's VIP for NAT (`ipvsadm -m`), and the client's address for it
SNAT_DIRECTOR = "10.77.0.112"  # This host is separate, because SNAT makes its kernel track every connection.
SNAT_RULES = "table ip bench { chain post { type nat hook postrouting priority srcnat; masquerade; }; }"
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
        self._route_replies_through(MASQUERADING, [director], [ITS_CLIENT])
        self._configure_ipvs(director, MASQUERADING, "-m")
        snat_director = self._add_host(SNAT_DIRECTOR)
        self._configure_ipvs(snat_director, SNAT_DIRECTOR, "-m")
        run_in(snat_director, "sysctl", "-qw", "net.ipv4.vs.conntrack=1")
        run_in(snat_director, "nft", SNAT_RULES)
        for netns in (director, snat_director):
            for setting in ("ip_forward=1", "conf.all.send_redirects=0", "conf.eth0.send_redirects=0"):
                run_in(netns, "sysctl", "-qw", f"net.ipv4.{setting}")

    def _add_other_load_balancers(self, node):
        self._configure_ipvs(node.netns, self.films)

    @staticmethod
    def _configure_ipvs(netns, vip, method="-g"):
        at = f"{vip}:{services.NFT_PORT}"
        run_in(netns, "sysctl", "-qw", "net.ipv4.vs.sloppy_tcp=1")
        run_in(netns, "ipvsadm", "-A", "-t", at, "-s", "mh", "-b", "mh-port")
        for host in services.HOSTS:
            run_in(netns, "ipvsadm", "-a", "-t", at, "-r", f"{host}:{services.NFT_PORT}", method)


def count_instructions(bed, address, port, what, rounds):
    command = [program("traffic"), "cost", address, port, what, OPERATIONS[what]]
    found = [json.loads(run_in(bed.cluster.client, *command)) for _ in range(rounds)]
    return median(one["p10_ns"] for one in found)


def measure_instruction_costs(bed, rounds):
    """Measures the cost of each forwarding method in instructions. The guest's clock advances by one
    nanosecond per instruction, and the guest has one processor. The elapsed time therefore counts all
    instructions of an operation."""
    directors = {"IPVS": ALONE, "IPVS, NAT": MASQUERADING, "IPVS, SNAT": SNAT_DIRECTOR}
    ways = bed.ways | {way: (address, services.NFT_PORT) for way, address in directors.items()}
    columns = ["nat", "IPVS, SNAT", "dnat", "range", "IPVS, NAT", "direct", "IPVS", "nodes", *services.ROUTED]
    rows = []
    for what in OPERATIONS:
        took = {way: count_instructions(bed, *at, what, rounds) for way, at in ways.items()}
        ratio = {way: took[way] / took[services.choose_baseline_method(way)] for way in columns}
        title = f"Instructions per {services.NAMES[what]}, relative to a direct connection"
        rows.append(services.make_result_row(title, ratio))
    return rows


def measure_inside_guest(rounds):
    bed = IpvsBench()
    try:
        return measure_instruction_costs(bed, rounds) + services.measure_power_loss(bed, N_PER_KIND, rounds)
    finally:
        bed.close()


def measure(rounds):
    lacking = guest.describe_missing_programs()
    if lacking:
        raise SystemExit(lacking)
    said = guest.run_script_in_guest(f"ipvs.py {rounds}")
    return json.loads(said.strip().splitlines()[-1])


if __name__ == "__main__":
    json.dump(measure_inside_guest(int(sys.argv[1])), sys.stdout)
