"""The cluster's key changes while the cluster runs, and nobody notices (docs/operate/keys.md)."""

import concurrent.futures
import contextlib
import os
import secrets
import shutil
import signal

import pytest

import control
from cluster import CALM, CONFLICT, FAILED, NOT_FOUND, UNSAFE, USAGE, Cluster, run, wait_until


@pytest.fixture(scope="module")
def cluster():
    """Each node has a key file of its own, as on machines of their own."""
    with Cluster(3, profile="wan") as cluster:
        for node in cluster:
            node.extra["key-file"] = node.folder / "cluster.key"
            give(node, cluster.key.read_text())
        cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0))
        cluster.add_vip(cluster.vip4(1))
        yield cluster


def give(node, text):
    """As a careful copy does: the whole file at once."""
    path = node.folder / "cluster.key"
    new = path.with_name("cluster.key.new")
    new.touch(mode=0o600)
    new.write_text(text)
    if path.exists():
        shutil.copymode(path, new)
    new.rename(path)


def keys(node):
    return {row["name"]: row for row in node.vipctl("key", "list")}


def new_key():
    return secrets.token_hex(32) + "\n"


def test_the_key_is_changed_under_ping(cluster, say):
    """Appended to every file, rotated, and the old one taken out: every connection is of the new one, no VIP moves, no lease
    ends, no ping is lost for long; then the old key opens nothing."""
    vips = [cluster.vip4(0), cluster.vip4(1)]
    owners = cluster.wait_held(*vips)
    rows = {row["name"]: (row["owner"], row["since_ms"]) for row in cluster.any().rows("vip", "list")}
    old, new = cluster["a"].folder.joinpath("cluster.key").read_text(), new_key()
    before = wait_until(lambda: (now := keys(cluster["a"])) and all(row.get("connections") == 2 for row in now.values()) and now,
                        "each is connected with each")  # fmt: skip
    old_id = before["a"]["keys"][0]
    assert all(row["keys"] == [old_id] == row["file"] for row in before.values())
    with cluster.witness(*vips) as witness:
        for vip in vips:
            wait_until(lambda v=vip: witness.answering(v), "answers")
        for node in cluster:
            give(node, old + new)
        dry = cluster["b"].vipctl("key", "rotate", "--dry-run")
        assert all(row["keys"] == [old_id] and len(row["file"]) == 2 for row in dry)
        new_id = dry[0]["file"][1]
        leases = []
        done = cluster["b"].vipctl("key", "rotate")
        assert all(row["keys"] == [new_id] and row["connections_other_key"] == 0 and row["connections"] == 2 for row in done), done
        for node in cluster:
            leases += [row["lease_ms"] for row in node.rows("node", "list")]
        witness.flush()
        outage = max(witness.of(vip).outage_ms() for vip in vips)
        witness.assert_single()
    say(f"longest time without an answer {outage} ms")
    assert min(leases) > 0
    assert cluster.wait_held(*vips) == owners
    assert rows == {row["name"]: (row["owner"], row["since_ms"]) for row in cluster.any().rows("vip", "list")}
    assert cluster.list_fences() == []
    for node in cluster:
        assert "lease-lost" not in node.log_text(), node.log_text()
        for kept in [node.log, *(path for path in node.data.rglob("*") if path.is_file())]:
            for key in (old, new):  # it is in its file and nowhere else
                assert key.strip().encode() not in kept.read_bytes() and bytes.fromhex(key) not in kept.read_bytes(), kept
    cluster["b"].restart()  # Its file still begins with the old key.
    cluster["a"].signal(signal.SIGHUP)
    cluster.wait_formed()
    assert [row["keys"] for row in keys(cluster["b"]).values()] == [[new_id]] * 3
    assert cluster["c"].vipctl("key", "rotate", code=NOT_FOUND)["cause"] == "not-found"
    for node in cluster:
        give(node, new)
        node.signal(signal.SIGHUP)
    for options in ([], ["--dry-run"]):
        assert cluster["c"].vipctl("key", "rotate", *options, code=NOT_FOUND)["cause"] == "not-found"
    cluster["b"].restart()  # a node that starts has the new one alone
    cluster.wait_formed()

    node = cluster["c"]
    node.terminate()
    give(node, old)
    node.start()
    wait_until(lambda: " refused: " in node.log_text().split("--- start")[-1], "a refusal")
    node.kill()
    give(node, new)
    node.start()
    cluster.wait_formed()


