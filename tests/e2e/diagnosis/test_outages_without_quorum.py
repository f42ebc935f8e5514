"""Compares the history and the pager with a real client, for a server that fails while its node has no quorum."""

import contextlib
import json
import re
import socket
import time

import kernel
import pytest
from cluster import CALM, Cluster, ip_batch, wait_until
from outage_client import PORT, TOLERANCE_S, VIP, can_connect, list_recorded_lengths, measure_gaps
from pairs import Pair
from receivers import WEB, run_inbox
from stories import DaemonStage
from waits import after, eventually, stays

pytestmark = [pytest.mark.limit(300)]

FAULT_S = 8


class Server:
    """Listens on some nodes. Their kernels complete the handshakes."""

    def __init__(self, nodes):
        self.nodes, self.sockets = nodes, []

    def start(self):
        self.sockets = [kernel.inside(node.netns, lambda: socket.create_server(("", PORT), backlog=4096)) for node in self.nodes]

    def close(self):
        for each in self.sockets:
            each.close()


@contextlib.contextmanager
def run_site(kind):
    """Node a serves the VIP without a quorum. It is the owner, unless the kind is "successor". A check or a service watches the server.
    Only a pair keeps an exclusive VIP without a quorum."""
    cluster = Pair(profile=CALM) if kind == "exclusive" else Cluster(3, CALM)
    with cluster, contextlib.closing(Server([cluster["a"], cluster["b"]])) as server:
        a = (cluster.form() if kind == "exclusive" else cluster.start().wait_formed())["a"]
        server.start()
        placement = ["--nodes", "a,b", "--prefer", "b"] if kind == "successor" else ["--nodes", "a"]
        words = [f"{VIP}/16", "--name", "db", *placement, "--stateless", "no" if kind == "exclusive" else "yes"]
        if kind == "service":
            cluster.add_vip(*words)
            a.vipctl("service", "add", "app", "--allow", "all", "--vip", "db", "--port", PORT, "--to", a.ip4, "--every", "500ms")
        else:
            a.vipctl("check", "add", "app", "--tcp", f"127.0.0.1:{PORT}", "--every", "500ms")
            cluster.add_vip(*words, "--require", "app")
        wait_until(lambda: all((node.data / "alive").exists() for node in cluster), "the nodes have noted their quorum")
        stage = DaemonStage(cluster)
        if kind != "exclusive":
            stage.play("cut_power c")
        yield cluster, stage, server


def has_quorum(node):
    return json.loads(node.vipctl_raw("status", "-o", "json").stdout or "{}").get("quorum")


def list_pages(received):
    """Returns the status of each critical message."""
    return [json.loads(row["body"])["status"] for row in received("http", "/pager")]


def play(cluster, stage, server, story, received=None):
    for step in story.split("; "):
        if step == "fail":
            server.close()
            stays(lambda: can_connect(cluster), False, until=after(FAULT_S))
        elif step == "fail_now":
            server.close()
        elif step == "repair":
            server.start()
        elif step == "serve":
            eventually(lambda: can_connect(cluster))
            stays(lambda: can_connect(cluster), until=after(FAULT_S))
        elif step == "paged":
            eventually(lambda: list_pages(received)[-1:], ["firing"])
        elif step == "resolved":
            eventually(lambda: list_pages(received)[-1:], ["resolved"])
        elif step == "quorum":
            stage.play("boot b")
            wait_until(lambda: has_quorum(cluster["a"]), "the quorum is back")
        else:
            stage.play(step)


