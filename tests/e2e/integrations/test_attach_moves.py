"""Tests planned moves of VIPs with --attach while the provider's API fails, repairs after a move, and what doctor
says about tokens and floating networks."""

import os

import pytest
from cluster import CALM, DONE, TIMED_OUT, wait_until
from providers import VIP, Cloud
from reported import list_findings
from waits import stays

WAIT_S = 60
READERS = 4711  # the id of the control group
MATE = "10.77.1.9"


@pytest.fixture
def cloud():
    with Cloud(3, profile=CALM) as made:
        for node in made:
            node.extra["control-group"] = READERS
        yield made.start()


def add_web_on_a(cloud, program="aws-route", *options):
    cloud.wait_formed()
    cloud["a"].vipctl("vip", "add", VIP, "--name", "web", "--attach", program, "--prefer", "a=100,b=50", *options, "--wait")
    cloud.move("web", cloud["a"])
    cloud["a"].vipctl("vip", "set", "web", "--unpin")


def run_unwrapped(node, *command):
    """Returns the exit code of vipctl, and its output as one line."""
    done = node.vipctl_raw(*command)
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def list_events(cloud, kind):
    return [row for row in cloud["a"].rows("history") if row["kind"] == kind and row["subject"] == "web"]


def wait_for_message(node, command, message):
    wait_until(lambda: message in run_unwrapped(node, *command)[1], f"{command} says: {message}", every=0.2)


def remove_dry_run(cloud, program):
    """Makes the program one that moves the address on every event, as those of vipd 0.5 do."""
    for node in cloud:
        path = node.folder / "hooks.d" / program
        path.write_text(path.read_text().replace("dry-run", "unknown"))


@pytest.mark.in_ci("hcloud-change0-True")
@pytest.mark.parametrize(
    "program,change,has_dry_run",
    [("hcloud", ("vip", "move", "web", "--to", "b"), True), ("aws-route", ("drain", "a"), True), ("aws-route", ("drain", "a"), False)],
)
def test_vip_stays_during_an_outage_of_the_api_and_moves_after_it(cloud, program, change, has_dry_run):
    """Without a dry run, the VIP moves and returns. With one, its owner never releases it."""
    if not has_dry_run:
        remove_dry_run(cloud, program)
    add_web_on_a(cloud, program)
    n_moves = len(list_events(cloud, "move"))
    cloud.unserved = {"a", "b", "c"}
    assert run_unwrapped(cloud["c"], *change, "--wait", "--timeout", "6s")[0] == TIMED_OUT
    wait_for_message(cloud["c"], ["status"], f"VIP web stays on a, because program {program} failed on b; it fails on a as well")
    assert cloud.wait_held("web")[0].name == "a" and cloud.answers_ping()
    assert len(list_events(cloud, "move")) == n_moves + (0 if has_dry_run else 2)

    cloud.unserved = set()
    assert cloud.wait_held("web", but=["a"])[0].name == "b"
    assert cloud.at[VIP] == "b" and cloud.answers_ping() and not cloud.had
    wait_until(lambda: "failed" not in run_unwrapped(cloud["c"], "doctor")[1], "doctor has forgotten the outage", every=0.2)


def test_move_to_a_node_whose_program_fails_is_given_up(cloud):
    add_web_on_a(cloud)
    moved = cloud.vip("web")["moved"]
    cloud.unserved = {"b"}
    code, message = run_unwrapped(cloud["c"], "vip", "move", "web", "--to", "b", "--wait", "--timeout", f"{WAIT_S}s")
    assert code == TIMED_OUT and "could not be carried out: VIP web stays on a, because program aws-route failed on b" in message
    assert cloud.wait_held("web")[0].name == "a" and cloud.answers_ping()
    assert cloud.vip("web").get("pinned") is None and cloud.vip("web")["moved"] == moved
    assert "HTTP status 503" in run_unwrapped(cloud["b"], "doctor")[1]

    cloud.unserved = set()
    cloud["c"].vipctl("vip", "move", "web", "--to", "b", "--wait")
    assert cloud.at[VIP] == "b"


@pytest.mark.release
def test_drain_uses_the_node_whose_program_works(cloud):
    add_web_on_a(cloud)
    cloud.unserved = {"b"}
    cloud["c"].vipctl("drain", "a", "--wait")
    assert cloud.at[VIP] == "c" and cloud.wait_held("web")[0].name == "c"


@pytest.mark.release
@pytest.mark.parametrize("has_dry_run", [True, False])
def test_group_stays_together_when_no_node_can_take_it(cloud, has_dry_run):
    if not has_dry_run:
        remove_dry_run(cloud, "aws-route")
    add_web_on_a(cloud, "aws-route", "--group", "site")
    cloud["a"].vipctl("vip", "add", MATE, "--name", "mate", "--group", "site", "--wait")
    moved = cloud.vip("mate")["moved"]
    cloud.unserved = {"b", "c"}
    code, message = run_unwrapped(cloud["c"], "drain", "a", "--wait", "--timeout", f"{WAIT_S}s")
    assert code == TIMED_OUT and "could not be carried out: VIP web stays on a, because program aws-route failed on b, c" in message
    assert [node.name for node in cloud.wait_held("web", "mate")] == ["a", "a"] and cloud.answers_ping()
    assert (cloud.vip("mate")["moved"] == moved) == has_dry_run


