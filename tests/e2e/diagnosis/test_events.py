"""vipctl events: what it tells of a cluster that loses daemons and leaders meanwhile; vipctl vip announce."""

import contextlib
import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios

import pytest
from cluster import CALM, NOT_FOUND, PATIENCE_S, UNSAFE, VIPCTL, Cluster, wait_until
from event_follower import Follower

ADDRESS, ADDRESS6 = "10.77.1.1", "fd77::1:1"


@pytest.fixture
def cluster():
    with Cluster(3, profile=CALM) as running:
        yield running.start().wait_formed()


def test_following_over_a_restart_and_a_new_leader(cluster):
    leader = cluster.leader()
    followed = next(node for node in cluster if node is not leader)
    third = next(node for node in cluster if node not in (leader, followed))
    third.vipctl("vip", "add", f"{ADDRESS}/16", "--name", "web", "--wait")
    with Follower(followed, "-o", "jsonl") as follower:
        follower.wait_for("vip-add", "web")
        followed.kill()
        follower.wait_said("lost the connection to the daemon")
        third.vipctl("vip", "add", f"{ADDRESS6}/64", "--name", "six", "--wait")
        followed.start()
        follower.wait_for("vip-add", "six")
        follower.wait_said("reconnected to the daemon")
        cluster.wait_formed()
        leader.kill()
        follower.wait_for("fence", leader.name)
        leader.start()
        cluster.wait_formed()
        third.vipctl("vip", "del", "six", "--wait")
        follower.wait_for("vip-delete", "six")
        rows = follower.rows()
        told = [row["number"] for row in rows]
        assert told == list(range(told[0], told[0] + len(told)))  # nothing twice, nothing left out
        history = {row["number"]: row for row in third.rows("history", "--limit", "0")}
        assert all(history[row["number"]]["kind"] == row["kind"] for row in rows)
        follower.process.send_signal(signal.SIGINT)
        follower.process.wait(PATIENCE_S)


class Screen:
    """vipctl on a terminal of 80 by 24."""

    def __init__(self, *args):
        self.text = b""
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            fcntl.ioctl(1, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
            os.execv(VIPCTL, [str(VIPCTL), *map(str, args)])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with contextlib.suppress(ProcessLookupError, ChildProcessError):
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)
        os.close(self.terminal)

    def read(self):
        with contextlib.suppress(OSError):  # it has ended
            while select.select([self.terminal], [], [], 0)[0]:
                self.text += os.read(self.terminal, 65536)
        return self.text.decode()

    def pictures(self):
        return self.read().split("\x1b[H")[1:]

    def wait_for(self, text):
        return wait_until(lambda: text in re.sub(r"\x1b\[[0-9]+m", "", self.pictures()[-1] if self.pictures() else ""), text)


@pytest.mark.release
def test_watching_a_status(cluster):
    a = cluster["a"]
    a.vipctl("vip", "add", f"{ADDRESS}/16", "--name", "web", "--wait")
    with Screen("-s", a.control, "status", "--watch") as screen:
        screen.wait_for("Redundancy: OK (any one node can fail)")
        assert screen.read().startswith("\x1b[?1049h")
        assert "\x1b[32mup" in screen.read()
        a.kill()
        screen.wait_for("vipd is not responding")
        screen.wait_for("VIPs: 1 of 1 held")  # and what it was stays
        a.start()
        screen.wait_for("press Ctrl-C to exit")
        for picture in screen.pictures()[:-1]:  # the last one may be on its way
            lines = re.sub(r"\x1b\[[0-9?]*[a-zA-Z]", "", picture).split("\r\n")
            assert len(lines) <= 24 and all(len(line) <= 80 for line in lines)
            assert "\x1b[2J" not in picture  # nothing is wiped before it is drawn
        os.write(screen.terminal, b"\x03")
        assert os.WTERMSIG(os.waitpid(screen.pid, 0)[1]) == signal.SIGINT
        assert screen.read().endswith("\x1b[?1049l")
    with subprocess.Popen([VIPCTL, "-s", cluster["b"].control, "status", "-w"], stdout=subprocess.PIPE, text=True) as watching:
        shown = ""
        while shown.count("Cluster ") < 2:
            line = watching.stdout.readline()
            assert line, shown
            shown += line
        watching.terminate()
    assert "\x1b" not in shown


