"""Tests that a restart of vipd changes nothing: no packet is lost, no kernel loses anything, and the status and the history stay."""

import contextlib
import os
import re

import pytest

from cluster import Cluster, wait_until
from restart_site import EXCLUSIVE_VIPS, STATELESS_VIPS, RestartSite
from restarts import LONG_LEASE, restart_without_acks
from systemd_hosts import systemd_hosts
from waits import after, eventually, stays
from witness import spawn

DEFAULT_TIMING = None
LONGER_THAN_AN_OUTAGE_S = 2.5  # The history records gaps of two seconds.


@contextlib.contextmanager
def open_site(n_nodes, profile, fence="kernel", compares_reports=True):
    with Cluster(n_nodes, profile=profile) as cluster, RestartSite(cluster, compares_reports=compares_reports) as site:
        for node in cluster:
            node.extra["fence"] = fence
        site.start()
        yield site


@pytest.mark.in_ci("kernel-False")
@pytest.mark.parametrize("fence, compares_reports", [("kernel", False), ("kernel", True), ("nftables", True)])
def test_with_a_quorum(fence, compares_reports):
    with open_site(3, LONG_LEASE, fence, compares_reports) as site:
        site.add_vips(STATELESS_VIPS + EXCLUSIVE_VIPS, site.cluster["a"])
        if fence == "kernel":
            site.add_service()
        with site.assert_nothing_changes():
            site.restart(site.cluster["a"])


@pytest.mark.release
def test_in_the_middle_of_an_outage():
    with open_site(3, LONG_LEASE) as site:
        site.add_vips(STATELESS_VIPS + EXCLUSIVE_VIPS)
        site.change("check", "add", "broken", "--tcp", "127.0.0.1:9", "--all-failed", "release")
        site.change("vip", "add", "10.77.1.9/16", "--name", "down", "--require", "broken")
        eventually(lambda: set(site.cluster["a"].vipctl("check", "show", "broken")["nodes"].values()), {"fails"})
        with site.assert_nothing_changes():
            for node in site.running:
                site.restart(node)


@pytest.mark.in_ci("kernel-a-False")
@pytest.mark.parametrize("fence, owner, compares_reports", [("kernel", "a", False), ("kernel", "b", True), ("nftables", "a", True)])
def test_the_survivor_of_a_pair(fence, owner, compares_reports):
    with open_site(2, DEFAULT_TIMING, fence, compares_reports) as site:
        survivor = site.cluster["a"]
        site.add_vips(STATELESS_VIPS, site.cluster[owner])
        site.cut_power(site.cluster["b"])
        wait_until(lambda: all(survivor.has(address) for _, address, *_ in STATELESS_VIPS), "the survivor has all VIPs")
        with site.assert_nothing_changes():
            site.restart(survivor)
            site.restart(survivor)


@pytest.mark.release
def test_without_a_quorum_beside_a_node_that_could_take_over():
    with open_site(4, DEFAULT_TIMING) as site:
        site.add_vips(STATELESS_VIPS, site.cluster["a"])
        site.cut_power(site.cluster["b"])
        # A node without a quorum would show an uncommitted event only after its restart.
        eventually(lambda: [row for row in site.cluster["a"].vipctl("history") if row["kind"] == "clear"])
        site.cut_power(site.cluster["c"])
        with site.assert_nothing_changes():
            site.restart(site.cluster["a"], away_s=1.5)


@pytest.mark.release
def test_while_the_new_daemon_waits_under_the_old_lease():
    """Without acks the new daemon leaves the old packet fence in force, as it does while a busy host verifies its programs."""
    with open_site(3, LONG_LEASE) as site:
        leader = site.cluster.leader()
        owner = next(node for node in site.cluster if node is not leader)
        site.add_vips(EXCLUSIVE_VIPS + STATELESS_VIPS, owner)
        with site.assert_nothing_changes():
            restart_without_acks(owner)
            stays(lambda: {row["state"] for row in leader.rows("vip", "list")} == {"held"}, until=after(LONGER_THAN_AN_OUTAGE_S))
            owner.exec("nft", "delete", "table", "inet", "deaf")
            site.cluster.wait_formed()


@pytest.mark.release
@pytest.mark.exclusive  # On a busy machine, the test itself starts the new daemon too late.
@pytest.mark.parametrize("profile, away_s", [(DEFAULT_TIMING, 1.5), ("default", 0.7)])
def test_a_slow_restart_that_costs_the_quorum(profile, away_s):
    with open_site(3, profile) as site:
        site.add_vips(STATELESS_VIPS + EXCLUSIVE_VIPS, site.cluster["a"])
        site.add_service()
        site.cut_power(site.cluster["c"])
        site.cluster.wait_fenced(site.cluster["c"], at=site.cluster["a"])
        with site.assert_nothing_changes():
            for name in "bbab":
                site.restart(site.cluster[name], away_s)


@contextlib.contextmanager
def keep_processors_busy(n_per_processor):
    with contextlib.ExitStack() as stack:
        for _ in range(n_per_processor * len(os.sched_getaffinity(0))):
            process = stack.enter_context(spawn(["sh", "-c", "while :; do :; done"]))
            stack.callback(process.kill)
        yield


def describe_restart_times(hosts):
    """Returns how long the restarts took from their announcement until the first VIP was held again. The lease lasts just under 3 s."""
    times = []
    for host in hosts:
        announced = None
        for at, text in re.findall(r"^\[ *([\d.]+)\].*(exiting for a restart|holding VIP)", host.read_journal("-u", "vipd"), re.MULTILINE):
            if text != "holding VIP":
                announced = float(at)
            elif announced is not None:
                times.append(float(at) - announced)
                announced = None
    return f"{len(times)} restarts, the longest in s: " + " ".join(f"{seconds:.2f}" for seconds in sorted(times, reverse=True))


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.limit(1800)
@pytest.mark.parametrize("n_busy", [pytest.param(0, id="idle"), pytest.param(8, id="busy")])
def test_twenty_rolling_restarts_under_systemd(n_busy, say):
    with systemd_hosts(["a", "b", "c"], DEFAULT_TIMING) as (cluster, hosts), RestartSite(cluster, hosts) as site:
        site.start()
        site.add_vips(STATELESS_VIPS + EXCLUSIVE_VIPS)
        site.add_service()
        try:
            with site.assert_nothing_changes(), keep_processors_busy(n_busy):
                for _ in range(20):
                    for node in cluster:
                        site.restart(node)
        finally:
            say(describe_restart_times(hosts.values()))
