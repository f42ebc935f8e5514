"""An operator's day: whatever happens, one command, on any node that is up, names the cause, and says what to type. So does the web
page, on a desktop and on a phone.

Each row of FAULTS is made in a cluster of three nodes, and in one of twelve, most of which do not vote."""

import contextlib
import json
import os
import time

import pytest

from cluster import CALM, DONE, FAILED, VIPCTL, Cluster, wait_until
from test_foreign import MAC, Rogue
from test_web import chromium, scenes, shown

SOON = 30
VIPS = [f"web{number}" for number in range(6)]


def told(node, command="status"):
    """What a person reads there, as one line."""
    return " ".join(node.vipctl_raw(command).stdout.split())


def are_well(nodes):
    return {node.vipctl_raw("doctor").returncode for node in nodes} == {DONE}


@contextlib.contextmanager
def browser():
    """None where there is none."""
    if chromium.missing():
        yield None
    else:
        with chromium.browser() as chrome:
            yield chrome


def see(cluster, node, words):
    """The page of the node shows them, and nothing is wider than the window."""
    if cluster.chrome is None:
        pytest.skip(f"the commands say it; the page was not looked at: {chromium.missing()}")
    with scenes.Web(VIPCTL, node.control) as web:
        for width in (1280, 390):
            chromium.look(cluster.chrome, width, 800)
            cluster.chrome.get(web.url)
            wait_until(lambda: all(word.removesuffix(", there") in shown(cluster.chrome) for word in words), SOON,
                       f"the page of {node.name} has {words}, {width} wide")  # fmt: skip
            assert cluster.chrome.execute_script("return document.documentElement.scrollWidth") <= width


def join(cluster, node):
    node.extra["join"] = json.dumps([founder.endpoint for founder in cluster.founders])
    node.write_config()
    cluster.founders[0].vipctl("node", "add", node.name, node.endpoint)
    node.start()


@pytest.fixture(scope="module", params=[3, 12])
def cluster(request):
    with Cluster(request.param, founders=3, profile=CALM, separate=True) as made, browser() as made.chrome:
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
            join(made, node)
        made.wait_formed()
        made.any().vipctl("check", "add", "shop", "--exec", "shop", "--every", "1s")
        for number, name in enumerate(VIPS):
            made.any().vipctl("vip", "add", made.vip4(number), "--name", name, *(["--require", "shop"] if number == 0 else []))
        made.wait_held(*VIPS, timeout=60)
        made.rogue = Rogue(made)
        yield made


def test_a_healthy_cluster_is_healthy_on_every_node(cluster):
    wait_until(lambda: are_well(cluster), SOON, "no doctor finds anything")


# ------------------------------------------------------------------------------------------------------------------ faults


def kill(cluster, node):
    node.kill()
    return node.start


def cut(cluster, node):
    cluster.isolate(node.name)
    return cluster.heal


def drain(cluster, node):
    node.vipctl("drain", node.name)
    return lambda: node.vipctl("undrain", node.name)


def link_down(cluster, node):
    node.link("down")
    return lambda: node.link("up")


def cluster_link_down(cluster, node):
    node.link("down", "eth1")
    return lambda: node.link("up", "eth1")


def network_dead(cluster, node):
    """The switch's port drops everything, and the link stays up."""
    node.carry(False)
    return lambda: node.carry(True)


def fail(cluster, *nodes):
    for node in nodes:
        (node.folder / "broken").touch()
    return lambda: [(node.folder / "broken").unlink() for node in nodes]


def fail_everywhere(cluster, node):
    return fail(cluster, *cluster)


def claim(cluster, node):
    """Another host announces web1 all the time."""
    claimed = cluster.rogue.announces(cluster.vip4(1).split("/")[0])
    claimed.__enter__()
    return lambda: claimed.__exit__(None, None, None)


def fill(cluster, node):
    """Another program takes the room on the disk of its data, all but 4 MiB."""
    disk = os.statvfs(node.data)
    filler = node.data / "filler"
    with open(filler, "wb") as file:
        os.posix_fallocate(file.fileno(), 0, disk.f_bavail * disk.f_frsize - (4 << 20))
    return filler.unlink


