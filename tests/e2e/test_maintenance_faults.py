"""What a maintenance survives, and what it stops at: commands, nodes and terminals that fail."""

import os
import signal

import pytest

from cluster import CONFLICT, DONE, FAILED, UNSAFE, wait_until
from desk import SETTLE, other, show, states, status_of, vipctl, wait_state
from scene import back


def test_a_command_that_fails(scene, desk):
    node = scene.cluster.any()
    with vipctl(node, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        desk.let_go(name, 3)
        assert run.code() == FAILED
    assert f"stopped at {name}: the command ended with 3" in run.text
    assert f"leaves {name}" in run.text and "maintenance resume --done" in run.text
    row = show(node)
    assert row["state"] == "stopped" and row["status"] == 3 and f"leaves {name}" in row["tail"]
    assert sorted(states(row).values()) == ["failed", "waiting", "waiting"]
    assert status_of(node, name) == "drained"
    assert f"maintenance stopped, 0 of 3 nodes done: {name} failed (uid 0 on {node.name}, " in node.vipctl_raw("status").stdout
    refused = node.vipctl_raw("undrain", name)
    assert refused.returncode == UNSAFE and "under maintenance" in refused.stderr
    assert node.vipctl_raw("maintenance", "run", "--", "true").returncode == CONFLICT
    # The person saw to it by hand.
    with vipctl(other(scene, name), "maintenance", "resume", "--done") as run:
        for _ in range(2):
            desk.let_go(desk.asks())
            wait_until(lambda: not list(desk.folder.glob("go.*")), 30, "it goes on")
        assert run.code() == DONE, run.text
    assert len(desk.ran) == 3
    assert set(states(show(node)).values()) == {"done"}


def test_a_command_that_cannot_be_run_or_takes_too_long(scene):
    node = scene.cluster.any()
    done = node.vipctl_raw("maintenance", "run", *SETTLE, "--", "/no/such/program")
    assert done.returncode == FAILED and "ended with 127" in done.stdout and "cannot run /no/such/program" in done.stdout
    node.vipctl("maintenance", "abort")
    name = next(n["name"] for n in show(node)["nodes"] if n.get("left_drained"))
    node.vipctl("undrain", name, "--wait")
    done = node.vipctl_raw("maintenance", "run", *SETTLE, "--command-timeout", "500ms", "--", "sleep", "600")
    assert done.returncode == FAILED and "did not end in time" in done.stdout
    assert show(node)["status"] == -signal.SIGTERM


def test_a_node_that_does_not_come_back(scene, desk):
    leader = scene.cluster.leader()
    with vipctl(leader, "maintenance", "run", *SETTLE, "--return-timeout", "4s", "--", desk.command) as run:
        name = desk.asks()
        node = scene.cluster[name]
        node.terminate()
        desk.let_go(name)
        assert run.code() == FAILED
    assert f"stopped at {name}: it is not heard" in run.text or f"stopped at {name}: it is fenced" in run.text, run.text
    row = show(leader)
    assert row["state"] == "stopped" and sorted(states(row).values()) == ["failed", "waiting", "waiting"]
    assert desk.ran == [name]
    scene.cluster.wait_held(*scene.vips)
    node.start()
    wait_until(lambda: status_of(leader, name) == "drained", 30, "it is back")  # a busy machine may take four seconds for that alone
    with vipctl(leader, "maintenance", "resume") as run:  # it is waited for again, and not done again
        for _ in range(2):
            desk.let_go(desk.asks())
            wait_until(lambda: not list(desk.folder.glob("go.*")), 30, "it goes on")
        assert run.code() == DONE, run.text
    assert sorted(desk.ran) == ["a", "b", "c"]


def test_a_restart_is_waited_for(scene, desk):
    """With --restart: the command's end says nothing, neither its code nor that it is over; the new run of vipd does."""
    leader = scene.cluster.leader()
    name = other(scene, leader.name).name
    with vipctl(leader, "maintenance", "run", *SETTLE, "--restart", "--nodes", name, "--", desk.command) as run:
        desk.asks()
        desk.let_go(name, 255)
        waited = wait_until(lambda: show(leader).get("waits"), 30, "it is waited for")
        assert waited == "it has not been restarted yet"
        assert status_of(leader, name) == "drained"
        scene.cluster[name].restart("kill")
        assert run.code() == DONE, run.text
    back(scene, scene.cluster[name])


# ---------------------------------------------------------------------------------------------------- deaths


def test_the_terminal_dies(scene, desk):
    """SIGKILL for the vipctl that shows it: its commands go on, to the end."""
    node = scene.cluster.leader()
    with vipctl(node, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        run.process.kill()
        run.process.wait()
        for _ in range(3):
            desk.let_go(name)
            wait_until(lambda n=name: n in desk.ran, 30, f"{name} left")
            name = desk.asks() if len(desk.ran) < 3 else None
        row = wait_state(node, "done")
    assert set(states(row).values()) == {"done"}


@pytest.mark.slow
def test_the_runner_dies_with_a_command(scene, desk):
    """SIGKILL for all of vipctl, as when its host goes: paused when it is known to be lost, and nothing is guessed."""
    leader = scene.cluster.leader()
    with vipctl(leader, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        os.kill(run.runner(), signal.SIGKILL)
        row = wait_state(leader, "paused")
        assert row["lost"] and row["step"] == "running" and row["node"] == name
        assert run.code() == FAILED
        assert f"the vipctl that ran the command on {name} is gone" in run.text
    desk.let_go(name)  # the orphan ends; nobody says so
    wait_until(lambda: name in desk.ran, 30, "the orphan ends")
    at = other(scene, leader.name)
    refused = at.vipctl_raw("maintenance", "resume")
    assert refused.returncode == UNSAFE and "not known" in refused.stderr and "--retry" in refused.stderr
    with vipctl(at, "maintenance", "resume", "--retry") as run:
        for _ in range(3):
            desk.let_go(desk.asks())
            wait_until(lambda: not list(desk.folder.glob("go.*")), 30, "it goes on")
        assert run.code() == DONE, run.text
    assert sorted(desk.ran) == sorted(["a", "b", "c", name])


def test_a_command_that_is_over_needs_nobody(scene, desk):
    """Its end was told: the cluster waits for the node and undrains it, with the runner and its terminal dead."""
    leader = scene.cluster.leader()
    with vipctl(leader, "maintenance", "run", "--settle", "4s", "--", desk.command) as run:
        name = desk.asks()
        runner = run.runner()
        desk.let_go(name)
        wait_until(lambda: show(leader).get("step") == "returning", 30, "its command has ended")
        os.kill(runner, signal.SIGKILL)
        run.process.kill()
        run.process.wait()
        wait_until(lambda: states(show(leader))[name] == "done", 30, f"{name} is done")
        wait_until(lambda: status_of(leader, name) == "up", 30, f"{name} is up")
    leader.vipctl("maintenance", "abort")


def test_the_leader_dies(scene, desk):
    leader = scene.cluster.leader()
    at = other(scene, leader.name)
    with vipctl(at, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        leader.kill()
        wait_until(lambda: scene.cluster.leader(at=at) is not leader, 30, "a new leader")
        leader.start()
        back(scene, leader)
        assert status_of(at, name) == "drained"
        left = 3
        while left:
            desk.let_go(name)
            left -= 1
            wait_until(lambda n=name: n in desk.ran, 30, f"{name} left")
            name = desk.asks() if left else None
        assert run.code() == DONE, run.text
    assert sorted(desk.ran) == ["a", "b", "c"]


def test_the_node_under_maintenance_dies(scene, desk):
    """The one whose vipctl it is, too: the runner asks until its daemon is back."""
    leader = scene.cluster.leader()
    at = other(scene, leader.name)
    names = ",".join(node.name for node in scene.cluster if node is at or node is leader)
    with vipctl(at, "maintenance", "run", *SETTLE, "--nodes", names, "--", desk.command) as run:
        assert desk.asks() == at.name
        at.kill()
        desk.let_go(at.name)
        wait_until(lambda: at.name in desk.ran, 30, "the command ends")
        scene.cluster.wait_fenced(at, leader)
        assert show(leader)["step"] == "running"  # nobody could say that it has ended
        at.start()
        assert desk.asks() == leader.name
        assert states(show(at))[at.name] == "done"
        desk.let_go(leader.name)
        assert run.code() == DONE, run.text


# ---------------------------------------------------------------------------------------------------- pause and abort
