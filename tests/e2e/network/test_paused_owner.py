"""An owner that resumes after a pause may answer a request that has waited for it. Its successor corrects the client."""

import contextlib

import pytest

import kernel
from cluster import CALM, Cluster, ip, run, wait_until
from pairs import Pair
from waits import after, stays


@contextlib.contextmanager
def three_nodes():
    with Cluster(3, profile=CALM) as cluster:
        yield cluster.start().wait_formed()


@contextlib.contextmanager
def pair():
    with Pair("shared-folder") as cluster:
        cluster.form()
        yield cluster


@pytest.mark.in_ci("three_nodes")
@pytest.mark.parametrize("make_cluster", [three_nodes, pair])
def test_a_client_that_the_old_owner_has_misled_is_served(make_cluster):
    """A stopped daemon's clock runs on, so the test itself gives the client the entries that a late answer would make."""
    with make_cluster() as cluster:
        a, b = cluster["a"], cluster["b"]
        vips = {cluster.vip4(1): "no", cluster.vip6(2): "no", cluster.vip4(3): "yes", cluster.vip6(4): "yes"}
        addresses = [vip.split("/")[0] for vip in vips]
        # With this rate, no request to the client waits in the ARP queue and corrects the client later.
        a.vipctl("settings", "set", "announce.count=1", "announce.refresh=0", "announce.rate=1000", "failback=never")
        for vip, is_stateless in vips.items():
            a.vipctl("vip", "add", vip, "--stateless", is_stateless, "--nodes", "a,b", "--prefer", "a=100", "--wait")
        hour_ms = 3600 * 1000  # The client must not find the new owner by itself.
        kernel.sysctl(cluster.client, ipv4__neigh__eth0__base_reachable_time_ms=hour_ms, ipv6__neigh__eth0__base_reachable_time_ms=hour_ms)

        def list_served():
            ping = ("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "0.1")
            return [address for address in addresses if run(*ping, address, check=False).returncode == 0]

        a.stop()
        wait_until(lambda: all(map(b.has, vips)) and list_served() == addresses, "b serves all VIPs")

        def mislead_client():
            for address in addresses:
                ip("-n", cluster.client, "neigh", "replace", address, "lladdr", a.mac(), "dev", "eth0", "nud", "reachable")
            return not list_served()

        wait_until(mislead_client, "b has ended its announcements")
        stays(list_served, [], until=after(1))
        a.cont()
        wait_until(lambda: list_served() == addresses, "the client is served")
        assert all(map(b.has, vips))