def said(node, *args):
    done = node.vipctl_raw("events", *args)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_filters_and_sentences(cluster):
    a = cluster["a"]
    a.vipctl("vip", "add", f"{ADDRESS}/16", "--name", "web", "--nodes", "a,b", "--wait")  # the drain of c is no matter of it
    with Follower(a, "--vip", f"{ADDRESS}/16", "--limit", "1") as follower:
        wait_until(lambda: any("VIP web was assigned to" in line for line in follower.lines()), "the newest one")
        a.vipctl("drain", "c", "--wait")
        a.vipctl("vip", "disable", "web", "--wait")
        wait_until(lambda: any("VIP web was released by" in line for line in follower.lines()), "the sentence")
        assert not any("drained" in line for line in follower.lines())
        assert any("VIP web: disabled, by uid 0 on a" in line for line in follower.lines())
        assert sum("VIP web" in line for line in follower.lines()) == 3
    text = said(a, "--node", "c")
    assert "node c is drained, by uid 0 on a" in text and "web" not in text
    assert all(len(line) <= 80 for line in said(a).splitlines())
    assert len([line for line in said(a, "--limit", "3").splitlines() if line[:1].isdigit() and ":" in line[:9]]) == 3
    assert "no matching events" in said(a, "--since", "0s")
    assert "was created" in said(a, "--limit", "0") and "VIP web was released by" in said(a, "--limit", "0")


def test_one_line_for_a_cause(cluster):
    a = cluster["a"]
    two, four = ([f"10.77.{block}.{n + 1}" for n in range(count)] for block, count in ((2, 2), (3, 4)))
    a.vipctl("vip", "add", *(f"{one}/16" for one in four), "--nodes", "c", "--wait")
    for one, other in zip(four, "aabb"):
        a.vipctl("vip", "set", one, "--nodes", f"c,{other}")
    a.vipctl("drain", "c", "--wait")
    a.vipctl("vip", "add", *(f"{one}/16" for one in two), "--nodes", "b", "--wait")
    a.vipctl("vip", "disable", *two, "--wait")
    text = " ".join(said(a, "--limit", "0").split())
    assert "4 VIPs moved to 2 nodes" in text and "2 VIPs moved to b" in text and "2 VIPs have no owner: disabled" in text, text
    assert " 0 VIPs" not in text, text


def test_history_tells_a_pin_from_its_end(cluster):
    a = cluster["a"]
    a.vipctl("vip", "add", f"{ADDRESS}/16", "--name", "web", "--nodes", "b", "--wait")
    a.vipctl("vip", "move", "web", "--to", "b")
    a.vipctl("vip", "set", "web", "--unpin")
    pin, end = a.vipctl_raw("history", "--vip", "web").stdout.splitlines()[-2:]
    assert " pinned to b " in pin and " unpinned " in end


def test_tables_use_plain_words_and_json_uses_codes(cluster):
    a = cluster["a"]
    a.vipctl("vip", "add", f"{ADDRESS}/16", "--name", "web", "--wait")
    owner = a.vipctl("vip", "show", "web")["owner"]
    assert " node failed" in a.vipctl_raw("plan", "--fail", owner).stdout
    a.vipctl("vip", "move", "web", "--wait")
    for command in ("status", "vip list", "vip show web", "history", "explain vip web"):
        shown = a.vipctl_raw(*command.split()).stdout
        assert "moved manually" in shown and not re.search(r"\bmanual\b", shown), shown
    assert " cluster created " in a.vipctl_raw("history").stdout
    assert a.vipctl("vip", "show", "web")["reason"] == "manual"
    assert "found" in {row["kind"] for row in a.vipctl("history")}


