"""Tests docs/operate/backup.md: the output of `vipctl export --state` recreates the same cluster on empty hosts."""

import random
import re

import pytest

from cluster import CALM, Cluster, wait_until
from empty_hosts import Hosts
from seeds import RUN_SEED


def bootstrap_cluster(hosts):
    first, *others = hosts
    token = hosts.run_setup(first, "init", "--cluster", "prod")["token"]
    for node in others:
        hosts.run_setup(node, "join", token)
    return first


def export_state(node):
    done = node.vipctl_raw("export", "--state")
    assert done.returncode == 0, done.stderr
    return done.stdout


def strip_export_metadata(document):
    """Returns the document's lines without the comments that differ between clusters, which state the time and the log index."""
    return [line for line in document.splitlines() if line and not re.match(r"# .*(revision|index|export)", line)]


def test_a_cluster_is_restored_on_new_hosts(say, tmp_path):
    with Hosts(3) as hosts:
        a = bootstrap_cluster(hosts)
        a.vipctl("vip", "add", hosts.vip4(0), "--name", "web", "--group", "front", "--prefer", "b", "--wait")
        a.vipctl("vip", "add", hosts.vip4(1), "--name", "db", "--wait")
        a.vipctl("settings", "set", "failback=auto")
        a.vipctl("drain", "c", "--wait")
        saved = export_state(a)
    say("a cluster is saved, and lost with its hosts")

    file = tmp_path / "cluster.yaml"
    file.write_text(saved)
    with Hosts(3) as hosts:
        a = bootstrap_cluster(hosts)
        assert a.rows("vip", "list") == []
        a.vipctl("apply", "-f", file, "--dry-run")
        a.vipctl("apply", "-f", file, "--prune", "--state", "--wait")
        held = {"web": "held", "db": "held"}  # With automatic timing, a stall can move a VIP at any moment.
        wait_until(lambda: {row["name"]: row["state"] for row in a.rows("vip", "list")} == held, "both VIPs are held")
        wait_until(lambda: strip_export_metadata(export_state(a)) == strip_export_metadata(saved), "the new cluster is as the old one")
    say("init, join and apply bring it back, with the node that was drained")


def list_pins(node):
    return {row["name"]: row.get("pinned") for row in node.rows("vip", "list")}


def test_pins_are_restored_beside_a_disabled_and_a_managed_vip(tmp_path):
    backup = tmp_path / "cluster.yaml"
    with Cluster(2, CALM) as cluster:
        a, _ = cluster.start().wait_formed()
        managed = ("vip", "add", cluster.vip4(9), "--name", "managed", "--managed-by", "controller", "--wait")
        a.vipctl(*managed)
        for number, name in enumerate(("off", "web", "db")):
            a.vipctl("vip", "add", cluster.vip4(number), "--name", name, "--prefer", "a", "--wait")
        a.vipctl("vip", "move", "managed", "off", "web", "db", "--to", "b", "--wait")
        a.vipctl("vip", "disable", "off")
        backup.write_text(export_state(a))

    with Cluster(2, CALM) as cluster:
        a, _ = cluster.start().wait_formed()
        a.vipctl("apply", "-f", backup, "--state", "--wait")
        assert list_pins(a) == {"off": "b", "web": "b", "db": "b"}
        assert [cluster.vip(name)["owner"] for name in ("web", "db")] == ["b", "b"]
        a.vipctl(*managed)
        a.vipctl("apply", "-f", backup, "--state", "--wait")
        assert list_pins(a)["managed"] == "b"


def list_words(document):
    """The VIPs of one line of pins are in the order in which they were added, which a restore does not keep."""
    return [sorted(line.split()) for line in strip_export_metadata(document)]


def draw_command(rng):
    """Returns a command that changes the configuration or the state. Many are refused, or need their --force."""
    number = rng.randrange(6)
    vip, other, node, second = f"v{number}", f"v{rng.randrange(6)}", *rng.sample("abc", 2)
    service, check = rng.choice(["s1", "s2"]), rng.choice(["passes", "fails"])
    backend = rng.choice(["10.77.0.250", "10.77.0.251:81", "10.77.0.251:82", "b:8080", "c"])
    attribute = rng.choice([
        f"--nodes {node}", f"--nodes {node},{second}", "--nodes all", f"--prefer {node}=50", f"--require {check}", "--require none",
        f"--apart-from {other}", "--stateless yes", "--stateless no", "--ports 80,53/udp", "--failback auto", "--dev missing0",
        "--track missing1", "--unit app.service", f"--vmac {number + 1}", "--unpin",
    ])  # fmt: skip
    add_vip = f"vip add 10.77.1.{number + 1}/16 --name {vip}"
    return rng.choice([
        add_vip, add_vip, f"{add_vip} {attribute}", f"{add_vip} --group g{number % 2}", f"vip set {vip} {attribute}",
        f"vip set {vip} {attribute}", f"vip move {vip} --to {node}", f"vip move {vip} --to {node}", f"vip disable {vip}",
        f"vip enable {vip}",
        f"drain {node}", f"undrain {node}", f"node set {node} --role {rng.choice(['voter', 'auto'])}", "node set c --role spare",
        "check add passes --file /proc/version", "check add fails --file /nonexistent",
        f"service add {service} --vip {vip} --port {rng.choice(['80', '80,443', 'all'])} --to {backend} --allow all",
        f"service set {service} --add {backend}", f"service drain {service} {backend}", f"service drain {service} {backend}",
        f"notify add n1 --exec missing --vip {vip}", f"vip del {vip}", "settings set failback=auto",
    ]).split() + rng.choice([[], ["--force"], ["--force"]])  # fmt: skip


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.release) for seed in range(1, 12))])
def test_any_state_that_commands_reach_is_restored(seed, tmp_path):
    rng = random.Random(f"{RUN_SEED} {seed}")
    backup = tmp_path / "cluster.yaml"
    with Cluster(3, CALM) as cluster:
        a = cluster.start().wait_formed()["a"]
        for command in (draw_command(rng) for _ in range(120)):
            assert a.vipctl_raw(*command).returncode >= 0, command
        backup.write_text(export_state(a))

    with Cluster(3, CALM) as cluster:
        a = cluster.start().wait_formed()["a"]
        done = a.vipctl_raw("apply", "-f", backup, "--prune", "--state")
        assert done.returncode == 0, f"{done.stderr}\n{backup.read_text()}"
        assert list_words(export_state(a)) == list_words(backup.read_text())
