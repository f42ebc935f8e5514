"""Tests that packets between nodes fit through a path with a small MTU, and that a node backs off its
connection attempts to nodes that never reply."""

import collections
import itertools
import select
import socket
import time

import pytest

import kernel
from cluster import CALM, Cluster, ip_batch, wait_until

PATH_MTU = 1280  # the minimum MTU of every link that carries IPv6
ETH_P_ARP = 0x0806
N_ABSENT_NODES = 12
# A longer gap between connection attempts proves a backoff. At first, a node tries to connect every half
# second.
BACKED_OFF_GAP_S = 1.2


def reduce_path_mtu(cluster):
    """Makes the shared link silently drop packets above PATH_MTU. Segmentation offload is disabled, because the link would pass
    oversized offloaded packets."""
    ip_batch([f"link set p-{node.name} mtu {PATH_MTU}" for node in cluster], cluster.bridge)
    for node in cluster:
        ip_batch(["link set eth0 gso_max_segs 1"], node.netns)


@pytest.mark.in_ci("False")
@pytest.mark.parametrize("over_ipv6", [False, True])
def test_cluster_works_over_a_path_that_drops_large_packets(over_ipv6):
    """The test covers handshakes, a large change, and the transfer of the whole log to a node that starts later."""
    with Cluster(3, profile=CALM, over_ipv6=over_ipv6) as cluster:
        reduce_path_mtu(cluster)
        a, c = cluster["a"], cluster["c"]
        ping = ["ping", "-c", "1", "-W", "1", "-M", "do", "-s"]
        assert a.exec(*ping, str(PATH_MTU - 28), c.ip4).returncode == 0
        assert a.exec(*ping, str(PATH_MTU), c.ip4, check=False).returncode != 0
        cluster.start("a", "b").wait_formed()
        a.vipctl("vip", "add", *(cluster.vip4(number) for number in range(500)), "--nodes", "a,b", "--disabled")
        cluster.start("c").wait_formed()
        assert cluster.add_vip(cluster.vip4(500), "--nodes", "c") is c
        assert len(c.rows("vip", "list")) == 501


def read_arp_requests(link):
    """Yields (sender address, target address) for each ARP request that the packet socket has received."""
    while select.select([link], [], [], 0)[0]:
        frame = link.recv(64)
        if frame[20:22] == b"\0\1":
            yield socket.inet_ntoa(frame[28:32]), socket.inet_ntoa(frame[38:42])


@pytest.mark.release
def test_connection_attempts_to_absent_nodes_back_off():
    """Each connection attempt makes the host broadcast an ARP request to the whole subnet."""
    with Cluster(4, profile=CALM) as cluster:
        cluster.start().wait_formed()
        a, dead = cluster["a"], cluster["d"]
        for node in cluster:
            # The kernel then sends exactly one ARP request for each attempt.
            kernel.sysctl(node.netns, ipv4__neigh__eth0__mcast_solicit=1, ipv4__neigh__eth0__retrans_time_ms=100)
        with kernel.inside(cluster.client, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP))) as link:
            link.bind(("eth0", ETH_P_ARP))
            ghosts = [f"10.77.0.{100 + number}" for number in range(N_ABSENT_NODES)]
            for number, at in enumerate(ghosts):
                a.vipctl("node", "add", f"ghost{number}", f"{at}:7400")
            dead.kill()
            asked = collections.defaultdict(list)

            def measure_longest_gap_between_arp_requests(node, at):
                """Returns the longest gap between two of the node's ARP requests for the address `at`.
                The most recent gap may be short despite the backoff, because a heartbeat and a
                connection attempt may coincide at any time."""
                return max((later - earlier for earlier, later in itertools.pairwise(asked[node.ip4, at])), default=0)

            def all_connection_attempts_have_backed_off():
                now = time.monotonic()
                for pair in read_arp_requests(link):
                    asked[pair].append(now)
                return all(measure_longest_gap_between_arp_requests(node, at) > BACKED_OFF_GAP_S for node in cluster if node is not dead
                           for at in [*ghosts, dead.ip4])

            wait_until(all_connection_attempts_have_backed_off, "more than a second between two calls", every=0.1)
