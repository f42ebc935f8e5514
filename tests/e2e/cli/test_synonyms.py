"""Tests how vipctl handles command synonyms and the commands of other tools on a real cluster. Also tests
the restoration of that cluster from a backup."""

import json
import re
import shlex
import signal
import subprocess

import pytest
import yaml
from cluster import CALM, DONE, PATIENCE_S, TIMED_OUT, USAGE, VIPCTL, Cluster, wait_until

SYNONYM_COMMANDS = [
    "vip add 10.77.1.1/16 --dev eth0 --name web --wait", "vip add 10.77.1.2/16 --name db --wait", "get vips -o wide", "vip ls --json",
    "describe vip web", "node ls --yaml", "describe node a", "vip move web --to b --wait", "node drain c --wait", "uncordon c --wait",
    "group ls", "get nodes",
]  # fmt: skip

# These lines are commands of other tools, questions, or commands with one mistake. None may change anything.
FOREIGN_COMMANDS = [
    "web down", "web down?", "web up", "stop web", "start web", "web b", "del web", "rm web", "remove web", "web delete",
    "kubectl delete pod web", "kubectl drain b --ignore-daemonsets", "kubectl scale deployment web --replicas=0",
    "pcs resource disable web", "pcs resource move web b", "pcs resource delete web", "pcs node standby b", "pcs cluster stop b",
    "crm resource stop web", "crm node standby b", "ip addr del 10.77.1.1/16 dev eth0", "ip addr add 10.77.1.9/16 dev eth0",
    "ip link set eth0 down", "ctdb delip 10.77.1.1", "ctdb disable", "ctdb moveip 10.77.1.1 1", "ctdb ban 60", "systemctl stop web",
    "systemctl stop vipd", "systemctl disable web", "docker rm web", "docker swarm join-token worker", "virsh migrate web b",
    "nomad node drain -enable b", "consul leave", "etcdctl del web", "etcdctl member remove c", "keepalived stop", "vip dell web",
    "vip disbale web", "vip web disable", "vip del web --now", "vip del web --yes", "vip disable web --for 10m",
    "vip disable web \u2014wait", "drian b", "drain b now", "drain", "node rmeove c", "node remove c --purge", "move web to b",
    "web move b", "failover web", "reboot b", "restart web", "why is web down", "can I drop web", "what if b dies", "do not delete web",
    "remove node c", "delete all", "settings timing=fast", "set timing fast", "rebalance now", "balance", "leader b", "make b leader",
    "leader transfer b c", "undo", "invite me", "token", "apply --validate", "apply -f FILE --validate",
    "load FILE", "kubectl apply -f FILE", "kubectl delete -f FILE",
]  # fmt: skip


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as running:
        yield running.start().wait_formed()


def test_command_synonyms_are_executed(cluster):
    a = cluster["a"]
    for line in SYNONYM_COMMANDS:
        done = a.vipctl_raw(*line.split())
        assert done.returncode == DONE and done.stdout and not done.stderr, (line, done)
    assert cluster.vip("web")["owner"] == "b"


def get_revision_and_history_length(node):
    return node.vipctl("export", "--state")["revision"], len(node.rows("history", "--limit", "0"))


def test_foreign_and_mistyped_commands_change_nothing(cluster, tmp_path):
    a = cluster["a"]
    a.vipctl_raw("vip", "add", "10.77.1.1/16", "--name", "web")  # This adds the VIP in case the test runs alone.
    empty = tmp_path / "cluster.yaml"
    empty.write_text("vips: []\n")
    was = get_revision_and_history_length(a)
    for line in FOREIGN_COMMANDS:
        done = a.vipctl_raw(*(str(empty) if word == "FILE" else word for word in line.split()))
        assert done.returncode == USAGE and "\n        vipctl " in done.stderr and not done.stdout, (line, done)
    assert get_revision_and_history_length(a) == was


LOOSELY_WRITTEN_VALUES = [  # Each row has a command, and the attributes that it should set.
    ("vip set spaced --prefer 'a = 100, b=50' --nodes 'a, b'", {"prefer": {"a": 100, "b": 50}, "nodes": ["a", "b"]}),
    ("vip set spaced --prefer b", {"prefer": {"b": 100}}),
    ("vip set spaced --failback 1h30m", {"failback": "after 90m"}),
    ("check set slow --every '1.5 s' --time 250msec", {"every_ms": 1500, "timeout_ms": 250}),
    ("check set slow --every 2min --time '1 sec'", {"every_ms": 120000, "timeout_ms": 1000}),
]


def test_loosely_written_lists_and_durations_are_accepted(cluster):
    a = cluster["a"]
    a.vipctl("vip", "add", "10.77.1.8/16", "--name", "spaced", "--disabled")
    a.vipctl("check", "add", "slow", "--process", "init")
    for line, wanted in LOOSELY_WRITTEN_VALUES:
        done = a.vipctl_raw(*shlex.split(line))
        assert done.returncode == DONE, (line, done.stderr)
        shown = a.vipctl(line.split()[0], "show", line.split()[2])
        assert {key: shown.get(key) for key in wanted} == wanted, (line, shown)
    a.vipctl("vip", "del", "spaced")
    a.vipctl("check", "del", "slow")


