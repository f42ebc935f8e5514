"""A rolling maintenance goes on only on evidence from after its command: new runs of the checks, or a new boot id."""

import contextlib
import shutil
import subprocess
import uuid

import pytest

from cluster import CALM, DONE, FAILED, PATIENCE_S, UNSAFE, USAGE, Cluster, run, wait_until
from desk import SETTLE, show, states, status_of, vipctl
from waits import eventually
from witness import spawn

VIP = "10.77.1.1"
HAPROXY_CONFIG = """
defaults
    mode http
    timeout client 5s
frontend site
    bind :80
    http-request return status 200 content-type text/plain string served
"""


def start_on_same_boot(node):
    """Starts the node's daemon where it sees the boot id of its host, which boot() has chosen."""
    script = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"'
    node.start(before=["sh", "-c", script, node.folder / "boot_id"])  # `ip netns exec` provides a private mount namespace.


def boot(node):
    (node.folder / "boot_id").write_text(f"{uuid.uuid4()}\n")
    start_on_same_boot(node)


@pytest.fixture
def site():
    with Cluster(3, profile=CALM) as cluster:
        for node in cluster:
            node.extra["checks-dir"] = node.folder
            boot(node)
        yield cluster.wait_formed()


def is_served(cluster, address):
    return run("ip", "netns", "exec", cluster.client, "curl", "-s", "-m", "10", "--noproxy", "*", address, check=False).stdout == "served"


@pytest.fixture
def proxies(site):
    """Runs HAProxy on each node, and provides the processes by the name of their node."""
    if shutil.which("haproxy") is None:
        pytest.skip("haproxy is missing: tests/install haproxy")
    config = site.folder / "haproxy.cfg"
    config.write_text(HAPROXY_CONFIG)
    processes = {}
    with contextlib.ExitStack() as stack:
        for node in site:
            process = spawn(["ip", "netns", "exec", node.netns, "haproxy", "-db", "-n", "50", "-f", config], stdin=subprocess.DEVNULL)
            stack.callback(process.wait)
            stack.callback(process.kill)
            processes[node.name] = process
        wait_until(lambda: all(is_served(site, node.ip4) for node in site), "HAProxy answers on every node")
        yield processes


def add_passing_check(cluster, *options):
    """Adds a check, and waits until it passes on all nodes."""
    node = cluster.any()
    node.vipctl("check", "add", "site", "--scope", "node", *options)
    wait_until(lambda: set(node.vipctl("check", "show", "site")["nodes"].values()) == {"passes"}, "the check passes everywhere")


def wait_for_cause(node, name, cause):
    """Waits until the maintenance waits for the named node with that cause. It must not go past the node."""
    def has_cause():
        row = show(node)
        if "nodes" not in row:
            return False
        assert states(row)[name] not in ("done", "failed"), row
        return row.get("waits_cause") == cause

    wait_until(has_cause, f"the maintenance waits with the cause {cause}", every=0.1)


@pytest.mark.in_ci("default")
@pytest.mark.parametrize("options", [(), ("--every", "1h")], ids=["default", "hourly"])
def test_command_that_breaks_haproxy_stops_at_the_first_node(site, proxies, desk, options):
    add_passing_check(site, "--http", "http://127.0.0.1/", *options)
    site.add_vip(f"{VIP}/16")
    leader = site.leader()
    with vipctl(leader, "maintenance", "run", "--return-timeout", "8s", "--", desk.command) as maintenance:
        name = desk.asks()
        proxies[name].kill()
        proxies[name].wait()
        desk.let_go(name)
        wait_until(lambda: states(show(leader))[name] in ("done", "failed"), "the node's turn ends", every=0.1)
        assert sorted(states(show(leader)).values()) == ["failed", "waiting", "waiting"]
        assert maintenance.code() == FAILED
    assert show(leader)["cause"] == "return-failed"
    assert is_served(site, VIP)


def add_service_on_nodes(cluster):
    cluster.add_vip(f"{VIP}/16", "--name", "web")
    backends = ",".join(node.ip4 for node in cluster)
    cluster.any().vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "80", "--to", backends, "--every", "1h",
                         "--wait")


@pytest.mark.release
def test_node_with_the_last_working_backend_counts_against_redundancy(site, proxies):
    add_service_on_nodes(site)
    node = site.any()
    node.vipctl("service", "set", "site", "--every", "200ms", "--time", "200ms")
    wait_until(lambda: node.vipctl("status")["survives"], "any one node can fail")
    for name in "ac":
        proxies[name].kill()

    def list_losses():
        return [(row["node"], row.get("service")) for row in node.vipctl("status")["losses"]]

    wait_until(lambda: list_losses() == [("b", "site")], "the service depends on b")

    def predict(failed):
        return node.vipctl("plan", "--fail", failed)["services"][0]["text"]

    assert "no working backend" in predict("b")
    assert "no working backend" not in predict("a")

    maintenance = ("maintenance", "run", "--dry-run", "--nodes", "b", "--", "true")
    assert node.vipctl_raw(*maintenance).returncode == UNSAFE

    proxies["b"].kill()
    eventually(lambda: node.vipctl_raw("status").stdout, lambda text: "Redundancy: OK for the services that work" in text)


