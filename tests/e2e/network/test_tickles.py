"""Tests that clients which only wait are reset when the owner of a plain VIP fails or is overloaded (docs/design/tickles.md)."""

import contextlib
import resource
import select
import signal
import socket
import time

import pytest

import kernel
from cluster import CALM, HARNESS, PORT as CLUSTER_PORT, TOP, Cluster, run, wait_until
from reported import has_logged
from rtnl_lock import hold_rtnl_lock
from service_probes import read_metric
from stories import cut_power
from waits import eventually, stays
from witness import compiled

WAIT_S = 30
PORT = 7070
VIP4, VIP6, LINK_LOCAL_VIP, KEPT_VIP = "10.77.1.1", "fd77::1:1", "fe80::7", "10.77.1.2"

STATEFUL_FIREWALL = f"""
table inet host {{
    chain input {{
        type filter hook input priority 0; policy drop;
        ct state established,related accept
        meta l4proto {{ icmp, ipv6-icmp }} accept
        ct state invalid drop
        th dport {{ {CLUSTER_PORT}, {PORT} }} accept
    }}
}}
"""
# Heartbeats are much shorter than a datagram with many connections.
DROP_LONG_DATAGRAMS = f"""
table inet lossy {{
    chain input {{
        type filter hook input priority 0;
        udp dport {CLUSTER_PORT} meta length > 1000 counter drop
    }}
}}
"""


@pytest.fixture
def sockets():
    """Closes the sockets of a test."""
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def cluster(sockets):
    """A cluster whose nodes talk over a network of their own. A server of node a listens, and never sends anything."""
    library = compiled(TOP / "build" / "e2e", HARNESS / "held_socket_lists.c", ["-shared", "-fPIC"])
    with Cluster(3, profile=CALM, separate=True) as made:
        made.overload = made.folder / "overload"
        made["a"].start(before=("env", f"LD_PRELOAD={library}", f"HELD_SOCKET_LISTS={made.overload}"))
        made.start().wait_formed()
        made.server = kernel.inside(
            made["a"].netns, lambda: socket.create_server(("::", PORT), family=socket.AF_INET6, dualstack_ipv6=True)
        )
        sockets.enter_context(made.server).settimeout(WAIT_S)
        yield made


def add_vip(cluster, prefix, *options):
    assert cluster.add_vip(prefix, "--nodes", "a,b", "--prefer", "a=100", *options).name == "a"


def connect(cluster, sockets, vip, count=1, netns=None):
    """Opens connections to the server of node a. Returns the clients' sockets."""

    def open_connections():
        clients = []
        for _ in range(count):
            clients.append(sockets.enter_context(socket.create_connection((vip, PORT), WAIT_S)))
            cluster.last_accepted = sockets.enter_context(cluster.server.accept()[0])
        return clients

    return kernel.inside(netns or cluster.client, open_connections)


def wait_until_learned(node, count):
    wait_until(lambda: (read_metric(node, "vipd_connections_learned_total") or 0) >= count, f"{node.name} knows {count}", every=0.1)


def count_ended(clients):
    poll = select.poll()
    for client in clients:
        poll.register(client, select.POLLIN)
    return len(poll.poll(0))


def wait_until_reset(clients):
    wait_until(lambda: count_ended(clients) == len(clients), "all clients are reset")
    for client in clients:
        with pytest.raises(ConnectionResetError):
            client.recv(1)


def test_waiting_clients_are_reset_after_a_power_loss(cluster, sockets, say):
    a, b, c = cluster
    b.exec("nft", "-f", "-", input=STATEFUL_FIREWALL)
    add_vip(cluster, f"{VIP4}/16")
    add_vip(cluster, f"{VIP6}/64")
    add_vip(cluster, f"{LINK_LOCAL_VIP}/64", "--dev", "eth0")
    add_vip(cluster, f"{KEPT_VIP}/16", "--reset-connections", "no")
    left_alone = connect(cluster, sockets, KEPT_VIP) + connect(cluster, sockets, a.ip4)
    clients = connect(cluster, sockets, VIP4, 1500) + connect(cluster, sockets, VIP6, 500)
    clients += connect(cluster, sockets, f"{LINK_LOCAL_VIP}%eth0")
    clients += connect(cluster, sockets, VIP4, netns=b.netns) + connect(cluster, sockets, VIP4, netns=c.netns)
    wait_until_learned(b, len(clients))

    cut_power([a])
    wait_until(lambda: b.has(VIP4), "b has the VIP")
    taken = time.monotonic()
    wait_until_reset(clients)
    say(f"{len(clients)} clients were reset {time.monotonic() - taken:.2f} s after the next owner had the VIP")
    assert count_ended(left_alone) == 0
    assert read_metric(b, "vipd_connections_tickled_total") == len(clients)
    assert read_metric(c, "vipd_connections_learned_total") == 0, "c may not hold the VIPs"


@pytest.mark.release
def test_clients_behind_a_firewall_that_checks_sequence_numbers_are_reset(cluster, sockets, say):
    a, b, _ = cluster
    run("ip", "netns", "exec", cluster.client, "nft", "-f", "-", input=STATEFUL_FIREWALL)
    add_vip(cluster, f"{VIP4}/16")
    clients = connect(cluster, sockets, VIP4, 200)
    wait_until_learned(b, len(clients))

    cut_power([a])
    wait_until(lambda: b.has(VIP4), "b has the VIP")
    taken = time.monotonic()
    wait_until_reset(clients)
    say(f"all were reset {time.monotonic() - taken:.2f} s after the next owner had the VIP")


