"""Tests that vipd never chooses an arbiter, and that a pair gets no exclusive VIP until somebody has chosen."""

import json

import pytest

from cluster import UNSAFE, Cluster, run, wait_until
from empty_hosts import Hosts, build_setup_command
from gateways import add_default_routes, isolate_ports
from pairs import GATEWAY
from receivers import WEB, run_inbox
from releases import BUILD_S, RELEASE_0_9, build_vipd, finish_upgrade
from waits import after, eventually, stays

TAKEOVER_S = 8  # With the gateway as its arbiter, a pair with the timing CALM takes over within this time.


def get_pair(node):
    return node.vipctl("status").get("pair", {})


def list_problems(node):
    return [problem["cause"] for problem in node.vipctl("status")["problems"]]


def apply_text(node, text, **options):
    path = node.folder / "document.yaml"
    path.write_text(text)
    return node.vipctl("apply", "-f", path, **options)


def test_a_new_pair_refuses_exclusive_vips_until_somebody_has_chosen():
    with Cluster(2, arbiter="unset") as cluster:
        add_default_routes(cluster)
        a, _ = cluster.start().wait_formed()
        exclusive, stateless = cluster.vip4(0), cluster.vip4(1)
        refusal = a.vipctl_raw("vip", "add", exclusive)
        assert refusal.returncode == UNSAFE
        assert all(way in " ".join(refusal.stderr.split()) for way in ("--stateless yes", "witness", "an arbiter", "arbiter=none"))

        cluster.add_vip(stateless, "--name", "proxy", "--group", "front", "--stateless", "yes")
        a.vipctl("vip", "set", "proxy", "--stateless", "no", code=UNSAFE)
        a.vipctl("group", "set", "front", "--stateless", "no", code=UNSAFE)
        vips = f"vips: {{proxy: {{address: {stateless}, group: front, stateless: true}}, db: {{address: {exclusive}}}}}\n"
        apply_text(a, f"settings: {{arbiter: auto}}\n{vips}", code=UNSAFE)
        assert a.vipctl("settings")["arbiter"] == "unset"
        assert "no-arbiter" not in list_problems(a)

        apply_text(a, f"settings: {{arbiter: none}}\n{vips}")
        with cluster.witness(exclusive) as witness:
            cluster.wait_served(witness, exclusive)
        assert "no-arbiter" not in list_problems(a)
        assert "arbiter: none" in a.vipctl_raw("export").stdout
        assert "do not fail over" in a.vipctl_raw("settings", "set", "arbiter=auto").stderr


def test_join_says_what_a_pair_needs():
    with Hosts(2) as hosts:
        a, b = hosts
        token = hosts.run_setup(a, "init", "--address", a.ip4, "--timing", "wan")["token"]
        output = run(*build_setup_command(b, "join", token)).stdout
        assert "2 vote" in output and "--witness" in output and "--stateless" in output


@pytest.mark.late
@pytest.mark.limit(BUILD_S + 300)
def test_an_upgraded_pair_in_two_rooms_has_one_holder_and_is_told_to_choose():
    old_vipd = build_vipd(RELEASE_0_9)
    with Cluster(2) as cluster, run_inbox(cluster) as received:
        add_default_routes(cluster)
        a, b = [node.start(vipd=old_vipd) for node in cluster]
        cluster.wait_formed()
        eventually(lambda: get_pair(a).get("gateway"), GATEWAY, every=0.1)
        vip = cluster.vip4(0)
        owner = cluster.add_vip(vip)
        a.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")

        with cluster.witness(vip) as witness:
            finish_upgrade(a, b)
            for node in cluster:
                eventually(lambda node=node: get_pair(node), {"arbiter": ""}, every=0.1)
            assert a.vipctl("settings")["arbiter"] == "unset"
            assert "vipctl settings set arbiter=" in " ".join(a.vipctl_raw("status").stdout.split())

            def has_warned():
                alerts = [alert for row in received("http") for alert in json.loads(row["body"])["alerts"]]
                return any("vipctl settings set arbiter=" in str(alert["annotations"]) for alert in alerts)

            wait_until(has_warned, "a notification names the command", every=0.2)

            cluster.wait_served(witness, vip)
            isolate_ports(cluster, "on")  # Each room still has the gateway.
            stays(lambda: witness.holders(vip), lambda names: set(names) <= {owner.name}, until=after(TAKEOVER_S), every=0.1)
            witness.assert_single()
