"""Tests troubleshooting from an operator's view. For each fault, one command on any running node must
state the cause and suggest what to type. The web page must do the same, on a desktop and on a phone.

Each row of FAULTS is injected into a cluster of three nodes, and into one of twelve nodes, most of
which do not vote."""

import contextlib
import json
import os
import time

import pytest

import browser as chromium
import scenes
from cluster import CALM, DONE, FAILED, VIPCTL, Cluster, wait_until
from other_hosts import MAC, Rogue
from web_page import get_page_text

VIPS = [f"web{number}" for number in range(6)]

pytestmark = pytest.mark.weight(2)


def run_vipctl_unwrapped(node, command="status"):
    """Returns the output of a vipctl command as a single line."""
    return " ".join(node.vipctl_raw(command).stdout.split())


def doctor_passes_on_all_nodes(nodes):
    return {node.vipctl_raw("doctor").returncode for node in nodes} == {DONE}


@contextlib.contextmanager
def start_optional_browser():
    """Yields a running browser, or None if no browser is installed."""
    if chromium.describe_missing_browser():
        yield None
    else:
        with chromium.start_browser() as chrome:
            yield chrome


def assert_page_shows(cluster, node, words):
    """Asserts that the node's web page shows all the words, and that nothing is wider than the window."""
    if cluster.chrome is None:
        pytest.skip(f"the commands say it; the page was not looked at: {chromium.describe_missing_browser()}")
    with scenes.Web(VIPCTL, node.control) as web:
        for width in (1280, 390):
            chromium.set_viewport(cluster.chrome, width, 800)
            cluster.chrome.get(web.url)
            wait_until(lambda: all(word in get_page_text(cluster.chrome) for word in words),
                       f"the page of {node.name} has {words}, {width} wide")  # fmt: skip
            assert cluster.chrome.execute_script("return document.documentElement.scrollWidth") <= width


def join_node(cluster, node):
    node.extra["join"] = json.dumps([founder.endpoint for founder in cluster.founders])
    node.write_config()
    cluster.founders[0].vipctl("node", "add", node.name, node.endpoint)
    node.start()


@pytest.fixture(scope="module", params=[3, 12])
def cluster(request):
    with Cluster(request.param, founders=3, profile=CALM, separate=True) as made, start_optional_browser() as made.chrome:
        made.scripts = made.folder / "checks.d"
        made.scripts.mkdir(mode=0o755)
        broken = f"{made.folder}/$VIPD_NODE/broken"
        (made.scripts / "shop").write_text(f"#!/bin/sh\n[ ! -e {broken} ] || {{ echo connection refused; exit 1; }}\n")
        (made.scripts / "shop").chmod(0o755)
        made.inbox = made.folder / "inbox"
        (made.scripts / "page").write_text(f'#!/bin/sh\necho "$VIPD_SEVERITY $VIPD_STATUS $VIPD_TITLE" >> {made.inbox}\n')
        (made.scripts / "page").chmod(0o755)
        for node in made:
            node.extra |= {"checks-dir": made.scripts, "hooks-dir": made.scripts}
        made.small_disk(made.nodes[-1], 64 << 10)
        made.start(*(node.name for node in made.founders)).wait_formed()
        for node in made.nodes[3:]:
            join_node(made, node)
        made.wait_formed()
        made.any().vipctl("check", "add", "shop", "--exec", "shop", "--every", "1s")
        for number, name in enumerate(VIPS):
            made.any().vipctl("vip", "add", made.vip4(number), "--name", name, *(["--require", "shop"] if number == 0 else []))
        made.wait_held(*VIPS)
        made.rogue = Rogue(made)
        yield made


def test_a_healthy_cluster_is_healthy_on_every_node(cluster):
    wait_until(lambda: doctor_passes_on_all_nodes(cluster), "no doctor finds anything")


# Each of the following functions injects a fault, and returns a function that repairs it.


def kill_node(cluster, node):
    node.kill()
    return node.start


def isolate_node(cluster, node):
    cluster.isolate(node.name)
    return cluster.heal


def drain_node(cluster, node):
    node.vipctl("drain", node.name)
    return lambda: node.vipctl("undrain", node.name)


def take_vip_link_down(cluster, node):
    node.link("down")
    return lambda: node.link("up")


def take_cluster_link_down(cluster, node):
    node.link("down", "eth1")
    return lambda: node.link("up", "eth1")


def block_switch_port(cluster, node):
    """Makes the node's switch port drop everything while the link stays up."""
    node.carry(False)
    return lambda: node.carry(True)


def make_health_check_fail(cluster, *nodes):
    for node in nodes:
        (node.folder / "broken").touch()
    return lambda: [(node.folder / "broken").unlink() for node in nodes]


def make_health_check_fail_on_all_nodes(cluster, node):
    return make_health_check_fail(cluster, *cluster)


def start_address_conflict(cluster, node):
    """Makes another host announce the address of the VIP web1 continuously."""
    claimed = cluster.rogue.announces(cluster.vip4(1).split("/")[0])
    claimed.__enter__()
    return lambda: claimed.__exit__(None, None, None)


def fill_disk(cluster, node):
    """Fills the disk of the node's data directory, leaving 4 MiB."""
    disk = os.statvfs(node.data)
    filler = node.data / "filler"
    with open(filler, "wb") as file:
        os.posix_fallocate(file.fileno(), 0, disk.f_bavail * disk.f_frsize - (4 << 20))
    return filler.unlink


