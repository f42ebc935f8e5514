"""Tests what a service does when its backends fail."""

import json

import pytest

from attached import has_balancer
from cluster import CALM, USAGE, Cluster, ip, run, wait_until
from receivers import WEB, run_inbox
from reported import list_findings
from service_probes import read_metric, serve_folder

NUMBERS = (201, 202, 203)
CURL_REFUSED = 7
CHANGES = ("service-add", "service-set", "service-drain", "service-undrain")
TWO = ["--vip", "web", "--port", "80", "--to", "10.77.0.201:8080,10.77.0.202:8080"]
QUICK = ["--http", "/ready", "--every", "300ms", "--fall", "2", "--rise", "1"]
# A test that expects exact events needs a check that tolerates as long a stall of the server as a lease of CALM does.
PATIENT = ["--http", "/ready", "--every", "1s", "--fall", "3", "--rise", "1"]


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
    wait_until(lambda: request_name(netns, host) == answer, f"a client gets {answer}", every=0.1)


def wait_for_events(node, service, *wanted):
    """Waits until the history of the service has exactly these events of backends, each as "KIND" or "KIND NUMBER"."""

    def list_events():
        rows = [row for row in node.vipctl("history", "--service", service) if row["kind"] not in CHANGES]
        return [f"{row['kind']} {row.get('backend', '').removeprefix('10.77.0.').removesuffix(':8080')}".strip() for row in rows]

    wait_until(lambda: len(list_events()) >= len(wanted), f"the events {wanted}", every=0.1)
    assert list_events() == list(wanted)


@pytest.mark.parametrize(("vip", "host", "backends"), [
    ("web", "10.77.1.1", "10.77.0.201:8080,10.77.0.202:8080"),
    ("web6", "[fd77::1:1]", "[fd77::201]:8080,[fd77::202]:8080"),
])  # fmt: skip
def test_clients_are_refused_while_no_backend_passes(cluster, vip, host, backends):
    node = cluster["a"]
    set_ready(cluster, 201)
    node.vipctl("service", "add", "db", "--allow", "all", "--vip", vip, "--port", "80", "--to", backends, "--all-failed", "refuse", *QUICK)
    wait_for_answer(cluster.watcher, "201", host)
    set_ready(cluster)
    wait_for_answer(cluster.watcher, CURL_REFUSED, host)
    assert [request_name(netns, host) for netns in (cluster.watcher, node.netns) * 3] == [CURL_REFUSED] * 6
    (problem,) = wait_until(lambda: list_findings(node, "backends-failing", "doctor"), "doctor reports it")
    assert "db" in problem["text"] and "refused" in problem["text"]
    set_ready(cluster, 202)
    wait_for_answer(cluster.watcher, "202", host)

    set_ready(cluster)
    wait_for_answer(cluster.watcher, CURL_REFUSED, host)
    node.vipctl("service", "set", "db", "--all-failed", "use")
    wait_for_answer(cluster.watcher, "201", host)


