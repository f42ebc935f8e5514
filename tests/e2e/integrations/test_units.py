"""A systemd unit follows its VIP: three hosts with real systemd, and vipd under its own units."""

import errno
import json
import socket
import time

import pytest

import kernel
from cluster import CALM, FAILED, PATIENCE_S, TIMED_OUT, UNSAFE, Cluster, wait_until
from systemd_hosts import systemd_hosts
from waits import after, eventually, stays

pytestmark = [pytest.mark.weight(2), pytest.mark.xdist_group("units"), pytest.mark.limit(300)]

# Each unit appends "TIME UNIT EVENT HOLDS" to /root/events. HOLDS is 1 if the host has the VIP at that moment. All hosts share a clock.
NOTE = """#!/bin/sh
echo "$(date +%s.%N) $1 $2 $(ip -o addr show to 10.77.1.1 | grep -c .)" >>/root/events
"""
UNIT = """[Unit]
StartLimitIntervalSec=0
[Service]
ExecStartPre=/root/note %N start
ExecStartPre=/bin/sh -c '! test -e /root/%N.broken'
ExecStart=/bin/sleep infinity
ExecStartPost=/bin/sh -c 'while test -e /root/%N.slow-start; do sleep 0.1; done'
ExecStop=/root/note %N stopping
ExecStop=/bin/sh -c 'while test -e /root/%N.slow-stop; do sleep 0.1; done'
ExecStopPost=/root/note %N stopped
[Install]
WantedBy=multi-user.target
"""
# These have the layouts of Debian's openvpn-server@.service, and of its postgresql.service with a server and two parts that are none.
DEBIAN_UNITS = {
    "looping": UNIT + "[Service]\nRestart=on-failure\nRestartSec=300ms\n",
    "periodic": UNIT + "[Service]\nExecStart=\nExecStart=/bin/sleep 0.5\nRestart=always\nRestartSec=1\n",
    "umbrella": "[Unit]\nWants=part.service skipped.service setup.service\n"
    "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n",
    "part": UNIT + "[Unit]\nPartOf=umbrella.service\nBefore=umbrella.service\n",
    "skipped": UNIT + "[Unit]\nPartOf=umbrella.service\nConditionPathExists=/nonexistent\n",
    "setup": "[Unit]\nPartOf=umbrella.service\n[Service]\nType=oneshot\nExecStart=/bin/true\n",
}
# The application of this unit works while the file /run/checked/ok exists.
CHECKED_UNIT = UNIT + "[Service]\nRuntimeDirectory=checked\nExecStartPost=/bin/sh -c 'test -e /root/%N.hangs || touch /run/checked/ok'\n"
# systemd would wait for this unit longer than any test does. Its server reacts to no signal but SIGKILL.
STUBBORN_UNIT = CHECKED_UNIT + "TimeoutStopSec=1h\nExecStart=\nExecStart=/bin/sh -c 'trap \"\" TERM; exec sleep infinity'\n"
# Like a database, this server goes on working during its stop, and its unit forbids SIGKILL. A child of it appends the time to
# /root/writes. After SIGTERM, the server ends when /root/may.stop exists.
WRITER = """#!/bin/sh
(trap '' TERM; while :; do date +%s.%N >>/root/writes; sleep 0.02; done) &
trap 'until test -e /root/may.stop; do sleep 0.1; done; kill -KILL $!; /root/note writer flushed; exit' TERM
wait
"""
WRITER_UNIT = UNIT + "[Service]\nExecStart=\nExecStart=/root/writer\nTimeoutStopSec=1h\nSendSIGKILL=no\nKillMode=process\nRestart=always\n"
WRITER_UNITS = {
    "writer": WRITER_UNIT + "[Unit]\nPartOf=database.service\n",
    "database": "[Unit]\nWants=writer.service\n"
    "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/root/note %N undone\n",
    "container": WRITER_UNIT + "ExecStart=\nExecStart=/bin/bash -c 'exec -a /usr/bin/docker sh /root/writer'\n",
}
VIP = "10.77.1.1"
LEASE_S = 3  # of CALM


