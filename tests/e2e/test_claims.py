"""What a VIP claims on the link is looked for, not only listened for: other hosts that have its address."""

import socket
import time

import pytest

import kernel
import test_foreign as others
from cluster import CALM, UNSAFE, Cluster, ip, ip_batch, run, wait_until

ASKED_S = 60  # a held VIP is asked for at least so often where there are few
SILENT_S = 45  # a host counts as gone after 30 s


@pytest.fixture(scope="module")
def ground():
    with Cluster(3, profile=CALM) as cluster:
        cluster.rogue = others.Rogue(cluster)
        cluster.start().wait_formed()
        yield cluster


@pytest.fixture
def fresh(ground):
    for row in ground.any().rows("vip", "list"):
        ground.any().vipctl("vip", "del", row["name"], "--wait")
    ground.since = max(row["number"] for row in ground.any().rows("history"))
    return ground


def wait_kinds(cluster, name, *kinds, timeout=ASKED_S):
    wait_until(lambda: [kind for kind, _ in others.kinds(cluster, name)] == list(kinds), timeout, f"the history has {kinds}")


@pytest.mark.parametrize("which", ["vip4", "vip6"])
def test_a_host_that_only_answers_is_found(fresh, which):
    """Nobody announces anything: a printer has the address of a VIP that is held."""
    address = getattr(fresh, which)(60)
    owner = fresh.add_vip(address, "--name", "web")
    with fresh.rogue.has(address):
        wait_kinds(fresh, "web", "defended")
        assert others.foreign(fresh, "web")["mac"] == others.MAC
        wait_until(lambda: all(others.warned(fresh, "web")), 5, "in each node's status")
        assert owner.has(address)
        fresh.any().vipctl("vip", "set", "web", "--conflict", "yield")  # while it goes on
        wait_kinds(fresh, "web", "defended", "yielded", timeout=10)
        wait_until(lambda: not owner.has(address), 10, "given up")
    fresh.wait_held("web", timeout=SILENT_S)
    wait_kinds(fresh, "web", "defended", "yielded", "end", timeout=5)


@pytest.mark.slow
def test_a_conflict_is_over_when_the_other_host_is_gone(fresh):
    """... and not when it is silent; also if the owner's daemon is another one by then."""
    address = fresh.vip4(61)
    owner = fresh.add_vip(address, "--name", "web")
    with fresh.rogue.has(address):
        wait_kinds(fresh, "web", "defended")
        begun = time.monotonic()
        wait_until(lambda: time.monotonic() > begun + SILENT_S, SILENT_S, "it goes on for long")
        wait_kinds(fresh, "web", "defended")
        owner.restart("kill")
        fresh.wait_formed()
        assert others.foreign(fresh, "web")
    wait_kinds(fresh, "web", "defended", "end")
    assert not others.foreign(fresh, "web") and not any(others.warned(fresh, "web"))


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


@pytest.fixture
def quiet(fresh):
    """The switch passes no announcements, as with EVPN's suppression of ARP or ARP inspection."""
    kernel.inside(fresh.bridge, lambda: run("nft", "-f", "-", input=FILTER))
    yield fresh
    kernel.inside(fresh.bridge, lambda: run("nft", "delete table bridge quiet"))


@pytest.mark.parametrize("which", ["vip4", "vip6"])
def test_clients_learn_of_a_new_owner_by_an_ordinary_question(quiet, which):
    address = getattr(quiet, which)(62)
    bare = address.split("/")[0]
    owner = quiet.add_vip(address, "--name", "web")

    def reached():
        return run("ip", "netns", "exec", quiet.client, "ping", "-c", "1", "-W", "1", bare, check=False).returncode == 0

    wait_until(reached, 10, "the client knows it")
    owner.kill()
    quiet.wait_held("web", but=(owner.name,))
    held = time.monotonic()
    wait_until(reached, 60, "the client reaches the new owner")
    assert time.monotonic() - held < 10, "it would look for the VIP itself after half a minute"
    owner.start()
    quiet.wait_formed()


def route_by(cluster, nodes, gateway):
    """Gives the nodes a default route, and waits until the cluster knows of it."""
    for node in nodes:
        ip("-n", node.netns, "route", "add", "default", "via", gateway)
        wait_until(lambda: gateway in cluster.leader().vipctl("node", "show", node.name)["links"][0]["gateways"], 30, "the cluster knows")


def is_reached(netns, address):
    """Returns whether a host has the address: it refuses a connection to a closed port."""

    def connect():
        try:
            socket.create_connection((address, 9), timeout=1).close()
        except OSError as error:
            return isinstance(error, ConnectionRefusedError)
        return True

    return kernel.inside(netns, connect)


@pytest.mark.parametrize("address", ["10.77.0.250/16", "fd77::c/64"])
def test_the_address_of_a_real_gateway_is_not_taken(fresh, address):
    gateway = address.split("/")[0]
    document = fresh.folder / "gate.yaml"
    try:
        route_by(fresh, [fresh["b"]], gateway)
        refused = fresh["a"].vipctl_raw("vip", "add", address, "--name", "gate", "--no-probe")
        assert refused.returncode == UNSAFE and "gateway of node b" in refused.stderr
        document.write_text(f"vips: {{gate: {{address: '{address}', probe: false}}}}\n")
        refused = fresh["a"].vipctl_raw("apply", "-f", document)
        assert refused.returncode == UNSAFE and "gateway of node 'b'" in refused.stderr

        mac = kernel.links(fresh.client)["eth0"].mac
        fresh["a"].vipctl("vip", "add", address, "--name", "gate")
        assert mac in others.unheld(fresh, "gate")["why"]
        for node in fresh:
            ip("-n", node.netns, "neigh", "flush", "to", gateway)
            assert not node.has(address)
            wait_until(lambda: is_reached(node.netns, gateway), 30, f"{node.name} still reaches the router")

        fresh["a"].vipctl("vip", "del", "gate", "--wait")
        fresh["a"].vipctl("vip", "add", address, "--name", "gate", "--no-probe", "--disabled", "--force")
    finally:
        ip("-n", fresh["b"].netns, "route", "del", "default", "via", gateway)


