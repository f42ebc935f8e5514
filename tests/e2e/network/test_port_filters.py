"""The switch passes ARP and neighbour solicitations only from a port's own addresses, as OVN, Proxmox and libvirt do."""

import contextlib
import pathlib
import sys
import types

import pytest

import kernel
from cluster import CALM, Cluster, ip, run, wait_until
from other_hosts import MAC, Rogue, wait_for_conflict
from waits import stays

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))
import rival  # noqa: E402

PORT_FILTER = """table bridge ports { chain passing { type filter hook prerouting priority 0
    arp saddr ip 0.0.0.0 drop
    ip6 saddr :: drop
}
}
"""


@contextlib.contextmanager
def filtered_ports(cluster):
    kernel.inside(cluster.bridge, lambda: run("nft", "-f", "-", input=PORT_FILTER))
    try:
        yield
    finally:
        kernel.inside(cluster.bridge, lambda: run("nft", "delete", "table", "bridge", "ports"))


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as running:
        running.rogue = Rogue(running)
        yield running.start().wait_formed()


@pytest.mark.skipif(rival.PROGRAM is None, reason="keepalived is not installed")
def test_a_vip_waits_until_keepalived_has_released_it(cluster):
    a = cluster["a"]
    host = types.SimpleNamespace(name="rogue", netns=cluster.rogue.netns, folder=cluster.folder, log=cluster.folder / "keepalived.log")
    vips = {"four": cluster.vip4(1), "six": cluster.vip6(2)}

    def is_client_served_by(mac, vip):
        address = vip.split("/")[0]
        ping = run("ip", "netns", "exec", cluster.client, "ping", "-c", "1", "-W", "0.2", address, check=False)
        return ping.returncode == 0 and mac in ip("-n", cluster.client, "neigh", "show", address).stdout

    with filtered_ports(cluster), contextlib.closing(rival.Keepalived(host, vips["four"], 100, 0.1, vips["six"])) as keepalived:
        keepalived.start()
        for name, vip in vips.items():
            wait_until(lambda: is_client_served_by(MAC, vip), "keepalived serves the client")
            a.vipctl("vip", "add", vip, "--name", name, "--nodes", "a", "--when-free")
            wait_until(lambda: a.has(vip) or MAC in str(cluster.vip(name)), "a has probed")
            stays(lambda: not a.has(vip))
            wait_until(lambda: is_client_served_by(MAC, vip), "keepalived still serves the client")
        keepalived.terminate()
        wait_until(lambda: all(is_client_served_by(a.mac(), vip) for vip in vips.values()), "a serves the client")


def test_a_host_that_answers_only_probes_without_a_sender_is_found(cluster):
    """With this `arp_ignore`, it ignores the requests from other subnets."""
    kernel.sysctl(cluster.rogue.netns, ipv4__conf__eth0__arp_ignore=2)
    try:
        with cluster.rogue.has(cluster.vip4(3)):
            cluster.any().vipctl("vip", "add", cluster.vip4(3), "--name", "shy")
            wait_for_conflict(cluster, "shy")
            stays(lambda: not any(node.has(cluster.vip4(3)) for node in cluster))
    finally:
        kernel.sysctl(cluster.rogue.netns, ipv4__conf__eth0__arp_ignore=0)


@pytest.mark.release
def test_a_router_with_proxy_arp_is_no_holder():
    """It answers ordinary requests for every address of the VIP's subnet, to which it has a route."""
    with Cluster(1, profile=CALM) as alone:
        router = Rogue(alone).netns
        ip("-n", router, "link", "add", "uplink", "up", "type", "veth")
        ip("-n", router, "route", "add", "10.88.0.0/16", "dev", "uplink")
        kernel.sysctl(router, ipv4__conf__eth0__forwarding=1, ipv4__conf__eth0__proxy_arp=1, ipv4__neigh__eth0__proxy_delay=0)
        alone.start().wait_formed()
        alone["a"].vipctl("vip", "add", "10.88.0.5/16", "--name", "proxied", "--dev", "eth0", "--force")
        alone.wait_held("proxied")
