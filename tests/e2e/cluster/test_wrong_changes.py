"""Makes right and wrong changes on a site with clients, as the manual advises. No wrong one may cost 10 s, or page."""

import contextlib
import itertools
import socket
import threading
import time

import kernel
import pytest

from cluster import CALM, TIMED_OUT, UNSAFE, Cluster
from receivers import WEB, run_inbox
from service_probes import serve_folder
from test_undo import fail
from waits import after, eventually, stays

pytestmark = [pytest.mark.release, pytest.mark.limit(300)]

TARGETS = [("10.77.1.1", 8080), ("10.77.1.1", 8081), ("10.77.1.2", 8080), ("10.77.1.3", 80)]
DOCUMENT = """
checks:
  server: {tcp: '127.0.0.1:8080'}
  primary: {http: 'http://{address}:8081/primary', role: true}
vips:
  web: {address: 10.77.1.1/16, stateless: true, require: [server], ports: [8080, 8081]}
  db: {address: 10.77.1.2/16, require: [primary]}
  pool: {address: 10.77.1.3/16}
services:
  shop: {vips: [pool], ports: [80], to: ['a:8080', 'b:8080'], allow: all}
"""


@contextlib.contextmanager
def run_clients(cluster, targets):
    """Yields the times at which each target has accepted a connection."""
    answers = {target: [] for target in targets}
    stopped = threading.Event()

    def ask(target):
        while not stopped.wait(0.2):
            with contextlib.suppress(OSError), kernel.inside(cluster.client, lambda: socket.create_connection(target, 0.5)):
                answers[target].append(time.monotonic())

    threads = [threading.Thread(target=ask, args=[target]) for target in targets]
    for thread in threads:
        thread.start()
    try:
        yield answers
    finally:
        stopped.set()
        for thread in threads:
            thread.join()


def write(cluster, right="", wrong=""):
    assert right in DOCUMENT
    path = cluster.folder / "site.yaml"
    path.write_text(DOCUMENT.replace(right, wrong))
    return path


def find_longest_gap(times, ended):
    return max(later - earlier for earlier, later in itertools.pairwise([*times, ended]))


@contextlib.contextmanager
def run_site():
    """Yields the cluster, and a function that lists the messages to the pager."""
    with Cluster(3, profile=CALM) as cluster, run_inbox(cluster) as list_messages:
        for node, port in itertools.product(cluster, ["8080", "8081"]):
            (node.folder / "www").mkdir(exist_ok=True)
            serve_folder(node.netns, port, node.folder / "www")
        a = cluster["a"]
        (a.folder / "www/primary").touch()
        cluster.start().wait_formed()
        a.vipctl("apply", "-f", write(cluster), "--wait")
        a.vipctl("notify", "add", "pager", "--webhook", WEB, "--severity", "critical")
        yield cluster, lambda: list_messages("http")


def test_wrong_changes_cost_little_and_page_nobody(say):
    with run_site() as (cluster, list_pages):
        a = cluster["a"]
        path = cluster.folder / "export.yaml"
        with run_clients(cluster, TARGETS) as answers:
            eventually(lambda: all(len(times) > 30 for times in answers.values()))
            assert "8081/tcp" in a.vipctl("apply", "-f", write(cluster, "8080, 8081]", "8080, 8081/udp]"), "--undo", code=UNSAFE)["error"]
            assert "8080/tcp" in a.vipctl("vip", "set", "web", "--ports", "8081", "--dry-run", code=UNSAFE)["error"]
            path.write_text(a.vipctl_raw("export").stdout.replace("10.77.1.2/", "10.77.1.22/"))
            assert "8080/tcp" in a.vipctl("diff", "--prune", "-f", path, code=UNSAFE)["unsafe"]
            a.vipctl("apply", "--prune", "-f", path, "--undo", code=UNSAFE)
            a.vipctl("service", "set", "shop", "--port", "88", code=UNSAFE)
            a.vipctl("vip", "set", "web", "--ports", "8080-8089", "--wait")

            for right, wrong in [("'a:8080', 'b:8080'", "'a:8090', 'b:8090'"), (":8081/primary", ":8091/primary")]:
                assert fail(a, "apply", "-f", write(cluster, right, wrong), "--undo")["cause"] == "undone"
            a.vipctl("check", "set", "server", "--tcp", "127.0.0.1:8090")
            a.vipctl("check", "set", "primary", "--http", "http://{address}:8091/primary")
            eventually(lambda: [a.vipctl("check", "show", name).get("never_passed") for name in ("server", "primary")], [True, True])
            stays(lambda: a.vipctl("status")["outages"], 0, until=after(12))
            say(a.vipctl_raw("status").stdout)
            ended = time.monotonic()

        gaps = {target: find_longest_gap(times, ended) for target, times in answers.items()}
        say(f"the longest gaps: {gaps}")
        assert max(gaps.values()) < 10 and list_pages() == []
        outages = [row for row in a.rows("history") if row["kind"] == "outage"]
        say(f"the outages: {outages}")
        for outage in outages:  # The undo may come before the backends' first verdict, which leaves no outage.
            assert outage["subject"] == "pool" and outage["took_ms"] / 1000 == pytest.approx(gaps[TARGETS[-1]], abs=1.5)