class Scene:
    """The cluster, and the questions that the tests ask about it."""

    def __init__(self, cluster, hosts):
        self.cluster = cluster
        self.hosts = hosts
        self.a, self.b, self.c = hosts.values()

    def find_hosts_running(self, unit="app"):
        """Returns the names of the hosts on which the unit has a process."""
        on = [host for host in self.hosts.values() if host.process is not None]
        return [host.name for host in on if host.systemctl("show", "-P", "MainPID", unit) != "0"]

    def wait_runs_only_on(self, *names, unit="app"):
        wait_until(lambda: self.find_hosts_running(unit) == list(names), f"{unit} runs on {names} alone")

    def wait_runs_elsewhere(self, name):
        """Waits until app runs on one host other than `name`, and returns that host."""

        def find_successor():
            running = self.find_hosts_running()
            return len(running) == 1 and running != [name] and self.hosts[running[0]]

        return wait_until(find_successor, "app runs on one host other than {name}")

    def read_events(self):
        """Returns all events as (host, unit, event, holds), in the order of time."""
        rows = []
        for host in self.hosts.values():
            for line in host.path("/root/events").read_text().splitlines():
                at, unit, event, holds = line.split()
                rows.append((float(at), host.name, unit, event, holds == "1"))
        return [row[1:] for row in sorted(rows)]

    def forget_events(self):
        for host in self.hosts.values():
            host.write("/root/events", "")
            host.write("/root/writes", "")

    def wait_all_up(self):
        def are_all_up():
            done = self.c.run("vipctl", "node", "list", "-o", "json", check=False)
            rows = json.loads(done.stdout) if done.returncode == 0 else []
            return len(rows) == 3 and all(row["status"] == "up" and row["lease_ms"] > 0 for row in rows)

        wait_until(are_all_up, "all nodes are up")

    def add_vip_on_a(self, units="app", server="app"):
        self.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--prefer", "a=100,b=50", "--unit", units, "--wait")
        assert self.find_hosts_running(server) == ["a"]

    def count_fences(self):
        return sum(row["kind"] == "fence" for row in self.c.vipctl("history"))

    def wait_doctor_says(self, text):
        def says_it():
            return text in " ".join(self.c.run("vipctl", "doctor", check=False).stdout.split())

        wait_until(says_it, f"doctor says {text!r}", every=0.3)


@pytest.fixture(scope="module")
def booted():
    with systemd_hosts(["a", "b", "c"], CALM) as (cluster, hosts):
        for host in hosts.values():
            host.write("/root/note", NOTE, mode=0o755)
            for unit in ("app", "data", "foreign"):
                host.write(f"/etc/systemd/system/{unit}.service", UNIT)
            host.write("/root/writer", WRITER, mode=0o755)
            for unit, text in (DEBIAN_UNITS | WRITER_UNITS).items():
                host.write(f"/etc/systemd/system/{unit}.service", text)
            host.write("/etc/systemd/system/checked.service", CHECKED_UNIT)
            host.write("/etc/systemd/system/stubborn.service", STUBBORN_UNIT)
            for unit in ("app", "data", "looping", "periodic", "umbrella", "checked", "stubborn", *WRITER_UNITS):
                host.write(f"/etc/vipd/units.d/{unit}.service", "")
        yield Scene(cluster, hosts)


@pytest.fixture
def scene(booted):
    """Gives a test three running nodes without a VIP."""
    booted.cluster.heal()
    booted.forget_events()
    for host in booted.hosts.values():
        for marker in host.path("/root").glob("*.*"):
            marker.unlink()
        if host.process is None:
            host.power_on()
    for host in booted.hosts.values():
        host.wait_booted()
    booted.wait_all_up()
    if booted.c.vipctl("vip", "list"):
        booted.c.vipctl("vip", "del", "web", "--wait")
    booted.wait_runs_only_on()
    booted.forget_events()
    yield booted
    for host in booted.hosts.values():
        if host.process is not None:
            print(f"--- {host.name}\n{host.read_journal('-n', '50')}")


def test_a_drain_waits_for_the_stop_and_units_keep_their_order(scene):
    scene.add_vip_on_a("data,app.service")
    fences = scene.count_fences()
    scene.a.write("/root/app.slow-stop", "")
    scene.c.vipctl("drain", "a")
    wait_until(lambda: ("a", "app", "stopping", True) in scene.read_events(), "app is being stopped")

    # The stop lasts longer than the time after which a leader fences a node that does not release, and than an address's lifetime.
    until = time.monotonic() + 2 * LEASE_S
    while time.monotonic() < until:
        stays(lambda: scene.cluster["a"].has(VIP))
        stays(lambda: not scene.cluster["b"].has(VIP))
        time.sleep(0.1)
    assert "to stop data.service,app.service" in scene.c.vipctl("vip", "show", "web")["why"]
    scene.a.path("/root/app.slow-stop").unlink()
    scene.c.vipctl("drain", "a", "--wait")

    assert scene.find_hosts_running() == ["b"]
    assert scene.read_events() == [
        ("a", "data", "start", True), ("a", "app", "start", True),
        ("a", "app", "stopping", True), ("a", "app", "stopped", True),
        ("a", "data", "stopping", True), ("a", "data", "stopped", True),
        ("b", "data", "start", True), ("b", "app", "start", True),
    ]  # fmt: skip
    assert scene.count_fences() <= fences
    scene.c.vipctl("undrain", "a", "--wait")


