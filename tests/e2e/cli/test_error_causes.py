"""Every JSON error of vipctl has a stable `cause`, and each cause has one exit code."""

import json
import shutil

import pytest
from cluster import CALM, CONFLICT, FAILED, NOT_FOUND, UNSAFE, USAGE, VIPCTL, Cluster, run, wait_until
from empty_hosts import Hosts
from users import as_user


def assert_error(done, cause, code):
    error = json.loads(done.stdout)
    assert (error["cause"], error["code"], done.returncode) == (cause, code, code), error


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        cluster.any().vipctl("vip", "add", "192.0.2.1/32", "--name", "web", "--force", "--disabled")
        yield cluster


@pytest.mark.parametrize(
    ("command", "cause", "code"),
    [
        ("status", "no-daemon", FAILED),
        ("settings set no-such-setting=1", "invalid-argument", USAGE),
        ("vip move web --to a --to b", "conflicting-options", USAGE),
        ("vip add 192.0.2.1 --nodes none", "ambiguous", USAGE),
        ("apply -f /nonexistent/cluster.yaml", "not-found", NOT_FOUND),
    ],
)
def test_errors_without_a_daemon_have_a_cause(tmp_path, command, cause, code):
    done = run(VIPCTL, "-o", "json", "-s", tmp_path / "none.sock", *command.split(), check=False)
    assert_error(done, cause, code)


@pytest.mark.parametrize(
    ("command", "cause", "code"),
    [
        ("vip add 192.0.2.2", "no-interface", UNSAFE),
        ("vip add 192.0.2.2/32 --name web --force --disabled", "name-in-use", CONFLICT),
        ("vip add 192.0.2.1/32 --name other --force --disabled", "address-in-use", CONFLICT),
        ("node add b 10.77.0.99:7400", "name-in-use", CONFLICT),
        ("node add b 10.77.0.99:7400 --dry-run", "name-in-use", CONFLICT),
        ("node add d 192.0.2.1:7400", "address-in-use", CONFLICT),
        ("vip move web --to a", "vip-disabled", UNSAFE),
        ("vip set web", "nothing-to-change", USAGE),
        ("vip show missing", "not-found", NOT_FOUND),
        ("maintenance pause", "no-maintenance", NOT_FOUND),
        ("rollback 999", "revision-not-kept", NOT_FOUND),
    ],
)
def test_the_leader_and_the_followers_report_the_same_cause(cluster, command, cause, code):
    for node in cluster:
        assert_error(node.vipctl_raw(*command.split(), "-o", "json"), cause, code)


def test_an_error_in_a_document_has_its_own_cause(cluster, tmp_path):
    document = tmp_path / "cluster.yaml"
    document.write_text("no-such-key: 1\n")
    assert_error(cluster.any().vipctl_raw("apply", "-f", document, "-o", "json"), "invalid-document", USAGE)


@pytest.mark.parametrize(
    ("text", "cause", "code"),
    [
        ("vips: {web: {address: 192.0.2.1/32}, new: {address: 192.0.2.2/24}}", "no-interface", UNSAFE),
        ("vips: {web: {address: 192.0.2.1/32, dev: missing0}}", "no-interface", UNSAFE),
        (
            "services: {one: {vips: [web], ports: [80], to: [10.77.0.200]},"
            " two: {vips: [web], ports: [80], to: [10.77.0.201]}}",
            "address-in-use",
            CONFLICT,
        ),
    ],
)
def test_a_mistake_in_a_document_has_the_cause_of_the_command(cluster, tmp_path, text, cause, code):
    document = tmp_path / "cluster.yaml"
    document.write_text(text)
    for node in cluster:
        assert_error(node.vipctl_raw("apply", "-f", document, "-o", "json"), cause, code)


def test_a_document_cannot_delete_the_vip_of_a_service(cluster, tmp_path):
    node = cluster.any()
    document = tmp_path / "cluster.yaml"
    document.write_text("vips: {}")
    node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.200")
    try:
        assert_error(node.vipctl_raw("vip", "del", "web", "-o", "json"), "still-in-use", CONFLICT)
        assert_error(node.vipctl_raw("apply", "-f", document, "-o", "json"), "still-in-use", CONFLICT)
    finally:
        node.vipctl("service", "del", "shop")


def test_a_waiting_maintenance_has_a_cause(cluster):
    node = cluster.any()
    node.vipctl_raw("maintenance", "run", "--nodes", "b", "--force", "--restart", "--detach", "--yes", "--", "true")
    try:
        wait_until(lambda: node.vipctl("maintenance", "status").get("waits"), "the maintenance waits")
        assert node.vipctl("maintenance", "status")["waits_cause"] == "not-restarted"
    finally:
        node.vipctl_raw("maintenance", "abort")
        node.vipctl_raw("undrain", "b")


def test_a_user_without_rights_has_its_own_cause():
    reader = 64123  # This number is both the user and the control group.
    with Cluster(1, profile=CALM) as single:
        node = single["a"]
        node.extra |= {"control-group": reader}
        node.write_config()
        single.start().wait_formed()
        single.folder.chmod(0o711)
        node.folder.chmod(0o711)
        vipctl = [*as_user(reader, reader), shutil.copy(VIPCTL, single.folder), "-s", node.control, "-o", "json"]
        run(*vipctl, "status")
        assert_error(run(*vipctl, "drain", "a", check=False), "not-allowed", FAILED)


def test_a_stopped_maintenance_has_a_cause(cluster):
    node = cluster.any()
    node.vipctl_raw("maintenance", "run", "--nodes", "c", "--force", "-o", "json", "--", "false")
    try:
        wait_until(lambda: node.vipctl("maintenance", "status")["state"] == "stopped", "the maintenance stops")
        assert node.vipctl("maintenance", "status")["cause"] == "command-failed"
    finally:
        node.vipctl_raw("maintenance", "abort")


def test_a_stale_revision_has_its_own_cause(cluster, tmp_path):
    node = cluster.any()
    document = tmp_path / "cluster.yaml"
    document.write_text(node.vipctl_raw("export").stdout.replace("web", "renamed"))
    done = node.vipctl_raw("apply", "-f", document, "--if-rev", "999", "--force", "-o", "json")
    assert_error(done, "revision-changed", CONFLICT)


def test_a_join_token_that_cannot_be_used_has_a_cause():
    with Hosts(2) as hosts:
        a, b = hosts
        token = hosts.run_setup(a, "init", "--address", a.ip4)["token"]
        assert hosts.run_setup(a, "init", code=CONFLICT)["cause"] == "already-a-node"
        assert hosts.run_setup(b, "join", token[:-3], code=USAGE)["cause"] == "malformed-token"

        # A token is valid only with the cluster key that it was created with.
        (a.folder / "cluster.key").unlink()
        run(VIPCTL, "keygen", a.folder / "cluster.key")
        a.vipctl("key", "rotate")
        assert hosts.run_setup(b, "join", token, code=FAILED)["cause"] == "invalid-token"


def test_restarted_member_without_quorum_reports_no_quorum():
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        for node in cluster:
            node.kill()
        cluster["a"].start()
        wait_until(lambda: cluster["a"].vipctl_raw("status").returncode == 0, "the daemon replies")
        assert_error(cluster["a"].vipctl_raw("drain", "b", "-o", "json"), "no-quorum", 4)
