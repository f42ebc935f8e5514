"""Tests when the packet fence of a daemon that is gone gives up an exclusive VIP (docs/design/fence.md#without-a-daemon).

Node a translates every VIP as kube-proxy does, and the client sends to its MAC address, as after a missed announcement.
"""

import contextlib
import socket

import pytest

import kernel
from cluster import VIPD, Cluster, ip_batch, wait_until
from speakers import announce

pytestmark = pytest.mark.release  # Each blocked connection takes a second.

MANAGED4, MANAGED6, UNMANAGED, STATELESS = "10.77.1.1", "fd77::1:1", "10.77.1.2", "10.77.1.3"
MANAGED = (MANAGED4, MANAGED6)
EXCLUSIVE = (*MANAGED, UNMANAGED)
PORT = 7070
ANNOUNCEMENT_MARK = 0x76610000


@contextlib.contextmanager
def open_cluster(n_nodes, has_stateless_vip=True):
    with Cluster(n_nodes) as cluster:
        cluster.start().wait_formed()
        a = cluster["a"]
        cluster.add_vip(f"{MANAGED4}/16", "--managed-by", "robot")
        cluster.add_vip(f"{MANAGED6}/64", "--managed-by", "robot")
        cluster.add_vip(f"{UNMANAGED}/16")
        if has_stateless_vip:
            cluster.add_vip(f"{STATELESS}/16", "--managed-by", "robot", "--stateless", "yes")
        rules = f"tcp dport {PORT} dnat ip to {a.ip4}; tcp dport {PORT} dnat ip6 to {a.ip6};"
        a.exec("nft", "-f", "-", input=f"table inet proxy {{\nchain pre {{ type nat hook prerouting priority -100; {rules} }}\n}}\n")
        ip_batch([f"neighbour replace {vip} lladdr {a.mac()} dev eth0 nud permanent" for vip in (*EXCLUSIVE, STATELESS)], cluster.client)
        yield cluster


def is_served(cluster, vip):
    """No server listens, so a refusal is the node's reply."""
    with pytest.raises(OSError) as failure:
        kernel.inside(cluster.client, lambda: socket.create_connection((vip, PORT), 1))
    return failure.type is ConnectionRefusedError


def list_served(cluster):
    return [vip for vip in EXCLUSIVE if is_served(cluster, vip)]


def wait_until_daemon_counts_as_gone(cluster):
    wait_until(lambda: not any(map(cluster["a"].has, (*EXCLUSIVE, STATELESS))), "the addresses have expired", every=0.1)
    wait_until(lambda: is_served(cluster, STATELESS), "the fence has given up the stateless VIP")


def announce_all(node, **options):
    for vip in EXCLUSIVE:
        announce(node.netns, vip, **options)


def test_only_the_announcement_of_another_program_frees_a_managed_vip():
    with open_cluster(1) as cluster:
        a = cluster["a"]
        announce_all(a)  # The daemon still runs, so these count for nothing.
        a.kill()
        wait_until_daemon_counts_as_gone(cluster)
        assert list_served(cluster) == []

        announce_all(a, mark=ANNOUNCEMENT_MARK)
        assert list_served(cluster) == []

        # The kernel now replies to the client's requests, as it would for an address that has outlived its daemon.
        ip_batch([f"address add {vip} dev eth0 {'nodad' if ':' in vip else ''}" for vip in EXCLUSIVE], a.netns)
        ip_batch([f"neighbour del {vip} dev eth0" for vip in EXCLUSIVE], cluster.client)
        assert list_served(cluster) == []

        announce_all(a)
        wait_until(lambda: list_served(cluster) == list(MANAGED), "the managed VIPs are served")


def test_a_daemon_that_resumes_revokes_an_announcement():
    with open_cluster(1) as cluster:
        a = cluster["a"]
        a.stop()
        wait_until_daemon_counts_as_gone(cluster)
        announce_all(a)
        assert list_served(cluster) == list(MANAGED)
        a.cont()
        wait_until(lambda: all(map(a.has, (*EXCLUSIVE, STATELESS))), "the daemon has its VIPs again")
        a.stop()
        wait_until_daemon_counts_as_gone(cluster)
        assert list_served(cluster) == []
        a.kill()


def test_the_daemon_marks_its_own_announcements():
    with open_cluster(1) as cluster:
        a = cluster["a"]
        chain = f"type filter hook egress device eth0 priority 0; arp saddr ip 10.77.1.4 meta mark {ANNOUNCEMENT_MARK} counter;"
        a.exec("nft", "-f", "-", input=f"table netdev seen {{\nchain out {{ {chain} }}\n}}\n")
        cluster.add_vip("10.77.1.4/16")
        wait_until(lambda: "packets 0 " not in a.exec("nft", "list", "table", "netdev", "seen").stdout, "a marked announcement")


def test_a_daemon_that_never_had_a_leader_gives_up_its_managed_vips_too():
    with open_cluster(3, has_stateless_vip=False) as cluster:
        a = cluster["a"]
        cluster.move(UNMANAGED, a)  # This proves that a has stored all the VIPs.
        for node in cluster:
            node.kill()
        a.exec(VIPD, "--clean")
        assert list_served(cluster) == list(EXCLUSIVE)
        a.start()
        wait_until(lambda: list_served(cluster) == [], "the daemon has attached its fence")
        a.kill()

        def are_freed():
            announce_all(a)
            return list_served(cluster) == list(MANAGED)

        wait_until(are_freed, "the managed VIPs are served")
