"""Tests that vipd actively probes for address conflicts, instead of only listening for announcements of other hosts."""

import socket
import time

import pytest

import kernel
import other_hosts as others
from cluster import CALM, UNSAFE, Cluster, ip, ip_batch, run, wait_until
from restarts import lengthen_leases
from waits import stays

SILENT_S = 45  # This exceeds the 30 s after which a conflicting host counts as gone.
KERNEL_REPROBE_DELAY_S = 5


@pytest.fixture(scope="module")
def running_cluster():
    with Cluster(3, profile=CALM) as cluster:
        cluster.rogue = others.Rogue(cluster)
        cluster.start().wait_formed()
        yield cluster


@pytest.fixture
def empty_cluster(running_cluster):
    for row in running_cluster.any().rows("vip", "list"):
        running_cluster.any().vipctl("vip", "del", row["name"], "--wait")
    running_cluster.since = max(row["number"] for row in running_cluster.any().rows("history"))
    return running_cluster


def wait_conflict_events(cluster, name, *kinds):
    wait_until(lambda: [kind for kind, _ in others.kinds(cluster, name)] == list(kinds), f"the history has {kinds}")


@pytest.mark.in_ci("vip4")
@pytest.mark.parametrize("which", ["vip4", "vip6"])
def test_conflicting_host_that_never_announces_is_detected(empty_cluster, which):
    """The conflicting host, such as a printer, has the address of a held VIP but never announces it."""
    address = getattr(empty_cluster, which)(60)
    owner = empty_cluster.add_vip(address, "--name", "web")
    with empty_cluster.rogue.has(address):
        wait_conflict_events(empty_cluster, "web", "defended")
        assert others.foreign(empty_cluster, "web")["mac"] == others.MAC
        wait_until(lambda: all(others.warned(empty_cluster, "web")), "in each node's status")
        stays(lambda: owner.has(address))
        empty_cluster.any().vipctl("vip", "set", "web", "--conflict", "yield")  # The policy changes while the conflict persists.
        wait_conflict_events(empty_cluster, "web", "defended", "yielded")
        wait_until(lambda: not owner.has(address), "given up")
    empty_cluster.wait_held("web")
    wait_conflict_events(empty_cluster, "web", "defended", "yielded", "end")


@pytest.mark.release
def test_address_conflict_ends_only_when_the_other_host_is_gone(empty_cluster):
    """An address conflict must not count as ended just because the other host sends no announcements, or
    because the owner's daemon restarts."""
    lengthen_leases(empty_cluster)
    address = empty_cluster.vip4(61)
    owner = empty_cluster.add_vip(address, "--name", "web")
    with empty_cluster.rogue.has(address):
        wait_conflict_events(empty_cluster, "web", "defended")
        begun = time.monotonic()
        wait_until(lambda: time.monotonic() > begun + SILENT_S, "it goes on for long")
        wait_conflict_events(empty_cluster, "web", "defended")
        owner.restart("kill")
        empty_cluster.wait_formed()
        assert others.foreign(empty_cluster, "web")
    wait_conflict_events(empty_cluster, "web", "defended", "end")
    assert not others.foreign(empty_cluster, "web") and not any(others.warned(empty_cluster, "web"))


FILTER = """table bridge quiet
delete table bridge quiet
table bridge quiet {
    chain passing {
        type filter hook forward priority 0;
        arp saddr ip 10.77.1.62 arp daddr ip 10.77.1.62 counter drop
        icmpv6 type nd-neighbor-advert ip6 daddr ff02::1 counter drop
    }
}
"""


def set_reprobe_delay(netns, seconds):
    kernel.sysctl(netns, ipv4__neigh__eth0__delay_first_probe_time=seconds, ipv6__neigh__eth0__delay_first_probe_time=seconds)
    ip("-n", netns, "neigh", "flush", "dev", "eth0")


@pytest.fixture
def filtering_cluster(empty_cluster):
    """Makes the switch drop gratuitous ARP and unsolicited advertisements, as EVPN's ARP suppression or ARP inspection does.
    The client keeps an outdated entry for longer than any wait, instead of looking for the VIP itself."""
    set_reprobe_delay(empty_cluster.client, 3600)
    kernel.inside(empty_cluster.bridge, lambda: run("nft", "-f", "-", input=FILTER))
    yield empty_cluster
    kernel.inside(empty_cluster.bridge, lambda: run("nft", "delete table bridge quiet"))
    set_reprobe_delay(empty_cluster.client, KERNEL_REPROBE_DELAY_S)


