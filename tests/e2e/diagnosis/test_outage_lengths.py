"""Compares the outages that the history and the pager report with those of a real client."""

import contextlib
import json
import re
import shutil
import socket
import time

import kernel
import pytest
from cluster import BIN, CALM, DONE, Cluster, wait_until
from other_hosts import MAC, Rogue
from outage_client import PORT, TOLERANCE_S, VIP, can_connect, list_recorded_lengths, measure_gaps
from pairs import Pair
from receivers import WEB, run_inbox
from stories import DaemonStage
from systemd_hosts import systemd_hosts
from waits import after, eventually, stays

pytestmark = [pytest.mark.release, pytest.mark.weight(2), pytest.mark.xdist_group("outage-lengths"), pytest.mark.limit(400)]

FAULT_S = 15
BLACKOUT_S = 6  # A shorter outage is an ordinary failover.
# Like a database that recovers its log, this server takes longer to start than the grace of a move.
SLOW_UNIT = f"""[Service]
ExecStartPre=/bin/sleep 12
ExecStart=/usr/bin/python3 -c 'import socket; s = socket.create_server(("", {PORT})); [s.accept()[0].close() for _ in iter(int, 1)]'
"""


@pytest.fixture(scope="module")
def site():
    with systemd_hosts(["a", "b", "c"], CALM) as (cluster, hosts), run_inbox(cluster) as received:
        for host in hosts.values():
            host.write("/etc/systemd/system/db.service", SLOW_UNIT)
            host.write("/etc/vipd/units.d/db.service", "")
            shutil.copy(BIN / "vipd-notify", host.path("/opt/vipd/bin"))
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
        wait_until(lambda: hosts["a"].run("vipctl", "status", check=False).returncode == 0, "the cluster has formed", every=0.5)
        hosts["a"].vipctl("vip", "add", f"{VIP}/16", "--name", "db", "--unit", "db", "--wait")
        hosts["a"].vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")
        yield cluster, hosts, received


def restart_unit(owner, _):
    owner.systemctl("restart", "db")


def kill_unit(owner, _):
    owner.systemctl("kill", "--signal=KILL", "db")


def reboot_switch(owner, others):
    for host in (owner, *others):
        host.node.link("down")
    time.sleep(FAULT_S)
    for host in (owner, *others):
        host.node.link("up")


def cut_power_of_two_hosts(owner, others):
    for host in (owner, others[0]):
        host.power_off()
    time.sleep(FAULT_S)
    for host in (owner, others[0]):
        host.power_on()
    for host in (owner, others[0]):
        host.wait_booted()


@pytest.mark.parametrize("fault", [restart_unit, kill_unit, reboot_switch, cut_power_of_two_hosts])
def test_each_reported_length_is_that_of_the_client(site, fault, say):
    cluster, hosts, received = site
    owner = hosts[hosts["a"].vipctl("vip", "show", "db")["owner"]]
    n_events, n_messages = len(list_recorded_lengths(hosts["a"].vipctl("history", "--limit", "0"))), len(received("http"))

    def list_new_lengths():
        return list_recorded_lengths(hosts["a"].vipctl("history", "--limit", "0"))[n_events:]

    def list_pages(status):
        messages = [json.loads(row["body"]) for row in received("http")[n_messages:]]
        return [message for message in messages if (message["severity"], message["status"]) == ("critical", status)]

    with measure_gaps(cluster) as gaps:
        fault(owner, [host for host in hosts.values() if host is not owner])
        eventually(lambda: gaps)
    resolutions = eventually(lambda: list_pages("resolved"), every=0.5)
    resolved = {int(seconds) for seconds in re.findall(r"VIP db[^\"]*? after (\d+) s", json.dumps(resolutions))}
    recorded = eventually(list_new_lengths, every=0.5)
    say(f"the client: {gaps[0]:.1f} s; the history: {recorded}; the resolution: {resolved}; pages: {len(list_pages('firing'))}")
    assert resolved or fault in (reboot_switch, cut_power_of_two_hosts), "only the page for a lost quorum has no length"
    assert len(gaps) == len(recorded) == 1
    assert all(abs(seconds - gaps[0]) < TOLERANCE_S for seconds in [*recorded, *resolved])


def cut_off_as_next_leader(cluster, a, b):
    """b leads, and appends an entry that a does not get. So only b can win the next election."""
    wait_until(lambda: (b.data / "alive").exists(), "b has noted its quorum", every=0.1)
    wait_until(lambda: b.vipctl_raw("leader", "transfer", "b", "--wait").returncode == DONE, "b is the leader")
    cluster.block(["a"], ["b"])
    assert b.vipctl_raw("check", "add", "marker", "--file", "/", "--timeout", "1s").returncode != DONE