@pytest.mark.release
def test_unit_of_a_paused_vip_is_left_to_a_person_but_ends_with_the_lease(scene):
    scene.add_vip_on_a()
    moved = scene.c.vipctl("vip", "show", "web")["moved"]
    scene.c.vipctl("vip", "pause", "web", "--wait")
    scene.a.systemctl("stop", "app")
    stays(scene.find_hosts_running, [], until=after(4))
    scene.cluster.isolate("a", "b")
    scene.cluster.block(["a"], ["b"])
    eventually(lambda: not scene.cluster["a"].has(VIP))
    scene.cluster.heal()
    scene.wait_all_up()
    if scene.c.vipctl("vip", "show", "web")["moved"] == moved:  # Otherwise another node has rightly started the unit.
        eventually(lambda: scene.cluster["a"].has(VIP))
        stays(scene.find_hosts_running, [], until=after(2))
    scene.c.vipctl("vip", "resume", "web", "--wait")
    (name,) = scene.find_hosts_running()
    owner = scene.hosts[name]
    moved = scene.c.vipctl("vip", "show", "web")["moved"]

    scene.c.vipctl("vip", "pause", "web", "--wait")
    owner.systemctl("stop", "app")
    owner.run("mv", "/etc/systemd/system/app.service", "/root/app-unit")
    owner.systemctl("mask", "app")
    stays(scene.find_hosts_running, [], until=after(5))
    owner.systemctl("unmask", "app")
    owner.run("mv", "/root/app-unit", "/etc/systemd/system/app.service")
    owner.systemctl("daemon-reload")
    owner.systemctl("start", "app")
    stays(scene.find_hosts_running, [name], until=after(3))
    assert scene.c.vipctl("vip", "show", "web")["moved"] == moved
    assert not {"unit-fails", "not-serving"} & {row["kind"] for row in scene.c.vipctl("history") if row["index"] > moved}
    scene.cluster.isolate(name)
    scene.wait_runs_elsewhere(name)


@pytest.mark.release
def test_unit_that_was_left_stopped_cannot_run_beside_its_successor_without_vipd(scene):
    scene.add_vip_on_a()
    scene.c.vipctl("vip", "pause", "web", "--wait")
    scene.a.systemctl("stop", "app")
    stays(scene.find_hosts_running, [], until=after(2))
    drop_in = "/run/systemd/system/vipd.service.d"  # Without it, the watchdog would bring a new daemon, which stops the unit.
    scene.a.run("sh", "-c", f"mkdir -p {drop_in} && printf '[Service]\\nRestart=no\\n' >{drop_in}/stay-down.conf")
    try:
        scene.a.systemctl("daemon-reload")
        scene.a.systemctl("kill", "--signal=STOP", "--kill-whom=main", "vipd")
        successor = scene.wait_runs_elsewhere("a")
        for signal in ("STOP", "KILL"):
            scene.a.run("systemctl", "kill", f"--signal={signal}", "vipd", check=False)  # The watchdog may have been faster.
            scene.a.write("/root/events", "")
            scene.a.run("systemctl", "start", "app", check=False)  # The stop may cancel this job.
            eventually(lambda: "app stopped" in scene.a.path("/root/events").read_text())
            assert scene.find_hosts_running() == [successor.name]
    finally:
        scene.a.power_off()


def test_clients_are_refused_only_once_the_unit_has_started(scene):
    """Nothing listens on the port, so the test sees when the kernel's refusals are dropped."""

    def is_refused():
        with socket.socket() as client:
            client.settimeout(0.5)
            return client.connect_ex((VIP, 80)) == errno.ECONNREFUSED

    def has_filter(name):
        return VIP in scene.cluster[name].exec("nft", "list", "table", "inet", "vipd_units", check=False).stdout

    scene.add_vip_on_a()
    wait_until(lambda: kernel.inside(scene.cluster.client, is_refused), "the filter for the first start has gone")
    scene.a.write("/root/app.slow-stop", "")
    scene.b.write("/root/app.slow-start", "")
    scene.c.vipctl("vip", "move", "web", "--to", "b")
    for host, marker in ((scene.a, "/root/app.slow-stop"), (scene.b, "/root/app.slow-start")):
        wait_until(lambda: host.node.has(VIP) and has_filter(host.name), f"{host.name} has the VIP and the filter")
        assert not kernel.inside(scene.cluster.client, is_refused)
        host.path(marker).unlink()
    wait_until(lambda: kernel.inside(scene.cluster.client, is_refused), "the closed port refuses clients")
    wait_until(lambda: not has_filter("a"), "a has removed its filter")


@pytest.mark.release
def test_another_programs_port_is_served_during_a_slow_stop(scene):
    def connect():
        socket.create_connection((VIP, 81), timeout=20).close()

    scene.add_vip_on_a()
    scene.a.write("/root/app.slow-stop", "")
    with kernel.inside(scene.a.node.netns, lambda: socket.create_server(("", 81))):
        scene.c.vipctl("vip", "move", "web", "--to", "b")
        wait_until(lambda: ("a", "app", "stopping", True) in scene.read_events(), "app is being stopped")
        kernel.inside(scene.cluster.client, connect)


def test_wait_returns_only_when_the_unit_is_active(scene):
    scene.add_vip_on_a()
    scene.b.write("/root/app.slow-start", "")
    scene.c.vipctl("vip", "move", "web", "--to", "b")
    scene.wait_runs_only_on("b")

    def names_the_unit():
        done = scene.c.run("vipctl", "vip", "move", "web", "--to", "b", "--wait", "--timeout", "2s", check=False)
        assert done.returncode != 0, done.stdout
        return "app.service is not active yet" in " ".join((done.stdout + done.stderr).split())

    wait_until(names_the_unit, "the leader knows what b waits for")
    scene.b.path("/root/app.slow-start").unlink()
    scene.c.vipctl("vip", "move", "web", "--to", "b", "--wait")
    assert scene.b.systemctl("is-active", "app") == "active"


