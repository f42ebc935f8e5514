"""Tests that an input which is accepted, but probably misunderstood, gets a warning, and that commands show every setting."""

import re
import signal

import pytest
from cluster import CALM, DONE, PATIENCE_S, TOP, Cluster
from waits import eventually, stays

BACKEND = "10.77.0.201"  # No host has this address.
SERVICE = f"service add names --allow all --vip web --to {BACKEND}"


@pytest.fixture(scope="module")
def node():
    with Cluster(1, profile=CALM) as cluster:
        cluster.start().wait_formed()
        cluster.add_vip("10.77.1.1/16", "--name", "web")
        yield cluster["a"]


@pytest.mark.parametrize(("command", "warning"), [
    ("vip set web --ports 53,123/udp", "write 53/tcp"),
    ("vip add 10.77.1.2/16 --ports 22/tcp,80-81,53/UDP", "write 80-81/tcp"),
    ("vip set web --ports 53/tcp,123/udp", None),
    ("vip set web --ports 53/udp,80", None),
    (f"{SERVICE} --port 80,443,53/udp", "write 80/udp"),
    (f"{SERVICE} --port 53/udp,123/udp", None),
    ("check add names --dns 10.0.0.53", "example.com@10.0.0.53"),
    ("check add names --dns example.com@10.0.0.53", None),
    (f"{SERVICE} --port 53/udp --dns 10.0.0.53", "is an address"),
    (f"{SERVICE} --port 853 --dns example.com", "by UDP"),
    (f"{SERVICE} --port 53/udp --dns example.com", None),
    (f"{SERVICE} --port 53 --dns example.com", None),
    (f"{SERVICE} --port 853 --dns example.com --check-port 53", None),
])  # fmt: skip
def test_input_with_another_likely_meaning_gets_a_warning(node, command, warning):
    done = node.vipctl_raw(*command.split(), "--dry-run")
    assert done.returncode == DONE, done.stderr
    assert warning in done.stderr if warning else done.stderr == "", done.stderr


def list_documented_settings():
    manual = (TOP / "docs/reference/cluster-document.md").read_text()
    section = manual.partition("### `settings`")[2].partition("\n### ")[0]
    return set(re.findall(r"^\| `([a-z.-]+)` \|", section, re.MULTILINE))


def test_settings_lists_every_setting(node):
    expected = list_documented_settings()
    shown = {line.split()[0] for line in node.vipctl_raw("settings").stdout.splitlines()}

    assert "drain-timeout" in expected
    assert expected - shown - {name.partition(".")[0] for name in shown} == set()


def test_dry_run_warns_if_no_node_of_the_vip_can_forward():
    with Cluster(3, profile=CALM) as cluster:

        def read_warnings():
            return cluster["a"].vipctl_raw(*SERVICE.split(), "--port", "80", "--dry-run").stderr

        for name in "bc":  # At least one of them is not the leader, which then relies on its report.
            cluster[name].extra["fence"] = "nftables"
        cluster.start().wait_formed()
        cluster.add_vip("10.77.1.1/16", "--name", "web", "--nodes", "b,c")
        eventually(read_warnings, lambda text: "can forward" in text)
        cluster["a"].vipctl("vip", "set", "web", "--nodes", "all")
        assert "can forward" not in read_warnings()


def test_start_with_an_incomplete_database_logs_a_warning():
    def list_losses():
        return re.findall(r'data-incomplete.*why="(.*?)"', node.log_text())

    def restart_after(damage):
        n_starts = node.log_text().count(" ready: ")
        node.signal(signal.SIGUSR2)  # The daemon closes its database, but does not wait for a node to take over.
        assert node.process.wait(PATIENCE_S) == 0
        damage()
        node.start()
        eventually(lambda: node.log_text().count(" ready: "), n_starts + 1)

    with Cluster(1, profile=CALM) as cluster:
        node = cluster.start().wait_formed()["a"]
        restart_after(lambda: None)
        stays(list_losses, [])
        restart_after((node.data / "vipd.db-wal").unlink)
        stays(list_losses, ["vipd.db-wal is missing"])
        restart_after(lambda: (node.data / "vipd.db").write_bytes(b""))
        stays(list_losses, ["vipd.db-wal is missing", "vipd.db is empty"])
