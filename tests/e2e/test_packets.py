"""What nodes send each other passes every path, and stops for those that do not answer."""

import collections
import itertools
import select
import socket
import time

import pytest

import kernel
from cluster import CALM, Cluster, ip_batch, wait_until

PATH_MTU = 1280  # what every link that carries IPv6 can take
ETH_P_ARP = 0x0806
GHOSTS = 12
SELDOM_S = 1.2  # a call each half second, at first


def narrow(cluster):
    """The shared link drops longer packets, and tells nobody. The kernel gives it single packets: it would pass what TCP puts together."""
    ip_batch([f"link set p-{node.name} mtu {PATH_MTU}" for node in cluster], cluster.bridge)
    for node in cluster:
        ip_batch(["link set eth0 gso_max_segs 1"], node.netns)


@pytest.mark.parametrize("over_ipv6", [False, True])
def test_a_path_that_drops_long_packets(over_ipv6):
    """Handshakes, a large change, and all of the log for a node that comes later."""
    with Cluster(3, profile=CALM, over_ipv6=over_ipv6) as cluster:
        narrow(cluster)
        a, c = cluster["a"], cluster["c"]
        ping = ["ping", "-c", "1", "-W", "1", "-M", "do", "-s"]
        assert a.exec(*ping, str(PATH_MTU - 28), c.ip4).returncode == 0
        assert a.exec(*ping, str(PATH_MTU), c.ip4, check=False).returncode != 0
        cluster.start("a", "b").wait_formed()
        a.vipctl("vip", "add", *(cluster.vip4(number) for number in range(500)), "--nodes", "a,b", "--disabled")
        cluster.start("c").wait_formed()
        assert cluster.add_vip(cluster.vip4(500), "--nodes", "c") is c
        assert len(c.rows("vip", "list")) == 501


def questions(link):
    """(who asks, for whom) of the ARP requests that have come."""
    while select.select([link], [], [], 0)[0]:
        frame = link.recv(64)
        if frame[20:22] == b"\0\1":
            yield socket.inet_ntoa(frame[28:32]), socket.inet_ntoa(frame[38:42])


@pytest.mark.slow
def test_who_never_answers_is_called_less_and_less():
    """Each call makes the host ask the whole subnet for a hardware address."""
    with Cluster(4, profile=CALM) as cluster:
        cluster.start().wait_formed()
        a, dead = cluster["a"], cluster["d"]
        for node in cluster:
            kernel.sysctl(node.netns, ipv4__neigh__eth0__mcast_solicit=1, ipv4__neigh__eth0__retrans_time_ms=100)  # once for each call
        with kernel.inside(cluster.client, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP))) as link:
            link.bind(("eth0", ETH_P_ARP))
            ghosts = [f"10.77.0.{100 + number}" for number in range(GHOSTS)]
            for number, at in enumerate(ghosts):
                a.vipctl("node", "add", f"ghost{number}", f"{at}:7400")
            dead.kill()
            asked = collections.defaultdict(list)

            def gap(node, at):
                """The longest between two times that it asked: a heartbeat and a call may follow each other closely at any time."""
                return max((later - earlier for earlier, later in itertools.pairwise(asked[node.ip4, at])), default=0)

            def seldom():
                now = time.monotonic()
                for pair in questions(link):
                    asked[pair].append(now)
                return all(gap(node, at) > SELDOM_S for node in cluster if node is not dead for at in [*ghosts, dead.ip4])

            wait_until(seldom, 100, "more than a second between two calls", every=0.1)
