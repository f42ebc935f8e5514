"""Tests what clients get when a stateless VIP returns to one holder (docs/design/stateless.md)."""

from cluster import Cluster, ip, ip_batch
from waits import eventually

N_VIPS = 100


def list_vips_sent_to(cluster, node, vips):
    """Returns the VIPs for which the client has cached the node's MAC address."""
    mac = node.mac()
    return {line.split()[0] for line in ip("-n", cluster.client, "neigh").stdout.splitlines() if mac in line} & set(vips)


def test_the_clients_of_a_separated_node_return_to_the_owner():
    """The client sends nothing, and no refresh is due, so only the owner's announcements can correct its cache."""
    vips = [f"10.77.2.{1 + number}" for number in range(N_VIPS)]
    with Cluster(3) as cluster:
        a, _, c = cluster.start().wait_formed()
        a.vipctl("settings", "set", "announce.refresh=1h")
        a.vipctl("vip", "add", *(f"{vip}/16" for vip in vips), "--stateless", "yes", "--prefer", "a", "--nodes", "a,c", "--wait")
        a.vipctl("vip", "move", *vips, "--to", "a", "--wait")
        eventually(lambda: len(c.rows("vip", "list")), N_VIPS)
        ip_batch([f"neigh replace {vip} lladdr {a.mac()} dev eth0 nud stale" for vip in vips], cluster.client)

        ip_batch([f"link set p-{node.name} type bridge_slave isolated on" for node in (a, c)], cluster.bridge)
        cluster.block(["b"], ["c"])
        eventually(lambda: len(c.addresses() & set(vips)), N_VIPS)
        eventually(lambda: len(list_vips_sent_to(cluster, c, vips)), N_VIPS)

        ip_batch([f"link set p-{node.name} type bridge_slave isolated off" for node in (a, c)], cluster.bridge)
        cluster.heal()
        eventually(lambda: c.addresses() & set(vips), set())
        eventually(lambda: len(list_vips_sent_to(cluster, a, vips)), N_VIPS)