def test_too_many_followers_are_refused(cluster):
    """Sixteen follow at a time, and four more of root's."""
    a = cluster["a"]
    followers = [Follower(a, "-o", "jsonl") for _ in range(21)]
    try:
        ended = wait_until(lambda: [f for f in followers if f.process.poll() is not None], "a refusal")
        assert b"clients are already following the events of this node" in ended[0].process.stderr.read()
        assert a.vipctl("status")
    finally:
        for follower in followers:
            follower.__exit__()


def test_announce_from_any_node(cluster):
    a = cluster["a"]
    a.vipctl("settings", "set", "announce.count=1", "announce.refresh=0")
    a.vipctl("vip", "add", f"{ADDRESS}/16", "--name", "web", "--wait")
    a.vipctl("vip", "add", f"{ADDRESS6}/64", "--wait")
    with cluster.witness(ADDRESS, ADDRESS6) as witness:
        for name, named, address in (("a", "web", ADDRESS), ("b", ADDRESS6, ADDRESS6), ("c", f"{ADDRESS}/16", ADDRESS)):
            owner = cluster.vip(named)["owner"]
            before = len(witness.of(address).announces)
            wait_until(lambda: cluster[name].vipctl("vip", "announce", named)["changed"], "its turn")
            wait_until(lambda: len(witness.of(address).announces) > before, f"the announcement that {name} asked for")
            assert witness.of(address).announces[-1][1] == owner
    assert cluster["b"].vipctl("vip", "announce", "web", "--dry-run")["dry_run"]
    cluster["b"].vipctl("vip", "announce", "nosuch", code=NOT_FOUND)
    a.vipctl("vip", "disable", "web", "--wait")
    for node in cluster:
        assert "disabled" in node.vipctl("vip", "announce", "web", code=UNSAFE)["error"]


def test_history_names_the_user_behind_sudo(cluster, monkeypatch):
    """At least two of the nodes forward their request to the leader."""
    for name, user, recorded in (("a", "alice", "alice"), ("b", "b" * 40, "b" * 31), ("c", "not (a) name", None)):
        monkeypatch.setenv("SUDO_USER", user)
        cluster[name].vipctl("drain", name)
        cluster[name].vipctl("undrain", name)
        (event,) = [row for row in cluster[name].rows("history", "--node", name) if row["kind"] == "drain"]
        assert (event["who"], event.get("sudo_user")) == (f"uid 0 on {name}", recorded)
    for command in ("history", "events"):
        assert "alice" in cluster["a"].vipctl_raw(command, "--node", "a").stdout


def test_history_has_both_a_long_node_name_and_the_user_behind_sudo(monkeypatch):
    with Cluster(1, profile=CALM, names=["lb-prod-fra-2"]) as alone:
        (node,) = alone.start().wait_formed()
        monkeypatch.setenv("SUDO_USER", "operator")
        node.vipctl("vip", "add", alone.vip4(0))
        (event,) = [row for row in node.rows("history") if row["kind"] == "vip-add"]
        assert (event["who"], event["sudo_user"]) == ("uid 0 on lb-prod-fra-2", "operator")


@pytest.mark.release
def test_since_says_when_events_are_left_out(cluster):
    def list_events(*options):
        return cluster["a"].vipctl_raw("events", "--since", "1h", *options)

    for i in range(21):
        cluster["a"].vipctl("vip", "add", f"10.77.2.{i + 1}/16", "--name", f"v{i}", "--disabled")
    assert "--limit 0" in list_events().stderr and "--limit 0" in list_events("-o", "json").stderr
    assert list_events("--limit", "0").stderr == list_events("--vip", "v0").stderr == ""


def test_a_new_vip_can_be_announced_just_after_the_one_that_had_its_slot():
    with Cluster(1, CALM) as cluster:
        (node,) = cluster.start().wait_formed()
        for number in range(2):
            node.vipctl("vip", "add", cluster.vip4(number), "--name", "web", "--no-probe", "--wait")
            assert node.vipctl("vip", "announce", "web")["changed"]
            node.vipctl("vip", "del", "web", "--force", "--wait")