def test_restarts_of_the_daemon_and_of_systemd_leave_the_unit_running(scene):
    scene.add_vip_on_a()
    scene.a.systemctl("restart", "vipd")
    scene.a.systemctl("daemon-reexec")
    scene.c.vipctl("vip", "move", "web", "--to", "a", "--wait")
    # A new process that did not renew the lease would lose the unit within this time.
    until = time.monotonic() + LEASE_S + 1
    while time.monotonic() < until:
        assert scene.read_events() == [("a", "app", "start", True)]
        time.sleep(0.1)
    scene.c.vipctl("vip", "move", "web", "--to", "b", "--wait")
    assert scene.find_hosts_running() == ["b"]


# A busy machine may need longer than a lease to restart both programs.
@pytest.mark.release
@pytest.mark.parametrize("others", ["vipd-units.socket", pytest.param("vipd", marks=pytest.mark.release)])
def test_restarts_of_the_supervisor_leave_the_unit_running_and_supervised(scene, others):
    scene.add_vip_on_a()
    for units in ("vipd-units", f"vipd-units {others}"):
        scene.a.systemctl("restart", *units.split())
        scene.c.vipctl("vip", "move", "web", "--to", "a", "--wait")
        assert scene.read_events() == [("a", "app", "start", True)], units
    scene.a.systemctl("kill", "--signal=STOP", "vipd")
    try:
        scene.a.systemctl("restart", "vipd-units")
        scene.wait_runs_elsewhere("a")
    finally:
        scene.a.systemctl("kill", "--signal=CONT", "vipd")


def test_a_restart_of_the_unit_by_hand_moves_nothing(scene):
    scene.add_vip_on_a()
    for _ in range(3):
        scene.a.systemctl("restart", "app")
    scene.c.vipctl("vip", "set", "web", "--unit", "app", "--wait")
    assert scene.find_hosts_running() == ["a"]
    assert {event[0] for event in scene.read_events()} == {"a"}


def test_stopping_the_daemon_hands_the_unit_over(scene):
    scene.add_vip_on_a()
    scene.a.systemctl("stop", "vipd")
    scene.wait_runs_only_on("b")
    scene.a.systemctl("start", "vipd")
    assert scene.read_events() == [
        ("a", "app", "start", True), ("a", "app", "stopping", True), ("a", "app", "stopped", True), ("b", "app", "start", True),
    ]  # fmt: skip


def kill_daemon(scene):
    """Kills the daemon, and keeps systemd from restarting it."""
    scene.a.path("/etc/vipd/vipd.yaml").rename(scene.a.path("/etc/vipd/away.yaml"))
    scene.a.systemctl("kill", "--signal=KILL", "vipd")


def revive_daemon(scene):
    scene.a.path("/etc/vipd/away.yaml").rename(scene.a.path("/etc/vipd/vipd.yaml"))
    scene.a.systemctl("restart", "vipd")


def kill_supervisor_of_hung_daemon(scene):
    scene.a.systemctl("kill", "--signal=STOP", "vipd")
    scene.a.systemctl("kill", "--signal=KILL", "--kill-who=main", "vipd-units")


def resume_daemon(scene):
    scene.a.systemctl("kill", "--signal=CONT", "vipd")


def isolate_during_planned_stop(scene):
    scene.c.vipctl("vip", "move", "web", "--to", "b")
    eventually(lambda: scene.a.systemctl("show", "-P", "SubState", "writer"), "stop-sigterm", every=0.1)
    scene.cluster.isolate("a")


FAULTS = {
    "kill": (kill_daemon, revive_daemon),
    "hang": (lambda scene: scene.a.systemctl("kill", "--signal=STOP", "vipd"), resume_daemon),
    "supervisor": (kill_supervisor_of_hung_daemon, resume_daemon),
    "planned-stop": (isolate_during_planned_stop, lambda scene: scene.cluster.heal()),
    "partition": (lambda scene: scene.cluster.isolate("a"), lambda scene: scene.cluster.heal()),
    "power-loss": (lambda scene: scene.a.power_off(), lambda scene: scene.a.power_on()),
}


@pytest.fixture
def writers(scene):
    """Gives a test a function that returns the times at which a host's writer has written."""
    yield lambda host: [float(line) for line in host.path("/root/writes").read_text().split()]
    for host in scene.hosts.values():
        host.write("/root/may.stop", "")
    scene.c.vipctl("vip", "del", "web", "--wait")
    for unit in ("writer", "container"):
        scene.wait_runs_only_on(unit=unit)


