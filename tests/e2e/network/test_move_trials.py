"""Tests that a planned move is undone if a port fails on arrival ("Failing ports" in docs/design/placement.md).

Most firewalls here drop only what is sent to a VIP, so no probe of a standby can find them."""

import ipaddress
import itertools

import pytest

from cluster import TIMED_OUT, UNSAFE, ip_batch, wait_until
from networks import GATEWAYS, delete_filters
from plain_site import PORT, VIP4, VIP6, open_site
from port_verdicts import ALL_WORK, SETTLED_S, drop_port, get_states, keep_asking, learn, list_owners
from real_servers import fetch, start_nginx
from waits import after, eventually, stays

STRANGER = "10.77.0.249"
ANY = {VIP4: "0.0.0.0", VIP6: "::"}


def open_trap(site, *names):
    """Starts a server on every node. On the named ones, the firewall closes the port for the VIP."""
    for node in site.cluster:
        site.start_server(node, address=ANY[site.vip])
    for name in names:
        drop_port(site.cluster[name], PORT, f"{'ip6' if site.vip == VIP6 else 'ip'} daddr {site.vip}")
    learn(site, site.ask, PORT)


def assert_undone(node, *command):
    error = node.vipctl(*command, "--wait", "--timeout", "100s", code=TIMED_OUT)
    assert error["cause"] == "not-in-effect" and f"{PORT}/tcp" in error["error"]


@pytest.mark.release
@pytest.mark.parametrize(("vip", "stateless"), [(VIP4, "no"), (VIP6, "yes")])
def test_a_drain_without_clients_returns_to_the_drained_node_until_it_is_forced(vip, stateless):
    with open_site(vip, stateless=stateless) as site:
        a, b, _ = site.cluster
        open_trap(site, "b")
        a.vipctl("vip", "set", vip, "--nodes", "a,b", "--wait")

        assert_undone(a, "drain", "a")
        wait_until(lambda: site.ask() == "a", "a answers again")
        assert a.vipctl("vip", "show", vip)["cause"] == "clients-unanswered"
        assert list_owners(site) == ["b", "a"]

        delete_filters(b.netns, "inet host")
        a.vipctl("drain", "a", "--force", "--wait")
        wait_until(lambda: site.ask() == "b", "b answers")


@pytest.mark.release
@pytest.mark.parametrize("stateless", ["yes", "no"])
def test_a_drain_goes_on_to_the_node_that_works(stateless):
    with open_site(stateless=stateless) as site:
        open_trap(site, "b")
        site.cluster["a"].vipctl("drain", "a", "--wait")
        assert site.ask() == "c" and list_owners(site) == ["b", "c"]


@pytest.mark.release
def test_a_move_by_hand_is_undone_then_refused_and_stands_if_it_is_forced():
    with open_site() as site:
        a = site.cluster["a"]
        open_trap(site, "b")
        with keep_asking(site.ask):
            assert_undone(a, "vip", "move", VIP4, "--to", "b")
            wait_until(lambda: site.ask() == "a", "a answers again")
            a.vipctl("vip", "move", VIP4, "--to", "b", code=UNSAFE)

            a.vipctl("vip", "move", VIP4, "--to", "b", "--force")
            eventually(lambda: list_owners(site), ["b", "a", "b"])
            stays(lambda: list_owners(site), ["b", "a", "b"], until=after(2 * SETTLED_S), every=0.5)


@pytest.mark.release
def test_a_drain_is_undone_for_new_clients_from_a_thousand_addresses():
    with open_site() as site:
        a = site.cluster["a"]
        ip_batch(["route add local 10.99.0.0/22 dev lo"], site.cluster.client)
        for node in site.cluster:
            ip_batch([f"route add 10.99.0.0/22 via {GATEWAYS[4]}"], node.netns)
        open_trap(site, "b", "c")
        sources = itertools.cycle(str(ipaddress.ip_address("10.99.0.1") + i) for i in range(1000))

        with keep_asking(lambda: site.ask(source=next(sources)), every_s=0.02):
            assert_undone(a, "drain", "a")
        wait_until(lambda: site.ask(source=next(sources)) == "a", "a answers again")
        assert list_owners(site) == ["b", "c", "a"]


@pytest.mark.release
def test_a_drain_leaves_none_of_a_hundred_vips_behind_a_firewall_that_has_just_closed():
    with open_site() as site:
        a, b, _ = site.cluster
        client = site.cluster.client
        vips = [f"10.77.8.{i}" for i in range(1, 101)]
        document = site.cluster.folder / "vips.yaml"
        document.write_text("vips:\n" + "".join(f"  {vip}: {{address: {vip}/16, stateless: true, prefer: {{a: 100}}}}\n" for vip in vips))
        a.vipctl("apply", "-f", document, "--prune", "--wait")
        for node in site.cluster:
            site.resources.callback(start_nginx(node.netns, node.name).close)
        for vip in vips * 3:
            wait_until(lambda vip=vip: fetch(client, vip) == "a", "a answers")
        for vip in vips:
            eventually(lambda vip=vip: get_states(site, 80, vip), ALL_WORK)

        drop_port(b, 80)
        a.vipctl("drain", "a", "--wait")
        assert {fetch(client, vip) for vip in vips} == {"c"}


@pytest.mark.release
def test_a_stranger_whom_the_firewall_blocks_undoes_no_move():
    with open_site() as site:
        ip_batch([f"addr add {STRANGER}/16 dev eth0"], site.cluster.client)
        for node in site.cluster:
            drop_port(node, PORT, f"ip saddr {STRANGER}")
        open_trap(site)
        with keep_asking(lambda: site.ask(source=STRANGER)) as answers:
            site.cluster["a"].vipctl("vip", "move", VIP4, "--to", "b", "--wait")
            stays(lambda: list_owners(site), ["b"], until=after(SETTLED_S), every=0.5)
        assert not any(answers) and site.ask() == "b"