def test_the_gateway_of_all_nodes_needs_force():
    with Cluster(3, profile=CALM) as cluster:
        node = cluster.start().wait_formed().any()
        route_by(cluster, cluster, "10.77.0.250")
        refused = node.vipctl_raw("vip", "add", "10.77.0.250/16")
        assert refused.returncode == UNSAFE and "gateway of node" in refused.stderr and "--force" in refused.stderr, refused
        node.vipctl("vip", "add", "10.77.0.250/16", "--disabled", "--force")


@pytest.mark.parametrize("how", ["add", "apply"])
def test_nodes_may_use_a_vip_as_their_gateway(how):
    """The witness and the standby router have the default route."""
    with Cluster(3, profile=CALM) as cluster:
        witness = cluster["c"]
        witness.extra["witness"] = "true"
        cluster.start().wait_formed()
        address = cluster.vip4(0)
        gateway = address.split("/")[0]
        route_by(cluster, [witness, cluster["b"]], gateway)

        if how == "add":
            witness.vipctl("vip", "add", address, "--name", "gate", "--wait")
        else:
            document = cluster.folder / "gate.yaml"
            document.write_text(f"vips: {{gate: {{address: '{address}'}}}}\n")
            witness.vipctl("apply", "-f", document, "--wait")
        first = cluster.wait_held("gate")[0]
        wait_until(lambda: all(is_reached(node.netns, gateway) for node in cluster), 30, "every node reaches its gateway")

        first.kill()
        second = cluster.wait_held("gate", but=(first.name,))[0]
        assert second.has(address)
        wait_until(lambda: is_reached(witness.netns, gateway), 30, "the witness reaches the new owner")


def test_what_is_advised_about_a_taken_address(fresh):
    """To take it all the same only where the host answers for every address, as some gateways do."""
    printer, gated = fresh.vip4(63), fresh.vip4(64)
    with fresh.rogue.has(printer):
        fresh.any().vipctl("vip", "add", printer, "--name", "print")
        row = others.unheld(fresh, "print")
        assert others.MAC in row["why"] and "probe" not in row["why"]
        assert "--probe" not in fresh.any().vipctl_raw("explain", "vip", "print").stdout
    with fresh.rogue.announces(gated, 1000, "answers"):
        fresh.any().vipctl("vip", "add", gated, "--name", "gated")
        row = others.unheld(fresh, "gated")
        assert others.MAC in row["why"] and "answers for every address: --probe no takes it" in row["why"]
        fresh.any().vipctl("vip", "set", "gated", "--probe", "no", "--wait")


def test_a_virtual_mac_address_that_a_router_uses(fresh):
    """VRRP group 66 is on the link: the VIP is not held with its MAC address, and gets another one."""
    address = fresh.vip4(65)
    with fresh.rogue.announces(address, 1000, "router"):
        fresh.any().vipctl("vip", "add", address, "--name", "web", "--vmac", "yes")
        row = others.unheld(fresh, "web")
        assert "00:00:5e:00:01:42" in row["why"] and "VRRP" in row["why"]
        fresh.any().vipctl("vip", "set", "web", "--vmac", "99")
        fresh.wait_held("web", timeout=15)
    other = fresh.vip4(67)
    fresh.add_vip(other, "--name", "late", "--vmac", "yes")
    with fresh.rogue.announces(other, 1000, "router"):  # while it is held
        wait_kinds(fresh, "late", "defended", timeout=10)
        assert fresh.vip("late")["state"] == "held"
        assert "virtual MAC address" in fresh.any().vipctl_raw("explain", "vip", "late").stdout


LIMIT = """table bridge slow {
    chain passing {
        type filter hook prerouting priority 0;
        iifname p-b ether type arp limit rate over 50/second burst 5 packets drop
    }
}
"""


def test_a_limit_of_frames(fresh):
    """A switch passes 50 ARP frames a second of a port: with a limit below that, all neighbours know the new owner soon."""
    n = 100
    fresh.any().vipctl("settings", "set", "announce.rate=30")
    vips = [f"10.77.2.{i + 1}" for i in range(n)]
    fresh.any().vipctl("vip", "add", *(f"{vip}/16" for vip in vips), "--nodes", "a,b", "--prefer", "a", "--no-probe", "--wait")
    ip_batch([f"neigh replace {vip} lladdr {fresh['a'].mac()} dev eth0 nud permanent" for vip in vips], fresh.client)
    ip_batch([f"neigh change {vip} lladdr {fresh['a'].mac()} dev eth0 nud stale" for vip in vips], fresh.client)
    kernel.inside(fresh.bridge, lambda: run("nft", "-f", "-", input=LIMIT))
    try:
        fresh["a"].kill()
        begun = time.monotonic()

        def known():
            lines = ip("-n", fresh.client, "neigh").stdout.splitlines()
            return sum(line.startswith("10.77.2.") and fresh["b"].mac() in line for line in lines)

        wait_until(lambda: known() == n, 60, "the client knows where all are", every=0.5)
        assert time.monotonic() - begun < 30
    finally:
        kernel.inside(fresh.bridge, lambda: run("nft", "delete table bridge slow"))
        fresh["a"].start()
        fresh.wait_formed()
        fresh.any().vipctl("settings", "set", "announce.rate=0")