@pytest.mark.parametrize("fault", FAULTS)
def test_the_unit_of_a_failed_owner_stops_working_before_the_next_one_starts(scene, writers, fault):
    begin, end = FAULTS[fault]
    scene.add_vip_on_a("database" if fault == "partition" else "writer", server="writer")
    wait_until(lambda: writers(scene.a), "a writes")
    begin(scene)
    try:
        wait_until(lambda: len(writers(scene.b)) > 10, "b writes")
        assert max(writers(scene.a)) < min(writers(scene.b))
    finally:
        end(scene)
    scene.a.wait_booted()
    scene.wait_all_up()
    assert scene.find_hosts_running("writer") == ["b"]
    events = [event[:3] for event in scene.read_events()]
    assert [event[0] for event in events if event[2] == "start"] == ["a", "b"]
    assert fault == "power-loss" or ("a", "writer", "stopped") in events, "ExecStopPost= has not run"
    assert fault != "partition" or ("a", "database", "undone") in events, "the one-shot's ExecStop= has not run"


def test_the_unit_continues_if_its_node_keeps_the_vip(scene, writers):
    """test_unit_suspension.py has the cases in which it must not."""

    def is_suspended():
        return "State:\tT" in scene.a.run("cat", f"/proc/{pid}/status").stdout

    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a", "--unit", "writer", "--wait")
    pid = scene.a.systemctl("show", "-P", "MainPID", "writer")
    scene.cluster.isolate("a")
    try:
        eventually(is_suspended, every=0.2)
        n_writes = len(writers(scene.a))
    finally:
        scene.cluster.heal()
    eventually(lambda: len(writers(scene.a)) > n_writes + 1)
    assert scene.read_events() == [("a", "writer", "start", True)]


@pytest.mark.in_ci("move")
@pytest.mark.parametrize("cause", ["move", "detach", "container"])
def test_a_slow_stop_gets_its_time(scene, writers, cause):
    """Only a lease's end kills a unit. It spares a container's client, which alone can stop the container."""
    unit = "container" if cause == "container" else "writer"
    scene.add_vip_on_a(unit, server=unit)
    if cause == "move":
        scene.c.vipctl("vip", "move", "web", "--to", "b")
    elif cause == "detach":
        scene.c.vipctl("vip", "set", "web", "--unit", "none")
    else:
        scene.cluster.isolate("a")
    eventually(lambda: scene.a.systemctl("show", "-P", "SubState", unit), "stop-sigterm", every=0.1)
    scene.cluster.heal()
    if cause == "move":
        scene.a.systemctl("restart", "vipd-units")
        scene.a.systemctl("restart", "vipd")
        stays(lambda: writers(scene.b), [], until=after(LEASE_S + 1), every=0.1)
    scene.a.write("/root/may.stop", "")
    wait_until(lambda: ("a", "writer", "flushed") in [event[:3] for event in scene.read_events()], "the server has ended by itself")


def test_a_unit_that_fails_moves_the_vip_and_is_retried_on_the_last_node(scene):
    scene.add_vip_on_a()
    scene.b.write("/root/app.broken", "")
    scene.c.write("/root/app.broken", "")
    scene.a.systemctl("kill", "--signal=KILL", "app")
    scene.wait_doctor_says("node c holds VIP web, but app.service is not running there")
    eventually(lambda: scene.cluster["c"].has(VIP))
    assert 'vipd_vip_unit_failed{vip="web"} 1' in scene.c.run("vipctl", "metrics").stdout
    assert [row["node"] for row in scene.c.vipctl("history") if row["kind"] == "unit-fails"][-3:] == ["a", "b", "c"]
    eventually(lambda: "Next, run: journalctl -u vipd -u app.service  # on c" in scene.c.run("vipctl", "status", check=False).stdout)

    scene.c.path("/root/app.broken").unlink()
    scene.wait_runs_only_on("c")
    scene.wait_doctor_says("VIP web has failed on a and b")
    assert scene.c.vipctl("vip", "show", "web")["unit_state"] == "active"
    scene.c.vipctl("vip", "set", "web", "--unit", "app", "--wait")
    assert "has failed" not in scene.c.run("vipctl", "doctor", check=False).stdout
    scene.c.vipctl("drain", "c", "--wait")
    assert scene.find_hosts_running() == ["a"]
    scene.c.vipctl("undrain", "c", "--wait")


def test_a_crash_loop_moves_the_vip(scene):
    scene.add_vip_on_a("looping", server="looping")
    scene.a.write("/root/looping.broken", "")
    scene.a.systemctl("kill", "--signal=KILL", "looping")
    scene.wait_runs_only_on("b", unit="looping")
    assert scene.read_events().count(("a", "looping", "start", True)) >= 3, "systemd's first restarts move nothing"


@pytest.mark.release
def test_a_unit_that_runs_at_intervals_keeps_its_vip(scene):
    def count_runs():
        return scene.read_events().count(("a", "periodic", "stopped", True))

    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--prefer", "a=100,b=50", "--unit", "periodic")
    stays(lambda: {host for host, *_ in scene.read_events()} <= {"a"}, until=lambda: count_runs() >= 5, every=0.3)
    scene.c.vipctl("vip", "move", "web", "--to", "b", "--wait")  # No run lasts for the two seconds of a move's trial.
    scene.forget_events()
    scene.b.write("/root/periodic.broken", "")
    wait_until(lambda: {host for host, *_ in scene.read_events()} - {"b"}, "failing runs move the VIP", every=0.3)


