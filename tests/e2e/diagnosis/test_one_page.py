"""Tests that an outage without a quorum pages, and that a pulled cable alone pages nobody."""

import json

import pytest

import control
import networks
from cluster import CALM, Cluster, ip_batch, wait_until
from pairs import Pair
from receivers import WEB, run_inbox
from stories import DaemonStage
from waits import after, eventually, stays


def add_pager(cluster):
    cluster["a"].vipctl("notify", "add", "pager", "--webhook", f"{WEB}/pager", "--severity", "critical")
    index = cluster["a"].vipctl("status")["index"]
    wait_until(lambda: all(control.ask(node.control, "daemon")["index"] >= index for node in cluster), "all have stored the receiver")
    wait_until(lambda: all((node.data / "alive").exists() for node in cluster), "the nodes have noted their quorum")


def list_messages(received):
    messages = [json.loads(row["body"]) for row in received("http", "/pager")]
    return [f"{message['status']} {message['alerts'][0]['labels']['alertname']}" for message in messages]


@pytest.mark.parametrize("leader", [pytest.param("a", marks=pytest.mark.release), "b"])
def test_a_vip_that_is_still_down_pages_before_the_lost_quorum_is_resolved(leader):
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        a, b, c = cluster
        cluster.add_vip(cluster.vip4(0), "--name", "db", "--nodes", "c")
        add_pager(cluster)
        b.kill()
        c.kill()
        eventually(lambda: list_messages(received), ["firing VipdNoQuorum"])
        b.start()
        wait_until(lambda: a.vipctl_raw("leader", "transfer", leader, "--wait").returncode == 0, "the quorum is back")
        expected = ["firing VipdNoQuorum", "firing VipdVipDown", "resolved VipdNoQuorum"]
        eventually(lambda: list_messages(received), expected)
        c.start()
        eventually(lambda: list_messages(received), [*expected, "resolved VipdVipDown"])


@pytest.mark.release
def test_a_tracked_interface_that_is_down_on_every_node_pages_once():
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        for node in cluster:
            ip_batch(["link add uplink type veth peer name switch", "link set switch up", "link set uplink up"], node.netns)
        cluster.add_vip(cluster.vip4(0), "--name", "db", "--track", "uplink")
        add_pager(cluster)
        for node in cluster:
            ip_batch(["link set switch down"], node.netns)
        eventually(lambda: list_messages(received), ["firing VipdVipNotServing"])
        assert "ip link show uplink" in cluster["a"].vipctl_raw("status").stdout
        ip_batch(["link set switch up"], cluster["b"].netns)
        eventually(lambda: list_messages(received), ["firing VipdVipNotServing", "resolved VipdVipNotServing"])


@pytest.mark.release
def test_a_power_cut_is_reported_to_a_receiver_of_only_critical_messages():
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        cluster.add_vip(cluster.vip4(0), "--name", "db")
        add_pager(cluster)
        DaemonStage(cluster).play("cut_power abc; wait 15; boot abc")
        eventually(lambda: list_messages(received), ["firing VipdOutage", "resolved VipdVipDown"])
        assert len({json.loads(row["body"])["groupKey"] for row in received("http", "/pager")}) == 1


@pytest.mark.release
def test_a_node_without_a_quorum_does_not_page_for_its_own_pause():
    with Pair(profile=CALM) as cluster, run_inbox(cluster.form()) as received:
        cluster.add_vip(cluster.vip4(0), "--name", "db", "--nodes", "a")
        add_pager(cluster)
        stage = DaemonStage(cluster)
        stage.play("cut_power b")
        stays(lambda: list_messages(received), [], until=after(13))
        stage.play("stall a 4")
        stays(lambda: list_messages(received), [], until=after(6))


@pytest.mark.release
@pytest.mark.parametrize("family", [4, 6])
def test_a_node_that_boots_behind_a_firewall_does_not_page_while_the_others_serve(family):
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        cluster.add_vip(cluster.vip4(0) if family == 4 else cluster.vip6(0), "--name", "db", "--nodes", "a")
        cluster["a"].vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")
        add_pager(cluster)
        stage = DaemonStage(cluster)
        stage.play("cut_power c")
        cluster.isolate("c")
        stage.play("boot c")
        (warning,) = eventually(lambda: received("http", "VipdNoQuorum"))
        assert json.loads(warning["body"])["severity"] == "warning"
        assert list_messages(received) == []


@pytest.mark.release
def test_a_holder_whose_firewall_drops_everything_is_paged_although_it_answers_arp():
    with Pair(profile=CALM) as cluster, run_inbox(cluster.form()) as received:
        cluster.add_vip(cluster.vip4(0), "--name", "db", "--nodes", "a")
        add_pager(cluster)
        networks.close_firewall(cluster["a"], "everything")
        eventually(lambda: list_messages(received), ["firing VipdNoQuorum"])


@pytest.mark.release
@pytest.mark.parametrize("lost_vips", [[], ["local"]], ids=["all move", "one cannot"])
def test_a_node_that_is_cut_off_pages_only_for_the_stateless_vips_that_find_no_new_holder(lost_vips):
    """The rule tells c who holds web. It asks nobody for local, because c is no candidate for that VIP."""
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        cluster.add_vip(cluster.vip4(0), "--name", "web", "--stateless", "yes", "--prefer", "a=100,b=50")
        for name in lost_vips:
            cluster.add_vip(cluster.vip4(1), "--name", name, "--stateless", "yes", "--nodes", "a")
        cluster["a"].vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")
        add_pager(cluster)

        def list_messages_of_c(path):
            messages = [json.loads(row["body"]) for row in received("http", path)]
            return [message for message in messages if "node c has no quorum" in message["title"]]

        def list_paged_vips():
            return [message["alerts"][0]["annotations"]["vips"] for message in list_messages_of_c("/pager")]

        stage = DaemonStage(cluster)
        stage.play("partition c")
        eventually(lambda: [message["severity"] for message in list_messages_of_c("/ops")], ["warning"])
        stage.play("cut_power a")
        eventually(list_paged_vips, lost_vips)
        stays(list_paged_vips, lost_vips, until=after(6))


@pytest.mark.release
def test_the_length_of_an_outage_before_a_takeover_is_an_upper_bound():
    with Cluster(3, CALM) as cluster:
        a = cluster.start().wait_formed()["a"]
        cluster.add_vip(cluster.vip4(0), "--name", "db")
        DaemonStage(cluster).play("cut_power bc; wait 3")
        wait_until(lambda: a.vipctl_raw("takeover", "b", "c").returncode == 0, "a has taken over")
        eventually(lambda: [row.get("at_most") for row in a.vipctl("history") if row["kind"] == "outage"], [True])
        assert "took at most" in a.vipctl_raw("history").stdout


@pytest.mark.release
def test_a_node_whose_cable_was_out_sends_nothing():
    with Pair("none") as pair:
        _, b = pair.form()
        pair.add_vip(pair.vip4(0), "--nodes", "a")
        with run_inbox(pair) as received:
            add_pager(pair)
            stage = DaemonStage(pair)
            stage.play("unplug b")
            stays(lambda: list_messages(received), [], until=after(16))
            stage.play("plug b")
            stays(lambda: list_messages(received), [], until=after(12))
            stays(lambda: "notify" in b.log_text(), False, until=after(1))
