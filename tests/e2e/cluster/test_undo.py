"""Tests that `--wait` fails if a change harms the clients, and that `apply --undo` takes such a change back."""

import contextlib
import json
import re
import socket
import subprocess
import threading

import kernel
import pytest

from cluster import CONFLICT, PATIENCE_S, TIMED_OUT, UNSAFE, VIPCTL, Cluster, ip
from service_probes import serve_folder
from waits import after, eventually, stays, wait_listening

WEB = "10.77.1.1"
PORT, WRONG_PORT = 8080, 8081
LONGER_THAN_AN_UNDO_S = 12


@contextlib.contextmanager
def start_site(size):
    """The service `site` has a server on every node, and the VIP requires a check of that server."""
    with Cluster(size) as cluster:
        for node in cluster:
            serve_folder(node.netns, str(PORT), cluster.folder)
            wait_listening(node.netns, f":{PORT}")
        cluster.start().wait_formed()
        cluster["a"].vipctl("apply", "-f", write_document(cluster), "--wait")
        eventually(lambda: is_served(cluster))
        yield cluster


def write_document(cluster, backend_port=PORT, check_port=PORT, port=80, more=""):
    """Without a `backend_port`, the backends get the service's port."""
    backends = [f"{node.ip4}:{backend_port}" if backend_port else node.ip4 for node in cluster]
    path = cluster.folder / "document.yaml"
    path.write_text(
        f"checks: {{server: {{tcp: '127.0.0.1:{check_port}', every: 1s, all-failed: release}}}}\n"
        f"vips: {{web: {{address: {WEB}/16, require: [server], {more}}}}}\n"
        f"services: {{site: {{vips: [web], ports: [{port}], to: {backends}, allow: all, check: {{every: 1s}}}}}}\n"
    )
    return path


def is_served(cluster, source=""):
    with contextlib.suppress(OSError), kernel.inside(cluster.client, lambda: socket.create_connection((WEB, 80), 1, (source, 0))):
        return True
    return False


def fail(node, *words):
    """Runs a change that must fail after its commit, and returns the error."""
    done = node.vipctl_raw(*words, "--timeout", f"{PATIENCE_S}s", "-o", "json", timeout=2 * PATIENCE_S)
    assert done.returncode == TIMED_OUT, done
    return json.loads(done.stdout)


def list_events(node, kind):
    return [row for row in node.rows("history") if row["kind"] == kind]


def apply_and_leave(node, path):
    """Starts `apply --undo`, and kills the command once the change is committed."""
    before = len(list_events(node, "apply"))
    with subprocess.Popen([VIPCTL, "-s", node.control, "apply", "-f", path, "--undo"]) as command:
        eventually(lambda: len(list_events(node, "apply")), before + 1)
        command.kill()


def test_wait_fails_if_all_backends_get_a_wrong_port_and_rollback_mends_it():
    with start_site(1) as cluster:
        (a,) = cluster
        revision = a.rows("revisions")[-1]["revision"]
        error = fail(a, "apply", "-f", write_document(cluster, backend_port=WRONG_PORT), "--force", "--wait")
        assert error["cause"] == "not-in-effect" and f"vipctl rollback {revision}" in error["hint"]
        assert not is_served(cluster)

        a.vipctl("rollback", "--wait")
        eventually(lambda: is_served(cluster))
        a.vipctl("rollback", code=CONFLICT)

        # These backends keep their verdicts, which must not count for the new port.
        a.vipctl("apply", "-f", write_document(cluster, backend_port=None, port=PORT), "--force", "--wait")
        assert fail(a, "service", "set", "site", "--port", str(WRONG_PORT), "--force", "--wait")["cause"] == "not-in-effect"
        a.vipctl("rollback", code=CONFLICT)


@pytest.mark.parametrize("n_other_vips", [0, pytest.param(1000, marks=pytest.mark.release)])
def test_a_plain_command_that_gives_clients_wrong_backends_is_undone(n_other_vips):
    with start_site(1) as cluster, contextlib.ExitStack() as connections:
        (a,) = cluster
        if n_other_vips:  # In so large a cluster, a child process builds the command.
            a.vipctl("vip", "add", *(f"10.77.{2 + n // 250}.{1 + n % 250}/16" for n in range(n_other_vips)), "--disabled")
        for _ in range(3):
            connections.enter_context(kernel.inside(cluster.client, lambda: socket.create_connection((WEB, 80), PATIENCE_S)))
        change = ["service", "set", "site", "--to", f"{a.ip4}:{WRONG_PORT}"]
        eventually(lambda: a.vipctl(*change, "--dry-run").get("warnings"))
        before = a.vipctl("export")["text"]

        assert fail(a, *change)["cause"] == "undone"
        assert a.vipctl("export")["text"] == before and "site" in a.vipctl("status")["undone"]["why"]
        eventually(lambda: is_served(cluster))


def test_a_wrong_check_is_undone_and_a_right_change_stays():
    with start_site(1) as cluster:
        (a,) = cluster
        before = a.vipctl("export")["text"]
        assert fail(a, "apply", "-f", write_document(cluster, check_port=WRONG_PORT), "--undo")["cause"] == "undone"
        assert is_served(cluster) and a.vipctl("export")["text"] == before

        right = write_document(cluster, more="prefer: {a: 5}")
        a.vipctl("apply", "-f", right, "--undo")
        assert not a.vipctl("diff", "-f", right)["differs"]
        assert [row["subject"] for row in list_events(a, "undo")] == ["web"]