@pytest.mark.release
def test_an_owner_check_moves_the_vip_and_does_not_stop_a_slow_application(scene):
    def wait_results(**results):
        wait_until(lambda: scene.c.vipctl("check", "show", "works")["nodes"] == results, f"results {results}", every=0.3)

    scene.c.vipctl("check", "add", "works", "--file", "/run/checked/ok", "--scope", "owner", "--every", "1s", "--rise", "1")
    options = ("--nodes", "a,b", "--prefer", "a=100", "--unit", "checked", "--require", "works", "--wait")
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", *options)
    wait_results(a="passes", b="unknown", c="unknown")

    scene.b.write("/root/checked.hangs", "")
    scene.a.run("rm", "/run/checked/ok")
    wait_results(a="fails", b="fails", c="unknown")
    assert not scene.c.vipctl("vip", "show", "web")["serving"]
    scene.b.run("touch", "/run/checked/ok")
    wait_results(a="fails", b="passes", c="unknown")
    wait_until(lambda: scene.c.vipctl("vip", "show", "web")["serving"], "the VIP is serving", every=0.3)
    assert [event[0] for event in scene.read_events() if event[2] == "start"] == ["a", "b"]


@pytest.mark.release
def test_a_hung_unit_is_killed_only_if_it_has_failed_its_check(scene):
    scene.c.vipctl("check", "add", "answers", "--file", "/run/checked/ok", "--scope", "owner", "--every", "1s", "--fall", "1")
    options = ("--nodes", "a,b", "--prefer", "a=100", "--unit", "stubborn", "--require", "answers", "--wait")
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", *options)
    try:
        scene.a.run("rm", "/run/checked/ok")
        scene.wait_runs_only_on("b", unit="stubborn")
        assert ("a", "stubborn", "stopped", True) in scene.read_events(), "ExecStopPost= has not run"

        scene.c.vipctl("settings", "set", "unit-kill-after=100ms")
        scene.c.vipctl("vip", "move", "web", "--to", "b", "--wait")
        scene.c.vipctl("vip", "del", "web")
        eventually(lambda: scene.b.systemctl("show", "-P", "SubState", "stubborn"), "stop-sigterm", every=0.1)
        stays(lambda: scene.find_hosts_running("stubborn"), ["b"], until=after(1), every=0.3)
    finally:
        scene.c.run("vipctl", "vip", "del", "web", check=False)
        for host in (scene.a, scene.b):
            host.run("systemctl", "kill", "--signal=KILL", "stubborn", check=False)
        scene.c.run("vipctl", "settings", "set", "unit-kill-after=5s", check=False)


@pytest.mark.release
def test_one_crash_does_not_bar_a_node_for_good(scene):
    def has_failures():
        return "has failed on" in " ".join(scene.c.run("vipctl", "doctor", check=False).stdout.split())

    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a,b", "--prefer", "a=100", "--unit", "app", "--wait")
    scene.a.systemctl("kill", "--signal=KILL", "app")
    scene.wait_runs_only_on("b")
    eventually(has_failures, every=0.3)
    eventually(lambda: scene.c.vipctl("status")["survives"], every=0.3)
    try:
        scene.c.vipctl("drain", "b", "--wait")
        assert scene.find_hosts_running() == ["a"]
    finally:
        scene.c.vipctl("undrain", "b", "--wait")

    scene.a.systemctl("kill", "--signal=KILL", "app")
    eventually(has_failures, every=0.3)
    scene.c.vipctl("settings", "set", "unit-failure-expiry=1s")
    try:
        eventually(has_failures, False, every=0.3)
    finally:
        scene.c.vipctl("settings", "set", "unit-failure-expiry=10m")


def test_a_slow_start_delays_no_other_vip_of_the_node(scene):
    scene.a.write("/root/app.slow-start", "")
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a", "--unit", "app")
    try:
        scene.c.vipctl("vip", "add", "10.77.1.2/16", "--name", "files", "--nodes", "a", "--unit", "data", "--wait")
        wait_until(lambda: scene.a.vipctl("vip", "show", "web").get("unit_state") == "starting", "web is still starting")
    finally:
        scene.c.vipctl("vip", "del", "files", "--wait")


def test_an_application_that_fails_its_first_checks_is_not_serving(scene):
    def is_down_while_starting():
        row = scene.c.vipctl("vip", "show", "web")
        return (row["state"], row.get("unit_state"), row["serving"]) == ("held", "starting", False)

    scene.a.write("/root/checked.hangs", "")
    scene.c.vipctl("check", "add", "patient", "--file", "/run/checked/ok", "--scope", "owner", "--every", "60s")
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a", "--unit", "checked", "--require", "patient")
    wait_until(is_down_while_starting, "the VIP is not serving", every=0.3)
    scene.a.run("touch", "/run/checked/ok")
    wait_until(lambda: scene.c.vipctl("vip", "show", "web")["serving"], "the VIP is serving", every=0.3)


