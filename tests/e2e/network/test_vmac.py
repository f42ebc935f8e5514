"""Tests that a virtual MAC address moves with its VIP, for clients that never update their neighbour entries."""

import json

from cluster import CALM, CONFLICT, Cluster, ip, run, wait_until
from waits import stays

MAC = "00:00:5e:00:01:33"


def list_mac_addresses(node):
    return [link["address"] for link in json.loads(ip("-j", "-n", node.netns, "link", "show").stdout)]


def find_virtual_mac_holders(cluster):
    return [node for node in cluster if MAC in list_mac_addresses(node)]


def can_ping(netns, address):
    return run("ip", "netns", "exec", netns, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0


def get_learned_mac(netns, address):
    return json.loads(ip("-j", "-n", netns, "neigh", "show", address).stdout)[0].get("lladdr")


def test_a_client_that_ignores_announcements_follows_the_vip():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        vip, bare = cluster.vip4(0), cluster.vip4(0).split("/")[0]
        owner = cluster.add_vip(vip, "--vmac", "51")
        assert cluster.any().vipctl("vip", "show", vip)["vmac"] == MAC
        assert find_virtual_mac_holders(cluster) == [owner]
        ip("-n", cluster.client, "neigh", "replace", bare, "lladdr", MAC, "dev", "eth0", "nud", "permanent")
        wait_until(lambda: can_ping(cluster.client, bare), "it is reached at its MAC address")

        # ARP replies give only the virtual MAC address for the VIP, and the host's real MAC address for its own address.
        for address, mac in ((bare, MAC), (owner.ip4, owner.mac())):
            wait_until(lambda at=address: can_ping(cluster.watcher, at), f"{address} answers")
            assert get_learned_mac(cluster.watcher, address) == mac
        refused = cluster.any().vipctl("vip", "add", cluster.vip4(1), "--vmac", "51", code=CONFLICT)
        assert MAC in str(refused)

        other = next(node for node in cluster if node is not owner)
        cluster.any().vipctl("vip", "move", vip, "--to", other.name, "--wait")
        wait_until(lambda: find_virtual_mac_holders(cluster) == [other], "the MAC address is where the VIP is")
        wait_until(lambda: can_ping(cluster.client, bare), "it is reached at the other node")

        other.kill()  # The node's lease expires in the kernel, but its interface and address remain there.
        third = cluster.wait_held(vip, but=(other.name,))[0]
        wait_until(lambda: can_ping(cluster.client, bare), "it is reached at the third one")
        other.start()
        wait_until(lambda: find_virtual_mac_holders(cluster) == [third], "a new run has removed what the killed one left")
        cluster.any().vipctl("vip", "set", vip, "--vmac", "none", "--wait")
        wait_until(lambda: find_virtual_mac_holders(cluster) == [] and third.has(vip), "the VIP is on its interface again")


def test_a_virtual_mac_address_without_its_vip_is_removed():
    """A macvlan without its VIP remains after the kernel has rejected an address, or after a failed
    removal. The daemon must remove it even though no change of an address or VIP triggers a cleanup."""
    with Cluster(1, profile=CALM) as cluster:
        node = cluster.start().wait_formed().any()
        cluster.add_vip(cluster.vip4(0))
        node.exec("ip", "link", "add", "vipd.51.7", "link", "eth0", "address", MAC, "type", "macvlan")
        wait_until(lambda: find_virtual_mac_holders(cluster) == [], "it is removed")
        stays(lambda: node.has(cluster.vip4(0)))