@pytest.mark.release
def test_owner_that_fails_during_a_slow_dry_run_is_replaced_at_once(cloud):
    add_web_on_a(cloud)
    started = cloud.folder / "dry-run-has-started"
    program = f'#!/bin/sh\n# vipd: supports dry-run\n[ $VIPD_EVENT != dry-run ] || {{ touch {started}; exec sleep 60; }}\n'
    cloud.install_program(cloud["b"], "aws-route", program)
    cloud["c"].vipctl("vip", "move", "web", "--to", "b")
    wait_until(started.exists, "b has started its dry run")
    wait_for_message(cloud["c"], ["vip", "move", "web", "--to", "b", "--wait", "--timeout", "1s"], "after a dry run of program aws-route")
    cloud["a"].kill()
    assert cloud.wait_held("web", but=["a"])[0].name == "b"
    stays(lambda: "attach-failed" not in cloud["b"].log_text())  # The dry run was killed, and did not reach its timeout.


def test_vip_leaves_a_node_that_alone_cannot_use_the_api(cloud):
    add_web_on_a(cloud)
    cloud.unserved = {"a"}
    cloud["c"].vipctl("drain", "a", "--wait")
    assert cloud.at[VIP] == "b"


@pytest.mark.release
def test_maintenance_does_not_run_its_command_on_a_node_to_which_the_vip_has_returned(cloud):
    add_web_on_a(cloud)
    cloud.unserved = {"a", "b", "c"}
    note = cloud.folder / "command-was-run"
    done = cloud["c"].vipctl_raw("maintenance", "run", "--nodes", "a", "--drain-timeout", "5s", "--", "touch", note)
    assert done.returncode != DONE and cloud["c"].vipctl("status")["maintenance"]["cause"] == "drain-failed"
    assert not note.exists()


@pytest.mark.release
def test_owner_that_restarts_during_an_outage_of_the_api_holds_its_vip_again(cloud):
    add_web_on_a(cloud)
    cloud.unserved = {"a", "b", "c"}
    cloud["a"].restart()
    wait_until(lambda: cloud.owner("web", at=cloud["b"]) is cloud["a"], "a holds the VIP")
    assert cloud.answers_ping()


@pytest.mark.release
@pytest.mark.parametrize("program", ["hcloud", "aws-route"])
def test_late_call_of_the_previous_owner_is_repaired_soon_and_reported(cloud, program):
    add_web_on_a(cloud, program)
    cloud.move("web", cloud["b"])
    assert not list_events(cloud, "repaired")
    cloud.at[VIP] = "a"
    # The next regular verification is 30 s away.
    wait_until(lambda: cloud.at[VIP] == "b", "the provider sends the VIP to its owner")
    events = wait_until(lambda: list_events(cloud, "repaired"), "the event", every=0.2)
    assert len(events) == 1
    wait_until(lambda: "attach-repaired" in cloud["b"].log_text(), "the repair is logged")
    assert cloud.wait_held("web")[0].name == "b"


def test_vips_in_one_floating_network_need_a_group(cloud):
    cloud.wait_formed()
    warning = "VIPs one and two are in one /64"
    add = ("vip", "add", "--attach", "hcloud", "--dev", "eth0")
    assert "/64" not in run_unwrapped(cloud["a"], *add, "2001:db8::1", "--name", "one")[1]
    assert warning in run_unwrapped(cloud["a"], *add, "2001:db8::2", "--name", "two")[1]
    assert warning in run_unwrapped(cloud["a"], "doctor")[1]
    for name in ("one", "two"):
        cloud["a"].vipctl("vip", "set", name, "--group", "net", "--wait")
    assert warning not in run_unwrapped(cloud["a"], "doctor")[1]


@pytest.mark.parametrize("name,group,mode", [("hooks.d/hcloud.conf", READERS, 0o640), ("netrc", 0, 0o644)])
def test_doctor_names_a_secret_that_readers_can_read(name, group, mode):
    with Cloud(1, profile=CALM) as cloud:
        node = cloud["a"]
        node.extra |= {"control-group": READERS, "notify": f"{{credentials: {node.folder}/netrc}}"}
        (node.folder / "hooks.d" / "harmless.conf").write_text("# token=example\ncolour=blue\n")
        secret = node.folder / name
        secret.touch()
        os.chown(secret, 0, group)
        secret.chmod(mode)
        cloud.start().wait_formed()
        wait_until(lambda: str(secret) in str(list_findings(node, "secret-exposed", "doctor")), "doctor names it", every=0.2)
        assert node.vipctl_raw("doctor").returncode != DONE

        os.chown(secret, 0, 0)
        secret.chmod(0o640)
        wait_until(lambda: node.vipctl_raw("doctor").returncode == DONE, "doctor finds no problem", every=0.2)
