"""Tests long leases: while no further voter may fail, an owner keeps its VIPs when the majority is lost."""

from cluster import CALM, FAILED, UNSAFE, Cluster, run, wait_until
from pairs import Pair
from service_probes import serve_folder
from waits import eventually, stays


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
            starts = [problem.get("since_ms") for problem in a.vipctl("status")["problems"] if problem["cause"] == "no-quorum"]
            assert starts == [None], "the end of the lease is still to come"
            wait_until(lambda: witness.answering(vip) == ["a"], "a answers")
            Pair.power_on(b)
            cluster.wait_formed()
            witness.assert_single()
        stays(lambda: "lease-lost" not in a.log_text())


def test_a_service_still_reaches_the_backend_on_a_node_that_has_lost_its_lease():
    """Without a quorum, nobody records that b is fenced, and its backend passes the owner's check."""
    with Cluster(3, CALM) as cluster:
        a, b, _ = cluster
        vip = lose_one_voter(cluster, "10m")
        (cluster.folder / "site").mkdir()
        (cluster.folder / "site" / "index.html").write_text("served")
        serve_folder(b.netns, "8080", cluster.folder / "site")
        a.vipctl("service", "add", "site", "--allow", "all", "--vip", vip, "--port", "80", "--to", f"{b.ip4}:8080", "--wait")

        def fetch_page():
            return run("ip", "netns", "exec", cluster.client, "curl", "-sm", "2", f"http://{vip.partition('/')[0]}/", check=False).stdout

        eventually(fetch_page, "served")
        cluster.isolate("b")
        wait_until(lambda: "lease-lost" in b.log_text(), "b has lost its lease")
        wait_until(lambda: fetch_page() == "served", "the backend serves again")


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
        assert "long-lease: 3m" in a.vipctl_raw("export").stdout
        a.vipctl("settings", "set", "long-lease=0")
        assert "long-lease: 0s" in a.vipctl_raw("export").stdout