@contextlib.contextmanager
def keep_clients_coming(cluster, pause_s=0.2, source=""):
    stopped = threading.Event()

    def ask():
        while not stopped.wait(pause_s):
            is_served(cluster, source)

    thread = threading.Thread(target=ask)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


@pytest.mark.release
@pytest.mark.parametrize(("right", "wrong"), [
    ("allow: all", "allow: [192.0.2.0/24]"),
    pytest.param("ports: [80]", "ports: [88]", marks=pytest.mark.release),
    pytest.param(f"{WEB}/16", "10.77.1.11/16", marks=pytest.mark.release),
])  # fmt: skip
def test_a_change_that_shuts_the_clients_out_is_undone(right, wrong):
    with start_site(1) as cluster, keep_clients_coming(cluster):
        (a,) = cluster
        path = write_document(cluster)
        text = path.read_text()
        path.write_text(text.replace("allow: all", "allow: [10.77.0.0/16]"))
        a.vipctl("apply", "-f", path, "--undo")  # That takes long enough for the service to count as busy.
        path.write_text(text)
        a.vipctl("apply", "-f", path, "--undo")

        path.write_text(text.replace(right, wrong))
        if "allow" not in wrong:
            assert "80/tcp" in a.vipctl("apply", "--prune", "-f", path, "--undo", code=UNSAFE)["error"]
        error = fail(a, "apply", "--prune", "-f", path, "--undo", "--force")
        assert error["cause"] == "undone" and "no longer get through" in error["error"]
        assert is_served(cluster)


@pytest.mark.release
def test_diff_expects_a_new_backend_to_get_its_share():
    with start_site(1) as cluster:
        (a,) = cluster
        path = write_document(cluster)
        path.write_text(path.read_text().replace("to: [", f"to: ['10.77.0.201:{PORT}', "))
        (percent,) = re.findall(r"(\d+) % of new connections", " ".join(a.vipctl_raw("diff", "-f", path).stdout.split()))
        assert 40 <= int(percent) <= 60


@pytest.mark.parametrize("step", ["watching", pytest.param("decided", marks=pytest.mark.release)])
def test_the_next_leader_undoes_a_change_whose_author_is_gone(step):
    with start_site(3) as cluster:
        leader = cluster.leader()
        other = cluster.any(but=[leader.name])
        before = other.vipctl("export")["text"]
        apply_and_leave(leader, write_document(cluster, backend_port=WRONG_PORT))
        if step == "decided":
            eventually(lambda: list_events(leader, "undo"))
        leader.kill()
        eventually(lambda: other.vipctl("export")["text"], before, every=0.2)
        eventually(lambda: is_served(cluster))


@pytest.mark.release
def test_a_right_change_outlasts_the_death_of_the_holder_and_the_leader():
    with start_site(3) as cluster:
        leader = cluster.leader()
        other = cluster.any(but=[leader.name])
        cluster.move("web", leader)
        apply_and_leave(leader, write_document(cluster, more=f"prefer: {{{leader.name}: 5}}"))
        leader.kill()
        other.vipctl("apply", "-f", cluster.folder / "document.yaml", "--undo")
        assert is_served(cluster) and list_events(other, "undo") == []


@pytest.mark.release
def test_the_undo_outlasts_a_restart_of_all_nodes():
    with start_site(3) as cluster:
        before = cluster["a"].vipctl("export")["text"]
        apply_and_leave(cluster["a"], write_document(cluster, backend_port=WRONG_PORT))
        for node in cluster:
            node.kill()
        cluster.start().wait_formed()
        eventually(lambda: cluster["a"].vipctl("export")["text"], before, every=0.2)
        eventually(lambda: is_served(cluster))


@pytest.mark.release
def test_a_later_change_is_never_undone():
    with start_site(1) as cluster:
        (a,) = cluster
        apply_and_leave(a, write_document(cluster, backend_port=WRONG_PORT))
        a.vipctl("vip", "set", "web", "--prefer", "a=7")
        later = a.vipctl("export")["text"]
        stays(lambda: a.vipctl("export")["text"], later, until=after(LONGER_THAN_AN_UNDO_S), every=0.2)


@pytest.mark.release
def test_one_remaining_client_does_not_hide_that_the_others_are_shut_out():
    remaining = "10.77.0.251"
    with start_site(1) as cluster, keep_clients_coming(cluster, pause_s=0.02):
        (a,) = cluster
        ip("-n", cluster.client, "address", "add", f"{remaining}/16", "dev", "eth0")
        path = write_document(cluster)
        text = path.read_text()
        with keep_clients_coming(cluster, pause_s=0.7, source=remaining):
            for allowed in ("[10.77.0.0/16]", "all"):  # That takes long enough for the service to count as busy.
                path.write_text(text.replace("allow: all", f"allow: {allowed}"))
                a.vipctl("apply", "-f", path, "--undo")

            path.write_text(text.replace("allow: all", f"allow: [{remaining}/32]"))
            assert fail(a, "apply", "-f", path, "--undo")["cause"] == "undone"
        assert is_served(cluster)
