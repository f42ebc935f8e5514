"""Tests that other nodes deliver the notifications of a leader that cannot reach the receiver."""

import json

import pytest

from cluster import CALM, FAILED, Cluster, wait_until
from receivers import ADDRESS, WEB, run_inbox


@pytest.fixture(scope="module")
def cluster():
    """Only one node, which is not the leader, reaches the servers and has the program."""
    with Cluster(3, profile=CALM) as made:
        for node in made:
            (node.folder / "hooks.d").mkdir(mode=0o755)
            node.extra["hooks-dir"] = node.folder / "hooks.d"
            node.extra["notify"] = f'{{relay: "smtp://{ADDRESS}:2525", from: vipd@example.com}}'
        made.start().wait_formed()
        if made["a"].vipctl("leader")["leader"] != "a":
            made["a"].vipctl("leader", "transfer", "a", "--wait")
        for name in "ab":
            made[name].exec("ip", "route", "add", "unreachable", ADDRESS)
        program = made["c"].folder / "hooks.d" / "page"
        program.write_text(f'#!/bin/sh\n{{ echo "$VIPD_ID $VIPD_SEVERITY $VIPD_STATUS $VIPD_TITLE"; cat; }} >>{made.folder}/paged\n')
        program.chmod(0o755)
        with run_inbox(made) as made.came:
            yield made


def wait_sent(cluster, name):
    wait_until(lambda: cluster["a"].vipctl("notify", "show", name)["sent"], f"{name} has got a message", every=0.3)


@pytest.mark.release
def test_notify_test_shows_that_the_leader_cannot_deliver(cluster):
    cluster["a"].vipctl("notify", "add", "tried", "--webhook", f"{WEB}/tried", "--vip", "other-*", "--force")
    assert cluster["a"].vipctl_raw("notify", "test", "tried").returncode == FAILED
    wait_sent(cluster, "tried")


def test_each_kind_of_receiver_gets_the_message_once(cluster):
    node = cluster["a"]
    receivers = {
        "chat": ["--webhook", f"{WEB}/chat"],
        "ops": ["--mail", "first@example.com,later@example.com"],
        "pager": ["--exec", "page"],
    }
    node.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--nodes", "b", "--wait")
    for name, target in receivers.items():
        node.vipctl("notify", "add", name, *target, "--severity", "critical")
    cluster["b"].kill()
    for name in receivers:
        wait_sent(cluster, name)

    (chat,) = cluster.came("http", "/chat")
    assert json.loads(chat["body"])["severity"] == "critical"
    # The server defers the second address once.
    assert [mail["to"] for mail in cluster.came("smtp")] == [["first@example.com"], ["later@example.com"]]
    variables, body = (cluster.folder / "paged").read_text().split("\n", 1)
    assert variables == "{id} critical firing {title}".format(**json.loads(body))
