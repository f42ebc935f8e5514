"""Tests what clients get when a stateless VIP fails over, and when it returns to one holder (docs/design/stateless.md)."""

import contextlib
import socket

import pytest

import kernel
from cluster import PATIENCE_S, Cluster, ip, ip_batch, run
from pairs import Pair
from releases import BUILD_S, LAST_RELEASE, build_vipd, upgrade_node
from stories import DaemonStage
from waits import after, eventually, stays

VIP, PORT = "10.77.1.1", 7070
N_VIPS = 100
HALF_A_LEASE_MS = 250
SHORT_STALL_S = 0.15


def list_vips_sent_to(cluster, node, vips):
    """Returns the VIPs for which the client has cached the node's MAC address."""
    mac = node.mac()
    return {line.split()[0] for line in ip("-n", cluster.client, "neigh").stdout.splitlines() if mac in line} & set(vips)


@contextlib.contextmanager
def separate_node(cluster, node):
    """The switch cuts the room with the node and the client off from the other nodes."""
    others = "{" + ", ".join(f"p-{other.name}" for other in cluster if other is not node) + "}"
    drops = f"iifname != {others} oifname {others} drop; iifname {others} oifname != {others} drop;"
    table = f"table bridge rooms {{ chain forward {{ type filter hook forward priority 0; {drops} }}; }}"
    kernel.inside(cluster.bridge, lambda: run("nft", "-f", "-", input=table))
    yield
    kernel.inside(cluster.bridge, lambda: run("nft", "delete", "table", "bridge", "rooms"))


def test_the_clients_of_a_separated_node_return_to_the_owner():
    """The client sends nothing, and no refresh is due, so only the owner's announcements can correct its cache."""
    vips = [f"10.77.2.{1 + number}" for number in range(N_VIPS)]
    with Cluster(3) as cluster:
        a, _, c = cluster.start().wait_formed()
        a.vipctl("settings", "set", "announce.refresh=1h", "announce.rate=1000")  # With a rate, no burst is repeated later.
        a.vipctl("vip", "add", *(f"{vip}/16" for vip in vips), "--stateless", "yes", "--prefer", "a", "--wait")
        a.vipctl("vip", "move", *vips, "--to", "a", "--wait")
        eventually(lambda: len(c.rows("vip", "list")), N_VIPS)
        ip_batch([f"neigh replace {vip} lladdr {a.mac()} dev eth0 nud stale" for vip in vips], cluster.client)

        with separate_node(cluster, c):
            eventually(lambda: len(list_vips_sent_to(cluster, c, vips)), N_VIPS)
        eventually(lambda: c.addresses() & set(vips), set())
        eventually(lambda: len(list_vips_sent_to(cluster, a, vips)), N_VIPS)


@contextlib.contextmanager
def start_pair(*addresses):
    """Yields a pair with the default timing, in which a holds the VIPs and b has found them on the link."""
    with Pair("none", profile=None) as pair:
        a, b = pair.form()
        for address in addresses:
            pair.add_vip(address, "--stateless", "yes", "--prefer", "a")
            pair.move(address.split("/")[0], a)
        eventually(lambda: [row.get("reached") for row in b.rows("vip", "list")], [True] * len(addresses))
        yield pair


@pytest.mark.release
@pytest.mark.parametrize("address", ["10.77.1.1/16", "fd77::1:1/64"], ids=["ipv4", "ipv6"])
def test_a_pair_fails_over_long_before_the_lease_ends(address, say):
    vip = address.split("/")[0]
    with start_pair(address) as pair, pair.witness(vip) as witness:
        eventually(lambda: witness.answering(vip), ["a"])
        pair.power_off(pair["a"])
        eventually(lambda: witness.answering(vip), ["b"])
        outage_ms = witness.of(vip).outage_ms()
        say(f"the outage lasted {outage_ms:.0f} ms")
        assert outage_ms < HALF_A_LEASE_MS


@pytest.mark.release
def test_a_stall_of_the_daemon_within_its_lease_moves_nothing_in_a_pair():
    with start_pair(f"{VIP}/16") as pair, pair.witness(VIP) as witness:
        pair.add_vip("10.77.1.9/16")  # With an exclusive VIP, the leases last half a second.
        for _ in range(5):
            DaemonStage(pair).play("stall a 0.3; wait 0.3")
        assert set(witness.of(VIP).nodes()) == {"a"}


