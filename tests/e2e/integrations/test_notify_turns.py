"""Tests that a message arrives whichever node can send it, and that open alerts outlast an upgrade."""

import json

import pytest

import control
from cluster import CALM, Cluster, wait_until
from receivers import ADDRESS, WEB, run_inbox
from releases import BUILD_S, LAST_RELEASE, build_vipd, finish_upgrade, upgrade_node
from waits import eventually

pytestmark = pytest.mark.release


def add_pager(cluster, *target):
    cluster["a"].vipctl("notify", "add", "pager", *target, "--severity", "critical")
    index = cluster["a"].vipctl("status")["index"]
    wait_until(lambda: all(control.ask(node.control, "daemon")["index"] >= index for node in cluster), "all have stored the receiver")


def list_messages(received):
    return [json.loads(row["body"]) for row in received("http")]


def install_pager_program(cluster):
    """Returns a function that lists what the program `page` has taken. It fails on a node whose folder has the file `broken`."""
    inbox = cluster.folder / "inbox"
    inbox.touch()
    for node in cluster:
        hooks = node.extra["hooks-dir"] = node.folder / "hooks.d"
        hooks.mkdir(mode=0o755, parents=True)
        (hooks / "page").write_text(f"#!/bin/sh\n! test -e {node.folder}/broken && cat >>{inbox}\n")
        (hooks / "page").chmod(0o755)
    return lambda: [json.loads(line) for line in inbox.read_text().split("\n")[:-1]]


def list_incidents(messages, status):
    return {(each["groupKey"], each["alerts"][0]["fingerprint"]) for each in messages if each["status"] == status}


def test_a_page_that_was_discarded_arrives_when_the_receiver_works_again():
    with Cluster(1, CALM) as cluster:
        read_messages, flag, broken = install_pager_program(cluster), cluster.folder / "flag", cluster["a"].folder / "broken"
        (a,) = cluster.start().wait_formed()
        flag.touch()
        broken.touch()
        a.vipctl("check", "add", "flag", "--file", flag)
        cluster.add_vip(cluster.vip4(0), "--require", "flag")
        add_pager(cluster, "--exec", "page")
        flag.unlink()
        wait_until(lambda: a.vipctl("notify", "show", "pager")["tries"] > 0, "the page has failed")

        def retry_and_count_losses():
            a.vipctl_raw("notify", "test", "pager")
            return a.vipctl("notify", "show", "pager")["lost"]

        def list_pages():
            return [each for each in read_messages() if each["alerts"][0]["labels"]["alertname"] == "VipdVipNotServing"]

        eventually(retry_and_count_losses)
        broken.unlink()
        pages = eventually(lambda: list_incidents(list_pages(), "firing"))
        flag.touch()
        eventually(lambda: list_incidents(list_pages(), "resolved"), pages)


def test_another_node_sends_what_the_receiver_refuses_from_the_leader():
    with Cluster(3, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        add_pager(cluster, "--webhook", f"{WEB}/picky")
        cluster["a"].vipctl_raw("notify", "test", "pager")
        eventually(lambda: cluster["a"].vipctl("notify", "show", "pager")["sent"], 1)
        assert len({message["id"] for message in list_messages(received)}) == 1


def test_a_node_that_does_not_vote_sends_a_true_page():
    with Cluster(5, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        a, b, c, d, e = cluster
        a.vipctl("leader", "transfer", "a", "--wait")
        for node in (d, e):
            a.vipctl("node", "demote", node.name, "--force")
        eventually(lambda: [row["name"] for row in a.rows("node", "list") if row["role"] == "voter"], ["a", "b", "c"])
        cluster.add_vip(cluster.vip4(0), "--name", "web", "--nodes", "e")
        cluster.add_vip(cluster.vip4(1), "--name", "db", "--nodes", "c")
        add_pager(cluster, "--webhook", f"{WEB}/pager")
        for node in (a, b, e):
            node.exec("ip", "route", "add", "unreachable", ADDRESS)
        c.kill()
        (page,) = eventually(lambda: list_messages(received))
        assert [alert["labels"]["vip"] for alert in page["alerts"]] == ["db"]
        assert page["vips"] == {"held": 1, "moving": 0, "unheld": 1, "disabled": 0}
        eventually(lambda: a.vipctl("notify", "show", "pager")["sent"], 1)


def test_the_second_survivor_pages_for_a_lost_quorum_if_the_first_cannot():
    with Cluster(5, CALM) as cluster, run_inbox(cluster.start().wait_formed()) as received:
        cluster.add_vip(cluster.vip4(0))
        add_pager(cluster, "--webhook", f"{WEB}/picky")
        for name in "cde":
            cluster[name].kill()
        eventually(lambda: len({message["groupKey"] for message in list_messages(received)}), 2)


def test_a_receiver_that_is_down_during_a_lost_quorum_is_paged_afterwards():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0))
        add_pager(cluster, "--webhook", f"{WEB}/pager")
        b.kill()
        c.kill()
        wait_until(lambda: "notification=pager tries=1" in a.log_text(), "the page has failed")
        cluster.start().wait_formed()
        wait_until(lambda: a.vipctl("notify", "show", "pager")["tries"] > 0, "the message about the outage has failed")
        with run_inbox(cluster) as received:
            eventually(lambda: [(each["severity"], each["status"]) for each in list_messages(received)][:1], [("critical", "firing")])


