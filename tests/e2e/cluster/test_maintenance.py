"""vipctl maintenance, with real daemons: whole runs, how they are paused and ended, what is refused, and what is shown."""

import json
import os
import pty
import re
import select
import signal
import subprocess
import time

import pytest

from cluster import CALM, DONE, FAILED, NO_QUORUM, NOT_FOUND, TIMED_OUT, UNSAFE, USAGE, VIPCTL, Cluster, wait_until
from desk import SETTLE, history, other, show, states, status_of, vipctl, wait_state
from scene import back


def test_a_rolling_restart(scene, desk, say):
    """Three nodes, vipd restarted on each by its command, under ping; the leader last, and one election for it."""
    first = scene.cluster.leader()
    begun = scene.cluster.any().vipctl("status")["index"]
    at = first
    with vipctl(at, "maintenance", "run", *SETTLE, "--", desk.command, "{node}") as run:
        for _ in range(3):
            name = desk.asks()
            node = scene.cluster[name]
            asked = other(scene, name)
            assert status_of(asked, name) == "drained"
            assert not node.addresses() & {v.split("/")[0] for v in scene.vips}
            row = show(asked)
            assert row["node"] == name and row["step"] == "running"
            assert sum(state not in ("waiting", "done") for state in states(row).values()) == 1
            assert f"{name} is running the maintenance command" in asked.vipctl_raw("status").stdout
            node.restart()
            desk.let_go(name)
            wait_until(lambda n=name: not (desk.folder / f"asks.{n}").exists() and n in desk.ran, f"{name} left")
        assert run.code() == DONE, run.text
    assert desk.ran[-1] == first.name
    for name in desk.ran:
        assert re.search(rf"{name} \| at {name}, {name}\n", run.text)
        told = [line.split(": ", 1)[1] for line in run.text.splitlines() if re.match(rf"\d\d:\d\d:\d\d  {name}: ", line)]
        assert [re.sub(r" \(.*", "", line) for line in told] == [
            "draining", "drained", "command started", "command finished; waiting until the node is healthy",
            "healthy, and in service again",
        ]  # fmt: skip
        begins, at_it = run.text.index(f"{name}: command started"), run.text.index(f"{name} | at ")
        assert begins < at_it < run.text.index(f"{name} | leaves") < run.text.index(f"{name}: command finished")
    scene.cluster.wait_formed().wait_held(*scene.vips)
    assert {row["status"] for row in at.rows("node", "list")} == {"up"}
    events = history(at, begun)
    kinds = [event["kind"] for event in events]
    for kind, n in (("maintenance", 1), ("maintenance-drained", 3), ("maintenance-command", 3), ("maintenance-node", 3),
                    ("maintenance-end", 1), ("undrain", 3), ("maintenance-failed", 0)):  # fmt: skip
        assert kinds.count(kind) == n, (kind, kinds)
    assert all(event["took_ms"] > 0 for event in events if event["kind"] in ("maintenance-command", "maintenance-end"))
    assert all(event["who"] == f"uid 0 on {at.name}" for event in events if event["kind"].startswith("maintenance"))
    told, command = at.vipctl_raw("events", "--limit", "60").stdout, re.escape(str(desk.command)[:63])
    for sentence in (f"maintenance started with the command {command}", r"node b is drained for maintenance \(",
                     r"node b finished the maintenance command \(", r"node b is in service again \(",
                     rf"rolling maintenance \({command}\) finished \("):  # fmt: skip
        assert re.search(sentence, told), (sentence, told)
    scene.witness.assert_never_on_two()
    say(f"{show(at)['ended_ms'] - show(at)['begun_ms']} ms for three nodes")


def test_leadership_is_handed_over_once(scene, desk):
    """Draining costs one election, the leader's own, and its successor is a node that is done."""
    leader = scene.cluster.leader()
    asked = other(scene, leader.name)
    seen = []

    def look():
        name = next((row["name"] for row in asked.rows("node", "list") if row["leader"]), None)
        if name and seen[-1:] != [name]:
            seen.append(name)

    with vipctl(asked, "maintenance", "run", *SETTLE, "--", "true") as run:
        while run.process.poll() is None:
            look()
        assert run.code() == DONE, run.text
    look()  # the change comes shortly before the end
    assert seen[0] == leader.name and len(seen) == 2, seen
    assert [node["name"] for node in show(asked)["nodes"]][-1] == leader.name


