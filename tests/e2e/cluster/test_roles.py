"""Tests role checks of nodes: one node passing is healthy, none is a fault, and two is critical."""

import pytest

from cluster import CALM, DONE, FAILED, UNSAFE, Cluster, wait_until
from service_probes import read_metric, serve_folder
from waits import eventually


@pytest.fixture(scope="module")
def running():
    with Cluster(3, profile=CALM) as made:
        for node in made:
            (node.folder / "www").mkdir()
            serve_folder(node.netns, "8008", node.folder / "www")
        made.start().wait_formed()
        give_role(made, "a")
        made["a"].vipctl("check", "add", "primary", "--http", "http://{address}:8008/primary", "--role",
                         "--every", "500ms", "--fall", "3", "--rise", "1")  # fmt: skip
        made["a"].vipctl("vip", "add", "10.77.1.1/16", "--name", "db", "--require", "primary", "--wait")
        yield made


@pytest.fixture
def cluster(running):
    give_role(running, "a")
    wait_until_healthy(running, "a")
    return running


def give_role(cluster, *names):
    for node in cluster:
        if node.name in names:
            (node.folder / "www/primary").touch()
        else:
            (node.folder / "www/primary").unlink(missing_ok=True)


def list_check_problems(node):
    return [row["cause"] for row in node.vipctl("status")["problems"] if row["check"] in ("checks", "held")]


def wait_until_healthy(cluster, holder):
    results = {node.name: "passes" if node.name == holder else "fails" for node in cluster}
    wait_until(lambda: cluster["a"].vipctl("check", "show", "primary")["nodes"] == results, f"only {holder} passes", every=0.1)
    wait_until(lambda: cluster.owner("db") is cluster[holder], f"{holder} holds the VIP")


def list_events(node, since=0):
    return [row for row in node.vipctl("history") if row["subject"] == "primary" and row["index"] > since]


def wait_for_event(node, kind, since):
    return wait_until(lambda: [row for row in list_events(node, since) if row["kind"] == kind], kind, every=0.1)[0]


def test_one_passing_node_is_healthy(cluster):
    assert list_check_problems(cluster["b"]) == []
    wait_until(lambda: cluster["b"].vipctl("status")["survives"], "the loss of any node is survived")
    wait_until(lambda: cluster["b"].vipctl_raw("doctor").returncode == DONE, "doctor finds no problem")
    for node in cluster:
        wait_until(lambda n=node: read_metric(n, 'vipd_check_role_holders{check="primary"}') == 1, "one holder")
        assert read_metric(node, 'vipd_check_up{check="primary"}') == 1
    assert "check-fails" not in {row["kind"] for row in list_events(cluster["a"])}
    refused = cluster["a"].vipctl_raw("drain", "a")
    assert refused.returncode == UNSAFE and "primary" in refused.stderr


def test_node_that_denies_the_role_loses_it_without_waiting_for_fall(cluster):
    node = cluster["a"]
    options = ["--http", "http://{address}:8008/primary", "--every", "3s", "--fall", "100", "--rise", "1"]
    node.vipctl("check", "add", "patient", *options, "--role")
    node.vipctl("check", "add", "plain", *options)
    node.vipctl("vip", "add", "10.77.1.2/16", "--name", "other", "--require", "patient,plain", "--force")
    try:
        wait_until(lambda: cluster.owner("other") is node, "a passes both checks")
        give_role(cluster, "b")
        wait_until(lambda: node.vipctl("check", "show", "patient")["nodes"]["a"] == "fails", "a has lost the role", every=0.1)
        assert node.vipctl("check", "show", "plain")["nodes"]["a"] == "passes"
    finally:
        node.vipctl("vip", "del", "other", "--wait")
        for name in ("patient", "plain"):
            node.vipctl("check", "del", name)


def test_loss_is_not_survived_if_no_other_node_could_hold_the_vip(cluster):
    node = cluster["a"]
    node.vipctl("vip", "set", "db", "--nodes", "a")
    wait_until(lambda: node.vipctl("status")["survives"] is False, "the loss of a is not survived")
    assert node.vipctl_raw("maintenance", "run", "--yes", "--", "true").returncode == UNSAFE
    node.vipctl("vip", "set", "db", "--nodes", "all")