# Each row has the fault to inject into the last node, the messages expected on every other node, and the
# messages expected on the faulty node if it is still running.
FAULTS = {
    "dead node": (kill_node, ["node {node} is down since", "no heartbeats", "journalctl -u vipd # on {node}"], None),
    "link of the cluster cut": (isolate_node, ["node {node} is down since", "no heartbeats"],
                                ["{node} has no quorum since", "voters, and needs", "the VIPs may be up there"]),
    "interface for VIPs down": (
        take_vip_link_down, ["node {node}: interface eth0 is down", "node {node} cannot hold VIPs"], ["interface eth0 is down"]),
    "interface of the cluster down": (take_cluster_link_down, ["node {node} is down since"],
                                      ["interface eth1 of {node} is down", "ip link set eth1 up", "{node} has no quorum since"]),
    "network for VIPs dead, link up": (
        block_switch_port, ["node {node} is unreachable on eth0 since", "it gets no VIPs on that interface"], []),
    "drain that nobody ended": (drain_node, ["node {node} is drained since", "by uid 0 on {node}", "vipctl undrain {node}"], []),
    "check fails on one node": (make_health_check_fail,
                                ["check shop fails on {node} since", "connection refused", "web0", "vipctl check show shop"],
                                []),
    "check fails on all nodes": (make_health_check_fail_on_all_nodes,
                                 ["check shop fails on every node since", "connection refused", "web0"], []),
    "full disk": (fill_disk, ["node {node}: the disk is almost full", "MB are left for", "df -h"], ["the disk is almost full", "df -h"]),
    "another host has the address": (
        start_address_conflict, ["VIP web1 has an address conflict", f"host {MAC}", "vipd defends it", "vipctl explain vip web1"], []),
}  # fmt: skip


@pytest.mark.parametrize("row", FAULTS.values(), ids=FAULTS.keys())
def test_status_doctor_and_page_state_the_cause_of_each_fault(cluster, row, say):
    fault, wanted, own = row
    node, others = cluster.nodes[-1], [cluster.nodes[0], cluster.nodes[-2]]
    end = fault(cluster, node)
    try:
        for at, words in [*((other, wanted) for other in others), *([] if own is None else [(node, own or wanted)])]:
            words = [word.format(node=node.name) for word in words]
            for command in ("status", "doctor"):
                wait_until(lambda: all(word in run_vipctl_unwrapped(at, command) for word in words),
                           f"{command} on {at.name} says {words}")
            assert at.vipctl_raw("doctor").returncode == FAILED
        problems = [row for row in others[0].vipctl("status")["problems"] if row["cause"] != "vip-not-serving"]
        say(problems[0]["text"])
        assert problems[0]["text"].startswith(wanted[0].format(node=node.name)), "the cause comes first"
        assert_page_shows(cluster, others[0], [word.format(node=node.name) for word in wanted])
        if own:
            assert_page_shows(cluster, node, [word.format(node=node.name) for word in own])
    finally:
        end()
    cluster.wait_formed()
    wait_until(lambda: doctor_passes_on_all_nodes(cluster), "it is over")


def test_lost_majority_is_recorded_as_an_outage(cluster, say):
    """During the outage the remaining node reports that it has no majority. Afterwards every node reports
    when the outage began, how long it lasted and how many VIPs it affected."""
    left, lost = cluster.nodes[0], cluster.nodes[1:]
    left.vipctl("notify", "add", "pager", "--exec", "page")
    before = {row["name"]: row["state_since_ms"] for row in left.rows("vip", "list")}
    first_killed = time.time() * 1000
    for node in lost:
        node.kill()
    killed = time.time() * 1000
    words = [f"{left.name} has no quorum since", "it reaches 1 of 3 voters, and needs 2", "all VIPs are down", "vipd --recover"]
    wait_until(lambda: all(word in run_vipctl_unwrapped(left) for word in words), "it says so")
    assert {row["state"] for row in left.rows("vip", "list")} == {"unknown"}
    assert left.vipctl("status")["vips"]["unheld"] == 0
    assert_page_shows(cluster, left, words)
    time.sleep(max(0, killed / 1000 + 3 - time.time()))  # The outage lasts at least three seconds.
    for node in lost:
        node.start()
    cluster.wait_formed()
    cluster.wait_held(*VIPS)

    def find_outage_events():
        """A VIP whose owner starts more than a second after the others gets an event of its own."""
        events = [row for row in left.rows("history", "--limit", "1000") if row["kind"] == "outage" and row["cause"] != "not-serving"]
        return events if sum(event["vips"] for event in events) == len(VIPS) else None

    events = wait_until(find_outage_events, "the history has the outage of every VIP")
    for event in events:
        say(event["text"])
        assert first_killed - 3000 < event["from"] < killed + 5000 and event["until"] - event["from"] > 2000
    assert all(row["state_since_ms"] > before[row["name"]] for row in left.rows("vip", "list"))
    for node in (left, lost[-1]):
        assert "no quorum from" in node.vipctl_raw("events", "--limit", "0").stdout
    n_outages = sum(row["kind"] == "outage" for row in left.rows("history", "--limit", "1000"))
    assert_page_shows(cluster, left, ["no quorum from", f"Outages, last day {n_outages}"])
    assert any(row["kind"] == "outage" for row in left.rows("history", "--vip", "web3"))

    def read_messages_of_leader():
        """If the outage was long enough, the remaining node has also reported its own quorum."""
        return [line for line in cluster.inbox.read_text().splitlines() if f"node {left.name} has " not in line]

    wait_until(lambda: cluster.inbox.exists() and len(read_messages_of_leader()) >= 2, "two messages")
    first, second = read_messages_of_leader()[:2]
    assert first.startswith("critical firing") and "not held by any node" in first, first
    assert second.startswith("critical resolved"), second
    wait_until(lambda: doctor_passes_on_all_nodes(cluster), "it is over")