def test_the_plan_comes_first(scene):
    node = scene.cluster.any()
    index = node.vipctl("status")["index"]
    shown = node.vipctl_raw("maintenance", "run", "--dry-run", "--", "false")
    assert shown.returncode == DONE and "maintenance plan for 3 nodes" in shown.stdout and "(the leader)" in shown.stdout
    assert max(map(len, shown.stdout.splitlines())) <= 80
    plan = node.vipctl("maintenance", "run", "--dry-run", "--", "false")
    assert plan["n"] == 3 and len(plan["nodes"]) == 3 and "unsafe" not in plan
    assert [n["leader"] for n in plan["nodes"]] == [False, False, True]
    owned = {n["name"]: n["owns"] for n in node.rows("node", "list")}
    first = plan["nodes"][0]
    assert first["moves"] == owned[first["name"]] == len(first["rows"])
    assert all(row["from"] == first["name"] and row["to"] != first["name"] for row in first["rows"])
    chosen = node.vipctl("maintenance", "run", "--dry-run", "--nodes", "c,a", "--", "false")
    assert {n["name"] for n in chosen["nodes"]} == {"a", "c"}
    assert node.vipctl("status")["index"] == index
    assert show(node)["state"] != "running"


def test_a_node_drained_before_stays_so(scene):
    node = scene.cluster.any()
    leader = scene.cluster.leader().name
    drained = other(scene, leader).name
    node.vipctl("drain", drained, "--wait")
    done = node.vipctl_raw("maintenance", "run", *SETTLE, "--nodes", drained, "--", "true")
    assert done.returncode == DONE, done.stdout + done.stderr
    assert "stays drained, as now" in done.stdout and "it stays drained, as before" in done.stdout
    assert status_of(node, drained) == "drained"
    node.vipctl("undrain", drained, "--wait")


# ---------------------------------------------------------------------------------------------------- failures


