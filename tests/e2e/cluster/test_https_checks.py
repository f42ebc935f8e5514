"""Tests HTTPS checks of nodes and of backends, and targets with {address}."""

import os
import pathlib
import shutil
import signal
import subprocess

import pytest

from backend_host import Host
from cluster import CALM, HARNESS, USAGE, Cluster, run, wait_until
from waits import stays
from witness import spawn

SERVER = HARNESS / "backends.py"
BACKEND = "10.77.0.201"
QUICK = ["--every", "2s", "--time", "2s", "--fall", "1", "--rise", "1"]


def make_certificate(folder, name, addresses):
    """Writes a self-signed certificate to NAME.pem. Returns the path of a file with the certificate and its key."""
    certificate, key = folder / f"{name}.pem", folder / f"{name}.key"
    names = ",".join(f"IP:{address}" for address in addresses) + ",DNS:www.example.org,DNS:localhost"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
        "-addext", f"subjectAltName={names}", "-keyout", key, "-out", certificate)  # fmt: skip
    key.write_text(key.read_text() + certificate.read_text())
    return key


@pytest.fixture(scope="module")
def cluster():
    """One node and one other host, which both serve HTTP at port 8080 and HTTPS at port 8443."""
    with Cluster(1, profile=CALM) as made:
        node, host = made["a"], Host(made, 201)
        folder = made.folder / "checks.d"
        folder.mkdir(mode=0o755)
        node.extra["checks-dir"] = folder
        key = make_certificate(folder, "ours", ["10.77.0.1", BACKEND])
        make_certificate(folder, "theirs", ["10.77.0.1", BACKEND])
        servers = [spawn(["ip", "netns", "exec", netns, "/usr/bin/python3", SERVER, key], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
                   for netns in (node.netns, host.netns)]  # fmt: skip
        for server in servers:
            assert server.stdout.readline().strip() == b"ready"
        made.start().wait_formed()
        node.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        made.host = host
        yield made


def wait_for_last_run(node, name, words):
    def has_said():
        return any(line.startswith("here") and words in line for line in node.vipctl_raw("check", "show", name).stdout.splitlines())

    wait_until(has_said, f"check {name} says {words}", every=0.1)


@pytest.mark.parametrize(("options", "words"), [
    ("--http https://{address}:8443/ --ca ours.pem", "passed, status 200"),
    ("--http https://127.0.0.1:8443/ --insecure", "passed, status 200"),
    ("--http https://{address}:8443/missing --ca ours.pem", "failed, status 404"),
    ("--http https://{address}:8443/", "failed, the certificate is not accepted"),
    ("--http https://{address}:8443/ --ca theirs.pem", "failed, the certificate is not accepted"),
    ("--http https://127.0.0.1:8443/ --ca ours.pem", "failed, the certificate is not accepted"),
    ("--http https://{address}:8443/ --ca lost.pem", "lost.pem: No such file"),
    ("--http https://{address}:8444/ --insecure", "failed, connection refused"),
    ("--http https://{address}:8443/sloppy --insecure", "passed, status 200"),
    ("--http http://{address}:8080/", "passed, status 200"),
    ("--http http://localhost:8080/host --host www.example.org --expect me", "passed, status 200"),
    ("--http http://localhost:8080/ --expect unwell", "failed, status 200"),
    ("--http https://127.0.0.1:8443/host --ca ours.pem --host www.example.org --expect me", "passed, status 200"),
    ("--http https://{address}:8443/ --ca ours.pem --host shop.example.org", "failed, the certificate is not accepted"),
    ("--http https://localhost:8443/ --ca ours.pem --expect unwell", "failed, status 200"),
    ("--tcp localhost:8444", "failed, connection refused"),
    ("--tcp {address}:8080", "passed, connected"),
])  # fmt: skip
def test_result_of_check(cluster, options, words):
    node = cluster["a"]
    node.vipctl("check", "add", "api", *options.split(), "--scope", "node", *QUICK)
    try:
        wait_for_last_run(node, "api", words)
    finally:
        node.vipctl("check", "del", "api")


def test_localhost_finds_a_server_that_listens_only_on_ipv6(cluster):
    node = cluster["a"]
    listen = "import signal, socket; s = socket.create_server(('::1', 8446), family=socket.AF_INET6); signal.pause()"
    node.vipctl("check", "add", "api", "--tcp", "localhost:8446", "--scope", "node", *QUICK)
    with spawn(["ip", "netns", "exec", node.netns, "/usr/bin/python3", "-c", listen]) as server:
        try:
            wait_for_last_run(node, "api", "passed")
        finally:
            server.kill()
            node.vipctl("check", "del", "api")


@pytest.mark.parametrize(("noun", "http", "tcp"), [
    ("check", "--http localhost:8080", "--tcp localhost:8080"),
    ("service", f"--allow all --vip web --port 8080 --to {BACKEND} --http /", "--tcp"),
])  # fmt: skip
def test_host_and_expect_are_exported_and_cleared(cluster, noun, http, tcp, tmp_path):
    node = cluster["a"]

    def change(*options):
        row = node.vipctl(noun, "set", "text", *options)[noun]
        row = row.get("check", row)
        document = tmp_path / "cluster.yaml"
        document.write_text(node.vipctl_raw("export").stdout)
        assert node.vipctl("apply", "-f", document)["changed"] is False
        return row.get("host", ""), row.get("expect", "")

    node.vipctl(noun, "add", "text", *http.split(), "--host", "example.org:8080")
    for text in ('{"status": "up", \\ #', " gr\u00fcn ", "null", "true", "007", '"' * 255):
        assert change("--expect", text) == ("example.org:8080", text)
    assert node.vipctl_raw(noun, "set", "text", "--expect", "").returncode == USAGE
    assert change("--expect", "none") == ("example.org:8080", "")
    assert change(*tcp.split()) == ("", "")
    assert node.vipctl_raw(noun, "set", "text", "--host", "example.org").returncode == USAGE
    node.vipctl(noun, "del", "text")


def test_server_that_never_answers_fails_in_time(cluster):
    node = cluster["a"]
    listen = "import signal, socket; s = socket.create_server(('', 8445)); signal.pause()"
    server = cluster.host.start_server("/usr/bin/python3", "-c", listen)
    node.vipctl("check", "add", "api", "--http", f"https://{BACKEND}:8445/", "--insecure", "--scope", "node", "--time", "300ms")
    wait_for_last_run(node, "api", "failed, no answer in time")
    node.vipctl("check", "del", "api")
    server.kill()
    server.wait()


def list_descendants(pid):
    try:
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    except (FileNotFoundError, ProcessLookupError):
        return []
    return [descendant for child in children for descendant in (child, *list_descendants(child))]


def find_https_processes(node):
    lines = run("ps", "-o", "pid=,comm=", *list_descendants(node.pid)).stdout.splitlines()
    return [int(line.split()[0]) for line in lines if "vipd-https" in line]


def test_one_process_serves_all_runs_and_notices_a_new_ca_file(cluster):
    node, folder = cluster["a"], cluster.folder / "checks.d"
    shutil.copy(folder / "ours.pem", folder / "renewed.pem")
    node.vipctl("check", "add", "api", "--http", "https://{address}:8443/", "--ca", "renewed.pem", "--scope", "node", *QUICK)
    try:
        wait_for_last_run(node, "api", "passed")
        (process,) = find_https_processes(node)
        shutil.copy(folder / "theirs.pem", folder / "renewed.pem")
        wait_for_last_run(node, "api", "the certificate is not accepted")
        assert find_https_processes(node) == [process]
    finally:
        node.vipctl("check", "del", "api")


@pytest.mark.in_ci("killed")
@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "hung"])
def test_faulty_https_process_is_replaced(cluster, fault):
    node = cluster["a"]
    once = ["--every", "1h", "--time", "20s", "--fall", "1", "--rise", "1"]
    node.vipctl("check", "add", "api", "--http", "https://{address}:8443/", "--insecure", "--scope", "node", *once)
    try:
        wait_for_last_run(node, "api", "passed")
        (process,) = find_https_processes(node)
        os.kill(process, fault)
        node.vipctl("check", "set", "api", "--http", "https://{address}:8443/missing", *QUICK)
        wait_for_last_run(node, "api", "status 404")
        stays(lambda: "not run" not in node.log_text(), what="the fault does not count as a failure of the server")
    finally:
        node.vipctl("check", "del", "api")