# What is done to the last node; what every other node says; what it says itself, where it runs
FAULTS = {
    "dead node": (kill, ["node {node} is down since", "not heard", "journalctl -u vipd, there"], None),
    "link of the cluster cut": (cut, ["node {node} is down since", "not heard"],
                                ["{node} is cut off since", "it hears no other node; others may hold the VIPs: look there"]),
    "interface for VIPs down": (
        link_down, ["node {node}: interface eth0 is down", "node {node} can hold no VIP"], ["interface eth0 is down"]),
    "interface of the cluster down": (cluster_link_down, ["node {node} is down since"],
                                      ["interface eth1 of {node} is down", "ip link set eth1 up", "{node} is cut off since"]),
    "network for VIPs dead, link up": (network_dead, ["{node} is not reached on eth0 since", "it gets no VIPs there"], []),
    "drain that nobody ended": (drain, ["node {node} is drained since", "by uid 0 on {node}", "vipctl undrain {node}"], []),
    "check fails on one node": (fail, ["check shop fails on {node} since", "connection refused", "web0", "vipctl check show shop"], []),
    "check fails on all nodes": (fail_everywhere, ["check shop fails on every node since", "connection refused", "web0"], []),
    "full disk": (fill, ["node {node}: the disk is almost full", "MB are left for", "df -h"], ["the disk is almost full", "df -h"]),
    "another host has the address": (claim, ["VIP web1: another host, " + MAC, "it is defended", "vipctl explain vip web1"], []),
}  # fmt: skip


@pytest.mark.parametrize("row", FAULTS.values(), ids=FAULTS.keys())
def test_one_command_names_the_cause(cluster, row, say):
    fault, wanted, own = row
    node, others = cluster.nodes[-1], [cluster.nodes[0], cluster.nodes[-2]]
    end = fault(cluster, node)
    try:
        for at, words in [*((other, wanted) for other in others), *([] if own is None else [(node, own or wanted)])]:
            words = [word.format(node=node.name) for word in words]
            for command in ("status", "doctor"):
                wait_until(lambda: all(word in told(at, command) for word in words), SOON, f"{command} on {at.name} says {words}")
            assert at.vipctl_raw("doctor").returncode == FAILED
        problems = others[0].vipctl("status")["problems"]
        say(problems[0]["text"])
        assert problems[0]["text"].startswith(wanted[0].format(node=node.name)), "the cause comes first"
        see(cluster, others[0], [word.format(node=node.name) for word in wanted])
        if own:
            see(cluster, node, [word.format(node=node.name) for word in own])
    finally:
        end()
    cluster.wait_formed()
    wait_until(lambda: are_well(cluster), SOON, "it is over")


def test_a_lost_majority_leaves_a_trace(cluster, say):
    """While it lasts the node that is left says where it stands; afterwards everybody knows since when, how long, and for how many VIPs."""
    left, lost = cluster.nodes[0], cluster.nodes[1:]
    left.vipctl("notify", "add", "pager", "--exec", "page")
    before = {row["name"]: row["state_since_ms"] for row in left.rows("vip", "list")}
    first_killed = time.time() * 1000
    for node in lost:
        node.kill()
    killed = time.time() * 1000
    words = [f"{left.name} is cut off since", "it hears no other node; others may hold the VIPs: look there"]
    wait_until(lambda: all(word in told(left) for word in words), SOON, "it says so")
    assert {row["state"] for row in left.rows("vip", "list")} == {"unknown"}
    assert left.vipctl("status")["vips"]["unheld"] == 0
    see(cluster, left, words)
    time.sleep(max(0, killed / 1000 + 3 - time.time()))  # that is how long it lasts
    for node in lost:
        node.start()
    cluster.wait_formed()
    cluster.wait_held(*VIPS, timeout=60)

    def outage():
        return next((row for row in cluster.any().rows("history") if row["kind"] == "outage"), None)

    event = wait_until(outage, SOON, "history has it")
    say(event["text"])
    assert event["vips"] == len(VIPS) and first_killed - 3000 < event["from"] < killed + 5000 and event["until"] - event["from"] > 2000
    assert all(row["state_since_ms"] > before[row["name"]] for row in left.rows("vip", "list"))
    for node in (left, lost[-1]):
        assert "no majority from" in node.vipctl_raw("events").stdout
    see(cluster, left, ["no majority from", "Outages, last day 1"])
    assert any(row["kind"] == "outage" for row in left.rows("history", "--vip", "web3"))
    wait_until(lambda: cluster.inbox.exists() and len(cluster.inbox.read_text().splitlines()) >= 2, SOON, "two messages")
    first, second = cluster.inbox.read_text().splitlines()[:2]
    assert first.startswith("critical firing") and "held by nobody" in first, first
    assert second.startswith("critical resolved"), second
    wait_until(lambda: are_well(cluster), SOON, "it is over")
