"""Answers are true: no reading is older than what was acknowledged before it, or it says so; a change is done once; what is not
known is called so."""

import contextlib
import json
import os
import pathlib
import socket
import statistics
import subprocess
import time
import timeit

import pytest

from cluster import CALM, DONE, NO_QUORUM, TIMED_OUT, UNSAFE, VIPCTL, Cluster, wait_until


POLL = "7 "  # as /proc/PID/syscall begins


def started(cluster):
    cluster.start().wait_formed()
    cluster.any().vipctl("vip", "add", cluster.vip4(0), "--name", "web", "--hook", "after-take=there-is-none", "--wait")
    return cluster


@pytest.fixture(scope="module")
def hasty():
    """Another node leads soon."""
    with Cluster(5) as cluster:
        yield started(cluster)


@pytest.fixture(scope="module")
def cluster():
    """Nobody else leads unless a test has it so."""
    with Cluster(3, profile=CALM) as cluster:
        yield started(cluster)


def begin(node, *args):
    """vipctl on its way."""
    return subprocess.Popen([VIPCTL, "-s", node.control, *" ".join(args).split()],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def is_waiting(client):
    """It has sent its request, and sleeps until the answer comes."""
    proc = pathlib.Path(f"/proc/{client.pid}")
    with contextlib.suppress(OSError):  # what it had open a moment ago, as it starts
        return any("socket:" in os.readlink(fd) for fd in proc.glob("fd/*")) and proc.joinpath("syscall").read_text().startswith(POLL)
    return False


@pytest.mark.parametrize("seconds", [4, 2.5])
def test_a_leader_that_stood_still_tells_nothing_old(hasty, seconds):
    """For so long that the others have closed their connections: it has nothing to read that tells of its successor."""
    old, since = hasty.leader(), time.monotonic()
    other = next(node for node in hasty if node is not old)
    old.stop()
    try:
        wait_until(lambda: any(row["leader"] and row["name"] != old.name for row in other.rows("node", "list")), 10, "another leader")
        weight = round(seconds * 10)
        other.vipctl("vip", "set", "web", "--prefer", f"{other.name}={weight}")
        waiting = [begin(old, "vip", words, "-o", "json", "--timeout", "60s") for words in ["list"] * 4 + ["show web"] * 8]
        wait_until(lambda: time.monotonic() >= since + seconds and all(map(is_waiting, waiting)), 10, "clients that wait")
    finally:
        old.cont()
    for client in waiting:
        out, err = client.communicate(timeout=60)
        assert client.returncode == DONE, err
        answer = json.loads(out)
        row = answer[0] if isinstance(answer, list) else answer
        assert row.get("prefer") == {other.name: weight} or (row.get("local") and "there is no leader" in err), out
    hasty.wait_formed()


def test_without_a_leader_nothing_is_denied(hasty):
    alone = next(node for node in hasty if node is not hasty.leader())
    hasty.isolate(alone.name)
    try:
        hasty.any(but=[alone.name]).vipctl("vip", "add", hasty.vip4(1), "--name", "new")
        for words in (("vip", "show", "new"), ("explain", "vip", "new")):
            done = alone.vipctl_raw(*words)
            assert done.returncode == NO_QUORUM and "no leader to ask" in done.stderr, done
        done = alone.vipctl_raw("vip", "list", "-o", "json")
        assert done.returncode == DONE and "there is no leader" in done.stderr and all(row["local"] for row in json.loads(done.stdout))
        for words in ("plan", "key list", "hook list", "settings", "export", "explain node a"):
            told = alone.vipctl(*words.split())
            assert all(row["local"] for row in (told if isinstance(told, list) else [told])), (words, told)
    finally:
        hasty.heal()
    hasty.wait_formed()
    assert alone.vipctl("vip", "show", "new")["name"] == "new"


STILL_S = 0.8  # longer than a leader waits for a majority to confirm that it leads


def has_read_all(node):
    """The daemon, of what clients have sent."""
    rows = node.exec("ss", "-Hxan", "src", node.control).stdout.splitlines()
    return rows and all(row.split()[2] == "0" for row in rows)


def test_a_host_that_stood_still_leads_all_the_same(cluster):
    """As a virtual machine that is moved with all nodes: nobody could answer meanwhile, which says nothing about the majority."""
    leader = cluster.leader()
    others = [node for node in cluster if node is not leader]

    def caught():
        """A client whose question is with the others when all stand still."""
        for node in others:
            node.stop()
        client = begin(leader, "vip", "list", "-o", "json")
        wait_until(lambda: (is_waiting(client) and has_read_all(leader)) or client.poll() is not None, 10, "a client that waits")
        leader.stop()
        if client.poll() is None:
            return client
        for node in cluster:  # the test itself was too slow
            node.cont()
        return None

    try:
        client, since = wait_until(caught, 30, "a question on its way"), time.monotonic()
        wait_until(lambda: time.monotonic() > since + STILL_S, 10, "it has waited for too long")
    finally:
        for node in (leader, *others):
            node.cont()
    out, err = client.communicate(timeout=60)
    assert client.returncode == DONE and not err and not any("local" in row for row in json.loads(out)), (out, err)


LARGE = 3000  # bytes: more than a node that does not lead sends to another one at a time

# From the first large message on that it sends the node hears nobody.
DEAFENED = f"""
table inet deafened {{
    set by {{ type ifname; flags dynamic; }}
    chain output {{ type filter hook output priority 0; ip length > {LARGE} tcp dport 7400 add @by {{ oifname }}
                    ip length > {LARGE} tcp sport 7400 add @by {{ oifname }}; }}
    chain input {{ type filter hook input priority 0; meta l4proto {{ tcp, udp }} th dport 7400 iifname @by drop
                   meta l4proto {{ tcp, udp }} th sport 7400 iifname @by drop; }}
}}
"""


def document(folder, cluster, **numbers):
    path = folder / "cluster.yaml"
    rows = "".join(f"  {name}: {{address: {cluster.vip4(number)}}}\n" for name, number in numbers.items())
    path.write_text(f"# {'x' * LARGE}\nvips:\n{rows}")
    return path


def test_a_repeated_apply_has_its_own_answer(cluster, tmp_path):
    """A node passes it on and then hears nobody; it is done, and its answer comes only after somebody else has changed more."""
    other = cluster.leader()
    deaf = next(node for node in cluster if node is not other)
    revision = other.vipctl("export")["revision"]
    path = document(tmp_path, cluster, web=0, mine=20)
    deaf.exec("nft", "-f", "-", input=DEAFENED)
    try:
        client = begin(deaf, "apply", "-f", str(path), "--if-rev", str(revision), "--wait", "--timeout", "10m", "-o", "json")
        done = wait_until(lambda: (now := other.vipctl("export")["revision"]) != revision and now, 10, "the apply")
        for number in range(300):
            other.vipctl_raw("vip", "set", "web", "--prefer", f"{other.name}={number % 9 + 1}")
        assert deaf.exec("nft", "list", "set", "inet", "deafened", "by").stdout.count("eth0") == 1
    finally:
        deaf.exec("nft", "delete", "table", "inet", "deafened")
    out, err = client.communicate(timeout=90)
    assert client.returncode == DONE, err
    answer = json.loads(out)
    assert answer["revision"] == done and {(row["name"], row["change"]) for row in answer["changes"]} >= {("mine", "add")}, answer
    cluster.wait_formed()


def test_what_became_of_a_change_is_told_or_called_unknown(cluster):
    leader = cluster.leader()
    asked = next(node for node in cluster if node is not leader)
    asked.vipctl("vip", "list")
    done = asked.vipctl_raw("vip", "add", cluster.vip4(30), "--nodes", asked.name, "--dev", "eth9", "--force",
                            "--wait", "--timeout", "300ms", "-o", "json")
    assert done.returncode == TIMED_OUT and "there is no leader" not in done.stderr, done
    assert json.loads(done.stdout)["outcome"] in ("committed", "unknown"), done
    other = cluster.any(but=[leader.name, asked.name])
    leader.stop()
    other.stop()  # so that nobody else leads, however slow the client is
    try:
        client = begin(asked, "vip", "set", "web", "--prefer", f"{asked.name}=4", "-o", "json")
        wait_until(lambda: is_waiting(client), 10, "a client that waits")
        asked.kill()
        other.cont()
        out, err = client.communicate(timeout=60)
        assert client.returncode == TIMED_OUT and "may have been done" in err and "vipctl history" in err, err
        assert json.loads(out)["outcome"] == "unknown", out
        done = other.vipctl_raw("vip", "set", "web", "--prefer", f"{other.name}=3", "--dry-run", "--timeout", "300ms")
        assert done.returncode in (TIMED_OUT, NO_QUORUM) and "may" not in done.stderr, done
    finally:
        leader.cont()
        other.cont()
        asked.start()
    cluster.wait_formed()


def test_a_follower_tells_why_a_change_is_not_real(cluster, tmp_path):
    """However little time there is: by the word of the leader, and not by its own, which knows of none once it has given up."""
    asked = cluster.any(but=[cluster.leader().name])
    asked.vipctl("vip", "add", cluster.vip4(31), "--name", "lost", "--dev", "eth9", "--force")
    path = tmp_path / "cluster.yaml"
    path.write_text(f"vips:\n  web: {{address: {cluster.vip4(0)}}}\n  lost: {{address: {cluster.vip4(31)}, dev: eth9}}\n")
    for words in (("vip", "set", "lost", "--no-probe", "--force"), ("vip", "enable", "lost"), ("apply", "-f", str(path), "--force")):

        def told(words=words):
            done = asked.vipctl_raw(*words, "--wait", "--timeout", "300ms")
            assert done.returncode == TIMED_OUT and "quorum" not in done.stderr and "no leader" not in done.stderr, done
            return "lost: no node can hold it" in done.stderr

        for _ in range(2):  # the same again is no more real
            wait_until(told, 30, f"the reason, of {' '.join(words)}")
    asked.vipctl("vip", "del", "lost")


ASKED = """
vip add 10.77.0.240 --dry-run; vip set web --prefer b=3 --dry-run; vip move web --dry-run; vip disable web --dry-run; vip del web --dry-run
drain b --dry-run; node add x 10.77.0.241:7400 --dry-run; node set b --role voter --dry-run; leader transfer --dry-run; rebalance --dry-run
settings set rebalance=never --dry-run; check add up --process init --dry-run; notify add ops --exec tell --dry-run
apply -f {document} --dry-run; diff -f {document}; export; plan; status; vip list; explain vip web; maintenance run --dry-run -- true
"""


def test_what_is_only_judged_writes_nothing(cluster, tmp_path):
    """Whoever may look may ask so as often as he likes."""
    document = tmp_path / "cluster.yaml"
    document.write_text("settings: {rebalance: never}\n")
    leader = cluster.leader()
    words = [line.split() for line in ASKED.format(document=document).replace("\n", ";").split(";") if line]
    before = leader.vipctl("status")["index"]
    for node in (leader, cluster.any(but=[leader.name])):
        for asked in words:
            done = node.vipctl_raw(*asked)
            assert done.returncode in (DONE, UNSAFE), (asked, done.stderr)
    assert cluster.leader().vipctl("status")["index"] < before + len(words) // 2  # a machine that stands still has its own entries


def resident_mb(node):
    return int(pathlib.Path(f"/proc/{node.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE") >> 20


def test_large_questions_take_little_memory(cluster):
    """Each of them would take seventy times its size, once it is read; all wait for a leader that stands still."""
    leader = cluster.leader()
    node = next(node for node in cluster if node is not leader)
    text = lambda word: bytes([0xA0 | len(word)]) + word.encode()  # noqa: E731
    junk = 113 << 10
    question = (b"\x83" + text("v") + b"\x01" + text("op") + text("vip.list") + text("args") + b"\x81" + text("junk") + b"\xdd"
                + junk.to_bytes(4, "big") + bytes(junk))
    before, clients = resident_mb(node), []
    leader.stop()
    try:
        for _ in range(60):
            clients.append(socket.socket(socket.AF_UNIX))
            clients[-1].settimeout(30)
            clients[-1].connect(str(node.control))
            clients[-1].sendall(len(question).to_bytes(4, "big") + question)
        assert node.vipctl_raw("version").returncode == DONE  # answered by the node itself, after those
        during = resident_mb(node)
    finally:
        leader.cont()
    for client in clients:
        with client:
            assert client.recv(4)  # an answer begins
    assert during - before < 100, f"{before} MB before, {during} MB with 60 questions"
    cluster.wait_formed()


def test_a_new_vip_has_its_owner_with_its_entry():
    """The cluster is new: in one whose nodes other tests have stopped, VIPs may move again when a node's hold-down ends."""
    with Cluster(3, profile=CALM) as cluster:
        node = started(cluster).any()

        def all_are_known_to_be_able():
            return not any("has answered" in row["because"] for row in node.vipctl("explain", "vip", "web")["nodes"])

        wait_until(all_are_known_to_be_able, 30, "every node has reported that its subnet answers it")
        added = node.vipctl("vip", "add", cluster.vip4(7), cluster.vip4(8), "--wait")
        names = [row["name"] for row in added["vips"]]
        for name in names:
            add, move = node.vipctl("history", "--vip", name)
            assert (add["kind"], move["kind"], move["reason"], move["index"]) == ("vip-add", "move", "new", add["index"])
        assert len({cluster.owner(name) for name in names}) == 2


def test_a_wait_ends_without_the_next_heartbeat():
    """It takes a round trip more than the change alone, not an interval. A new cluster has more to wake up for: hence so many."""

    def median_s(*words):
        return statistics.median(timeit.repeat(lambda: node.vipctl("vip", "enable", "web", *words), number=1, repeat=41))

    with Cluster(3, profile="wan") as slow:
        node = started(slow).leader()
        interval_s = node.vipctl("settings")["timing"]["interval_ms"] / 1000
        assert median_s("--wait") < median_s() + interval_s / 5