def test_plan_lists_the_vip_that_waits_for_a_promotion(cluster):
    plan = cluster["a"].vipctl("plan", "--fail", "a")
    assert (plan["nowhere"], plan["awaits_role"]) == (["db"], ["db"])
    assert cluster["a"].vipctl("plan", "--fail", "b")["nowhere"] == []


def test_replicas_that_cannot_run_the_role_check_are_no_redundancy():
    def install(node, script):
        (node.folder / "checks/primary").write_text(f"#!/bin/sh\n{script}\n")
        (node.folder / "checks/primary").chmod(0o755)

    def read_status():
        status = a.vipctl("status")
        return status["survives"], sorted(row["node"] for row in status["problems"] if row["cause"] == "check-cannot-run")

    with Cluster(3) as cluster:
        a, b, c = cluster
        for node in cluster:
            (node.folder / "checks").mkdir(mode=0o755, parents=True)
            node.extra["checks-dir"] = node.folder / "checks"
        install(a, "true")
        install(b, "missing-client --is-primary")
        cluster.start().wait_formed()
        a.vipctl("check", "add", "primary", "--exec", "primary", "--role", "--rise", "1")
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "db", "--require", "primary", "--wait")
        eventually(read_status, (False, ["b", "c"]), every=0.1)
        install(c, "false")
        eventually(read_status, (True, ["b"]), every=0.1)


def test_switchover_raises_no_alarm(cluster):
    since = cluster["a"].vipctl("status")["index"]
    give_role(cluster, "b")
    wait_until_healthy(cluster, "b")
    events = {(row["kind"], row["node"], row["severity"]) for row in list_events(cluster["a"], since)}
    assert events == {("role-lost", "a", "info"), ("role-gained", "b", "info")}


@pytest.mark.parametrize(("holders", "problems", "kind", "severity"), [
    ("", {"role-missing", "vip-unheld"}, "role-missing", "warning"),
    ("ac", {"role-duplicated", "role-barred"}, "role-split", "critical"),
])  # fmt: skip
def test_wrong_number_of_passing_nodes_is_reported(cluster, holders, problems, kind, severity):
    node = cluster["b"]
    since = node.vipctl("status")["index"]
    give_role(cluster, *holders)
    assert wait_for_event(node, kind, since)["severity"] == severity
    eventually(lambda: set(list_check_problems(node)), problems)
    assert node.vipctl_raw("doctor").returncode == FAILED
    assert read_metric(node, 'vipd_check_role_holders{check="primary"}') == len(holders)
    refused = node.vipctl_raw("maintenance", "run", "--yes", "--", "true")
    assert refused.returncode == UNSAFE and "primary" in refused.stderr

    node.vipctl("leader", "transfer", cluster.any(but=[cluster.leader().name]).name, "--wait")
    give_role(cluster, "a")
    assert wait_for_event(node, f"{kind}-end", since)["over"]
    assert [row["kind"] for row in list_events(node, since)].count(kind) == 1
    for role in ("no", "yes"):  # The next test need not wait for the bar to end.
        node.vipctl("check", "set", "primary", "--role", role, "--force")


@pytest.mark.in_ci("b-cba")
@pytest.mark.parametrize(("leader", "order"), [("b", "cba"), ("a", "bca")])
def test_maintenance_takes_the_node_with_the_role_last_and_lets_the_role_move(cluster, tmp_path, leader, order):
    if cluster.leader().name != leader:
        cluster["a"].vipctl("leader", "transfer", leader, "--wait")
    a, c = (cluster[name].folder / "www/primary" for name in "ac")
    has_vip = f"ip -n {cluster['a'].netns} addr | grep -q 10.77.1.1/"
    command = f"echo $VIPD_NODE >>{tmp_path}/order; if [ $VIPD_NODE = a ]; then {has_vip} && mv {a} {c}; fi"
    done = cluster["c"].vipctl_raw("maintenance", "run", "--yes", "--settle", "2s", "--", "sh", "-c", command)
    assert done.returncode == DONE, done
    assert "a has the role of check primary" in done.stdout
    assert (tmp_path / "order").read_text().split() == list(order)
    wait_until_healthy(cluster, "c")
