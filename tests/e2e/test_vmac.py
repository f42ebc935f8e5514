"""A virtual MAC address moves with its VIP, for clients that never learn another one."""

import json

from cluster import CALM, CONFLICT, Cluster, ip, run, wait_until

SOON = 30
MAC = "00:00:5e:00:01:33"


def macs(node):
    return [link["address"] for link in json.loads(ip("-j", "-n", node.netns, "link", "show").stdout)]


def holders(cluster):
    return [node for node in cluster if MAC in macs(node)]


def reached(netns, address):
    return run("ip", "netns", "exec", netns, "ping", "-c", "1", "-W", "1", address, check=False).returncode == 0


def learnt(netns, address):
    return json.loads(ip("-j", "-n", netns, "neigh", "show", address).stdout)[0].get("lladdr")


def test_a_client_that_ignores_announcements_follows_the_vip():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        vip, bare = cluster.vip4(0), cluster.vip4(0).split("/")[0]
        owner = cluster.add_vip(vip, "--vmac", "51")
        assert cluster.any().vipctl("vip", "show", vip)["vmac"] == MAC
        assert holders(cluster) == [owner]
        ip("-n", cluster.client, "neigh", "replace", bare, "lladdr", MAC, "dev", "eth0", "nud", "permanent")
        wait_until(lambda: reached(cluster.client, bare), SOON, "it is reached at its MAC address")

        # who asks hears of that address alone, and of the host's own as before
        for address, mac in ((bare, MAC), (owner.ip4, owner.mac())):
            wait_until(lambda at=address: reached(cluster.watcher, at), SOON, f"{address} answers")
            assert learnt(cluster.watcher, address) == mac
        refused = cluster.any().vipctl("vip", "add", cluster.vip4(1), "--vmac", "51", code=CONFLICT)
        assert MAC in str(refused)

        other = next(node for node in cluster if node is not owner)
        cluster.any().vipctl("vip", "move", vip, "--to", other.name, "--wait")
        wait_until(lambda: holders(cluster) == [other], SOON, "the MAC address is where the VIP is")
        wait_until(lambda: reached(cluster.client, bare), SOON, "it is reached at the other node")

        other.kill()  # its lease ends in the kernel, where its leftovers stay
        third = cluster.wait_held(vip, but=(other.name,))[0]
        wait_until(lambda: reached(cluster.client, bare), SOON, "it is reached at the third one")
        other.start()
        wait_until(lambda: holders(cluster) == [third], SOON, "a new run has removed what the killed one left")
        cluster.any().vipctl("vip", "set", vip, "--vmac", "none", "--wait")
        wait_until(lambda: holders(cluster) == [] and third.has(vip), SOON, "the VIP is on its interface again")


def test_a_virtual_mac_address_without_its_vip_is_removed():
    """As after an address that the kernel refused, or a removal that failed: no address goes, and no VIP changes."""
    with Cluster(1, profile=CALM) as cluster:
        node = cluster.start().wait_formed().any()
        cluster.add_vip(cluster.vip4(0))
        node.exec("ip", "link", "add", "vipd.51.7", "link", "eth0", "address", MAC, "type", "macvlan")
        wait_until(lambda: holders(cluster) == [], SOON, "it is removed")
        assert node.has(cluster.vip4(0))