REJECTED_COMMANDS = [
    "vip show nix", "vip move web --to nix", "vip add 10.77.0.2/16", "vip add 10.77.1.300", "vip set web --prefer a=0",
    "vip set web --hook x=y", "node show nix", "node remove nix", "group show nix", "check show nix", "check add x",
    "service show nix", "service add x --vip web", "notify add x", "notify show nix", "rollback 99999", "settings set nix=1",
    "settings set announce.count=x", "maintenance resume", "maintenance resume --retry --done", "apply -f /nonexistent.yaml",
    "apply -f /", "leader transfer nix", "history --since nix", "explain vip nix", "key rotate nix", "vip set web --require nix",
    "vip set web --nodes a,nix", "vip set web --apart-from nix", "vip set web --name db", "vip move web b", "group add web",
    "service add x --port 80 --to 10.77.0.99 --vip web,nix",
]  # fmt: skip


def test_each_error_suggests_a_next_step(cluster):
    """The suggested command must contain the real names, not placeholders such as NAME or NODE."""
    for line in REJECTED_COMMANDS:
        done = cluster["a"].vipctl_raw(*line.split())
        said = done.stderr.splitlines()
        assert done.returncode != DONE and said[0].startswith("vipctl: ") and len(said) > 1, (line, done)
        assert not re.search(r"\b(NAME|NODE|VIP --|ADDRESS|TOKEN)\b", said[1]), (line, done)


READ_COMMANDS = ["vip list", "vip show off", "node list", "status", "history", "settings", "metrics", "key list", "group list", "version"]


def test_yaml_output_matches_json_output(cluster):
    """One VIP has a name that YAML would read as a boolean. Only names and keys are compared, because values change over time."""
    a = cluster["a"]
    a.vipctl("vip", "add", "10.77.1.7/16", "--name", "off", "--wait")

    def load_names_and_keys(line, way, load):
        read = load(a.vipctl_raw(*line.split(), "-o", way).stdout)
        return [(row.get("name"), list(row)) for row in ([read] if isinstance(read, dict) else read)]

    for line in READ_COMMANDS:  # The state may change between the two commands, so the comparison is retried.
        wait_until(lambda at=line: load_names_and_keys(at, "yaml", yaml.safe_load) == load_names_and_keys(at, "json", json.loads),
                   f"the same of {line}")
    a.vipctl("vip", "del", "off", "--wait")


def test_following_events_ends_when_the_reader_closes_the_pipe(cluster):
    """`events --follow` must exit even if there is no new event to write."""
    following = subprocess.Popen([VIPCTL, "-s", cluster["a"].control, "events", "--follow"], stdout=subprocess.PIPE)
    assert following.stdout.readline()
    following.stdout.close()
    assert following.wait(PATIENCE_S) == -signal.SIGPIPE


def test_backup_restores_pins_and_drains_in_a_new_cluster(cluster, tmp_path):
    a = cluster["a"]
    a.vipctl_raw("vip", "add", "10.77.1.1/16", "--name", "web")  # This adds the VIP in case the test runs alone.
    a.vipctl("vip", "move", "web", "--to", "b", "--wait")
    # No server listens on these ports. With a short check interval, the first backend might be marked as
    # down before the second, and draining the second would then be rejected. The long interval prevents
    # that.
    a.vipctl("service", "add", "dns", "--allow", "all", "--vip", "web", "--port", "53/udp", "--to", "10.77.0.1:5353,10.77.0.2:5353",
             "--every", "1m")
    a.vipctl("service", "drain", "dns", "10.77.0.2:5353")
    a.vipctl("check", "add", "never", "--file", "/nonexistent")
    # This VIP can never be held, so the restored document never takes full effect.
    a.vipctl("vip", "add", "10.77.1.9/16", "--name", "lost", "--require", "never")
    a.vipctl("drain", "c", "--wait")
    backup = tmp_path / "cluster.yaml"
    backup.write_text(a.vipctl_raw("export", "--state").stdout)
    assert json.loads(a.vipctl_raw("export", "--state", "-o", "json").stdout)["state"] == [
        "vip move web --to b", "drain c", "service drain dns 10.77.0.2:5353",
    ]  # fmt: skip
    with Cluster(3, profile=CALM) as other:
        node = other.start().wait_formed()["a"]

        def apply_reports_the_unheld_vip():
            done = node.vipctl_raw("apply", "-f", backup, "--state", "--wait", "--timeout", "3s")
            assert done.returncode == TIMED_OUT, done
            return "lost" in done.stderr

        wait_until(apply_reports_the_unheld_vip, "all the others are real")
        was, now = [{row["name"]: (row["address"], row.get("pinned")) for row in of.rows("vip", "list")} for of in (a, node)]
        assert now == was and now["web"][1] == "b"
        wait_until(lambda: "drained" in [row["status"] for row in node.rows("node", "list") if row["name"] == "c"], "c is drained")
        assert [at["state"] == "draining" for at in node.vipctl("service", "show", "dns")["backends"]] == [False, True]