def test_ctrl_c_pauses(scene, desk):
    node = scene.cluster.leader()
    with vipctl(node, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        wait_until(lambda: f"{name}: command started" in run.text, "vipctl follows the maintenance")
        run.process.send_signal(signal.SIGINT)
        assert run.code() == FAILED
    assert f"the command on {name} keeps running" in run.text and "vipctl maintenance resume" in run.text
    row = show(node)
    assert row["state"] == "paused" and row["step"] == "running" and row["held"]
    refused = node.vipctl_raw("maintenance", "pause", "--wait", "--timeout", "1s")
    assert refused.returncode == TIMED_OUT and f"{name} is still running its command" in refused.stderr
    desk.let_go(name)
    node.vipctl("maintenance", "pause", "--wait")
    assert status_of(node, name) == "up"
    assert states(show(node))[name] == "done" and desk.ran == [name]
    with vipctl(other(scene, node.name), "maintenance", "resume") as run:
        for _ in range(2):
            desk.let_go(desk.asks())
            wait_until(lambda: not list(desk.folder.glob("go.*")), "it goes on")
        assert run.code() == DONE, run.text


@pytest.mark.release
def test_ctrl_c_without_a_leader(scene, desk):
    """The pause is asked for as soon as there is one again: no other command is run."""
    node, *others = [scene.cluster.leader(), *(n for n in scene.cluster if n is not scene.cluster.leader())]
    with vipctl(node, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        for one in others:
            one.stop()
        wait_until(lambda: node.vipctl_raw("leader").returncode == NO_QUORUM, "no leader")
        run.process.send_signal(signal.SIGINT)
        assert run.code() == NO_QUORUM and "pause as soon as the cluster responds" in run.text, run.text
        desk.let_go(name)
        for one in others:
            one.cont()
        row = wait_state(node, "paused")
        assert row["held"], row
    wait_until(lambda: states(show(node))[name] == "done", "the node whose command had begun is in service")
    assert desk.ran == [name]


def test_abort(scene, desk):
    node = scene.cluster.leader()
    with vipctl(node, "maintenance", "run", *SETTLE, "--", desk.command) as run:
        name = desk.asks()
        aborted = node.vipctl_raw("maintenance", "abort")
        assert aborted.returncode == DONE and f"{name} stays drained" in aborted.stdout
        assert run.code() == FAILED
    assert run.text.count("command started") == 1 and "healthy" not in run.text, run.text  # of those that are skipped nothing is told
    desk.let_go(name)
    assert sorted(states(show(node)).values()) == ["skipped"] * 3
    assert status_of(node, name) == "drained"
    node.vipctl("undrain", name, "--wait")
    assert node.vipctl_raw("maintenance", "abort").returncode == NOT_FOUND
    assert node.vipctl_raw("maintenance", "resume").returncode == NOT_FOUND


# ---------------------------------------------------------------------------------------------------- refusals


def test_unsafe_beginnings(scene):
    leader = scene.cluster.leader()
    down = other(scene, leader.name)
    third = other(scene, leader.name, down.name)
    down.kill()
    scene.cluster.wait_fenced(down, leader)
    for names in ("a,b,c", third.name):
        refused = leader.vipctl_raw("maintenance", "run", "--nodes", names, "--", "true")
        assert refused.returncode == UNSAFE, refused.stdout + refused.stderr
        assert "the cluster would have no quorum" in refused.stderr or f"node {down.name} is" in refused.stderr
    assert show(leader)["state"] != "running"
    assert {row["status"] for row in leader.rows("node", "list") if row["name"] != down.name} == {"up"}
    down.start()
    back(scene, down)
    vip = scene.vips[0].split("/")[0]
    owner = scene.cluster.wait_held(vip)[0].name
    leader.vipctl("vip", "set", vip, "--nodes", owner)
    refused = leader.vipctl_raw("maintenance", "run", "--nodes", owner, "--", "true")
    assert refused.returncode == UNSAFE and "without a node" in refused.stderr and "--force" in refused.stderr
    leader.vipctl("vip", "set", vip, "--nodes", "all")


@pytest.mark.release
def test_other_clusters():
    """Two nodes and a witness, which is maintained like the others; a node alone, which cannot be."""
    with Cluster(3, profile=CALM) as cluster:
        cluster["c"].extra = {"witness": "true"}
        cluster.start()
        a = cluster["a"]
        wait_until(lambda: [row["status"] for row in a.rows("node", "list")] == ["up"] * 3, "three nodes up")
        vip = cluster.vip4(0)
        cluster.add_vip(vip)
        done = a.vipctl_raw("maintenance", "run", *SETTLE, "--", "true")
        assert done.returncode == DONE, done.stdout + done.stderr
        assert states(show(a)) == {"a": "done", "b": "done", "c": "done"}
        cluster.wait_held(vip)
    with Cluster(1, profile=CALM) as cluster:
        a = cluster.start().wait_formed()["a"]
        refused = a.vipctl_raw("maintenance", "run", "--", "true")
        assert refused.returncode == UNSAFE and "a is the only voter" in refused.stderr


@pytest.mark.parametrize(
    "args,code,says",
    [
        (["run"], USAGE, " -- COMMAND"),
        (["run", "ls", "-l"], USAGE, "has no option -l"),
        (["run", "--nodes", "a,d", "--", "ls"], NOT_FOUND, 'no node "d"'),
        (["run", "--nodes", "a,a", "--", "ls"], USAGE, "listed twice"),
        (["run", "--nodes", "", "--", "ls"], USAGE, "1 to 64 nodes"),
        (["run", "--settle", "soon", "--", "ls"], USAGE, "not a valid duration for --settle"),
        (["run", "--settle", "2m", "--return-timeout", "1m", "--", "ls"], USAGE, "--settle must be shorter"),
        (["run", "--command-timeout", "8d", "--", "ls"], USAGE, "at most 1d"),
        (["run", "--nodez", "a", "--", "ls"], USAGE, 'did you mean "--nodes"'),
        (["run", "--", "x" * 1100], USAGE, "longer than 1024 bytes"),
        (["run", "--", ""], USAGE, "no command"),
        (["resume", "--retry", "--done"], USAGE, "cannot be used together"),
        (["resume"], NOT_FOUND, "no maintenance is in progress"),
        (["pause"], NOT_FOUND, "no maintenance is in progress"),
        (["abort"], NOT_FOUND, "no maintenance is in progress"),
        (["abrt"], USAGE, "vipctl maintenance abort"),
    ],
)
def test_bad_input(the_scene, args, code, says):
    if the_scene.cluster is None:
        the_scene.prepare()
    done = the_scene.cluster.any().vipctl_raw("maintenance", *args)
    assert done.returncode == code, done.stdout + done.stderr
    assert says in done.stderr
    assert max(map(len, done.stderr.splitlines())) < 200


def test_the_command_of_another_user(scene):
    """Root does not run by accident what somebody else wrote down."""
    node = scene.cluster.leader()
    index = scene.cluster.any().vipctl("status")["index"]
    done = node.vipctl_raw("maintenance", "run", *SETTLE, "--", "false")
    assert done.returncode == FAILED
    other_user = subprocess.run(
        ["setpriv", "--reuid", "65534", "--clear-groups", str(VIPCTL), "-s", str(node.control), "maintenance", "resume", "--dry-run"],
        capture_output=True, text=True, timeout=60, check=False,
    )  # fmt: skip
    assert other_user.returncode in (FAILED, UNSAFE)  # not even allowed to look, as set up here
    wrong = node.vipctl_raw("maintenance", "resume", "--", "true")
    assert wrong.returncode == USAGE and "a different command: false" in wrong.stderr
    assert show(node)["state"] == "stopped"
    assert index < node.vipctl("status")["index"]


# ---------------------------------------------------------------------------------------------------- what is shown


def test_as_json(scene):
    """The object of its end alone on standard output; what happens meanwhile on standard error."""
    node = scene.cluster.any()
    done = node.vipctl_raw("maintenance", "run", *SETTLE, "--nodes", "a,b", "-o", "json", "--", "sh", "-c", "echo at {node}")
    assert done.returncode == DONE, done.stderr
    row = json.loads(done.stdout)
    assert row["state"] == "done" and row["command"][0] == "sh" and row["status"] == 0
    assert set(states(row).values()) == {"done"} and all(n["command_ms"] >= 0 for n in row["nodes"])
    assert "a | at a" in done.stderr and "b: healthy" in done.stderr


def test_in_the_background(scene, desk):
    node = scene.cluster.any()
    begun = node.vipctl_raw("maintenance", "run", *SETTLE, "--nodes", "a,b", "--detach", "--", desk.command)
    assert begun.returncode == DONE and "in the background" in begun.stdout
    first = desk.asks()
    with vipctl(other(scene, first), "maintenance", "status", "--watch") as watch:
        wait_until(lambda: watch.text, "vipctl follows the maintenance")
        explained = node.vipctl_raw("explain", "node", first).stdout
        assert "it is under maintenance; see vipctl maintenance status" in explained
        desk.let_go(first)
        wait_until(lambda: first in desk.ran, f"{first} left")
        desk.let_go(desk.asks())
        assert watch.code() == DONE
        assert f"{first}: command finished" in watch.text and "done: 2 nodes in" in watch.text


def test_no_longer_waited_for(scene, desk):
    node = scene.cluster.any()
    late = node.vipctl_raw("maintenance", "run", *SETTLE, "--nodes", "a", "--timeout", "1s", "--", desk.command)
    assert late.returncode == TIMED_OUT and "the maintenance continues" in late.stderr
    desk.let_go(desk.asks())
    wait_state(node, "done")


def test_this_very_host(scene):
    """A restart of the host that the command is run on is told of before."""
    leader = scene.cluster.leader()
    node = other(scene, leader.name)
    shown = node.vipctl_raw("maintenance", "run", "--restart", "--dry-run", "--", "true").stdout
    assert f"this host is {node.name}: if it restarts" in shown
    shown = leader.vipctl_raw("maintenance", "run", "--restart", "--dry-run", "--", "true").stdout
    assert "this host is" not in shown
    plan = node.vipctl("maintenance", "run", "--reboot", "--dry-run", "--", "true")
    assert plan["nodes"][-1]["name"] == node.name


# ---------------------------------------------------------------------------------------------------- on a terminal


@pytest.mark.release
def test_on_a_terminal(scene):
    """It asks, and draws a block over and over in 80 columns, in colour."""
    node = scene.cluster.leader()
    pid, terminal = pty.fork()
    if pid == 0:
        os.execv(VIPCTL, [str(VIPCTL), "-s", str(node.control), "maintenance", "run", *SETTLE, "--", "sh", "-c", "echo one; sleep 0.6"])
    text, deadline, answered = "", time.monotonic() + 90, False
    while time.monotonic() < deadline:
        if select.select([terminal], [], [], 1)[0]:
            try:
                text += os.read(terminal, 65536).decode()
            except OSError:
                break
        if "Begin? [y/N]" in text and not answered:
            os.write(terminal, b"y\n")
            answered = True
    _, status = os.waitpid(pid, 0)
    os.close(terminal)
    assert os.waitstatus_to_exitcode(status) == DONE, text
    assert answered and "\033[32m" in text and "\033[J" in text
    assert "maintenance is running  [" in text and "maintenance done  [####################]  3 of 3 nodes" in text
    plain = re.sub(r"\033\[[0-9;]*[A-Za-z]", "", text)
    assert max(len(line.rstrip("\r")) for line in re.split(r"\r?\n", plain)) <= 80
    assert plain.count("| one") == 3
