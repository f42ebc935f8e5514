"""Tests, under real systemd, that a fault of the daemon alone does not keep the VIP of a pair down.

The pair's arbiter is its gateway, so the host of a failed daemon still answers the other node's probes."""

import contextlib
import json

import pytest

from cluster import CALM, ip_batch, wait_until
from pairs import GATEWAY
from systemd_hosts import systemd_hosts
from waits import after, eventually, stays

pytestmark = [pytest.mark.weight(2), pytest.mark.xdist_group("daemon-faults")]

VIP = "10.77.1.1"
CONFIG = "/etc/vipd/vipd.yaml"
PROGRAM = "/opt/vipd/bin/vipd"
DROP_IN = "/etc/systemd/system/vipd.service.d/test.conf"
WATCHDOG_S = 10


def read_status(host):
    return json.loads(host.run("vipctl", "status", "-o", "json", check=False).stdout)


def read_property(host, name):
    return host.systemctl("show", "-P", name, "vipd")


def wait_paired(hosts):
    def is_paired(host):
        status = read_status(host)
        return status.get("survives") and "gateway" in status.get("pair", {})

    wait_until(lambda: all(map(is_paired, hosts)), "either node may take over", every=0.3)


def wait_held_by(host):
    def read_owner_and_state():
        row = json.loads(host.run("vipctl", "vip", "show", "web", "-o", "json", check=False).stdout)
        return row.get("owner"), row.get("state")

    eventually(read_owner_and_state, (host.name, "held"), every=0.3)
    eventually(lambda: host.node.has(VIP))


@pytest.fixture(scope="module")
def booted():
    with systemd_hosts(["a", "b"], CALM) as (_, hosts):
        for host in hosts.values():
            ip_batch([f"route add default via {GATEWAY} dev eth0"], host.node.netns)
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
        hosts["a"].vipctl("settings", "set", "arbiter=gateway")
        hosts["a"].vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--wait")
        yield list(hosts.values())


@pytest.fixture
def pair(booted):
    """Gives a test the two hosts, of which the first holds the VIP."""
    for host in booted:
        host.systemctl("start", "vipd")
    wait_paired(booted)
    holder = booted[0].vipctl("vip", "show", "web")["owner"]
    yield sorted(booted, key=lambda host: host.name != holder)
    for host in booted:
        print(f"--- {host.name}\n{host.read_journal('-n', '40')}")


@contextlib.contextmanager
def replaced_file(host, name, change):
    """Replaces a file by `change(text)`, and puts the old one back afterwards."""
    path = host.path(name)
    saved = path.rename(path.with_name("saved"))
    host.write(name, change(saved.read_text(errors="replace")), mode=saved.stat().st_mode)
    try:
        yield
    finally:
        saved.rename(path)


def count_log_messages(host, message_id):
    return len(host.read_journal("--quiet", f"VIPD_MSG_ID={message_id}").splitlines())


def test_systemd_restarts_a_daemon_that_hangs(pair):
    owner, other = pair
    pid = read_property(owner, "MainPID")
    other_pid = read_property(other, "MainPID")
    owner.systemctl("kill", "--signal=STOP", "--kill-who=main", "vipd")
    # The other node has no quorum now, so a restart would cost it its lease.
    eventually(lambda: read_property(other, "WatchdogUSec"), "10min", every=0.3)
    eventually(lambda: read_property(owner, "MainPID"), lambda value: value not in (pid, "0"), every=0.5)
    wait_paired(pair)
    eventually(lambda: owner.node.has(VIP) or other.node.has(VIP))
    eventually(lambda: read_property(other, "WatchdogUSec"), f"{WATCHDOG_S}s", every=0.3)
    assert read_property(other, "MainPID") == other_pid


BROKEN_FILES = [
    pytest.param(CONFIG, lambda text: text + "notify: {form: vipd@example.com}\n", id="misspelt-key"),
    pytest.param(CONFIG, lambda text: text.replace("data: /var/lib/vipd", "data: /var/lib/vidp"), id="other-directory"),
    pytest.param(PROGRAM, lambda _: "#!/bin/sh\nexit 5\n", id="broken-program", marks=pytest.mark.release),
]


@pytest.mark.in_ci("misspelt-key")
@pytest.mark.parametrize(("name", "change"), BROKEN_FILES)
def test_a_restart_that_would_fail_hands_the_vip_and_the_vote_over(pair, name, change):
    owner, other = pair
    n_shutdowns = count_log_messages(owner, "shutdown")
    with replaced_file(owner, name, change):
        assert owner.run("systemctl", "restart", "vipd", check=False).returncode != 0
        eventually(lambda: count_log_messages(owner, "shutdown"), n_shutdowns + 1, every=0.3)
        wait_held_by(other)
        other.systemctl("restart", "vipd")  # The dead daemon of the other host does not freeze the pair.
        wait_held_by(other)


def test_a_restart_with_a_harmless_change_keeps_the_vip(pair):
    owner, _ = pair
    n_shutdowns, n_restarts = count_log_messages(owner, "shutdown"), count_log_messages(owner, "handing")
    with replaced_file(owner, CONFIG, lambda text: text + "notify: {from: vipd@example.com}\n"):
        owner.systemctl("restart", "vipd")
    eventually(lambda: count_log_messages(owner, "handing"), n_restarts + 1, every=0.3)
    assert count_log_messages(owner, "shutdown") == n_shutdowns


@pytest.mark.release
def test_the_other_node_takes_over_after_a_restart_that_fails_unexpectedly(pair):
    owner, other = pair
    owner.write(DROP_IN, "[Service]\nExecStartPre=/bin/false\nRestart=no\n")
    try:
        owner.systemctl("daemon-reload")
        assert owner.run("systemctl", "restart", "vipd", check=False).returncode != 0
        wait_held_by(other)
    finally:
        owner.path(DROP_IN).unlink()
        owner.systemctl("daemon-reload")


@pytest.mark.release
def test_systemd_does_not_restart_a_daemon_whose_disk_hangs():
    with systemd_hosts(["a"], CALM) as (cluster, hosts):
        host = hosts["a"]
        host.node.data = host.path("/var/lib/vipd")
        disk = cluster.own_disk(host.node)
        if disk is None:
            pytest.skip("this kernel has no loop devices")
        host.power_on()
        host.wait_booted()
        host.vipctl("vip", "add", f"{VIP}/16", "--wait")
        pid = read_property(host, "MainPID")
        cluster.freeze(disk)
        try:
            assert host.run("vipctl", "vip", "add", "10.77.1.2/16", "--timeout", "1s", check=False).returncode != 0
            stays(lambda: read_property(host, "SubState"), "running", until=after(1.5 * WATCHDOG_S), every=0.5)
        finally:
            cluster.thaw(disk)
        assert read_property(host, "MainPID") == pid