def test_backup_is_used_only_while_all_others_fail(cluster):
    node = cluster["a"]
    node.vipctl("service", "add", "db", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201:8080,10.77.0.202:8080",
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

    node.vipctl("service", "add", "db", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201:8080,10.77.0.202:8080")
    assert change("--backup 10.77.0.202") == "1 2*"
    assert change("--backup 10.77.0.202") == "1 2*"
    assert change("--to 10.77.0.203:8080") == "2* 3"
    assert change("--backup 10.77.0.201:8080") == "1* 3"
    assert change("--to 10.77.0.201:8080,10.77.0.203:8080") == "1 3"
    assert change("--backup 10.77.0.202 --to 10.77.0.201:8080,10.77.0.202:8080") == "1 2*"
    assert change("--backup none") == "1"
    assert node.vipctl_raw("service", "set", "db", "--backup", "10.77.0.201").returncode == USAGE


@pytest.mark.release
def test_failures_of_backends_are_events_and_notifications(cluster):
    node = cluster["a"]
    with run_inbox(cluster) as received:

        def wait_for_alert(path, status, **labels):
            def has_alert():
                alerts = [alert for row in received("http", path) for alert in json.loads(row["body"])]
                return any(alert["status"] == status and labels.items() <= alert["labels"].items() for alert in alerts)

            wait_until(has_alert, f"{path}: {status} {labels}", every=0.1)

        node.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops/api/v2/alerts")
        node.vipctl("notify", "add", "pager", "--webhook", f"{WEB}/pager/api/v2/alerts", "--severity", "critical", "--vip", "web")
        node.vipctl("service", "add", "shop", "--allow", "all", *TWO, *PATIENT, "--wait")
        assert read_metric(node, 'vipd_service_up{service="shop"}') == 1
        set_ready(cluster, 202)
        wait_for_alert("/ops/", "firing", alertname="VipdBackendDown", service="shop", backend="10.77.0.201:8080", severity="warning")
        set_ready(cluster)
        wait_for_alert("/pager/", "firing", alertname="VipdServiceDown", service="shop", severity="critical")
        assert read_metric(node, 'vipd_service_up{service="shop"}') == 0
        set_ready(cluster, 201)
        wait_for_alert("/pager/", "resolved", alertname="VipdServiceDown", service="shop", severity="critical")
        wait_for_alert("/ops/", "resolved", alertname="VipdBackendDown", backend="10.77.0.201:8080")
        assert not any("VipdBackendDown" in row["body"] for row in received("http", "/pager/"))
        node.vipctl("notify", "del", "ops", "pager")
    events = ["backend-fails 201", "backend-fails 202", "service-down", "backend-passes 201", "service-up"]
    wait_for_events(node, "shop", *events)

    # Neither a restart nor a change of the service repeats an event.
    node.restart()
    cluster.wait_formed().wait_held("web", "web6")
    node.vipctl("service", "set", "shop", "--sticky", "client", "--wait")
    set_ready(cluster, 201, 202)
    wait_for_events(node, "shop", *events, "backend-passes 202")


def test_failure_of_drained_backend_is_no_event(cluster):
    node = cluster["a"]
    node.vipctl("service", "add", "drained", "--allow", "all", *TWO, "--backup", "10.77.0.203:8080", *PATIENT, "--wait")
    node.vipctl("service", "drain", "drained", "10.77.0.201")
    set_ready(cluster, 202, 203)
    wait_until(lambda: "404" in node.vipctl("service", "show", "drained")["backends"][0]["why"], "the drained backend fails")
    set_ready(cluster, 202)
    wait_for_events(node, "drained", "backend-fails 203")


def test_service_with_role_is_healthy_with_exactly_one_passing_backend(cluster):
    node = cluster["a"]

    def list_problems():
        return [row["cause"] for row in node.vipctl("status")["problems"] if row["check"] == "services"]

    set_ready(cluster, 201)
    node.vipctl("service", "add", "writers", "--allow", "all", *TWO, "--role", "--all-failed", "refuse", *PATIENT)
    wait_until(lambda: [row["state"] for row in node.vipctl("service", "show", "writers")["backends"]] == ["up", "standby"],
               "one backend is up, and one a standby")  # fmt: skip
    assert list_problems() == [] and node.vipctl("status")["services"]["down"] == []
    assert read_metric(node, 'vipd_backend_up{service="writers",backend="10.77.0.202:8080"}') == 1
    assert "role: true" in node.vipctl_raw("export").stdout
    set_ready(cluster)
    wait_for_events(node, "writers", "service-down")
    set_ready(cluster, 202)
    events = ["service-down", "backend-role 202", "service-up"]
    wait_for_events(node, "writers", *events)
    set_ready(cluster, 201, 202)
    wait_for_events(node, "writers", *events, "backend-role 201", "service-split")
    wait_until(lambda: sorted(list_problems()) == ["backend-role-barred", "backend-role-duplicated"], "the second backend is barred")
    assert read_metric(node, 'vipd_service_role_holders{service="writers"}') == 2
    set_ready(cluster, 202)
    wait_for_events(node, "writers", *events, "backend-role 201", "service-split", "service-split-end")


def test_no_backend_is_up_before_the_load_balancer_is_attached_again(cluster):
    """The node detaches the load balancer a few seconds after its last service is deleted. Here a new service follows at once."""
    node = cluster["a"]

    def add_service_and_wait_until_up():
        node.vipctl("service", "add", "again", "--allow", "all", *TWO, *QUICK)
        wait_until(lambda: node.vipctl("service", "show", "again")["backends"][0]["state"] == "up", "a backend is up", every=0.01)

    add_service_and_wait_until_up()
    node.vipctl("service", "del", "again")
    wait_until(lambda: not has_balancer(node, "eth0"), "the load balancer is detached", every=0.01)
    add_service_and_wait_until_up()
    assert has_balancer(node, "eth0")


def test_backend_that_denies_the_role_is_not_used_until_fall(cluster):
    node = cluster["a"]
    set_ready(cluster, 201)
    node.vipctl("service", "add", "denied", "--allow", "all", *TWO, "--role", "--all-failed", "refuse", "--http", "/ready", "--every", "3s",
                "--fall", "100")
    wait_for_answer(cluster.watcher, "201")
    set_ready(cluster)
    wait_for_answer(cluster.watcher, CURL_REFUSED)


@pytest.mark.release
def test_a_restarted_daemon_keeps_clients_away_from_a_failed_backend(cluster):
    node = cluster["a"]
    set_ready(cluster, 203)
    node.vipctl("service", "add", "kept", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.201:8080",
                "--backup", "10.77.0.203:8080", *QUICK)
    wait_until(lambda: any("backend" in row for row in node.vipctl("history", "--service", "kept")), "a failure", every=0.1)
    node.vipctl("service", "set", "kept", "--every", "10s", "--fall", "20")  # A new verdict takes longer than this test waits.
    node.restart()
    wait_for_answer(cluster.watcher, "203")
    set_ready(cluster, 201, 203)
    node.vipctl("service", "set", "kept", "--every", "300ms")
    wait_for_answer(cluster.watcher, "201")


@pytest.mark.release
def test_backends_have_not_failed_because_a_nodes_own_link_was_down():
    with Cluster(3, profile=CALM, separate=True) as site:
        a, b, _ = site.start().wait_formed()
        (site.folder / "name").write_text("served")
        serve_folder(site.watcher, "10.77.0.199:8080", site.folder)
        a.vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        site.move("10.77.1.1/16", a)
        slow_to_recover = ["--every", "2s", "--fall", "2", "--rise", "100", "--all-failed", "refuse"]  # No wait of a test is that long.
        a.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "80", "--to", "10.77.0.199:8080", *slow_to_recover,
                 "--wait")
        wait_for_answer(site.client, "served")

        b.link("down")
        wait_until(lambda: " backend-fails:" in b.log_text(), "b does not reach the backend")
        b.link("up")
        wait_until(lambda: a.vipctl_raw("vip", "move", "web", "--to", "b", "--wait").returncode == 0, "b takes the VIP")
        wait_for_answer(site.client, "served")