@pytest.mark.release
@pytest.mark.parametrize("address", ["10.77.1.1/16", "fd77::1:1/64"], ids=["ipv4", "ipv6"])
def test_three_nodes_move_nothing_for_a_stall_and_fail_over_early_after_it(address, say):
    vip = address.split("/")[0]
    with Cluster(3, profile=None) as cluster:
        a, b, c = cluster.start().wait_formed()
        cluster.add_vip(address, "--stateless", "yes")
        cluster.move(vip, a)
        a.vipctl("vip", "set", vip, "--unpin")
        eventually(lambda: a.vipctl("status")["failover_ms"], lambda ms: ms < 60)
        eventually(lambda: {row["name"]: row["promise_ms"] for row in b.rows("node", "list")}["a"], lambda ms: ms >= 500)
        with cluster.witness(vip) as witness:
            eventually(lambda: witness.answering(vip), ["a"])
            DaemonStage(cluster).play("stall a 0.3; wait 1")
            assert set(witness.of(vip).nodes()) == {"a"}
            DaemonStage(cluster).play("cut_power a")
            eventually(lambda: cluster.vip(vip, at=c)["reason"], lambda reason: reason != "manual")
            eventually(lambda: witness.answering(vip), [cluster.vip(vip, at=c)["owner"]])
            outage_ms = witness.of(vip).outage_ms()
            say(f"the outage lasted {outage_ms:.0f} ms")
            assert outage_ms < HALF_A_LEASE_MS
            assert len(set(witness.of(vip).nodes())) == 2


@pytest.mark.release  # A stall of the owner's host would rightly move the VIP.
def test_an_owner_whose_heartbeats_are_lost_keeps_only_its_stateless_vip():
    exclusive_vip = "10.77.1.9"
    with Cluster(3, profile=None) as cluster:
        a, b, _ = cluster.start().wait_formed()
        cluster.add_vip(f"{VIP}/16", "--stateless", "yes")
        cluster.move(VIP, a)
        a.vipctl("vip", "set", VIP, "--unpin")
        eventually(lambda: a.vipctl("status")["failover_ms"], lambda ms: ms < 60)
        eventually(lambda: {row["name"]: row["promise_ms"] for row in b.rows("node", "list")}["a"], lambda ms: ms >= 500)
        cluster.add_vip(f"{exclusive_vip}/16")
        cluster.move(exclusive_vip, a)
        with cluster.witness(VIP, exclusive_vip) as witness:
            eventually(lambda: witness.answering(VIP), ["a"])
            cluster.isolate("a")
            eventually(lambda: witness.answering(exclusive_vip), lambda names: names in (["b"], ["c"]))
            DaemonStage(cluster).play("wait 3")
            row = cluster.vip(VIP, at=b)
            assert (row["owner"], row["state"]) == ("a", "held")
            cluster.heal()
            cluster.wait_formed()
            assert cluster.vip(VIP, at=b)["owner"] == "a"
            assert set(witness.of(VIP).nodes()) == {"a"}


@pytest.mark.release
@pytest.mark.limit(BUILD_S + 120)
@pytest.mark.parametrize("upgraded", ["a", "b"])
def test_nodes_of_two_versions_replace_each_other_and_return_to_one_holder(upgraded):
    with Cluster(2, profile=None) as cluster:
        for node in cluster:
            node.start(vipd=build_vipd(LAST_RELEASE))
        a, b = cluster.wait_formed()
        cluster.add_vip(f"{VIP}/16", "--stateless", "yes")
        upgrade_node(cluster[upgraded])
        cluster.move(VIP, a)
        with cluster.witness(VIP) as witness:
            eventually(lambda: witness.answering(VIP), ["a"])
            a.carry(False)
            eventually(lambda: witness.answering(VIP), ["b"])
            a.carry(True)
            eventually(lambda: (a.has(VIP), b.has(VIP), list_vips_sent_to(cluster, a, [VIP])), (True, False, {VIP}))


def connect_to(pair, server, sockets):
    """Returns both ends of a connection to the VIP that `server` has accepted."""
    client = sockets.enter_context(kernel.inside(pair.client, lambda: socket.create_connection((VIP, PORT), PATIENCE_S)))
    accepted = sockets.enter_context(server.accept()[0])
    accepted.settimeout(PATIENCE_S)
    return client, accepted