@pytest.mark.release
@pytest.mark.exclusive
def test_waiting_clients_are_reset_when_the_kernel_adds_the_address_late(cluster, sockets):
    a, b, _ = cluster
    add_vip(cluster, f"{VIP4}/16")
    clients = connect(cluster, sockets, VIP4, 20)
    wait_until_learned(b, len(clients))
    b.vipctl("drain", "b", "--force")
    cut_power([a])
    wait_until(lambda: has_logged(b, "missing", "node=a"), "b misses a")
    stays(lambda: not b.has(VIP4))

    with hold_rtnl_lock(b.netns):
        b.vipctl("undrain", "b")
    wait_until_reset(clients)


def test_waiting_clients_are_reset_when_the_owners_own_resets_are_lost(cluster, sockets):
    a, b, _ = cluster
    add_vip(cluster, f"{VIP4}/16")
    clients = connect(cluster, sockets, VIP4, 20)
    wait_until_learned(b, len(clients))

    # The VIP has no owner for a while: nothing that a sends reaches the clients, and both nodes fail a check.
    may_hold = cluster.folder / "may-hold"
    may_hold.touch()  # A check that has never passed would release nothing.
    b.vipctl("check", "add", "gate", "--file", may_hold, "--all-failed", "release", "--every", "200ms", "--rise", "1")
    b.vipctl("vip", "set", VIP4, "--require", "gate", "--force")
    eventually(lambda: b.rows("check", "list")[0]["nodes"]["a"], "passes")
    b.vipctl("drain", "b", "--force")  # The VIP must not go to a node that notices the failure later.
    a.carry(False)
    may_hold.unlink()
    wait_until(lambda: not a.has(VIP4), "a has released the VIP")
    assert a.exec("ss", "-Htn", "src", VIP4).stdout == "" and count_ended(clients) == 0
    b.restart()  # The new process learns only what a has kept after its sockets were gone.
    wait_until_learned(b, len(clients))
    b.vipctl("drain", "a", "--force")
    b.vipctl("undrain", "b")
    may_hold.touch()
    wait_until_reset(clients)


@contextlib.contextmanager
def overload_owner(cluster):
    """Node a neither lists nor resets its sockets until the block ends."""
    cluster.overload.touch()
    try:
        yield
    finally:
        cluster.overload.unlink()


def test_waiting_clients_are_reset_when_the_address_goes_before_the_resets(cluster, sockets):
    a, b, _ = cluster
    add_vip(cluster, f"{VIP4}/16")

    with overload_owner(cluster):
        clients = connect(cluster, sockets, VIP4, 20)
        b.vipctl("vip", "disable", VIP4, "--wait")
        wait_until(lambda: not a.has(VIP4), "a has released the VIP")
    wait_until(lambda: a.exec("ss", "-Htn", "src", VIP4).stdout == "", "a has destroyed the sockets")
    assert count_ended(clients) == 0
    b.vipctl("vip", "enable", VIP4, "--wait")
    wait_until(lambda: a.has(VIP4), "the VIP returns to the node that has lost the resets")
    wait_until_reset(clients)

    with overload_owner(cluster):
        clients = connect(cluster, sockets, VIP4, 20)
        cluster.move(VIP4, b)
    wait_until_reset(clients)


@pytest.mark.release
def test_waiting_clients_are_reset_when_an_overloaded_owner_stops(cluster, sockets):
    a, b, _ = cluster
    add_vip(cluster, f"{VIP4}/16")

    with overload_owner(cluster):
        clients = connect(cluster, sockets, VIP4, 20)
        a.signal(signal.SIGTERM)
        wait_until(lambda: b.has(VIP4), "b has the VIP")
    wait_until_reset(clients)
    assert a.process.wait(WAIT_S) == 0


@pytest.mark.release
def test_waiting_clients_are_reset_when_the_owner_has_stalled_beyond_its_lease(cluster, sockets):
    a, b, _ = cluster
    add_vip(cluster, f"{VIP4}/16")

    a.stop()
    clients = connect(cluster, sockets, VIP4, 20)
    wait_until(lambda: b.has(VIP4), "b has the VIP")
    a.cont()
    wait_until_reset(clients)


@pytest.mark.release
def test_connections_are_reported_once_and_closed_ones_are_not_tickled(cluster, sockets):
    a, b, _ = cluster
    add_vip(cluster, f"{VIP4}/16")
    clients = connect(cluster, sockets, VIP4, 10)
    (closed,) = connect(cluster, sockets, VIP4)
    closed_server_end = cluster.last_accepted
    wait_until_learned(b, 11)
    closed.close()
    closed_server_end.close()
    wait_until(lambda: len(a.exec("ss", "-Htn", "src", VIP4).stdout.splitlines()) == 10, "the connection is closed")
    for count in (12, 13):  # The scan that finds the first of them may also have seen the closed one.
        clients += connect(cluster, sockets, VIP4)
        wait_until_learned(b, count)

    cut_power([a])
    wait_until_reset(clients)
    assert read_metric(b, "vipd_connections_learned_total") == 13
    assert read_metric(b, "vipd_connections_tickled_total") == 12


@pytest.mark.release
def test_lost_datagrams_are_repeated(cluster, sockets):
    a, b, _ = cluster
    add_vip(cluster, f"{VIP4}/16")
    b.exec("nft", "-f", "-", input=DROP_LONG_DATAGRAMS)
    clients = connect(cluster, sockets, VIP4, 200)
    wait_until(lambda: "packets 0 " not in b.exec("nft", "list", "table", "inet", "lossy").stdout, "a datagram is lost")
    learned = read_metric(b, "vipd_connections_learned_total")
    b.exec("nft", "delete", "table", "inet", "lossy")
    wait_until_learned(b, learned + len(clients))

    cut_power([a])
    wait_until_reset(clients)