@pytest.mark.late
@pytest.mark.limit(BUILD_S + 120)
def test_the_alerts_of_the_last_release_are_resolved_under_their_keys():
    old_vipd = build_vipd(LAST_RELEASE)
    with Cluster(3, CALM) as cluster:
        read_messages, flag = install_pager_program(cluster), cluster.folder / "flag"
        flag.touch()
        a, b, c = (node.start(vipd=old_vipd) for node in cluster)
        cluster.wait_formed()
        a.vipctl("check", "add", "flag", "--file", flag)
        cluster.add_vip(cluster.vip4(0), "--require", "flag")
        add_pager(cluster, "--exec", "page")
        flag.unlink()
        eventually(lambda: a.vipctl("notify", "show", "pager")["sent"], 1)
        b.kill()
        c.kill()
        pages = eventually(lambda: list_incidents(read_messages(), "firing"), lambda incidents: len(incidents) == 2)

        b.start(vipd=old_vipd)
        c.start(vipd=old_vipd)
        cluster.wait_formed()  # The page stays open for some seconds, in which its sender is upgraded.
        finish_upgrade(a, b, c)
        flag.touch()
        eventually(lambda: list_incidents(read_messages(), "resolved"), lambda resolved: pages <= resolved)


@pytest.mark.late
@pytest.mark.limit(BUILD_S + 240)
@pytest.mark.parametrize(("leader", "unable"), [("a", "a"), ("b", "bc")], ids=["new-leader", "old-leader"])
def test_a_fault_during_the_upgrade_pages_and_is_resolved(leader, unable):
    """Node a is upgraded, b is not, and c has the leader's version. The nodes in `unable` cannot deliver the second page."""
    old_vipd = build_vipd(LAST_RELEASE)
    with Cluster(3, CALM) as cluster:
        read_messages, flag = install_pager_program(cluster), cluster.folder / "flag"
        a, b, c = (node.start(vipd=old_vipd) for node in cluster)
        cluster.wait_formed()
        flag.touch()
        a.vipctl("check", "add", "flag", "--file", flag)
        cluster.add_vip(cluster.vip4(0), "--require", "flag")
        add_pager(cluster, "--exec", "page")
        upgrade_node(a)
        if leader == "a":
            upgrade_node(c)
        wait_until(lambda: a.vipctl_raw("leader", "transfer", leader, "--wait").returncode == 0, "the leader is chosen")

        def wait_for_pages(n_pages):
            return eventually(lambda: list_incidents(read_messages(), "firing"), lambda pages: len(pages) == n_pages)

        flag.unlink()
        pages = wait_for_pages(1)
        flag.touch()
        eventually(lambda: list_incidents(read_messages(), "resolved"), pages)

        for name in unable:
            (cluster[name].folder / "broken").touch()
        flag.unlink()
        pages = wait_for_pages(2)
        finish_upgrade(b, c)
        flag.touch()
        eventually(lambda: list_incidents(read_messages(), "resolved"), pages)