ABSENCES = {"power": (Pair.power_off, Pair.power_on), "cable": (lambda node: node.link("down"), lambda node: node.link("up"))}


@pytest.mark.parametrize("absence", ABSENCES)
def test_a_leader_that_was_absent_records_no_outage_of_the_other_node_of_a_pair(absence):
    leave, come_back = ABSENCES[absence]
    with Pair(profile=CALM) as cluster:
        a, b = cluster.form()
        cluster.add_vip(f"{VIP}/16", "--name", "db", "--nodes", "a")
        cut_off_as_next_leader(cluster, a, b)
        leave(b)
        stays(lambda: a.has(VIP), until=after(BLACKOUT_S))
        cluster.heal()
        come_back(b)
        wait_until(lambda: b.vipctl_raw("check", "show", "marker").returncode == DONE, "the quorum is back")
        assert cluster.leader(a) is b
        stays(lambda: list_recorded_lengths(a.rows("history")), [], until=after(3))


def test_the_outage_of_an_unreachable_vip_begins_before_the_probes_find_it(say):
    with Cluster(3, CALM, separate=True) as cluster, contextlib.ExitStack() as stack:
        a, *_ = cluster.start().wait_formed()
        for node in cluster:
            stack.enter_context(kernel.inside(node.netns, lambda: socket.create_server(("", PORT), backlog=4096)))
        cluster.add_vip(f"{VIP}/16", "--name", "db", "--prefer", "a")
        eventually(lambda: cluster.vip("db")["reached"])
        with measure_gaps(cluster) as gaps:
            a.exec("ip", "route", "add", "blackhole", "10.77.0.0/24")
            eventually(lambda: gaps)
        recorded = eventually(lambda: list_recorded_lengths(a.rows("history")))
        say(f"the client: {gaps}; the history: {recorded}")
        assert len(recorded) == 1 and abs(recorded[0] - gaps[0]) < TOLERANCE_S


@pytest.mark.parametrize("change", ["transfer", "power"])
def test_a_new_leader_continues_the_record_of_a_vip_without_a_holder(change, say):
    with Cluster(3, CALM) as cluster, contextlib.ExitStack() as stack:
        a, b, c = cluster.start().wait_formed()
        stack.enter_context(kernel.inside(c.netns, lambda: socket.create_server(("", PORT), backlog=4096)))
        cluster.add_vip(f"{VIP}/16", "--name", "db", "--nodes", "c")
        with measure_gaps(cluster) as gaps:
            Pair.power_off(c)
            stays(lambda: can_connect(cluster), False, until=after(BLACKOUT_S))
            if change == "transfer":
                a.vipctl("leader", "transfer", "b" if cluster.leader(a) is a else "a", "--wait")
            else:
                for node in (a, b):
                    Pair.power_off(node)
                for node in (a, b):
                    Pair.power_on(node)
            Pair.power_on(c)
            eventually(lambda: gaps)
        recorded = eventually(lambda: list_recorded_lengths(cluster.wait_formed().any().rows("history")))
        say(f"the client: {gaps}; the history: {recorded}")
        assert len(recorded) == 1 and abs(recorded[0] - gaps[0]) < TOLERANCE_S


def test_a_leader_whose_lease_ends_before_its_heartbeat_timeout_records_the_outage():
    """Automatic timing has such leases. The fault shows only if node a also wins the next election."""
    with Cluster(3, "auto") as cluster, contextlib.ExitStack() as stack:
        a, *_ = cluster.start().wait_formed()
        stack.enter_context(kernel.inside(a.netns, lambda: socket.create_server(("", PORT), backlog=4096)))
        cluster.add_vip(f"{VIP}/16", "--name", "db", "--nodes", "a")
        a.vipctl("leader", "transfer", "a", "--wait")
        with measure_gaps(cluster) as gaps:
            DaemonStage(cluster).play(f"shut_down c; wait 3; partition a; wait {BLACKOUT_S}")
            cluster.heal()
            eventually(lambda: gaps)
        recorded = eventually(lambda: list_recorded_lengths(a.rows("history")))
        assert abs(recorded[-1] - gaps[-1]) < TOLERANCE_S


# Each story has the arbiter, the fault, and whether the history must have the client's outage. Node a holds the VIP, and b leads.
PAIR_STORIES = {
    "the idle node stalls": ("none", "stall b 5", False),
    "the idle node stalls, with an arbiter": ("gateway", "stall b 5", False),
    "an ordinary failover": ("gateway", "cut_power a", False),
    "a takeover by hand": ("none", "cut_power a; wait 8; take_over_from a", True),
}