# Each story has the kind of the VIP, its steps, and the number of the client's outages.
STORIES = {
    "a fault in between": ("stateless", "cut_power b; serve; fail; repair; serve; quorum", 1),
    "a fault of an exclusive VIP": ("exclusive", "cut_power b; serve; fail; repair; serve; quorum", 1),
    "two faults": ("stateless", "cut_power b; serve; fail; repair; serve; fail; repair; serve; quorum", 2),
    "a fault that outlasts the loss": ("exclusive", "cut_power b; serve; fail; quorum; wait 4; repair", 1),
    "a fault that precedes the loss": ("stateless", "fail; cut_power b; wait 4; repair; serve; quorum", 1),
    "backends recover during the loss": ("service", "serve; fail; cut_power b; wait 4; repair; serve; quorum", 1),
    "the owner's cable is out": ("exclusive", "serve; unplug a; wait 12; plug a; serve", 1),
    "the last node reboots": ("stateless", "cut_power b; serve; cut_power a; wait 6; boot a; serve; quorum", 1),
    "the last daemon restarts": ("stateless", "cut_power b; serve; restart a; wait 8; quorum", 0),
    "backends fail after a restart": ("service", "cut_power b; serve; restart a; wait 8; serve; fail; repair; serve; quorum", 1),
    "the last node returns with a quorum": ("exclusive", "cut_power b; serve; cut_power a; wait 6; boot a; quorum", 1),
}


def test_the_history_has_a_fault_that_no_leader_has_seen():
    with run_site("stateless") as (cluster, stage, server):
        a = cluster["a"]
        stage.play("cut_power b")
        eventually(lambda: (a.data / "uptime").exists())
        play(cluster, stage, server, "fail; repair; quorum")
        eventually(lambda: "not-serving" in [row["cause"] for row in a.rows("history") if row["kind"] == "outage"])


@pytest.mark.release
@pytest.mark.parametrize("interface", ["eth0", "uplink"])
def test_an_owner_without_a_quorum_does_not_serve_without_its_interfaces(interface):
    with run_site("exclusive") as (cluster, stage, _):
        a = cluster["a"]
        ip_batch(["link add uplink type veth peer name switch", "link set switch up", "link set uplink up"], a.netns)
        a.vipctl("vip", "set", "db", "--track", "uplink", "--force", "--wait")
        eventually(lambda: cluster.owner("db") is a)
        if interface == "eth0":
            stage.play("unplug a")
        else:
            stage.play("cut_power b")
            eventually(lambda: has_quorum(a), False)
            ip_batch(["link set switch down"], a.netns)
        eventually(lambda: re.match(f".*VIP db is down.*\nNext, run: ip link show {interface}", a.vipctl_raw("status").stdout))


@pytest.mark.release
def test_a_lone_owner_is_advised_to_repair_its_server():
    with run_site("exclusive") as (cluster, stage, server):
        a = cluster["a"]
        stage.play("cut_power b")
        eventually(lambda: has_quorum(a), False)
        server.close()
        eventually(lambda: "Next, run: vipctl check show app" in a.vipctl_raw("status").stdout)


# A busy machine may start the third node too late, so CI leaves that case out.
@pytest.mark.in_ci("yes-bc-True")
@pytest.mark.parametrize(
    ("is_stateless", "booted", "at_most"),
    [("yes", "bc", True), ("no", "bc", None), pytest.param("yes", "abc", None, marks=pytest.mark.release)],
)
def test_a_length_is_an_upper_bound_while_a_node_that_may_have_served_is_absent(is_stateless, booted, at_most):
    """An absent node cannot have served an exclusive VIP."""
    with Cluster(3, CALM) as cluster:
        cluster.start().wait_formed()
        cluster.add_vip(f"{VIP}/16", "--name", "db", "--prefer", "a", "--stateless", is_stateless)
        wait_until(lambda: all((node.data / "alive").exists() for node in cluster), "the nodes have noted their quorum")
        DaemonStage(cluster).play(f"cut_power abc; wait 6; boot {booted}")
        wait_until(lambda: has_quorum(cluster["b"]), "the quorum is back")
        eventually(lambda: [row.get("at_most") for row in cluster["b"].rows("history") if row["kind"] == "outage"], [at_most])


@pytest.mark.release
@pytest.mark.parametrize(("kind", "story", "n_outages"), STORIES.values(), ids=STORIES)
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


