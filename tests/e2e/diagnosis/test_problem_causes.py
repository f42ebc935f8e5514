"""Real faults give problems with stable causes, so that programs need not read the sentences."""

import json

import pytest

from cluster import CALM, Cluster, ip, wait_until


@pytest.fixture
def cluster():
    with Cluster(3, profile=CALM, name="prod") as made:
        made.start().wait_formed()
        made["a"].vipctl("vip", "add", made.vip4(0), "--name", "web")
        made.wait_held("web")
        yield made


def query(node, command):
    return json.loads(node.vipctl_raw(command, "-o", "json").stdout or "{}")


def wait_for_cause(node, cause, /, **values):
    """Returns the problem with that cause and those values, as soon as `status` on the node lists it."""

    def find():
        problems = query(node, "status").get("problems", [])
        return next((row for row in problems if row["cause"] == cause and values.items() <= row.items()), None)

    return wait_until(find, f"a problem with the cause {cause} and {values}", every=0.2)


def test_status_is_healthy_only_without_problems(cluster):
    a = cluster["a"]

    def is_healthy_and_redundant():
        shown = a.vipctl_raw("status").stdout
        return "Cluster prod: healthy" in shown and "Redundancy: OK" in shown

    wait_until(is_healthy_and_redundant, "a healthy cluster", every=0.2)
    assert "log index" not in a.vipctl_raw("status").stdout
    assert "log index" in a.vipctl_raw("status", "-o", "wide").stdout
    for node in cluster:
        assert all(row["cause"] for row in query(node, "doctor")["rows"])

    a.vipctl("drain", "c")
    assert wait_for_cause(a, "node-drained")["node"] == "c"
    assert "healthy" not in a.vipctl_raw("status").stdout


def test_a_stopped_node_differs_from_a_crashed_one(cluster):
    cluster["c"].terminate()
    assert wait_for_cause(cluster["a"], "node-stopped")["node"] == "c"
    cluster["c"].start()
    cluster.wait_formed()
    cluster["b"].kill()
    assert wait_for_cause(cluster["a"], "node-down")["node"] == "b"
    cluster["c"].kill()
    wait_for_cause(cluster["a"], "no-quorum")


def test_a_firewall_that_drops_udp_is_named_on_both_sides():
    def find_causes(*nodes):
        return {row["cause"] for node in nodes for row in query(node, "doctor").get("rows", [])}

    with Cluster(3, profile=CALM) as cluster:
        a, b, c = cluster
        chain = "add table inet f; add chain inet f i { type filter hook input priority 0; }"
        a.exec("nft", f"{chain}; add rule inet f i udp dport 7400 drop")
        cluster.start()
        wait_until(lambda: "udp-blocked" in find_causes(a), "the cause on the blocked node")
        wait_until(lambda: "node-cannot-receive" in find_causes(b, c), "the cause on the other nodes")


def test_only_a_disabled_interface_gets_the_command_to_enable_it(cluster):
    a = cluster["a"]
    ip("-n", cluster.bridge, "link", "set", "p-a", "down")
    assert wait_for_cause(a, "cluster-link-down")["command"] == "ip link show eth0"
    a.link("down")
    wait_for_cause(a, "cluster-link-down", command="ip link set eth0 up")


def drop_udp(node, *hooks):
    chains = (f"add chain inet f {hook}s {{ type filter hook {hook} priority 0; }}; add rule inet f {hook}s udp dport 7400 drop"
              for hook in hooks)  # fmt: skip
    node.exec("nft", "; ".join(("add table inet f", *chains)))


def test_a_member_that_loses_udp_in_both_directions_is_not_reported_as_crashed():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        blocked, other, _ = cluster
        drop_udp(blocked, "input", "output")
        for node in (blocked, other):
            assert "UDP" in wait_for_cause(node, "udp-blocked", node=blocked.name)["advice"]
        blocked.kill()
        wait_for_cause(other, "node-down")


def test_a_member_that_receives_no_udp_does_not_advise_a_recovery():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        blocked = cluster["a"]
        drop_udp(blocked, "input")

        def find_problems():
            rows = query(blocked, "doctor").get("rows", [])
            causes = [row["cause"] for row in rows]
            is_complete = causes.count("udp-blocked") == 2 and {"no-quorum", "node-cannot-receive"} <= set(causes)
            return {row["cause"]: row for row in rows} if is_complete else None

        problems = wait_until(find_problems, "the problems of the blocked node", every=0.2)
        assert "--recover" not in json.dumps(problems["no-quorum"])
        assert "b and c are running" in problems["no-quorum"]["effect"]
        assert "a failure of any one of b and c" in problems["node-cannot-receive"]["effect"]


def test_a_missing_hook_has_the_same_cause_for_every_node(cluster):
    cluster["a"].vipctl("vip", "set", "web", "--hook", "after-take=missing")
    wait_until(lambda: sum(row["cause"] == "hook-failing" for row in query(cluster["a"], "status")["problems"]) >= 3,
               "three reports", every=0.2)
