"""Tests that a command or a document removes and exposes nothing that it was not asked to."""

import contextlib
import socket

import kernel
import pytest

from cluster import CALM, UNSAFE, Cluster, wait_until
from service_probes import serve_folder
from waits import wait_listening

WEB, DB = "10.77.1.1", "10.77.1.2"
ONLY_WEB = f"vips: {{web: {{address: {WEB}/16}}}}"


@contextlib.contextmanager
def start_site():
    """One node with the VIPs web and db, and a server on port 8080."""
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"].start()
        cluster.wait_formed()
        serve_folder(node.netns, "8080", cluster.folder)
        wait_listening(node.netns, ":8080")
        node.vipctl("vip", "add", f"{WEB}/16", "--name", "web", "--wait")
        node.vipctl("vip", "add", f"{DB}/16", "--name", "db", "--wait")
        yield node


@pytest.fixture
def node():
    with start_site() as node:
        yield node


def write_document(node, text):
    path = node.cluster.folder / "document.yaml"
    path.write_text(text)
    return path


def describe_service(node, more=""):
    return f"services: {{site: {{vips: [web], ports: [80], to: ['{node.ip4}:8080'], {more}}}}}"


def can_connect(node, address, port):
    with contextlib.suppress(OSError), kernel.inside(node.cluster.client, lambda: socket.create_connection((address, port), 1)):
        return True
    return False


def assert_refused(node, text, *options):
    path = write_document(node, text)
    for command in (["diff"], ["apply", "--dry-run"], ["apply", "--wait"]):
        done = node.vipctl_raw(*command, "-f", path, *options)
        assert done.returncode == UNSAFE, (text, done)


def assert_unnamed_clients_are_refused(node):
    done = node.vipctl_raw("service", "add", "site", "--vip", "web", "--port", "80", "--to", f"{node.ip4}:8080", "--wait")
    assert not can_connect(node, WEB, 80)
    assert done.returncode == UNSAFE and "--allow all" in done.stderr, done
    assert_refused(node, describe_service(node))
    assert not can_connect(node, WEB, 80)


def assert_deletions_are_refused(node):
    node.vipctl_raw("apply", "-f", write_document(node, ONLY_WEB), "--wait")
    assert can_connect(node, DB, 8080)
    assert_refused(node, ONLY_WEB, "--force")


def test_service_is_public_only_if_it_says_so(node):
    assert_unnamed_clients_are_refused(node)
    node.vipctl("apply", "-f", write_document(node, describe_service(node, "allow: [192.0.2.0/24]")), "--wait")
    for more in ("", "allow: none", "allow: []"):
        assert_refused(node, describe_service(node, more))

    node.vipctl("service", "set", "site", "--allow", "all", "--wait")
    wait_until(lambda: can_connect(node, WEB, 80), "a client is served")
    assert "allow: all" in node.vipctl_raw("export").stdout
    assert not node.vipctl("apply", "-f", write_document(node, describe_service(node)))["changed"]


def test_only_prune_deletes_objects(node):
    assert_deletions_are_refused(node)
    node.vipctl("check", "add", "flag", "--file", "/")
    node.vipctl("notify", "add", "ops", "--exec", "page", "--force")
    node.vipctl("apply", "-f", write_document(node, "groups: {front: {prefer: {a: 100}}}"))
    for section in ("checks", "notifications", "groups"):
        assert_refused(node, f"{section}: {{}}")

    revision = node.vipctl("export")["revision"]
    node.vipctl("apply", "--prune", "-f", write_document(node, ONLY_WEB), "--wait")
    assert not can_connect(node, DB, 8080)
    node.vipctl("rollback", revision, "--wait")
    wait_until(lambda: can_connect(node, DB, 8080), "the VIP is back")


def test_only_prune_resets_settings_and_an_export_restores_them(node):
    def export():
        return node.vipctl_raw("export").stdout.partition("\n")[2]

    node.vipctl("settings", "set", "timing=auto")
    defaults = export()
    node.vipctl("settings", "set", "arbiter=none", "announce.count=7", "bgp.port=179", "timing=wan", "voters.replace=1h")
    node.vipctl("apply", "-f", write_document(node, "nodes: {a: {capacity: 200}}"))
    chosen = export()
    node.vipctl("apply", "-f", write_document(node, "{settings: {failback: auto, announce: {rate: 0}}, voters: {count: 3}, nodes: {}}"))
    assert export().replace("  failback: auto\n", "") == chosen
    assert defaults.startswith("settings: {}\n") and "announce: {count: 7}\n" in chosen

    for text in (defaults, chosen):
        node.vipctl("apply", "--prune", "-f", write_document(node, text))
        assert export() == text
