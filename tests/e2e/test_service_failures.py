"""Tests what a service does when its backends fail."""

import subprocess

import pytest

from cluster import CALM, USAGE, Cluster, ip, run, wait_until
from witness import spawn

NUMBERS = (201, 202, 203)
WAIT_S = 30
CURL_REFUSED = 7
QUICK = ["--http", "/ready", "--every", "300ms", "--fall", "2", "--rise", "1"]


def serve_folder(netns, at, folder):
    command = ["busybox", "httpd", "-f", "-p", at, "-h", folder]
    spawn(["ip", "netns", "exec", netns, *command], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


@pytest.fixture(scope="module")
def running():
    """Three backends, which serve their number as /name. The node has a server of its own at the port of the service."""
    with Cluster(1, profile=CALM) as made:
        for name in (*NUMBERS, "node"):
            (made.folder / f"www-{name}").mkdir()
            (made.folder / f"www-{name}/name").write_text(str(name))
        for number in NUMBERS:
            ip("-n", made.client, "addr", "add", f"10.77.0.{number}/16", "dev", "eth0")
            ip("-n", made.client, "addr", "add", f"fd77::{number}/64", "dev", "eth0", "nodad")
            serve_folder(made.client, f"10.77.0.{number}:8080", made.folder / f"www-{number}")
            serve_folder(made.client, f"[fd77::{number}]:8080", made.folder / f"www-{number}")
        serve_folder(made["a"].netns, "80", made.folder / "www-node")
        made.start().wait_formed()
        made["a"].vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        made["a"].vipctl("vip", "add", "fd77::1:1/64", "--name", "web6", "--wait")
        yield made


@pytest.fixture
def cluster(running):
    set_ready(running, *NUMBERS)
    yield running
    for row in running["a"].rows("service", "list"):
        running["a"].vipctl("service", "del", row["name"])


def set_ready(cluster, *numbers):
    """Makes exactly these backends pass their check."""
    for number in NUMBERS:
        path = cluster.folder / f"www-{number}/ready"
        if number in numbers:
            path.touch()
        else:
            path.unlink(missing_ok=True)


def request_name(netns, host="10.77.1.1"):
    """Returns the number of the backend that answers, or curl's exit status."""
    done = run("ip", "netns", "exec", netns, "curl", "-sg", "-m", "3", f"http://{host}/name", check=False)
    return done.returncode or done.stdout


def wait_for_answer(netns, answer, host="10.77.1.1"):
    wait_until(lambda: request_name(netns, host) == answer, WAIT_S, f"a client gets {answer}", every=0.1)


@pytest.mark.parametrize(("vip", "host", "backends"), [
    ("web", "10.77.1.1", "10.77.0.201:8080,10.77.0.202:8080"),
    ("web6", "[fd77::1:1]", "[fd77::201]:8080,[fd77::202]:8080"),
])  # fmt: skip
def test_clients_are_refused_while_no_backend_passes(cluster, vip, host, backends):
    node = cluster["a"]
    set_ready(cluster, 201)
    node.vipctl("service", "add", "db", "--vip", vip, "--port", "80", "--to", backends, "--all-failed", "refuse", *QUICK)
    wait_for_answer(cluster.watcher, "201", host)
    set_ready(cluster)
    wait_for_answer(cluster.watcher, CURL_REFUSED, host)
    assert [request_name(netns, host) for netns in (cluster.watcher, node.netns) * 3] == [CURL_REFUSED] * 6
    assert "service db: every backend fails its check, so clients are refused" in node.vipctl_raw("doctor").stdout
    set_ready(cluster, 202)
    wait_for_answer(cluster.watcher, "202", host)

    set_ready(cluster)
    wait_for_answer(cluster.watcher, CURL_REFUSED, host)
    node.vipctl("service", "set", "db", "--all-failed", "use")
    wait_for_answer(cluster.watcher, "201", host)


def test_backup_is_used_only_while_all_others_fail(cluster):
    node = cluster["a"]
    node.vipctl("service", "add", "db", "--vip", "web", "--port", "80", "--to", "10.77.0.201:8080,10.77.0.202:8080",
                "--backup", "10.77.0.203:8080", *QUICK, "--wait")  # fmt: skip
    assert {request_name(cluster.watcher) for _ in range(20)} <= {"201", "202"}
    set_ready(cluster, 203)
    wait_for_answer(cluster.watcher, "203")
    set_ready(cluster, 202, 203)
    wait_for_answer(cluster.watcher, "202")
    assert {request_name(cluster.watcher) for _ in range(10)} == {"202"}


def test_to_and_backup_each_replace_their_own_list(cluster, tmp_path):
    node = cluster["a"]

    def change(options):
        """Returns the last digits of the backends' addresses, with * for a backup."""
        backends = node.vipctl("service", "set", "db", *options.split())["service"]["backends"]
        document = tmp_path / "cluster.yaml"
        document.write_text(node.vipctl_raw("export").stdout)
        assert node.vipctl("apply", "-f", document)["changed"] is False
        assert {row["port"] for row in backends} == {8080}
        return " ".join(row["address"][-1] + "*" * row.get("backup", False) for row in backends)

    node.vipctl("service", "add", "db", "--vip", "web", "--port", "80", "--to", "10.77.0.201:8080,10.77.0.202:8080")
    assert change("--backup 10.77.0.202") == "1 2*"
    assert change("--backup 10.77.0.202") == "1 2*"
    assert change("--to 10.77.0.203:8080") == "2* 3"
    assert change("--backup 10.77.0.201:8080") == "1* 3"
    assert change("--to 10.77.0.201:8080,10.77.0.203:8080") == "1 3"
    assert change("--backup 10.77.0.202 --to 10.77.0.201:8080,10.77.0.202:8080") == "1 2*"
    assert change("--backup none") == "1"
    assert node.vipctl_raw("service", "set", "db", "--backup", "10.77.0.201").returncode == USAGE