@pytest.mark.in_ci("vip4")
@pytest.mark.parametrize("which", ["vip4", "vip6"])
def test_clients_learn_the_new_owner_when_announcements_are_filtered(filtering_cluster, which):
    address = getattr(filtering_cluster, which)(62)
    bare = address.split("/")[0]
    owner = filtering_cluster.add_vip(address, "--name", "web")

    def client_can_ping_vip():
        return run("ip", "netns", "exec", filtering_cluster.client, "ping", "-c", "1", "-W", "1", bare, check=False).returncode == 0

    wait_until(client_can_ping_vip, "the client knows it")
    owner.kill()
    filtering_cluster.wait_held("web", but=(owner.name,))
    wait_until(client_can_ping_vip, "the client reaches the new owner")
    owner.start()
    filtering_cluster.wait_formed()


def add_default_route(cluster, nodes, gateway):
    """Gives the nodes a default route, and waits until they have reported its gateway to the cluster."""
    for node in nodes:
        ip("-n", node.netns, "route", "add", "default", "via", gateway)
        wait_until(lambda: gateway in cluster.leader().vipctl("node", "show", node.name)["links"][0]["gateways"], "the cluster knows")


def host_has_address(netns, address):
    """Returns whether any host has the address. The test connects to a closed port, and expects the
    connection to be refused."""

    def probe_closed_port():
        try:
            socket.create_connection((address, 9), timeout=1).close()
        except OSError as error:
            return isinstance(error, ConnectionRefusedError)
        return True

    return kernel.inside(netns, probe_closed_port)


@pytest.mark.parametrize("address", ["10.77.0.250/16", "fd77::c/64"])
def test_vip_does_not_take_over_the_address_of_a_real_gateway(empty_cluster, address):
    gateway = address.split("/")[0]
    document = empty_cluster.folder / "gate.yaml"
    try:
        add_default_route(empty_cluster, [empty_cluster["b"]], gateway)
        refused = empty_cluster["a"].vipctl("vip", "add", address, "--name", "gate", "--no-probe", code=UNSAFE)
        assert refused["cause"] == "is-gateway" and "node b" in refused["error"]
        document.write_text(f"vips: {{gate: {{address: '{address}', probe: false}}}}\n")
        refused = empty_cluster["a"].vipctl("apply", "-f", document, code=UNSAFE)
        assert refused["cause"] == "is-gateway" and "node b" in refused["error"]

        mac = kernel.links(empty_cluster.client)["eth0"].mac
        empty_cluster["a"].vipctl("vip", "add", address, "--name", "gate")
        assert mac in others.unheld(empty_cluster, "gate")["why"]
        for node in empty_cluster:
            ip("-n", node.netns, "neigh", "flush", "to", gateway)
            stays(lambda: not node.has(address))
            wait_until(lambda: host_has_address(node.netns, gateway), f"{node.name} still reaches the router")

        empty_cluster["a"].vipctl("vip", "del", "gate", "--wait")
        empty_cluster["a"].vipctl("vip", "add", address, "--name", "gate", "--no-probe", "--disabled", "--force")
    finally:
        ip("-n", empty_cluster["b"].netns, "route", "del", "default", "via", gateway)


def test_adding_the_gateway_of_all_nodes_as_a_vip_needs_force():
    with Cluster(3, profile=CALM) as cluster:
        node = cluster.start().wait_formed().any()
        add_default_route(cluster, cluster, "10.77.0.250")
        refused = node.vipctl("vip", "add", "10.77.0.250/16", code=UNSAFE)
        assert refused["cause"] == "is-gateway" and "--force" in refused["hint"], refused
        node.vipctl("vip", "add", "10.77.0.250/16", "--disabled", "--force")


@pytest.mark.in_ci("add")
@pytest.mark.parametrize("how", ["add", "apply"])
def test_nodes_may_use_a_vip_as_their_gateway(how):
    """Only the witness and node b, which acts as a standby router, have the VIP as their default gateway."""
    with Cluster(3, profile=CALM) as cluster:
        witness = cluster["c"]
        witness.extra["witness"] = "true"
        cluster.start().wait_formed()
        address = cluster.vip4(0)
        gateway = address.split("/")[0]
        add_default_route(cluster, [witness, cluster["b"]], gateway)

        if how == "add":
            witness.vipctl("vip", "add", address, "--name", "gate", "--wait")
        else:
            document = cluster.folder / "gate.yaml"
            document.write_text(f"vips: {{gate: {{address: '{address}'}}}}\n")
            witness.vipctl("apply", "-f", document, "--wait")
        first = cluster.wait_held("gate")[0]
        wait_until(lambda: all(host_has_address(node.netns, gateway) for node in cluster), "every node reaches its gateway")

        first.kill()
        second = cluster.wait_held("gate", but=(first.name,))[0]
        stays(lambda: second.has(address))
        wait_until(lambda: host_has_address(witness.netns, gateway), "the witness reaches the new owner")