@pytest.mark.release
def test_nobody_is_cut_off_by_a_change(cluster):
    """A node without the new key, one that is down, and what is no key: refused before anything changes, with the node's name."""
    old, new = cluster["a"].folder.joinpath("cluster.key").read_text(), new_key()
    used = keys(cluster["a"])["a"]["keys"]
    give(cluster["b"], old + new)
    done = cluster["a"].vipctl_raw("key", "rotate")
    assert done.returncode == UNSAFE and "node a does not have key" in done.stderr, done
    give(cluster["a"], old + new)
    done = cluster["a"].vipctl_raw("key", "rotate")
    assert done.returncode == UNSAFE and "node c does not have key" in done.stderr, done
    give(cluster["c"], "no key\n")
    done = cluster["a"].vipctl_raw("key", "rotate")
    assert done.returncode == FAILED and "node c" in done.stderr and "does not contain a valid key" in done.stderr, done
    give(cluster["c"], old + new)
    assert all(row["keys"] == used for row in keys(cluster["b"]).values())
    assert cluster["a"].vipctl_raw("key", "rotate", "xyz").returncode in (USAGE, UNSAFE)

    cluster["c"].terminate()
    done = cluster["a"].vipctl_raw("key", "rotate")
    assert done.returncode == UNSAFE and "cannot query node c" in done.stderr and "--force" in done.stderr, done
    cluster["a"].vipctl("key", "rotate", "--force")
    assert keys(cluster["a"])["b"]["keys"] == keys(cluster["a"])["a"]["keys"] != used
    cluster["c"].start()  # it offers the old key, which is refused, and is offered the new one, which it accepts
    cluster.wait_formed()
    cluster["c"].vipctl("key", "rotate")
    assert len({tuple(row["keys"]) for row in keys(cluster["b"]).values()}) == 1
    for node in cluster:
        give(node, new)
        node.signal(signal.SIGHUP)


def used_key(cluster):
    """Returns the id of the only key that the nodes accept, also after a restart."""
    ((only,),) = {tuple(row[column]) for row in keys(cluster["a"]).values() for column in ("keys", "file")}
    return only