@pytest.mark.release
def test_a_vip_returns_from_broken_nodes_to_one_where_its_unit_has_only_crashed(scene):
    scene.add_vip_on_a()
    scene.b.write("/root/app.broken", "")
    scene.c.write("/root/app.broken", "")
    scene.a.systemctl("kill", "--signal=KILL", "app")
    wait_until(lambda: scene.cluster["c"].has(VIP), "the VIP is on the last node")
    wait_until(lambda: scene.find_hosts_running() == ["a"], "app runs on a", timeout=30 + PATIENCE_S, every=1)


@pytest.mark.release
def test_an_application_that_never_passes_its_check_is_restarted(scene):
    scene.a.write("/root/checked.hangs", "")
    scene.c.vipctl("check", "add", "starts", "--file", "/run/checked/ok", "--scope", "owner")
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a", "--unit", "checked", "--require", "starts")
    scene.wait_doctor_says("checked.service fails there")
    scene.a.path("/root/checked.hangs").unlink()
    wait_until(lambda: scene.c.vipctl("vip", "show", "web")["serving"], "the VIP is serving", timeout=30 + PATIENCE_S, every=1)


@pytest.mark.release
def test_a_check_of_the_vips_own_unit_does_not_prevent_a_failover(scene):
    scene.c.vipctl("check", "add", "active", "--unit", "app")
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--prefer", "a=100,b=50", "--unit", "app", "--require", "active", "--wait")
    assert scene.find_hosts_running() == ["a"]
    scene.a.systemctl("stop", "app")
    scene.wait_runs_only_on("b")


def test_an_umbrella_fails_with_its_server(scene):
    scene.add_vip_on_a("umbrella", server="part")
    scene.a.systemctl("kill", "part")
    scene.wait_runs_only_on("b", unit="part")


@pytest.mark.release
def test_a_move_waits_for_the_server_of_an_umbrella(scene):
    scene.add_vip_on_a("umbrella", server="part")
    scene.a.write("/root/part.slow-stop", "")
    move = ("vip", "move", "web", "--to", "b", "--wait")
    assert scene.c.run("vipctl", *move, "--timeout", "3s", check=False).returncode != 0
    scene.a.path("/root/part.slow-stop").unlink()
    scene.wait_runs_only_on("b", unit="part")
    assert scene.read_events()[-2:] == [("a", "part", "stopped", True), ("b", "part", "start", True)]


def test_a_planned_move_whose_unit_fails_is_undone(scene):
    scene.add_vip_on_a()
    scene.b.write("/root/app.broken", "")
    scene.c.write("/root/app.broken", "")
    try:
        for command in ("vip move web --to b", "drain a"):
            done = scene.c.run("vipctl", *command.split(), "--wait", "--timeout", f"{PATIENCE_S}s", "-o", "json", check=False)
            assert done.returncode == TIMED_OUT, done.stderr
            assert "app.service" in done.stdout + done.stderr
            assert scene.find_hosts_running() == ["a"]
            stays(lambda: scene.cluster["a"].has(VIP))
    finally:
        scene.c.vipctl("undrain", "a", "--wait")


@pytest.mark.in_ci("first")
@pytest.mark.parametrize(("nodes", "states"), [("a,b,c", ["done", "waiting", "waiting"]), ("a", ["done"])], ids=["first", "last"])
def test_a_maintenance_stops_after_the_node_whose_unit_it_broke(scene, nodes, states):
    scene.add_vip_on_a()
    scene.c.vipctl("leader", "transfer", "c", "--wait")
    options = ("--yes", "--nodes", nodes, "--settle", "0s")
    done = scene.a.run("vipctl", "maintenance", "run", *options, "--", "touch", "/root/app.broken", check=False)
    status = json.loads(scene.c.run("vipctl", "maintenance", "status", "-o", "json", check=False).stdout)
    scene.c.run("vipctl", "maintenance", "abort", check=False)
    assert done.returncode != 0
    assert [row["state"] for row in status["nodes"]] == states
    assert scene.find_hosts_running() == ["b"]


def test_a_node_that_may_not_run_the_unit_is_no_redundancy(scene):
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a,b", "--prefer", "a=100", "--unit", "app", "--wait")
    scene.b.path("/etc/vipd/units.d/app.service").unlink()
    try:
        wait_until(lambda: scene.c.vipctl("status")["survives"] is False, "the VIP is at risk")
        assert scene.c.run("vipctl", "drain", "a", "--dry-run", check=False).returncode == UNSAFE
    finally:
        scene.b.write("/etc/vipd/units.d/app.service", "")
    wait_until(lambda: scene.c.vipctl("status")["survives"], "b counts again")


@pytest.mark.release
def test_a_node_where_the_unit_has_failed_is_better_than_none(scene):
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a,b", "--prefer", "a=100", "--unit", "app", "--wait")
    scene.a.systemctl("stop", "app")
    scene.wait_runs_only_on("b")
    scene.b.power_off()
    scene.wait_runs_only_on("a")


