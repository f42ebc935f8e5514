"""Compares the history and the pager with a real client, for a server that fails while its node has no quorum."""

import contextlib
import json
import socket

import kernel
import pytest
from cluster import CALM, Cluster, wait_until
from outage_client import PORT, TOLERANCE_S, VIP, can_connect, list_recorded_lengths, measure_gaps
from receivers import WEB, run_inbox
from stories import DaemonStage
from waits import after, eventually, stays

pytestmark = [pytest.mark.limit(300)]

FAULT_S = 8


class Server:
    """Listens on one node. Its kernel completes the handshakes."""

    def __init__(self, node):
        self.node, self.socket = node, None

    def start(self):
        self.socket = kernel.inside(self.node.netns, lambda: socket.create_server(("", PORT), backlog=4096))

    def close(self):
        self.socket.close()


@contextlib.contextmanager
def run_site(kind):
    """Only node a can hold the VIP, and keeps it without a quorum."""
    with Cluster(3, CALM) as cluster, contextlib.closing(Server(cluster["a"])) as server:
        a = cluster.start().wait_formed()["a"]
        server.start()
        a.vipctl("check", "add", "app", "--tcp", f"127.0.0.1:{PORT}", "--every", "500ms")
        stateless = "yes" if kind == "stateless" else "no"
        cluster.add_vip(f"{VIP}/16", "--name", "db", "--nodes", "a", "--require", "app", "--stateless", stateless)
        wait_until(lambda: all((node.data / "alive").exists() for node in cluster), "the nodes have noted their quorum")
        stage = DaemonStage(cluster)
        stage.play("cut_power c")
        if kind == "exclusive":
            wait_until(lambda: a.vipctl("status")["long_leases"], "a has a long lease")
        yield cluster, stage, server


def play(cluster, stage, server, story):
    for step in story.split("; "):
        if step == "fail":
            server.close()
            stays(lambda: can_connect(cluster), False, until=after(FAULT_S))
        elif step == "repair":
            server.start()
        elif step == "serve":
            eventually(lambda: can_connect(cluster))
            stays(lambda: can_connect(cluster), until=after(FAULT_S))
        elif step == "quorum":
            stage.play("boot b")
            wait_until(lambda: cluster["a"].vipctl_raw("check", "set", "app", "--rise", "2").returncode == 0, "the quorum is back")
        else:
            stage.play(step)


# Each story has the kind of the VIP, its steps, and the number of the client's outages.
STORIES = {
    "a fault in between": ("stateless", "cut_power b; serve; fail; repair; serve; quorum", 1),
    "a fault of an exclusive VIP": ("exclusive", "cut_power b; serve; fail; repair; serve; quorum", 1),
    "two faults": ("stateless", "cut_power b; serve; fail; repair; serve; fail; repair; serve; quorum", 2),
    "a fault that outlasts the loss": ("exclusive", "cut_power b; serve; fail; quorum; wait 4; repair", 1),
    "a fault that precedes the loss": ("stateless", "fail; cut_power b; wait 4; repair; serve; quorum", 1),
    "the last node reboots": ("stateless", "cut_power b; serve; cut_power a; wait 6; boot a; serve; quorum", 1),
    "the last node returns with a quorum": ("exclusive", "cut_power b; serve; cut_power a; wait 6; boot a; quorum", 1),
}
IN_EVERY_RUN = "a fault in between"
CASES = [pytest.param(*story, id=name, marks=[] if name == IN_EVERY_RUN else pytest.mark.release) for name, story in STORIES.items()]


@pytest.mark.parametrize(("kind", "story", "n_outages"), CASES)
def test_the_history_has_the_outages_of_the_client(kind, story, n_outages, say):
    with run_site(kind) as (cluster, stage, server):
        a = cluster["a"]
        with measure_gaps(cluster) as gaps:
            play(cluster, stage, server, story)
            eventually(lambda: len(gaps), n_outages)
        eventually(lambda: len(list_recorded_lengths(a.rows("history"))), n_outages)
        eventually(lambda: (a.data / "uptime").exists(), False)
        recorded = list_recorded_lengths(a.rows("history"))
        say(f"the client: {gaps}; the history: {recorded}; the leader: {cluster.leader(a).name}")
        assert recorded == pytest.approx(gaps, abs=TOLERANCE_S)


@pytest.mark.release
@pytest.mark.parametrize(("is_paged", "severity"), [(True, "warning"), (False, "critical")])
def test_a_lost_quorum_pages_only_for_an_outage_that_has_no_page(is_paged, severity):
    with run_site("stateless") as (cluster, stage, server), run_inbox(cluster) as received:
        a = cluster["a"]
        a.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")
        if is_paged:
            server.close()
            eventually(lambda: received("http", "VipdVipNotServing"))
            eventually(lambda: a.vipctl("notify", "show", "ops")["sent"] >= len(received("http")))
        stage.play("cut_power b")
        server.close()
        (request,) = eventually(lambda: received("http", "VipdNoQuorum"))
        message = json.loads(request["body"])
        assert message["severity"] == severity and "This VIP may be down: db" in message["text"]
