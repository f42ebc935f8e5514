"""Tests a cluster behind a switch that shuts down a port with more than 15 ARP frames in a second."""

import pytest

import kernel
from cluster import CALM, Cluster, ip_batch, run, wait_until
from pairs import Pair
from stories import cut_power, restore_power
from strict_switch import StrictSwitch
from waits import after, eventually

VIPS = [f"10.77.2.{1 + number}" for number in range(8)]
REPEATS_S = 1.5  # The switch sees at least one full second of repeated announcements.


def for_release(*values):
    return pytest.param(*values, marks=pytest.mark.release)


def ping(cluster, vip):
    return kernel.inside(cluster.client, lambda: run("ping", "-c1", "-W0.3", vip, check=False)).returncode == 0


def wait_until_served(cluster, switch):
    """The client turns to one VIP after the other. It cannot ask for a VIP whose old owner is still in its cache."""
    for vip in VIPS:
        wait_until(lambda vip=vip: switch.shut or ping(cluster, vip), f"the client reaches {vip}")
        if switch.shut:
            return
    wait_until(after(REPEATS_S), "the announcements have been repeated", every=0.1)


def wait_until_settled(owner, switch):
    def are_all_reached():
        return all(row["owner"] == owner.name and row["reached"] for row in owner.rows("vip", "list") if row["enabled"])

    wait_until(lambda: switch.shut or are_all_reached(), f"all VIPs are reached on {owner.name}", every=0.2)


def pin_clients_cache(cluster, node):
    """Gives the client entries that only an announcement changes, so that it sends no requests of its own."""
    kernel.sysctl(cluster.client, ipv4__neigh__eth0__delay_first_probe_time=600)
    ip_batch([f"neigh replace {vip} lladdr {node.mac()} dev eth0 nud stale" for vip in VIPS], cluster.client)


def add_vips(node, rate, stateless):
    node.vipctl("settings", "set", f"announce.rate={rate}")
    node.vipctl("vip", "add", *(f"{vip}/16" for vip in VIPS), "--nodes", "a,b", "--prefer", "a=100", "--stateless", stateless)


def test_the_switch_shuts_down_a_port_at_its_16th_frame():
    with Cluster(1) as cluster:
        a = cluster["a"]
        kernel.sysctl(a.netns, ipv4__neigh__eth0__mcast_solicit=1)

        def ask_for(numbers):
            ip_batch([f"neigh add 10.77.3.{number} dev eth0 use" for number in numbers], a.netns)

        with pytest.raises(AssertionError, match=r"(?s)port of a .* for 10\.77\.3\.16($|\n)"), StrictSwitch(cluster):
            ask_for(range(1, 20))
            eventually(lambda: ping(cluster, a.ip4), False)


@pytest.mark.in_ci("0-yes")
@pytest.mark.parametrize(("rate", "stateless"), [(0, "yes"), (5, "no"), for_release(0, "no"), for_release(5, "yes")])
def test_eight_vips_are_added_survive_a_power_cut_and_fail_over(rate, stateless):
    with Cluster(3, profile=CALM, separate=True) as cluster:
        a, b, c = cluster.start().wait_formed()
        a.vipctl("vip", "add", "10.77.2.100/16", "--disabled")  # It causes no frames, so it does not count.
        with StrictSwitch(cluster) as switch:
            pin_clients_cache(cluster, c)
            add_vips(a, rate, stateless)
            wait_until_served(cluster, switch)
            assert not cluster.list_fences("a")

        cut_power([a, b, c])
        restore_power([a, b, c])
        with StrictSwitch(cluster) as switch:
            pin_clients_cache(cluster, c)
            cluster.start()
            wait_until_served(cluster, switch)
            wait_until_settled(a, switch)
            cut_power([a])
            wait_until_served(cluster, switch)


@pytest.mark.release
def test_eight_vips_leave_an_owner_that_is_cut_off():
    """The owner keeps its carrier and its heartbeats, so the next owner has probed the VIPs in vain for several seconds."""
    with Cluster(3, profile=CALM, separate=True) as cluster:
        a, b, _ = cluster.start().wait_formed()
        with StrictSwitch(cluster) as switch:
            add_vips(a, 0, "no")
            wait_until_settled(a, switch)
            a.carry(False)
            wait_until_settled(b, switch)


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.parametrize(("rate", "stateless"), [(0, "no"), (5, "no"), (5, "yes")])
def test_eight_vips_fail_over_beside_the_probes_of_the_gateway(rate, stateless):
    with Pair("gateway", profile=None) as pair:
        a, b = pair.form()
        pin_clients_cache(pair, b)
        with StrictSwitch(pair) as switch:
            add_vips(a, rate, stateless)
            wait_until_served(pair, switch)
            wait_until_settled(a, switch)
            pair.power_off(a)
            wait_until_served(pair, switch)


@pytest.mark.release
@pytest.mark.parametrize("n_nodes", [2, 3])
def test_a_takeover_by_hand_shuts_no_port(n_nodes):
    with Cluster(n_nodes, profile=CALM, separate=True, arbiter="none") as cluster:
        a, b, *others = cluster.start().wait_formed()
        pin_clients_cache(cluster, b)
        with StrictSwitch(cluster) as switch:
            add_vips(a, 0, "no")
            wait_until_settled(a, switch)
            lost = [a, *others]
            cut_power(lost)
            wait_until(lambda: "vipctl takeover" in b.vipctl_raw("status").stdout, "b advises a takeover", every=0.2)
            b.vipctl("takeover", *(node.name for node in lost))
            wait_until_served(cluster, switch)