FLAP = "partition a; wait 7; heal; wait 3"
# Each story has the kind of the VIP, its steps, and the critical messages that must have been sent at its end.
PAGED_STORIES = {
    "two outages of a lone node": (
        "stateless", "cut_power b; fail; paged; repair; resolved; fail; paged", ["firing", "resolved", "firing"],
    ),
    "an outage outlasts the loss": (
        "successor", "serve; cut_power b; serve; fail; paged; quorum; wait 12", ["firing", "firing", "resolved"],
    ),
    "the quorum comes and goes": ("stateless", f"partition a; wait 3; fail_now; wait 4; heal; wait 3; {FLAP}; {FLAP}; {FLAP}", ["firing"]),
}


@pytest.mark.release
@pytest.mark.parametrize(("kind", "story", "pages"), PAGED_STORIES.values(), ids=PAGED_STORIES)
def test_each_outage_has_an_open_page(kind, story, pages):
    with run_site(kind) as (cluster, stage, server), run_inbox(cluster) as received:
        cluster["a"].vipctl("notify", "add", "pager", "--webhook", f"{WEB}/pager", "--severity", "critical")
        play(cluster, stage, server, story, received)
        assert list_pages(received) == pages
        assert len({json.loads(row["body"])["id"] for row in received("http", "/pager")}) == len(pages)


@pytest.mark.release
def test_a_pause_of_the_last_node_does_not_revive_the_others():
    with Cluster(3, CALM) as cluster:
        a = cluster.start().wait_formed()["a"]
        cluster.add_vip(f"{VIP}/16", "--name", "db", "--nodes", "b")
        stage = DaemonStage(cluster)
        stage.play("cut_power bc")
        eventually(lambda: has_quorum(a), False)

        def is_served():
            return json.loads(a.vipctl_raw("vip", "show", "db", "-o", "json").stdout).get("served") is True

        eventually(is_served, False)
        stays(is_served, False, until=after(4))
        stage.play("stall a 2")
        stays(is_served, False, until=after(1))


@pytest.mark.release
def test_a_node_that_returns_and_takes_over_does_not_report_its_own_absence():
    with Pair(profile=CALM) as cluster:
        a, b = cluster.form()
        cluster.add_vip(f"{VIP}/16", "--name", "db", "--nodes", "b")
        wait_until(lambda: all((node.data / "alive").exists() for node in cluster), "the nodes have noted their quorum")
        stage = DaemonStage(cluster)
        stage.play("cut_power a")
        eventually(lambda: has_quorum(b), False)
        wait_until(lambda: b.vipctl_raw("takeover", "a").returncode == 0, "b has taken over")
        stage.play("wait 4; boot a")
        eventually(lambda: {row["role"] for row in b.rows("node", "list")}, {"voter"})
        eventually(lambda: has_quorum(a))
        stage.play("wait 1; cut_power b")
        lost_ms = time.time() * 1000
        wait_until(lambda: a.vipctl_raw("takeover", "b").returncode == 0, "a has taken over")
        a.vipctl("vip", "set", "db", "--nodes", "a", "--wait")
        stays(lambda: [row for row in a.rows("history") if row["kind"] == "outage" and row["from"] < lost_ms - 2000], [], until=after(6))


@pytest.mark.release
def test_a_restart_right_after_a_power_cut_does_not_hide_the_outage():
    with Cluster(1, CALM) as cluster:
        (a,) = cluster.start().wait_formed()
        cluster.add_vip(f"{VIP}/16", "--name", "db", "--probe", "no")
        wait_until(lambda: (a.data / "alive").exists() and not (a.data / "uptime").exists(), "a has noted that all is well")
        noted = (a.data / "alive").stat().st_mtime
        DaemonStage(cluster).play("cut_power a; wait 6; boot a")
        wait_until(lambda: a.has(VIP) and (a.data / "alive").stat().st_mtime != noted, "a serves again")
        DaemonStage(cluster).play("wait 0.5; restart a")
        eventually(lambda: len(list_recorded_lengths(a.rows("history"))), 1)
