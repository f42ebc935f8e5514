"""Tests what a follower's client gets if the leader does not answer its request in time."""

import time

import control
from cluster import PATIENCE_S, TIMED_OUT, Cluster
from restarts import LONG_LEASE


def test_a_document_that_the_leader_does_not_answer_is_to_be_sent_again():
    with Cluster(3, LONG_LEASE) as cluster:
        cluster.start().wait_formed()
        leader = cluster.leader()
        follower = cluster.any(but=[leader.name])
        document = cluster.folder / "document.yaml"
        document.write_text("settings: {}\n")
        assert not follower.vipctl("diff", "-f", document)["differs"]

        leader.stop()
        request = {"v": 1, "id": 0, "op": "diff", "args": {"text": [document.read_text()]}, "timeout_ms": 200}
        reply = control._send_request(follower.control, request, time.monotonic() + PATIENCE_S)
        leader.cont()
        assert (reply["code"], reply["cause"], reply["hint"]) == (TIMED_OUT, "overloaded", "try again"), reply