@pytest.mark.release
def test_backend_on_the_node_gets_no_clients_and_must_pass_again(site, proxies, desk):
    add_service_on_nodes(site)
    leader = site.leader()
    with vipctl(leader, "maintenance", "run", *SETTLE, "--", desk.command):
        desk.let_go(desk.asks())
        name = desk.asks()  # The first node's backend has passed, although the check is hourly.
        proxies[name].kill()
        proxies[name].wait()
        assert all(is_served(site, VIP) for _ in range(20))
        desk.let_go(name)

        def is_backend_down():
            return "down" in [row["state"] for row in leader.vipctl("service", "show", "site")["backends"]]

        wait_until(is_backend_down, "the backend has failed its check")
        wait_for_cause(leader, name, "backend-pending")
        leader.vipctl("maintenance", "abort")

    leader.vipctl("service", "set", "site", "--to", leader.ip4)
    leader.vipctl("maintenance", "run", "--nodes", leader.name, "--", "true", code=UNSAFE)


@pytest.mark.release
def test_hourly_check_does_not_delay_a_successful_maintenance(site, proxies):
    add_passing_check(site, "--http", "http://127.0.0.1/", "--every", "1h")
    assert site.any().vipctl("maintenance", "run", *SETTLE, "--", "true")["state"] == "done"


@pytest.mark.release
def test_restarted_nodes_with_an_hourly_check_can_take_a_vip(site, proxies):
    add_passing_check(site, "--http", "http://127.0.0.1/", "--every", "1h", "--rise", "1")
    owner = site.add_vip(f"{VIP}/16")
    owner.vipctl("check", "set", "site", "--rise", "2")
    for node in site:
        if node is not owner:
            node.terminate()
            start_on_same_boot(node)
            site.wait_formed()
    owner.terminate()
    site.wait_held(VIP, but=[owner.name])
    assert is_served(site, VIP)


@pytest.mark.release
def test_check_without_a_result_before_the_command_must_pass(site, proxies, desk):
    leader = site.leader()
    leader.vipctl("check", "add", "site", "--scope", "node", "--http", "http://127.0.0.1/", "--rise", "100")
    with vipctl(leader, "maintenance", "run", *SETTLE, "--", desk.command):
        name = desk.asks()
        proxies[name].kill()
        proxies[name].wait()
        desk.let_go(name)
        wait_for_cause(leader, name, "check-failing")
        leader.vipctl("maintenance", "abort")


@pytest.mark.release
def test_run_that_began_before_the_end_of_the_command_is_no_evidence(site, desk):
    """The check's program decides on its result at once, but does not exit while the file `hold` exists."""
    for node in site:
        program = node.folder / "probe"
        program.write_text(
            f"#!/bin/sh\ncd {node.folder}\n[ ! -e broken ]\nresult=$?\n"
            "while [ -e hold ]; do touch held; sleep 0.05; done\nexit $result\n"
        )
        program.chmod(0o755)
    add_passing_check(site, "--exec", "probe", "--every", "4s", "--time", "4s", "--rise", "1", "--fall", "2")
    leader = site.leader()
    with vipctl(leader, "maintenance", "run", *SETTLE, "--", desk.command):
        name = desk.asks()
        folder = site[name].folder
        (folder / "hold").touch()
        wait_until((folder / "held").exists, "a successful run is in progress")
        (folder / "broken").touch()
        desk.let_go(name)
        wait_for_cause(leader, name, "check-pending")
        (folder / "hold").unlink()
        wait_for_cause(leader, name, "check-failing")
        leader.vipctl("maintenance", "abort")


def test_reboot_option_needs_a_new_boot_id(site, desk):
    """A package upgrade restarts the daemon, and the host goes down only afterwards."""
    leader = site.leader()
    node = site.any(but=[leader.name])
    with vipctl(leader, "maintenance", "run", *SETTLE, "--reboot", "--nodes", node.name, "--", desk.command) as maintenance:
        desk.asks()
        node.terminate()
        start_on_same_boot(node)
        wait_until(lambda: node.rows("node", "list") and status_of(node, node.name) == "drained", "the daemon is back")
        desk.let_go(node.name, 255)
        wait_for_cause(leader, node.name, "not-rebooted")
        node.kill()
        boot(node)
        assert maintenance.code(PATIENCE_S) == DONE, maintenance.text
    assert show(leader)["reboot"]


@pytest.mark.release
def test_reboot_option_forgives_only_a_lost_connection(site):
    leader = site.leader()
    name = site.any(but=[leader.name]).name
    begin = ("maintenance", "run", "--settle", "100ms", "--return-timeout", "500ms", "--nodes", name)
    cases = [
        ((), "exit 100", "command-failed"),
        (("--command-timeout", "200ms"), "exec sleep 600", "command-failed"),
        ((), "exit 0", "return-failed"),
        ((), "exit 255", "return-failed"),
        ((), "kill -HUP $$", "return-failed"),
    ]
    for options, script, cause in cases:
        assert leader.vipctl(*begin, "--reboot", *options, "--", "sh", "-c", script, code=FAILED)["cause"] == cause, script
        leader.vipctl("maintenance", "abort")
    assert leader.vipctl_raw(*begin, "--reboot", "--restart", "--", "true").returncode == USAGE

    ignored = leader.vipctl_raw(*begin, "--restart", "--", "sh", "-c", "exit 100")
    assert show(leader)["cause"] == "return-failed"
    assert "status 100" in ignored.stdout