def kill_and_start(cluster, *nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start()
    cluster.wait_formed()
    wait_until(lambda: all(row["reached"] and row["connections"] + row["connections_other_key"] == 2 for row in keys(cluster["a"]).values()))


def test_a_new_key_is_made_in_one_command_that_survives_kills():
    with Cluster(3, profile="wan") as cluster:
        for node in cluster:
            node.extra["key-file"] = node.folder / "cluster.key"
            give(node, cluster.key.read_text())
        cluster.start().wait_formed()
        a, ids = cluster["a"], [used_key(cluster)]
        a.vipctl("key", "rotate", "--new", "--dry-run")
        assert used_key(cluster) == ids[0]

        # Each rotation gets through some steps, of which the last reaches only the leader, before that is killed.
        steps = ["key.offer", "key.use", "key.drop"]
        for n_steps in range(1, len(steps) + 1):
            leader, args = cluster.leader(), {"key": ids[-1], "secret": new_key()}
            for step in steps[:n_steps]:
                for node in [leader] if step == steps[n_steps - 1] else cluster:
                    assert control.ask(node.control, step, args) is not None
                if step == "key.offer":
                    args = {"key": keys(leader)[leader.name]["keys"][1]}
            kill_and_start(cluster, leader)
            a.vipctl("key", "rotate", "--new")
            ids.append(used_key(cluster))
        assert len(set(ids)) == len(ids)

        kill_and_start(cluster, *cluster)
        assert used_key(cluster) == ids[-1]
        assert a.vipctl("key", "rotate", code=NOT_FOUND)["cause"] == "not-found"  # It does not return to the key in the file.
        assert "key-file-stale" not in a.vipctl_raw("doctor", "-o", "json").stdout
        stored = a.data / "rotated.key"
        secret = stored.read_text().split()[0]
        assert stored.stat().st_mode & 0o777 == 0o600
        for kept in [a.log, *(path for path in a.data.rglob("*") if path.is_file() and path != stored)]:
            assert secret.encode() not in kept.read_bytes() and bytes.fromhex(secret) not in kept.read_bytes(), kept

        # A stolen key is still replaced by way of the files.
        replacement = new_key()
        for node in cluster:
            give(node, cluster.key.read_text() + replacement)
        a.vipctl("key", "rotate")
        for node in cluster:
            give(node, replacement)
        assert used_key(cluster) not in ids and not stored.exists()

        cluster["c"].terminate()
        assert a.vipctl("key", "rotate", "--new", "--force", code=UNSAFE)["cause"] == "unsafe"
        cluster["c"].start(before=["env", "VIPD_KEY_MANAGER=the Helm chart"])
        wait_until(lambda: keys(a)["c"]["reached"])
        assert "Helm chart" in a.vipctl("key", "rotate", "--new", code=UNSAFE)["error"]


@pytest.mark.release
def test_concurrent_rotations_end_with_one_key():
    with Cluster(3, profile="wan") as cluster, concurrent.futures.ThreadPoolExecutor(3) as pool:
        cluster.start().wait_formed()
        for _ in range(40):
            before = used_key(cluster)
            done = list(pool.map(lambda node: node.vipctl_raw("key", "rotate", "--new"), cluster))
            codes = {command.returncode for command in done}
            assert 0 in codes and codes <= {0, CONFLICT}, done
            assert used_key(cluster) != before


@contextlib.contextmanager
def silent(node, folder):
    """The daemon finds a file system there that answers nothing."""
    enter = ["nsenter", "-m", "-t", str(node.pid)]
    server = os.open("/dev/fuse", os.O_RDWR)
    options = f"fd={server},rootmode=40000,user_id=0,group_id=0"
    run(*enter, "mount", "-i", "-t", "fuse", "-o", options, "silent", folder, pass_fds=[server])
    try:
        yield
    finally:
        os.close(server)  # whoever waits gets an error
        run(*enter, "umount", "-l", folder)


@pytest.mark.release
@pytest.mark.skipif(not os.path.exists("/dev/fuse"), reason="this host has no /dev/fuse for a disk that hangs")
def test_a_disk_that_keeps_files_keeps_nobody():
    """Who may only look can ask for the keys, and for what is wrong with the programs of hooks: the loop reads neither."""
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"]
        programs = node.extra["hooks-dir"] = node.folder / "hooks"
        programs.mkdir()
        folder = node.folder / "keys"
        folder.mkdir()
        node.extra["key-file"] = shutil.copy(cluster.key, folder / "cluster.key")
        cluster.start().wait_formed()
        with silent(node, programs):
            node.vipctl("vip", "add", cluster.vip4(0), "--hook", "after-take=tell")
            doctor = ("doctor", "-o", "json", "--timeout", "5s")
            wait_until(lambda: "hooks-dir is not responding" in node.vipctl_raw(*doctor).stdout, "doctor says so")
        with silent(node, folder):
            assert "did not answer in time" in node.vipctl_raw("key", "list", "--timeout", "1s").stdout
            assert node.vipctl_raw("status", "--timeout", "5s").returncode == 0
            since = node.rows("node", "list")[0]["since_ms"]
        wait_until(lambda: keys(node)["a"]["file"], "the file is read again")
        assert node.rows("node", "list")[0]["since_ms"] == since
        assert node.terminate() == 0


def test_a_bad_file_changes_nothing(cluster):
    """SIGHUP with a file that others can read, or that holds no key: the keys stay, and the log says why."""
    node = cluster["a"]
    path, before = node.folder / "cluster.key", keys(node)["a"]["keys"]
    text = path.read_text()
    for mode, content, words in ((0o644, text, "others can read it"), (0o600, "x", "does not contain a valid key")):
        path.chmod(mode)
        path.write_text(content)
        node.signal(signal.SIGHUP)
        wait_until(lambda w=words: w in node.log_text(), words)
        assert keys(node)["a"]["keys"] == before
        path.chmod(0o600)
        path.write_text(text)
    assert cluster.wait_formed()


def test_a_running_daemon_reads_a_key_file_in_utf16():
    """The C library loads its converter only now, when the daemon is already confined."""
    with Cluster(1, profile=CALM) as cluster:
        cluster.start().wait_formed()
        node = cluster["a"]
        cluster.key.write_text(cluster.key.read_text() + new_key(), encoding="utf-16", newline="\r\n")
        node.signal(signal.SIGHUP)
        wait_until(lambda: len(keys(node)["a"]["keys"]) == 2, "the daemon has both keys")