def test_daemon_does_not_load_libcurl(cluster):
    assert "libcurl" not in pathlib.Path(f"/proc/{cluster['a'].pid}/maps").read_text()


def test_ca_and_insecure_replace_each_other_and_are_exported(cluster, tmp_path):
    node = cluster["a"]

    def change(*options):
        row = node.vipctl("check", "set", "api", *options)["check"]
        document = tmp_path / "cluster.yaml"
        document.write_text(node.vipctl_raw("export").stdout)
        assert node.vipctl("apply", "-f", document)["changed"] is False
        return row["ca"], row["insecure"]

    node.vipctl("check", "add", "api", "--http", "https://{address}:8443/")
    assert change("--insecure") == ("", True)
    assert change("--ca", "ours.pem") == ("ours.pem", False)
    assert change("--fall", "5") == ("ours.pem", False)
    assert change("--ca", "none") == ("", False)
    assert change("--ca", "ours.pem") == ("ours.pem", False)
    assert change("--tcp", "{address}:8443") == ("", False)
    for wrong in ("--insecure", "--http https://[::1]/ --ca /etc/ca.pem", "--http https://[::1]/ --ca ours.pem --insecure"):
        assert node.vipctl_raw("check", "set", "api", *wrong.split()).returncode == USAGE
    node.vipctl("check", "del", "api")


@pytest.mark.parametrize("mode", ["nat", "direct"])
def test_backend_is_checked_by_https(cluster, mode, tmp_path):
    node = cluster["a"]

    def wait_for_backend(state, words=""):
        def is_so():
            (backend,) = node.vipctl("service", "show", "api")["backends"]
            return backend["state"] == state and words in (backend["why"] or "")

        wait_until(is_so, f"the backend is {state}: {words}", every=0.1)

    node.vipctl("service", "add", "api", "--allow", "all", "--vip", "web", "--port", "8443", "--to", BACKEND, "--mode", mode,
                "--https", "/", "--ca", "ours.pem", *QUICK)  # fmt: skip
    wait_for_backend("up")
    document = tmp_path / "cluster.yaml"
    document.write_text(node.vipctl_raw("export").stdout)
    assert "https: /" in document.read_text().replace('"', "") and "ca: ours.pem" in document.read_text()
    assert node.vipctl("apply", "-f", document)["changed"] is False
    node.vipctl("service", "set", "api", "--ca", "theirs.pem")
    wait_for_backend("down", "the certificate is not accepted")
    node.vipctl("service", "set", "api", "--insecure")
    wait_for_backend("up")
    node.vipctl("service", "set", "api", "--https", "/host", "--host", "www.example.org", "--expect", "is you")
    wait_for_backend("down", "status 200")
    node.vipctl("service", "set", "api", "--expect", "is me")
    wait_for_backend("up")
    node.vipctl("service", "del", "api")