@pytest.mark.parametrize(("arbiter", "story", "is_outage"), PAIR_STORIES.values(), ids=PAIR_STORIES)
def test_a_pair_records_the_outages_of_its_clients(arbiter, story, is_outage):
    with Pair(arbiter) as pair, contextlib.ExitStack() as stack:
        _, b = pair.form()
        for node in pair:
            stack.enter_context(kernel.inside(node.netns, lambda: socket.create_server(("", PORT), backlog=4096)))
        pair.add_vip(f"{VIP}/16", "--name", "db", "--prefer", "a")
        b.vipctl("leader", "transfer", "b", "--wait")
        stays(lambda: can_connect(pair), until=after(2))  # The heartbeats state the age of a lease in seconds.
        with measure_gaps(pair) as gaps:
            DaemonStage(pair).play(story)
            eventually(lambda: gaps if is_outage else can_connect(pair))
        if not is_outage:
            stays(lambda: [row for row in b.rows("history", "--kind", "outage") if row["severity"] != "info"], [], until=after(5))
            return
        (recorded,) = eventually(lambda: list_recorded_lengths(b.rows("history")))
        assert abs(recorded - gaps[0]) < TOLERANCE_S


def test_a_host_that_keeps_announcing_a_vip_causes_one_page():
    with Cluster(3, CALM) as cluster, run_inbox(cluster) as received:
        rogue = Rogue(cluster)
        a, *_ = cluster.start().wait_formed()
        cluster.add_vip(f"{VIP}/16", "--name", "db")
        a.vipctl("notify", "add", "ops", "--webhook", f"{WEB}/ops")

        def list_critical_messages():
            messages = [json.loads(row["body"]) for row in received("http")]
            return [(message["status"], message["title"].partition("] ")[2]) for message in messages if message["severity"] == "critical"]

        with rogue.announces(VIP, 1000):
            eventually(list_critical_messages, [("firing", "VIP db is held, but is not serving its clients")], every=0.5)
            assert MAC in received("http", "VipdVipNotServing")[0]["body"]
        eventually(lambda: [status for status, _ in list_critical_messages()], ["firing", "resolved"], every=0.5)


def test_a_stateless_vip_that_was_served_without_a_quorum_has_only_the_outage_of_its_client(say):
    """All hosts lose power. One returns, and serves alone for a while before the quorum is back."""
    with Cluster(3, CALM) as cluster, contextlib.ExitStack() as stack:
        a, b, c = cluster.start().wait_formed()
        stack.enter_context(kernel.inside(a.netns, lambda: socket.create_server(("", PORT), backlog=4096)))
        cluster.add_vip(f"{VIP}/16", "--name", "web", "--stateless", "yes", "--nodes", "a")
        wait_until(lambda: all((node.data / "alive").exists() for node in cluster), "the nodes have noted their quorum")
        with measure_gaps(cluster) as gaps:
            for node in cluster:
                Pair.power_off(node)
            stays(lambda: can_connect(cluster), False, until=after(BLACKOUT_S))
            Pair.power_on(a)
            eventually(lambda: gaps)
            stays(lambda: len(gaps), 1, until=after(FAULT_S))
            Pair.power_on(b)
            Pair.power_on(c)
            cluster.wait_formed()
            recorded = eventually(lambda: list_recorded_lengths(a.rows("history")))
        say(f"the client: {gaps}; the history: {recorded}; the leader: {cluster.leader().name}")
        assert len(recorded) == 1 and abs(recorded[0] - gaps[0]) < TOLERANCE_S


def test_a_dead_application_behind_a_weighted_check_is_an_outage_without_a_quorum():
    with Cluster(3, CALM) as cluster:
        a, b, c = cluster.start().wait_formed()
        works = cluster.folder / "works"
        works.touch()
        a.vipctl("check", "add", "app", "--file", works, "--every", "1s", "--weight", "2")
        cluster.add_vip(f"{VIP}/16", "--name", "web", "--stateless", "yes", "--require", "app", "--prefer", "a=101,b=100")
        for node in (a, b, c):
            Pair.power_off(node)
        Pair.power_on(a)

        def read_verdict():
            row = json.loads(a.vipctl_raw("vip", "show", "web", "-o", "json").stdout or "{}")
            return row.get("served"), row.get("outage")

        eventually(read_verdict, (True, False), every=0.2)
        works.unlink()
        eventually(read_verdict, (False, True), every=0.2)
        works.touch()
        eventually(read_verdict, (True, False), every=0.2)
