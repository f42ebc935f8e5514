"""Tests that `status` and the messages say one fault once."""

import json

import pytest

from cluster import CALM, Cluster
from receivers import WEB, run_inbox
from waits import eventually


def set_answer(node, answer):
    """The program is replaced at once, because it may be running."""
    program = node.folder / "checks" / "new"
    program.write_text(f"#!/bin/sh\necho {answer}\ntest {answer} = primary\n")
    program.chmod(0o755)
    program.replace(program.with_name("primary"))


@pytest.mark.release
def test_a_dead_primary_is_one_problem_and_hides_no_other():
    with Cluster(3, CALM) as cluster:
        a, _, c = cluster
        for node in cluster:
            node.extra["checks-dir"] = node.folder / "checks"
            node.extra["checks-dir"].mkdir(mode=0o755, parents=True)
            set_answer(node, "primary" if node is a else "replica")

        def list_shown_causes():
            return {problem["cause"] for problem in a.vipctl("status")["problems"] if not problem.get("duplicate")}

        with run_inbox(cluster.start().wait_formed()) as received:
            a.vipctl("check", "add", "primary", "--exec", "primary", "--role", "--rise", "1", "--every", "1s")
            cluster.add_vip(cluster.vip4(0), "--name", "db", "--require", "primary")
            cluster.add_vip(cluster.vip6(0), "--name", "db6", "--require", "primary")
            cluster.add_vip(cluster.vip4(1), "--name", "web", "--nodes", "c")
            a.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")

            set_answer(a, "down")
            moves = eventually(lambda: received("http", "VipdMoved"))
            assert "nobody" not in json.loads(moves[0]["body"])["text"]
            eventually(list_shown_causes, {"role-missing"})
            assert "UNHELD" not in a.vipctl_raw("status").stdout

            c.kill()
            eventually(list_shown_causes, lambda causes: {"role-missing", "node-down", "vip-unheld"} <= causes)
            eventually(lambda: "UNHELD" in a.vipctl_raw("status").stdout, True)