def wait_until_busy(node):
    eventually(lambda: "keep coming" in node.vipctl_raw("service", "set", "shop", "--port", "88", "--dry-run").stderr, every=0.5)


def test_a_wrong_change_of_a_service_undoes_itself_without_any_option(say):
    with run_site() as (cluster, list_pages), run_clients(cluster, TARGETS[-1:]) as answers:
        a = cluster["a"]
        times = answers[TARGETS[-1]]
        before = a.vipctl("export")["text"]
        for change in [
            ["service", "set", "shop", "--to", "a:8090,b:8090"],
            ["service", "set", "shop", "--to", "10.77.0.221:8080,10.77.0.222:8080"],
            ["apply", "-f", write(cluster, "'a:8080', 'b:8080'", "'a:8090'")],
        ]:
            wait_until_busy(a)
            del times[:-1]
            error = a.vipctl(*change, code=TIMED_OUT)
            assert a.vipctl(*change, "--dry-run")["warnings"]  # A repetition is guarded too.
            undone = time.monotonic()
            eventually(lambda undone=undone: times[-1] > undone + 2)
            gap = find_longest_gap(times, time.monotonic())
            say(f"{change} cost {gap:.1f} s: {error}")
            assert error["cause"] == "undone" and gap < 10
            assert a.vipctl("export")["text"] == before and "shop" in a.vipctl("status")["undone"]["why"]
        say(a.vipctl_raw("status").stdout)

        del times[:-1]
        began = time.monotonic()
        warnings = a.vipctl("service", "set", "shop", "--to", "c:8080")["warnings"]
        say(f"a right change took {time.monotonic() - began:.1f} s: {warnings}")
        a.vipctl("service", "set", "shop", "--allow", "10.77.0.0/16")
        after_right_changes = a.vipctl("export")["text"]
        stays(lambda: a.vipctl("export")["text"], after_right_changes, until=after(12), every=0.5)
        assert find_longest_gap(times, time.monotonic()) < 3 and "undone" not in a.vipctl("status")
        assert after_right_changes != before and list_pages() == []


def test_wrong_checks_of_a_service_and_its_vip_are_no_outage(say):
    with run_site() as (cluster, list_pages), run_clients(cluster, TARGETS[-1:]) as answers:
        a = cluster["a"]
        wait_until_busy(a)
        assert a.vipctl("service", "set", "shop", "--http", "/missing", code=TIMED_OUT)["cause"] == "undone"
        a.vipctl("service", "set", "shop", "--http", "/missing", "--force")
        eventually(lambda: "check-failing" in [row["cause"] for row in a.vipctl("status")["problems"]])
        a.vipctl("check", "add", "wrong", "--tcp", "127.0.0.1:8090")
        a.vipctl("vip", "set", "pool", "--require", "wrong")
        eventually(lambda: a.vipctl("check", "show", "wrong").get("never_passed"))
        stays(lambda: a.vipctl("status")["outages"], 0, until=after(12), every=0.5)
        say(a.vipctl_raw("status").stdout)
        assert find_longest_gap(answers[TARGETS[-1]], time.monotonic()) < 3 and list_pages() == []
        assert [row for row in a.rows("history") if row["kind"] == "outage"] == []


def test_a_primary_that_a_change_leaves_out_is_named_before_a_promotion():
    with run_site() as (cluster, _):
        a = cluster["a"]
        a.vipctl("vip", "set", "db", "--nodes", "b,c")
        (problem,) = eventually(lambda: [row for row in a.vipctl("status")["problems"] if row["cause"] == "role-missing"])
        assert "leave out a" in problem["advice"]
