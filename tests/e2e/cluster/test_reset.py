"""Tests `vipctl reset` and `vipctl join --replace`, which bring back a host that has the files of an earlier node."""

import json
import os
import pty
import subprocess

from cluster import CONFLICT, DONE, FAILED, UNSAFE, USAGE, VIPCTL, VIPD, run, wait_until
from empty_hosts import Hosts

WAIT_S = 30
OTHER_UID = 4321


def build_reset_command(node, *options):
    return ["ip", "netns", "exec", node.netns, VIPCTL, "reset", "--config", node.config, "--data", node.data, "-s", node.control, *options]


def reset(node, *options, code=DONE):
    done = run(*build_reset_command(node, "-o", "json", *options), check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return json.loads(done.stdout)


def kill_daemon(hosts, node):
    hosts.kill_daemons(node.folder)
    wait_until(lambda: reset_is_possible(node), "vipd has ended")


def reset_is_possible(node):
    return run(*build_reset_command(node, "--dry-run"), check=False).returncode == DONE


def read_node_files(node):
    return [path.read_bytes() for path in (node.config, node.folder / "cluster.key", node.data / "vipd.db")]


def form_cluster(hosts):
    first, *others = hosts
    token = hosts.run_setup(first, "init", "--address", first.ip4)["token"]
    for node in others:
        hosts.run_setup(node, "join", token)
    first.vipctl("vip", "add", hosts.vip4(0), "--wait")


def test_removed_node_joins_again_in_one_step():
    with Hosts(3) as hosts:
        a, _, c = hosts
        form_cluster(hosts)
        early_token = a.vipctl("invite")["token"]
        assert hosts.run_setup(c, "join", early_token, "--replace", code=UNSAFE)["cause"] == "daemon-running"

        kill_daemon(hosts, c)
        files = read_node_files(c)
        refusal = hosts.run_setup(c, "join", early_token, "--replace", code=CONFLICT)
        assert "vipctl node remove c --wait" in refusal["hint"] and "vipctl invite" in refusal["hint"]
        assert read_node_files(c) == files

        wait_until(lambda: a.vipctl_raw("node", "remove", "c", "--force", "--wait").returncode == DONE, "c is removed")
        joined = hosts.run_setup(c, "join", a.vipctl("invite")["token"], "--replace")
        assert (joined["nodes"], joined["voters"]) == (3, 3)
        assert len(c.rows("vip", "list")) == 1
        assert not (c.data / "joining").exists()


def test_hosts_of_a_lost_majority_join_the_recovered_node():
    with Hosts(3) as hosts:
        a, b, c = hosts
        form_cluster(hosts)
        for node in hosts:
            kill_daemon(hosts, node)
        assert "--replace" in a.exec(VIPD, "-c", a.config, "--recover", "--yes", "b,c").stdout
        a.start()
        wait_until(lambda: a.vipctl_raw("invite").returncode == DONE, "a leads")
        token = a.vipctl("invite")["token"]
        hosts.run_setup(b, "join", token, "--replace")
        assert hosts.run_setup(c, "join", token, "--replace")["voters"] == 3


def test_replace_gives_the_new_credential_to_the_owner_of_the_data_directory():
    with Hosts(2) as hosts:
        a, b = hosts
        token = hosts.run_setup(a, "init", "--address", a.ip4)["token"]
        hosts.run_setup(b, "init", "--address", b.ip4)
        kill_daemon(hosts, b)
        os.chown(b.data, OTHER_UID, OTHER_UID)
        b.exec(VIPCTL, "join", token, "--replace", "--name", "b", "--config", b.config, "--data", b.data, "-s", b.control)
        assert {path.name: path.stat().st_uid for path in b.data.iterdir()} == {"credential": OTHER_UID, "voters": OTHER_UID}
        assert (b.folder / "cluster.key").read_text() == (a.folder / "cluster.key").read_text()


def test_reset_deletes_the_files_of_vipd_and_no_others(tmp_path):
    with Hosts(1) as hosts:
        (a,) = hosts
        hosts.run_setup(a, "init", "--address", a.ip4)
        assert reset(a, code=UNSAFE)["cause"] == "daemon-running"
        a.control.unlink()  # Now only the lock of the data directory shows the daemon.
        assert reset(a, code=UNSAFE)["cause"] == "daemon-running"
        kill_daemon(hosts, a)

        half = run(VIPCTL, "reset", "--dry-run", "--config", a.config, "-s", a.control, check=False)
        assert half.returncode == USAGE and "--data" in half.stderr

        files = read_node_files(a)
        saved = a.data / "split-brain-1700000000.yaml"
        saved.touch()
        listed = reset(a, "--dry-run")
        assert str(saved) in listed["files"]
        assert str(a.config) in listed["files"] and not listed["changed"]
        assert read_node_files(a) == files

        (a.data / "notes").write_text("mine")
        (tmp_path / "elsewhere").write_text("mine")
        (a.data / "joining").symlink_to(tmp_path)
        assert "files that vipd did not create" in run(*build_reset_command(a)).stdout
        assert [path.name for path in a.data.iterdir()] == ["notes"]
        assert (tmp_path / "elsewhere").exists()
        assert reset(a) == {"changed": False, "files": []}

        (a.data / "notes").unlink()
        hosts.run_setup(a, "init", "--address", a.ip4)


def test_reset_asks_at_a_terminal():
    with Hosts(1) as hosts:
        (a,) = hosts
        a.config.write_text("not even YAML: [")
        for answer, code in ((b"\n", FAILED), (b"y\n", DONE)):
            assert a.config.exists()
            keyboard, terminal = pty.openpty()
            os.write(keyboard, answer)
            done = subprocess.run(build_reset_command(a), stdin=terminal, stdout=terminal, stderr=terminal, timeout=WAIT_S, check=False)
            os.close(terminal)
            os.close(keyboard)
            assert done.returncode == code
        assert not a.config.exists()