def test_disabling_the_probe_is_suggested_only_for_proxy_arp():
    """vipd suggests disabling the probe only if the other host answers for every address, as some gateways do.

    A node remembers for ten seconds whether a MAC address does that. One MAC address plays both hosts here, so each meets
    another node of a new cluster."""
    with Cluster(3, profile=CALM) as cluster:
        rogue = others.Rogue(cluster)
        node = cluster.start().wait_formed().any()
        printer, gated = cluster.vip4(63), cluster.vip4(64)
        with rogue.has(printer):
            node.vipctl("vip", "add", printer, "--name", "print", "--nodes", "a")
            others.wait_for_conflict(cluster, "print")
            row = others.unheld(cluster, "print")
            assert others.MAC in row["why"] and "probe" not in row["why"]
            assert "--probe" not in node.vipctl_raw("explain", "vip", "print").stdout
        with rogue.answers_all_probes():
            node.vipctl("vip", "add", gated, "--name", "gated", "--nodes", "b")
            others.wait_for_conflict(cluster, "gated")
            row = others.unheld(cluster, "gated")
            assert others.MAC in row["why"] and "--probe no" in row["why"]
            node.vipctl("vip", "set", "gated", "--probe", "no", "--wait")


@pytest.mark.release
def test_virtual_mac_address_of_a_vrrp_router_is_a_conflict(empty_cluster):
    """A router on the link uses VRRP group 66. The VIP is not held with that group's MAC address, but can be given another one."""
    address = empty_cluster.vip4(65)
    with empty_cluster.rogue.announces(address, 1000, "router"):
        empty_cluster.any().vipctl("vip", "add", address, "--name", "web", "--vmac", "yes")
        row = others.unheld(empty_cluster, "web")
        assert "00:00:5e:00:01:42" in row["why"] and row["cause"] == "vmac-conflict"
        empty_cluster.any().vipctl("vip", "set", "web", "--vmac", "99")
        empty_cluster.wait_held("web")
    other = empty_cluster.vip4(67)
    empty_cluster.add_vip(other, "--name", "late", "--vmac", "yes")
    with empty_cluster.rogue.announces(other, 1000, "router"):  # This time the router appears while the VIP is already held.
        wait_conflict_events(empty_cluster, "late", "defended")
        empty_cluster.wait_held("late")
        assert "virtual MAC address" in empty_cluster.any().vipctl_raw("explain", "vip", "late").stdout


LIMIT = """table bridge slow {
    chain passing {
        type filter hook prerouting priority 0;
        iifname p-b ether type arp limit rate over 50/second burst 5 packets drop
    }
}
"""


@pytest.mark.release
def test_announcement_rate_limit_gets_past_a_switch_that_limits_arp(empty_cluster):
    """The switch passes 50 ARP frames per second from a port. With an announcement rate below that, the client learns the new owner
    of all VIPs from the first announcements."""
    n = 100
    empty_cluster.any().vipctl("settings", "set", "announce.rate=30", "announce.refresh=0")
    vips = [f"10.77.2.{i + 1}" for i in range(n)]
    empty_cluster.any().vipctl("vip", "add", *(f"{vip}/16" for vip in vips), "--nodes", "a,b", "--prefer", "a", "--no-probe", "--wait")
    ip_batch([f"neigh replace {vip} lladdr {empty_cluster['a'].mac()} dev eth0 nud permanent" for vip in vips], empty_cluster.client)
    ip_batch([f"neigh change {vip} lladdr {empty_cluster['a'].mac()} dev eth0 nud stale" for vip in vips], empty_cluster.client)
    kernel.inside(empty_cluster.bridge, lambda: run("nft", "-f", "-", input=LIMIT))
    try:
        empty_cluster["a"].kill()

        def count_updated_neighbours():
            lines = ip("-n", empty_cluster.client, "neigh").stdout.splitlines()
            return sum(line.startswith("10.77.2.") and empty_cluster["b"].mac() in line for line in lines)

        wait_until(lambda: count_updated_neighbours() == n, "the client knows where all are", every=0.5)
    finally:
        kernel.inside(empty_cluster.bridge, lambda: run("nft", "delete table bridge slow"))
        empty_cluster["a"].start()
        empty_cluster.wait_formed()
        empty_cluster.any().vipctl("settings", "set", "announce.rate=0")
