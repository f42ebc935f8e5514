"""Tests which failures of commands, nodes and terminals a rolling maintenance survives, and which stop it."""

import os
import signal

import pytest

from cluster import CONFLICT, DONE, FAILED, UNSAFE, wait_until
from desk import SETTLE, other, show, states, status_of, vipctl, wait_state
from scene import back


def test_failed_command_stops_the_maintenance_until_it_is_resumed(scene, desk):
    node = scene.cluster.any()
    with vipctl(node, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        desk.let_go(name, 3)
        assert run.code() == FAILED
    assert "status 3" in run.text
    assert f"leaves {name}" in run.text and "maintenance resume --done" in run.text
    row = show(node)
    assert (row["state"], row["cause"], row["node"], row["status"]) == ("stopped", "command-failed", name, 3)
    assert f"leaves {name}" in row["tail"]
    assert sorted(states(row).values()) == ["failed", "waiting", "waiting"]
    assert status_of(node, name) == "drained"
    assert f"Maintenance stopped, 0 of 3 nodes done: {name} failed (uid 0 on {node.name}, " in node.vipctl_raw("status").stdout
    refused = node.vipctl_raw("undrain", name)
    assert refused.returncode == UNSAFE and "vipctl maintenance status" in refused.stderr
    assert node.vipctl_raw("maintenance", "run", "--", "true").returncode == CONFLICT
    # The operator has finished the failed node by hand.
    with vipctl(other(scene, name), "maintenance", "resume", "--done") as run:
        for _ in range(2):
            desk.let_go(desk.asks())
            wait_until(lambda: not list(desk.folder.glob("go.*")), "it goes on")
        assert run.code() == DONE, run.text
    assert len(desk.ran) == 3
    assert set(states(show(node)).values()) == {"done"}


def test_missing_or_slow_command_stops_the_maintenance(scene):
    node = scene.cluster.any()
    done = node.vipctl_raw("maintenance", "run", *SETTLE, "--", "/no/such/program")
    assert done.returncode == FAILED and show(node)["status"] == 127 and "cannot run /no/such/program" in done.stdout
    node.vipctl("maintenance", "abort")
    name = next(n["name"] for n in show(node)["nodes"] if n.get("left_drained"))
    node.vipctl("undrain", name, "--wait")
    done = node.vipctl_raw("maintenance", "run", *SETTLE, "--command-timeout", "500ms", "--", "sleep", "600")
    assert done.returncode == FAILED and "the command timed out" in done.stdout
    assert show(node)["status"] == -signal.SIGTERM


@pytest.mark.release
def test_node_that_does_not_return_stops_the_maintenance(scene, desk):
    leader = scene.cluster.leader()
    with vipctl(leader, "maintenance", "run", *SETTLE, "--return-timeout", "4s", "--", desk.command) as run:
        name = desk.asks()
        node = scene.cluster[name]
        node.terminate()
        desk.let_go(name)
        assert run.code() == FAILED
    row = show(leader)
    assert (row["cause"], row["node"]) == ("return-failed", name) and row["why"] in run.text, run.text
    assert row["state"] == "stopped" and sorted(states(row).values()) == ["failed", "waiting", "waiting"]
    assert desk.ran == [name]
    scene.cluster.wait_held(*scene.vips)
    node.start()
    # On a busy machine, the restart alone may take the whole return timeout of four seconds.
    wait_until(lambda: status_of(leader, name) == "drained", "it is back")
    # The resumed maintenance waits for the node again, but does not repeat its command.
    with vipctl(leader, "maintenance", "resume") as run:
        for _ in range(2):
            desk.let_go(desk.asks())
            wait_until(lambda: not list(desk.folder.glob("go.*")), "it goes on")
        assert run.code() == DONE, run.text
    assert sorted(desk.ran) == ["a", "b", "c"]


def test_restart_option_waits_for_the_daemon_to_restart(scene, desk):
    """With --restart, a node's maintenance is not complete when the command exits, whatever its exit
    code. It is complete only when vipd has restarted on that node."""
    leader = scene.cluster.leader()
    name = other(scene, leader.name).name
    with vipctl(leader, "maintenance", "run", *SETTLE, "--restart", "--nodes", name, "--", desk.command) as run:
        desk.asks()
        desk.let_go(name, 255)
        waited = wait_until(lambda: show(leader).get("waits_cause"), "it is waited for")
        assert waited == "not-restarted"
        assert status_of(leader, name) == "drained"
        scene.cluster[name].restart("kill")
        assert run.code() == DONE, run.text
    back(scene, scene.cluster[name])


# The following tests kill processes during a maintenance.


def test_maintenance_continues_when_the_foreground_vipctl_is_killed(scene, desk):
    """The vipctl that displays the progress gets SIGKILL. The runner, a separate process that executes
    the maintenance commands, must continue to the end."""
    node = scene.cluster.leader()
    with vipctl(node, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        run.process.kill()
        run.process.wait()
        for _ in range(3):
            desk.let_go(name)
            wait_until(lambda n=name: n in desk.ran, f"{name} left")
            name = desk.asks() if len(desk.ran) < 3 else None
        row = wait_state(node, "done")
    assert set(states(row).values()) == {"done"}


@pytest.mark.release
def test_maintenance_pauses_when_its_runner_dies_during_a_command(scene, desk):
    """The runner, the process that executes the maintenance commands, gets SIGKILL, as when its host
    fails. The maintenance pauses once that is detected, and does not guess the command's outcome."""
    leader = scene.cluster.leader()
    with vipctl(leader, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        os.kill(run.wait_runner_pid(), signal.SIGKILL)
        row = wait_state(leader, "paused")
        assert row["lost"] and row["step"] == "running" and row["node"] == name
        assert run.code() == FAILED
        assert "vipctl maintenance resume --retry" in run.text
    desk.let_go(name)  # The orphaned command exits, but no process reports that to the cluster.
    wait_until(lambda: name in desk.ran, "the orphan ends")
    at = other(scene, leader.name)
    refused = at.vipctl("maintenance", "resume", code=UNSAFE)
    assert refused["cause"] == "command-result-unknown" and "--retry" in refused["hint"]
    with vipctl(at, "maintenance", "resume", "--retry") as run:
        for _ in range(3):
            desk.let_go(desk.asks())
            wait_until(lambda: not list(desk.folder.glob("go.*")), "it goes on")
        assert run.code() == DONE, run.text
    assert sorted(desk.ran) == sorted(["a", "b", "c", name])


def test_node_is_undrained_without_vipctl_once_its_command_has_ended(scene, desk):
    """The command's exit has been reported. The cluster then waits for the node and undrains it, even
    though every vipctl process is dead."""
    leader = scene.cluster.leader()
    with vipctl(leader, "maintenance", "run", "--settle", "4s", "--", desk.command) as run:
        name = desk.asks()
        runner = run.wait_runner_pid()
        desk.let_go(name)
        wait_until(lambda: show(leader).get("step") == "returning", "its command has ended")
        os.kill(runner, signal.SIGKILL)
        run.process.kill()
        run.process.wait()
        wait_until(lambda: states(show(leader))[name] == "done", f"{name} is done")
        wait_until(lambda: status_of(leader, name) == "up", f"{name} is up")
    leader.vipctl("maintenance", "abort")


def test_maintenance_survives_the_death_of_the_leader(scene, desk):
    leader = scene.cluster.leader()
    at = other(scene, leader.name)
    with vipctl(at, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        leader.kill()
        wait_until(lambda: scene.cluster.leader(at=at) is not leader, "a new leader")
        scene.cluster.wait_fenced(leader, at)
        leader.start()
        back(scene, leader)
        assert status_of(at, name) == "drained"
        left = 3
        while left:
            desk.let_go(name)
            left -= 1
            wait_until(lambda n=name: n in desk.ran, f"{name} left")
            name = desk.asks() if left else None
        assert run.code() == DONE, run.text
    assert sorted(desk.ran) == ["a", "b", "c"]


@pytest.mark.release
def test_maintenance_survives_the_death_of_the_node_under_maintenance(scene, desk):
    """vipctl runs on the node that dies, so vipctl's runner process must retry until the local daemon is
    back."""
    leader = scene.cluster.leader()
    at = other(scene, leader.name)
    names = ",".join(node.name for node in scene.cluster if node is at or node is leader)
    with vipctl(at, "maintenance", "run", *SETTLE, "--nodes", names, "--", desk.command) as run:
        assert desk.asks() == at.name
        at.kill()
        desk.let_go(at.name)
        wait_until(lambda: at.name in desk.ran, "the command ends")
        scene.cluster.wait_fenced(at, leader)
        assert show(leader)["step"] == "running"  # The runner could not report the command's exit yet.
        at.start()
        assert desk.asks() == leader.name
        assert states(show(at))[at.name] == "done"
        desk.let_go(leader.name)
        assert run.code() == DONE, run.text
