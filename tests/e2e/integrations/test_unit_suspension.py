"""A unit is suspended when its node's lease ends, and continues only if no other node can have run it. The hosts run a real systemd."""

import contextlib
import json
import shutil
import time

import pytest

import releases
from cluster import CALM, run, wait_until
from systemd_hosts import systemd_hosts
from waits import after, eventually, stays

pytestmark = [pytest.mark.release, pytest.mark.weight(2), pytest.mark.xdist_group("unit-suspension"), pytest.mark.limit(300)]

VIP = "10.77.1.1"
SUSPENSION_MAX_S = 10
# A child of the server appends the time to /root/writes. All hosts share a clock.
WRITER = "#!/bin/sh\nwhile :; do date +%s.%N >>/root/writes; sleep 0.05; done &\nwait\n"
# With the legacy control groups, systemd in a container can miss the end of a child, and then waits for the whole timeout.
WRITER_UNIT = "[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/root/writer\nTimeoutStopSec=2s\n"
# Like the real one, this script ends its container at SIGTERM.
COMPOSE = """#!/usr/bin/python3
import pathlib, signal
signal.signal(signal.SIGTERM, lambda *_: pathlib.Path("/root/container").unlink())
pathlib.Path("/root/container").touch()
signal.pause()
"""
UNITS = {
    "writer.service": WRITER_UNIT,
    "second.service": WRITER_UNIT,
    "watched.service": WRITER_UNIT + "WatchdogSec=1h\n",
    "starting.service": WRITER_UNIT + "ExecStartPost=/bin/sleep infinity\nTimeoutStartSec=1h\n",
    "setup.service": "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n",
    "report.timer": "[Timer]\nOnActiveSec=1h\nUnit=setup.service\n",
    "compose.service": "[Service]\nExecStart=/root/docker-compose up\n",
    "cache.service": "[Service]\nType=notify\nExecStart=/usr/bin/redis-server --supervised systemd --protected-mode no --dir /root\n",
}


class Scene:
    """The cluster, and what the tests do to it. The VIP begins on a."""

    def __init__(self, cluster, hosts):
        self.cluster = cluster
        self.hosts = hosts
        self.a, self.b = hosts["a"], hosts["b"]

    def wait_all_up(self):
        def are_all_up():
            done = self.b.run("vipctl", "node", "list", "-o", "json", check=False)
            rows = json.loads(done.stdout) if done.returncode == 0 else []
            return len(rows) == len(self.hosts) and all(row["status"] == "up" and row["lease_ms"] > 0 for row in rows)

        wait_until(are_all_up, "all nodes are up", every=0.3)

    def add_vip(self, units="writer", nodes="a", wait=True):
        options = ("--prefer", "a=100", "--nodes", nodes, "--unit", units, *(["--wait"] if wait else []))
        self.b.vipctl("vip", "add", f"{VIP}/16", "--name", "web", *options)

    def get_pid(self, unit="writer"):
        return int(self.a.systemctl("show", "-P", "MainPID", unit))

    def get_state(self, pid):
        """Returns what a process of a is doing: "runs", "suspended" or "gone"."""
        stat = self.a.run("cat", f"/proc/{pid}/stat", check=False).stdout
        state = stat.rpartition(")")[2].split()[0] if stat else "Z"
        return {"T": "suspended", "Z": "gone"}.get(state, "runs")

    def wait_state(self, pid, state):
        eventually(lambda: self.get_state(pid), state, every=0.2)

    def cut_off_until_suspended(self, unit="writer"):
        pid = self.get_pid(unit)
        self.cluster.isolate("a")
        self.wait_state(pid, "suspended")
        return pid

    def wait_killed_early(self, pid):
        """Waits for the end of a process. The limit on a suspension must not be the cause."""
        since = time.monotonic()
        self.wait_state(pid, "gone")
        assert time.monotonic() - since < SUSPENSION_MAX_S / 2

    def heal_and_wait_started_anew(self, old_pid, unit="writer"):
        self.cluster.heal()
        pid = eventually(lambda: self.get_pid(unit), lambda pid: pid not in (0, old_pid), every=0.2)
        assert self.get_state(pid) == "runs"

    def list_unit_failures(self):
        return [row for row in self.b.vipctl("history") if row["kind"] == "unit-fails"]


