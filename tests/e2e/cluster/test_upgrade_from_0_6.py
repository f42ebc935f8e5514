"""What worked in a cluster of the real vipd 0.6 still works after an upgrade."""

import pytest

from cluster import CALM, DONE, UNSAFE, Cluster, wait_until
from pairs import Pair
from releases import BUILD_S, RELEASE_0_6, RELEASE_0_7, build_vipd, finish_upgrade
from waits import eventually

pytestmark = [pytest.mark.release, pytest.mark.limit(BUILD_S + 60)]


def start_release(cluster, release):
    old_vipd = build_vipd(release)
    for node in cluster:
        node.start(vipd=old_vipd)
    return cluster.wait_formed()


def test_a_drained_node_of_a_pair_can_be_switched_off():
    with Cluster(2, profile=CALM) as cluster:
        a, b = start_release(cluster, RELEASE_0_6)
        vip = cluster.vip4(0)
        cluster.add_vip(vip, "--name", "web")
        finish_upgrade(b, a)
        wait_until(lambda: "pair" in a.vipctl("status"), "the two voters form a pair")

        a.vipctl("drain", "b", "--wait")
        Pair.power_off(b)
        a.vipctl("vip", "set", "web", "--prefer", "a=100")
        a.kill()
        a.start()
        with cluster.witness(vip) as witness:
            assert cluster.wait_served(witness, vip) is a


@pytest.mark.parametrize(("release", "survives", "code"), [(RELEASE_0_6, True, DONE), (RELEASE_0_7, False, UNSAFE)], ids=["0.6", "later"])
def test_a_service_with_one_backend_keeps_its_rule(release, survives, code):
    with Cluster(3, profile=CALM) as cluster:
        a, b, c = start_release(cluster, release)
        cluster.add_vip(cluster.vip4(0), "--name", "web")
        a.vipctl("service", "add", "admin", "--allow", "all", "--vip", "web", "--port", "80", "--to", c.endpoint)
        finish_upgrade(a, b, c)

        done = a.vipctl_raw("maintenance", "run", "--yes", "--settle", "100ms", "--", "true")
        assert done.returncode == code, done.stdout + done.stderr
        eventually(lambda: a.vipctl("status")["survives"], survives)


def test_nodes_stay_up_in_a_network_that_drops_dscp_cs6():
    with Cluster(3, profile=CALM) as cluster:
        a, b, c = cluster
        c.exec("nft", """add table ip provider; add chain ip provider in { type filter hook input priority 0; };
            add chain ip provider out { type filter hook output priority 0; };
            add rule ip provider in ip dscp cs6 drop; add rule ip provider out ip dscp cs6 drop""")
        start_release(cluster, RELEASE_0_6)
        finish_upgrade(c, a, b)
        cluster.add_vip(cluster.vip4(0), "--nodes", "c")
        cluster.wait_held(cluster.vip4(0))
        assert [row for row in a.rows("history") if row["kind"] == "fence"] == []
