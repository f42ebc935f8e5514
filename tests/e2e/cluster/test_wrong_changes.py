"""Makes right and wrong changes on a site with clients, as the manual advises. No wrong one may cost 10 s, or page."""

import contextlib
import itertools
import socket
import threading
import time

import kernel
import pytest

from cluster import CALM, UNSAFE, Cluster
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


def test_wrong_changes_cost_little_and_page_nobody(say):
    def write(right="", wrong=""):
        assert right in DOCUMENT
        path = cluster.folder / "site.yaml"
        path.write_text(DOCUMENT.replace(right, wrong))
        return path

    with Cluster(3, profile=CALM) as cluster, run_inbox(cluster) as list_messages:
        for node, port in itertools.product(cluster, ["8080", "8081"]):
            (node.folder / "www").mkdir(exist_ok=True)
            serve_folder(node.netns, port, node.folder / "www")
        a = cluster["a"]
        (a.folder / "www/primary").touch()
        cluster.start().wait_formed()
        a.vipctl("apply", "-f", write(), "--wait")
        a.vipctl("notify", "add", "pager", "--webhook", WEB, "--severity", "critical")
        path = cluster.folder / "export.yaml"
        with run_clients(cluster, TARGETS) as answers:
            eventually(lambda: all(len(times) > 30 for times in answers.values()))
            assert "8081/tcp" in a.vipctl("apply", "-f", write("8080, 8081]", "8080, 8081/udp]"), "--undo", code=UNSAFE)["error"]
            assert "8080/tcp" in a.vipctl("vip", "set", "web", "--ports", "8081", "--dry-run", code=UNSAFE)["error"]
            path.write_text(a.vipctl_raw("export").stdout.replace("10.77.1.2/", "10.77.1.22/"))
            assert "8080/tcp" in a.vipctl("diff", "--prune", "-f", path, code=UNSAFE)["unsafe"]
            a.vipctl("apply", "--prune", "-f", path, "--undo", code=UNSAFE)
            a.vipctl("service", "set", "shop", "--port", "88", code=UNSAFE)
            assert "apply --undo" in " ".join(a.vipctl("service", "set", "shop", "--allow", "10.78.0.0/24", "--dry-run")["warnings"])
            assert "vipctl service show" in a.vipctl_raw("vip", "show", "pool").stdout
            a.vipctl("vip", "set", "web", "--ports", "8080-8089", "--wait")

            for right, wrong in [("'a:8080', 'b:8080'", "'a:8090', 'b:8090'"), (":8081/primary", ":8091/primary")]:
                assert fail(a, "apply", "-f", write(right, wrong), "--undo")["cause"] == "undone"
            a.vipctl("check", "set", "server", "--tcp", "127.0.0.1:8090")
            a.vipctl("check", "set", "primary", "--http", "http://{address}:8091/primary")
            eventually(lambda: [a.vipctl("check", "show", name).get("never_passed") for name in ("server", "primary")], [True, True])
            stays(lambda: a.vipctl("status")["outages"], 0, until=after(12))
            say(a.vipctl_raw("status").stdout)
            ended = time.monotonic()

        gaps = {target: max(later - earlier for earlier, later in itertools.pairwise([*times, ended])) for target, times in answers.items()}
        say(f"the longest gaps: {gaps}")
        assert max(gaps.values()) < 10 and list_messages("http") == []
        outages = [row for row in a.rows("history") if row["kind"] == "outage"]
        say(f"the outages: {outages}")
        for outage in outages:  # The undo may come before the backends' first verdict, which leaves no outage.
            assert outage["subject"] == "pool" and outage["took_ms"] / 1000 == pytest.approx(gaps[TARGETS[-1]], abs=1.5)