def read_writes(host):
    return [float(line) for line in host.path("/root/writes").read_text().split()]


@contextlib.contextmanager
def switch_that_forwards_nothing(cluster):
    """A bridge forwards nothing between isolated ports, and the hosts keep their carrier."""

    def set_isolated(value):
        commands = "".join(f"link set dev p-{node.name} isolated {value}\n" for node in cluster)
        run("bridge", "-netns", cluster.bridge, "-batch", "-", input=commands)

    set_isolated("on")
    try:
        yield
    finally:
        set_isolated("off")


@contextlib.contextmanager
def boot(names, profile, old_programs=()):
    with systemd_hosts(names, profile) as (cluster, hosts):
        for host in hosts.values():
            host.write("/root/writer", WRITER, mode=0o755)
            host.write("/root/docker-compose", COMPOSE, mode=0o755)
            host.write("/root/writes", "")
            for unit, text in UNITS.items():
                host.write(f"/etc/systemd/system/{unit}", text)
                host.write(f"/etc/vipd/units.d/{unit}", "")
            for program in old_programs:
                folder = releases.build_programs(releases.LAST_RELEASE, program)
                place = "libexec/vipd" if program == "vipd-units" else "bin"
                shutil.copy(folder / program, host.path(f"/opt/vipd/{place}/{program}"))
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
        scene = Scene(cluster, hosts)
        scene.wait_all_up()
        yield scene


@pytest.fixture(scope="module")
def booted():
    with boot(["a", "b", "c"], CALM) as scene:
        yield scene


@pytest.fixture
def scene(booted):
    """Gives a test three running nodes without a VIP. No test may make a unit count as failed."""
    yield booted
    print(booted.a.read_journal("-n", "60"))
    booted.cluster.heal()
    booted.wait_all_up()
    booted.b.vipctl("vip", "del", "web", "--wait")
    for host in booted.hosts.values():
        host.write("/root/writes", "")
    assert booted.list_unit_failures() == []


def test_no_process_works_without_a_lease_and_all_continue(scene):
    scene.add_vip("setup,writer,second,report.timer")
    pids = [scene.get_pid("second"), scene.cut_off_until_suspended()]
    scene.wait_state(pids[0], "suspended")
    for unit in ("setup", "report.timer"):
        eventually(lambda unit=unit: scene.a.systemctl("show", "-P", "ActiveState", unit), "inactive", every=0.2)
    writes = read_writes(scene.a)
    stays(lambda: read_writes(scene.a), writes, until=after(0.5), every=0.1)

    scene.cluster.heal()
    eventually(lambda: scene.a.systemctl("show", "-P", "ActiveState", "report.timer"), "active", every=0.2)
    assert [scene.get_state(pid) for pid in pids] == ["runs", "runs"]
    eventually(lambda: len(read_writes(scene.a)) > len(writes))


def test_the_unit_of_a_hung_daemon_continues(scene):
    scene.add_vip()
    pid = scene.get_pid()
    scene.a.systemctl("kill", "--signal=STOP", "vipd")
    try:
        scene.wait_state(pid, "suspended")
    finally:
        scene.a.systemctl("kill", "--signal=CONT", "vipd")
    scene.wait_state(pid, "runs")


def test_a_unit_is_killed_if_its_vip_has_moved_away_and_back(scene):
    scene.add_vip(nodes="a,b")
    pid = scene.cut_off_until_suspended()
    eventually(lambda: read_writes(scene.b), every=0.1)
    scene.cluster.heal()
    scene.wait_killed_early(pid)
    assert max(read_writes(scene.a)) < min(read_writes(scene.b))
    scene.wait_all_up()
    scene.b.vipctl("vip", "move", "web", "--to", "a", "--wait")
    scene.heal_and_wait_started_anew(pid)


def test_a_suspension_ends_after_ten_seconds(scene):
    scene.add_vip()
    pid = scene.cut_off_until_suspended()
    since = time.monotonic()
    scene.wait_state(pid, "gone")
    assert SUSPENSION_MAX_S / 2 < time.monotonic() - since < 2 * SUSPENSION_MAX_S
    scene.heal_and_wait_started_anew(pid)


