"""Tests long leases: while no further voter may fail, an owner keeps its VIPs when the majority is lost."""

from cluster import CALM, FAILED, UNSAFE, Cluster, wait_until
from pairs import Pair
from waits import stays


def get_status_text(node):
    return " ".join(node.vipctl_raw("status").stdout.split())


def lose_one_voter(cluster, long_lease):
    """Gives a VIP to `a`, kills `c`, and waits until `a` has a long lease. Returns the VIP."""
    a, _, c = cluster.start().wait_formed()
    a.vipctl("settings", "set", f"long-lease={long_lease}")
    vip = cluster.vip4(0)
    cluster.add_vip(vip)
    cluster.move(vip, a)
    Pair.power_off(c)
    wait_until(lambda: a.vipctl("status")["long_leases"], "a has a long lease", every=0.1)
    return vip


def test_the_owner_keeps_its_vip_while_its_last_peer_is_down():
    with Cluster(3, CALM) as cluster:
        a, b, _ = cluster
        vip = lose_one_voter(cluster, "20s")
        with cluster.witness(vip) as witness:
            cluster.wait_served(witness, vip)
            Pair.power_off(b)
            wait_until(lambda: "This node keeps its VIPs for another" in get_status_text(a), "a says so", every=0.1)
            wait_until(lambda: witness.answering(vip) == ["a"], "a answers")
            Pair.power_on(b)
            cluster.wait_formed()
            witness.assert_single()
        stays(lambda: "lease-lost" not in a.log_text())


def test_a_long_lease_ends():
    with Cluster(3) as cluster:
        a, b, _ = cluster
        vip = lose_one_voter(cluster, "4s")
        Pair.power_off(b)
        wait_until(lambda: not a.has(vip), "a releases the VIP")


def test_failover_is_fast_again_when_the_voter_is_back():
    with Cluster(3) as cluster:
        a, _, c = cluster
        vip = lose_one_voter(cluster, "3m")
        Pair.power_on(c)
        cluster.wait_formed()
        wait_until(lambda: not a.vipctl("status")["long_leases"], "the long leases are withdrawn", every=0.1)
        Pair.power_off(a)
        cluster.wait_held(vip, but=["a"])


def test_the_others_wait_for_a_long_lease_until_a_person_takes_over():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster
        vip = lose_one_voter(cluster, "40s")
        with cluster.witness(vip) as witness:
            cluster.isolate("a")
            Pair.power_on(c)
            wait_until(lambda: "vipctl takeover a" in b.vipctl_raw("vip", "list").stdout, "b names the way out", every=0.1)
            wait_until(lambda: "This node keeps its VIPs for another" in get_status_text(a), "a has no quorum", every=0.1)
            stays(lambda: not b.has(vip) and not c.has(vip) and a.has(vip))
            (problem,) = [row for row in b.vipctl("doctor", code=FAILED)["rows"] if row["cause"] == "long-lease-wait"]
            assert not problem["ok"] and problem["vip"] == cluster.vip(vip, at=b)["name"]
            assert problem["command"].startswith("vipctl takeover a") and "vipctl takeover a" in get_status_text(c)
            follower = c if cluster.leader(at=b) is b else b
            assert follower.vipctl_raw("takeover", "a").returncode == UNSAFE

            Pair.power_off(a)
            assert follower.vipctl("takeover", "a")["long_lease"] is True
            cluster.wait_served(witness, vip, but=["a"])
            assert "takeover" not in get_status_text(b)
            witness.assert_single()


def test_the_setting_has_a_default_and_can_be_switched_off():
    with Cluster(1) as cluster:
        (a,) = cluster.start().wait_formed()
        assert a.vipctl("settings")["long_lease_ms"] == 180000
        assert "long-lease" not in a.vipctl_raw("export").stdout
        a.vipctl("settings", "set", "long-lease=0")
        assert "long-lease: 0s" in a.vipctl_raw("export").stdout
