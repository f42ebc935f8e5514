"""Tests that vipd never chooses an arbiter, and that a pair gets no exclusive VIP until somebody has chosen."""

from cluster import UNSAFE, Cluster, run
from empty_hosts import Hosts, build_setup_command
from gateways import add_default_routes
from waits import eventually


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
        eventually(lambda: "no-arbiter" in list_problems(a))


def test_join_says_what_a_pair_needs():
    with Hosts(2) as hosts:
        a, b = hosts
        token = hosts.run_setup(a, "init", "--address", a.ip4, "--timing", "wan")["token"]
        output = run(*build_setup_command(b, "join", token)).stdout
        assert "2 vote" in output and "--witness" in output and "--stateless" in output
