"""Tests the sysctl that vipd sets while one of two interfaces in a subnet has no carrier."""

from cluster import CALM, Cluster, ip_batch, wait_until


def ignores_routes(node):
    return node.exec("cat", "/proc/sys/net/ipv4/conf/second/ignore_routes_with_linkdown").stdout.strip() != "0"


def test_the_sysctl_is_restored_although_the_daemon_was_killed():
    with Cluster(1, profile=CALM) as cluster:
        (a,) = cluster
        a.extra["interfaces"] = "[eth0, second]"
        ip_batch([f"link add second up type veth peer name p-second netns {cluster.bridge}", "addr add 10.77.0.50/16 dev second"], a.netns)
        ip_batch(["link set p-second up"], cluster.bridge)
        cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0))
        ip_batch(["link set p-second down"], cluster.bridge)
        wait_until(lambda: ignores_routes(a), "the sysctl is set", every=0.1)
        a.restart("kill")
        cluster.wait_formed()
        ip_batch(["link set p-second up"], cluster.bridge)
        wait_until(lambda: not ignores_routes(a), "the sysctl is restored", every=0.1)