def test_a_unit_that_is_started_on_another_node_is_stopped(scene):
    scene.add_vip_on_a()
    scene.b.systemctl("enable", "app")
    try:
        scene.b.run("systemctl", "start", "app", check=False)  # The stop may cancel the start.
        scene.wait_runs_only_on("a")
        scene.wait_doctor_says("unit app.service of VIP web is enabled")
    finally:
        scene.b.systemctl("disable", "app")


def test_a_running_unit_is_adopted_without_a_restart(scene):
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--prefer", "a=100", "--wait")
    scene.a.systemctl("start", "data", "app")
    scene.forget_events()
    scene.c.vipctl("vip", "set", "web", "--unit", "data,app", "--wait")
    assert scene.read_events() == []
    scene.c.vipctl("vip", "set", "web", "--unit", "none", "--wait")
    scene.wait_runs_only_on()


@pytest.mark.release
def test_the_supervisor_may_start_more_often_than_systemd_permits_by_default(scene):
    """vipd-units ends whenever no VIP has a unit. By default, systemd refuses a sixth start within ten seconds, and closes the socket."""
    for _ in range(7):
        scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a", "--unit", "app", "--no-probe")
        wait_until(lambda: scene.a.systemctl("show", "-P", "SubState", "vipd-units.socket") != "listening", "vipd connects")
        assert scene.a.systemctl("show", "-P", "Result", "vipd-units.socket") == "success"
        scene.wait_runs_only_on("a")
        scene.c.vipctl("vip", "del", "web", "--wait")
        wait_until(lambda: scene.a.systemctl("show", "-P", "ActiveState", "vipd-units") == "inactive", "vipd-units ends")


def test_a_unit_that_root_has_not_permitted_is_neither_started_nor_stopped(scene):
    scene.b.systemctl("start", "foreign")
    scene.c.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--nodes", "a", "--unit", "foreign")
    scene.wait_doctor_says("root has not permitted it")
    scene.wait_doctor_says("/etc/vipd/units.d/foreign.service # on a")
    scene.wait_doctor_says("foreign.service is not running there")
    assert scene.find_hosts_running("foreign") == ["b"]
    scene.b.systemctl("stop", "foreign")

    scene.a.write("/etc/vipd/units.d/foreign.service", "")
    try:
        scene.wait_runs_only_on("a", unit="foreign")
    finally:
        scene.a.path("/etc/vipd/units.d/foreign.service").unlink()
    scene.c.vipctl("vip", "del", "web", "--wait")
    assert scene.find_hosts_running("foreign") == []


def test_a_misspelt_unit_does_not_replace_one_that_works(scene):
    scene.add_vip_on_a()
    scene.forget_events()
    change = ("vip", "set", "web", "--unit", "apq")
    wait_until(lambda: scene.c.run("vipctl", *change, "--dry-run", check=False).returncode == UNSAFE, "all nodes have reported their units")
    refused = scene.c.run("vipctl", *change, "--wait", "--timeout", "1h", check=False)  # The refusal does not wait for the timeout.
    assert refused.returncode == UNSAFE and '"app.service"' in refused.stderr, refused
    assert scene.read_events() == [] and scene.find_hosts_running() == ["a"]


def test_only_the_daemons_user_can_connect(scene):
    assert scene.a.run("stat", "-c", "%U %a", "/run/vipd-units.sock").stdout.split() == ["vipd", "600"]


def test_units_are_validated_and_a_host_without_systemd_says_so():
    with Cluster(1, profile=CALM) as cluster:
        node = cluster.start().wait_formed()["a"]
        units = ["srv-my\\x2ddata.mount", "wg-quick@wg0.service"]
        node.vipctl("vip", "add", cluster.vip4(0), "--name", "web", "--unit", "srv-my\\x2ddata.mount,wg-quick@wg0")
        node.vipctl("vip", "add", cluster.vip4(1), "--name", "mail")
        assert node.vipctl("vip", "show", "web")["unit"] == units
        document = cluster.folder / "cluster.yaml"
        document.write_text(node.vipctl_raw("export").stdout)
        assert not node.vipctl("diff", "-f", str(document))["differs"]

        for value, error in {"../app": "is not the name of a systemd unit", "getty@": "is not the name of a systemd unit",
                             "app,app.service": "is listed twice", "wg-quick@wg0": "already follows VIP web"}.items():  # fmt: skip
            done = node.vipctl_raw("vip", "set", "mail", "--unit", value)
            assert done.returncode != 0 and error in " ".join(done.stderr.split()), done.stderr

        vips = f"vips:\n  web: {{address: {cluster.vip4(0)}, unit: %s}}\n  mail: {{address: {cluster.vip4(1)}, unit: %s}}\n"
        document.write_text(vips % ("app", "app"))
        assert "app.service already follows VIP" in node.vipctl_raw("apply", "-f", document).stderr
        for pair in (("app", "other"), ("other", "app")):  # One document can exchange the units of two VIPs.
            document.write_text(vips % pair)
            node.vipctl("apply", "-f", str(document), "--force")

        finding = "cannot connect to vipd-units.socket"
        wait_until(lambda: finding in " ".join(node.vipctl_raw("doctor").stdout.split()), finding)
        node.vipctl("doctor", code=FAILED)