@pytest.mark.short_lease
def test_connections_of_both_nodes_outlive_a_needless_failover_in_a_pair():
    with start_pair(f"{VIP}/16") as pair, contextlib.ExitStack() as sockets:
        a, b = pair
        servers = {node: sockets.enter_context(kernel.inside(node.netns, lambda: socket.create_server(("", PORT)))) for node in pair}
        for server in servers.values():
            server.settimeout(PATIENCE_S)
        connections = [connect_to(pair, servers[a], sockets)]
        a.carry(False)
        eventually(lambda: list_vips_sent_to(pair, b, [VIP]))
        connections.append(connect_to(pair, servers[b], sockets))
        connections[0][0].send(b"p")
        a.carry(True)
        assert connections[0][1].recv(1) == b"p"
        eventually(lambda: (a.has(VIP), b.has(VIP), list_vips_sent_to(pair, a, [VIP])), (True, False, {VIP}))
        for client, accepted in connections:
            client.send(b"q")
            assert accepted.recv(1) == b"q"
            accepted.send(b"r")
            assert client.recv(1) == b"r"


@pytest.mark.short_lease
def test_an_owner_that_has_missed_its_gateway_only_while_it_was_cut_off_keeps_its_vip():
    with start_pair(f"{VIP}/16") as pair:
        a, b = pair
        a.carry(False)
        eventually(lambda: b.has(VIP))
        DaemonStage(pair).play("wait 3")
        a.carry(True)
        eventually(lambda: (a.has(VIP), b.has(VIP)), (True, False))
        pair.wait_formed()
        stays(lambda: pair.vip(VIP)["owner"], "a", until=after(1))


@pytest.mark.release
@pytest.mark.short_lease
def test_the_hooks_of_the_node_that_stays_run_last_after_a_needless_failover():
    """The hooks tell a registry where the VIP is. Those of b are slow, so they outlast its time as a holder."""
    with start_pair(f"{VIP}/16") as pair:
        a, b = pair
        registry = pair.folder / "registry"
        registry.touch()
        registry.chmod(0o666)
        pair.install_program("register", f'#!/bin/sh\n[ $VIPD_NODE = a ] || sleep 0.5\necho $VIPD_NODE $VIPD_EVENT >>{registry}\n')
        a.vipctl("vip", "set", VIP, "--hook", "before-take=register,after-take=register,after-release=register", "--wait")
        eventually(lambda: "register" in str(b.rows("vip", "list")))
        a.carry(False)
        eventually(lambda: list_vips_sent_to(pair, b, [VIP]))
        a.carry(True)
        eventually(lambda: (a.has(VIP), b.has(VIP), list_vips_sent_to(pair, a, [VIP])), (True, False, {VIP}))
        eventually(lambda: registry.read_text().splitlines()[-3:], ["b after-release", "a before-take", "a after-take"])


@pytest.mark.release  # The grace lasts only a few seconds.
def test_a_returning_owner_resets_no_connection_of_the_other_node():
    """The other node is paused, and its list of connections has not arrived, so only the owner's grace holds the reset back."""
    with start_pair(f"{VIP}/16") as pair, contextlib.ExitStack() as sockets:
        a, b = pair
        DaemonStage(pair).play("wait 6")  # The grace after the VIP's arrival has ended.
        server = sockets.enter_context(kernel.inside(b.netns, lambda: socket.create_server(("", PORT))))
        a.carry(False)
        eventually(lambda: list_vips_sent_to(pair, b, [VIP]))
        client, accepted = connect_to(pair, server, sockets)
        DaemonStage(pair).play("wait 0.25")  # The grace begins when a has missed two relaxed heartbeats.
        b.stop()
        a.carry(True)
        ip("-n", pair.client, "neigh", "replace", VIP, "lladdr", a.mac(), "dev", "eth0", "nud", "stale")
        client.send(b"p")
        DaemonStage(pair).play("wait 0.2; resume b")
        assert accepted.recv(1) == b"p"
        accepted.send(b"r")
        assert client.recv(1) == b"r"


@pytest.mark.release
def test_an_owner_without_heartbeats_keeps_its_vip_while_the_other_nodes_stall():
    with Cluster(3, profile=None) as cluster:
        a, b, c = cluster.start().wait_formed()
        cluster.add_vip(f"{VIP}/16", "--stateless", "yes")
        cluster.move(VIP, a)
        eventually(lambda: a.vipctl("status")["failover_ms"], lambda ms: ms < 60)
        eventually(lambda: {row["name"]: row["promise_ms"] for row in b.rows("node", "list")}["a"], lambda ms: ms >= 500)
        cluster.isolate("a")
        eventually(lambda: [row["status"] for row in b.rows("node", "list") if row["name"] == "a"], ["down"])
        stays(lambda: a.has(VIP), until=after(2))
        for node in b, c:
            node.stop()
            stays(lambda: a.has(VIP), until=after(SHORT_STALL_S))
            node.cont()
            stays(lambda: [other.has(VIP) for other in cluster], [True, False, False], until=after(2))