@pytest.mark.parametrize(
    "command",
    [
        "restart --no-block vipd",
        "kill --signal=KILL vipd",
        "restart vipd-units",
        "kill --signal=KILL --kill-who=main vipd-units",
        "try-restart --no-block writer",
    ],
)
def test_a_suspended_unit_is_killed_if_it_or_its_supervisors_are_disturbed(scene, command):
    scene.add_vip()
    pid = scene.cut_off_until_suspended()
    scene.a.systemctl(*command.split())
    scene.wait_killed_early(pid)
    eventually(lambda: scene.a.systemctl("show", "-P", "ActiveState", "writer"), lambda state: state in ("inactive", "failed"), every=0.2)
    scene.heal_and_wait_started_anew(pid)


def test_a_reload_of_systemd_does_not_end_a_suspension(scene):
    scene.add_vip()
    pid = scene.cut_off_until_suspended()
    scene.a.systemctl("daemon-reexec")
    scene.cluster.heal()
    scene.wait_state(pid, "runs")


@pytest.mark.parametrize("unit", ["watched", "starting"])
def test_other_services_are_killed_at_once(scene, unit):
    scene.add_vip(unit, wait=unit != "starting")
    pid = eventually(lambda: scene.get_pid(unit), every=0.2)
    scene.cluster.isolate("a")
    stays(lambda: scene.get_state(pid) != "suspended", until=lambda: scene.get_state(pid) == "gone", every=0.3)


def test_a_script_may_end_its_container(scene):
    scene.add_vip("compose")
    eventually(scene.a.path("/root/container").exists)
    pid = scene.get_pid("compose")
    scene.cluster.isolate("a")
    scene.wait_state(pid, "gone")
    assert not scene.a.path("/root/container").exists()


def test_a_takeover_by_hand_kills_the_unit():
    """The takeover discards the move to b, so the table of a says that the VIP has never left."""
    with boot(["a", "b", "c"], CALM) as scene:
        scene.add_vip(nodes="a,b")
        pid = scene.cut_off_until_suspended()
        eventually(lambda: read_writes(scene.b), every=0.1)
        scene.b.power_off()
        scene.hosts["c"].power_off()
        scene.a.run("vipctl", "takeover", "b", "c", "--yes")
        scene.heal_and_wait_started_anew(pid)


@pytest.mark.parametrize("old_programs", [["vipd-units"], ["vipd", "vipctl"]], ids=["old-supervisor", "old-daemon"])
@pytest.mark.limit(releases.BUILD_S)
def test_a_program_of_the_last_release_has_the_unit_killed(old_programs):
    with boot(["a", "b", "c"], CALM, old_programs) as scene:
        scene.add_vip()
        pid = scene.get_pid()
        scene.cluster.isolate("a")
        stays(lambda: scene.get_state(pid) != "suspended", until=lambda: scene.get_state(pid) == "gone", every=0.3)
        scene.heal_and_wait_started_anew(pid)


@pytest.mark.skipif(shutil.which("redis-server") is None, reason="redis-server is missing")
@pytest.mark.short_lease
def test_redis_keeps_its_keys_while_the_switch_forwards_nothing():
    with boot(["a", "b", "c"], "auto") as scene:

        def redis(*words, **options):
            return scene.b.run("redis-cli", "-h", VIP, *words, check=False, **options).stdout.split()

        scene.add_vip("cache", nodes="a,b,c")
        assert redis(input="".join(f"set key{i} {i}\n" for i in range(100))) == ["OK"] * 100
        for leader in scene.hosts:
            scene.b.vipctl("leader", "transfer", leader, "--wait")
            pid = scene.get_pid("cache")
            with switch_that_forwards_nothing(scene.cluster):
                has_lasted = after(2)
                scene.wait_state(pid, "suspended")
                stays(lambda pid=pid: scene.get_state(pid), "suspended", until=has_lasted, every=0.2)
            scene.wait_all_up()
            n_keys = eventually(lambda: [word for word in redis("dbsize") if word.isdigit()], every=0.2)
            assert n_keys == ["100"], scene.b.run("vipctl", "history").stdout + scene.a.read_journal("-n", "60")
