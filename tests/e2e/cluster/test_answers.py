"""Tests the consistency of the daemon's replies. A read reflects every change that was acknowledged
before it, or is marked as coming from the node's local state. A retried change is applied only once.
If the outcome of a change is unknown, the reply says so."""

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

from cluster import CALM, DONE, NO_QUORUM, PATIENCE_S, SHORT_LEASE, TIMED_OUT, UNSAFE, VIPCTL, Cluster, wait_until

POLL = "7 "  # /proc/PID/syscall begins like this while the process is in poll().


def start_cluster_with_vip(cluster):
    cluster.start().wait_formed()
    cluster.any().vipctl("vip", "add", cluster.vip4(0), "--name", "web", "--hook", "after-take=there-is-none", "--wait")
    return cluster


@pytest.fixture(scope="module")
def fast_cluster():
    """Starts a cluster with the default heartbeat and lease times, which quickly replaces a leader that
    stops responding."""
    with Cluster(5, profile=SHORT_LEASE) as cluster:
        yield start_cluster_with_vip(cluster)


@pytest.fixture(scope="module")
def cluster():
    """Starts a cluster with long heartbeat and lease times, whose leader changes only if a test causes
    that."""
    with Cluster(3, profile=CALM) as cluster:
        yield start_cluster_with_vip(cluster)


def start_vipctl(node, *args):
    """Starts vipctl in the background, and returns its process."""
    return subprocess.Popen([VIPCTL, "-s", node.control, *" ".join(args).split()],
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def is_waiting_for_reply(client):
    """Returns whether the vipctl process has sent its request and is waiting for the reply."""
    proc = pathlib.Path(f"/proc/{client.pid}")
    with contextlib.suppress(OSError):  # A starting process may close a descriptor while it is being read here.
        return any("socket:" in os.readlink(fd) for fd in proc.glob("fd/*")) and proc.joinpath("syscall").read_text().startswith(POLL)
    return False


@pytest.mark.in_ci("4")
@pytest.mark.parametrize("seconds", [4, 2.5])
def test_paused_leader_returns_no_stale_reads(fast_cluster, seconds):
    """The leader stays stopped until the other nodes have closed their connections to it. When it
    resumes, it therefore finds no queued message that would inform it of the new leader."""
    old, since = fast_cluster.leader(), time.monotonic()
    other = next(node for node in fast_cluster if node is not old)
    old.stop()
    try:
        wait_until(lambda: any(row["leader"] and row["name"] != old.name for row in other.rows("node", "list")), "another leader")
        weight = round(seconds * 10)
        other.vipctl("vip", "set", "web", "--prefer", f"{other.name}={weight}")
        waiting = [start_vipctl(old, "vip", words, "-o", "json", "--timeout", "60s") for words in ["list"] * 4 + ["show web"] * 8]
        wait_until(lambda: time.monotonic() >= since + seconds and all(map(is_waiting_for_reply, waiting)), "clients that wait")
    finally:
        old.cont()
    for client in waiting:
        out, err = client.communicate(timeout=PATIENCE_S)
        assert client.returncode == DONE, err
        answer = json.loads(out)
        row = answer[0] if isinstance(answer, list) else answer
        assert row.get("prefer") == {other.name: weight} or (row.get("local") and "there is no leader" in err), out
    fast_cluster.wait_formed()


@pytest.mark.release
def test_isolated_node_does_not_report_a_new_vip_as_missing(fast_cluster):
    alone = next(node for node in fast_cluster if node is not fast_cluster.leader())
    fast_cluster.isolate(alone.name)
    try:
        fast_cluster.any(but=[alone.name]).vipctl("vip", "add", fast_cluster.vip4(1), "--name", "new")
        for words in (("vip", "show", "new"), ("explain", "vip", "new")):
            assert alone.vipctl(*words, code=NO_QUORUM)["cause"] == "no-quorum"
        done = alone.vipctl_raw("vip", "list", "-o", "json")
        assert done.returncode == DONE and "there is no leader" in done.stderr and all(row["local"] for row in json.loads(done.stdout))
        for words in ("plan", "key list", "hook list", "settings", "export", "explain node a"):
            told = alone.vipctl(*words.split())
            assert all(row["local"] for row in (told if isinstance(told, list) else [told])), (words, told)
    finally:
        fast_cluster.heal()
    fast_cluster.wait_formed()
    assert alone.vipctl("vip", "show", "new")["name"] == "new"


PAUSE_S = 0.8  # This is longer than a leader waits for a majority to confirm its leadership.


def has_read_all_requests(node):
    """Returns whether the daemon has read everything that clients have sent to its control socket."""
    rows = node.exec("ss", "-Hxan", "src", node.control).stdout.splitlines()
    return rows and all(row.split()[2] == "0" for row in rows)


def test_leader_keeps_leading_after_all_nodes_pause_together(cluster):
    """All nodes pause together, as when a virtual machine that hosts them is migrated. Missing replies during the pause must not count
    as a lost majority."""
    leader = cluster.leader()
    others = [node for node in cluster if node is not leader]

    def stop_nodes_during_request():
        """Stops all nodes while a client's request waits for the followers. Returns the client, or None if it has already finished."""
        for node in others:
            node.stop()
        client = start_vipctl(leader, "vip", "list", "-o", "json")
        wait_until(lambda: (is_waiting_for_reply(client) and has_read_all_requests(leader)) or client.poll() is not None,
                   "a client that waits")
        leader.stop()
        wait_until(lambda: is_waiting_for_reply(client) or client.poll() is not None, "a client that has a reply exits")
        if client.poll() is None:
            return client
        for node in cluster:  # The test was too slow to stop the leader in time, so it tries again.
            node.cont()
        return None

    try:
        client, since = wait_until(stop_nodes_during_request, "a question on its way"), time.monotonic()
        wait_until(lambda: time.monotonic() > since + PAUSE_S, "it has waited for too long")
    finally:
        for node in (leader, *others):
            node.cont()
    out, err = client.communicate(timeout=PATIENCE_S)
    assert client.returncode == DONE and not err and not any("local" in row for row in json.loads(out)), (out, err)


LARGE_BYTES = 3000  # This many bytes are more than a follower normally sends to another node at once.

# These rules drop all cluster traffic to the node as soon as the node has sent its first large message.
DROP_AFTER_LARGE_MESSAGE = f"""
table inet deafened {{
    set by {{ type ifname; flags dynamic; }}
    chain output {{ type filter hook output priority 0; ip length > {LARGE_BYTES} tcp dport 7400 add @by {{ oifname }}
                    ip length > {LARGE_BYTES} tcp sport 7400 add @by {{ oifname }}; }}
    chain input {{ type filter hook input priority 0; meta l4proto {{ tcp, udp }} th dport 7400 iifname @by drop
                   meta l4proto {{ tcp, udp }} th sport 7400 iifname @by drop; }}
}}
"""


def write_large_document(folder, cluster, **numbers):
    path = folder / "cluster.yaml"
    rows = "".join(f"  {name}: {{address: {cluster.vip4(number)}}}\n" for name, number in numbers.items())
    path.write_text(f"# {'x' * LARGE_BYTES}\nvips:\n{rows}")
    return path


@pytest.mark.release
def test_retried_apply_returns_its_original_result(cluster, tmp_path):
    """A follower forwards the request to the leader, and then its incoming traffic is dropped. The change
    is applied, but the reply arrives only after many other changes."""
    other = cluster.leader()
    deaf = next(node for node in cluster if node is not other)
    revision = other.vipctl("export")["revision"]
    path = write_large_document(tmp_path, cluster, web=0, mine=20)
    deaf.exec("nft", "-f", "-", input=DROP_AFTER_LARGE_MESSAGE)
    try:
        client = start_vipctl(deaf, "apply", "-f", str(path), "--if-rev", str(revision), "--wait", "--timeout", "10m", "-o", "json")
        done = wait_until(lambda: (now := other.vipctl("export")["revision"]) != revision and now, "the apply")
        for number in range(300):
            other.vipctl_raw("vip", "set", "web", "--prefer", f"{other.name}={number % 9 + 1}")
        assert deaf.exec("nft", "list", "set", "inet", "deafened", "by").stdout.count("eth0") == 1
    finally:
        deaf.exec("nft", "delete", "table", "inet", "deafened")
    out, err = client.communicate(timeout=PATIENCE_S)
    assert client.returncode == DONE, err
    answer = json.loads(out)
    assert answer["revision"] == done and {(row["name"], row["change"]) for row in answer["changes"]} >= {("mine", "add")}, answer
    cluster.wait_formed()


def test_outcome_of_a_change_is_reported_or_marked_unknown(cluster):
    leader = cluster.leader()
    asked = next(node for node in cluster if node is not leader)
    asked.vipctl("vip", "list")
    done = asked.vipctl_raw("vip", "add", cluster.vip4(30), "--nodes", asked.name, "--dev", "eth9", "--force",
                            "--wait", "--timeout", "300ms", "-o", "json")
    assert done.returncode == TIMED_OUT and "no leader" not in done.stderr, done
    assert json.loads(done.stdout)["outcome"] in ("committed", "unknown"), done
    other = cluster.any(but=[leader.name, asked.name])
    leader.stop()
    other.stop()  # This prevents the election of another leader, however slow the client is.
    try:
        client = start_vipctl(asked, "vip", "set", "web", "--prefer", f"{asked.name}=4", "-o", "json")
        wait_until(lambda: is_waiting_for_reply(client) and has_read_all_requests(asked), "a client that waits")
        asked.kill()
        other.cont()
        out, err = client.communicate(timeout=PATIENCE_S)
        assert client.returncode == TIMED_OUT and "vipctl history" in err, err
        assert json.loads(out)["outcome"] == "unknown", out
        done = other.vipctl_raw("vip", "set", "web", "--prefer", f"{other.name}=3", "--dry-run", "--timeout", "300ms")
        assert done.returncode in (TIMED_OUT, NO_QUORUM) and "may" not in done.stderr, done
    finally:
        leader.cont()
        other.cont()
        asked.start()
    cluster.wait_formed()


def test_follower_reports_why_a_change_has_not_taken_effect(cluster, tmp_path):
    """Even with a very short timeout, the reason must come from the leader. Once the follower has stopped
    waiting for the leader, its local state would wrongly give "no leader" as the reason."""
    asked = cluster.any(but=[cluster.leader().name])
    asked.vipctl("vip", "add", cluster.vip4(31), "--name", "lost", "--dev", "eth9", "--force")
    path = tmp_path / "cluster.yaml"
    path.write_text(f"vips:\n  web: {{address: {cluster.vip4(0)}}}\n  lost: {{address: {cluster.vip4(31)}, dev: eth9}}\n")
    for words in (("vip", "set", "lost", "--no-probe", "--force"), ("vip", "enable", "lost"), ("apply", "-f", str(path), "--force")):

        def reason_is_reported(words=words):
            done = asked.vipctl_raw(*words, "--wait", "--timeout", "300ms")
            assert done.returncode == TIMED_OUT and "quorum" not in done.stderr and "no leader" not in done.stderr, done
            return "lost: no node can hold it" in done.stderr

        for _ in range(2):  # Repeating the command must give the same reason.
            wait_until(reason_is_reported, f"the reason, of {' '.join(words)}")
    asked.vipctl("vip", "del", "lost")


READ_ONLY_COMMANDS = """
vip add 10.77.0.240 --dry-run; vip set web --prefer b=3 --dry-run; vip move web --dry-run; vip disable web --dry-run; vip del web --dry-run
drain b --dry-run; node add x 10.77.0.241:7400 --dry-run; node set b --role voter --dry-run; leader transfer --dry-run; rebalance --dry-run
settings set rebalance=never --dry-run; check add up --process init --dry-run; notify add ops --exec tell --dry-run
apply -f {document} --dry-run; diff -f {document}; export; plan; status; vip list; explain vip web; maintenance run --dry-run -- true
"""


def test_dry_runs_and_reads_write_no_log_entries(cluster, tmp_path):
    """Every user with read access may repeat these commands without limit, so they must not grow the Raft log."""
    document = tmp_path / "cluster.yaml"
    document.write_text("settings: {rebalance: never}\n")
    leader = cluster.leader()
    words = [line.split() for line in READ_ONLY_COMMANDS.format(document=document).replace("\n", ";").split(";") if line]
    before = leader.vipctl("status")["index"]
    for node in (leader, cluster.any(but=[leader.name])):
        for asked in words:
            done = node.vipctl_raw(*asked)
            assert done.returncode in (DONE, UNSAFE), (asked, done.stderr)
    # A pause of the machine may add a few unrelated log entries.
    assert cluster.leader().vipctl("status")["index"] < before + len(words) // 2


def read_resident_mb(node):
    return int(pathlib.Path(f"/proc/{node.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE") >> 20


def test_large_pending_requests_take_little_memory(cluster):
    """A parsed request would take seventy times its size in memory. All requests wait for a leader that is stopped."""
    leader = cluster.leader()
    node = next(node for node in cluster if node is not leader)
    text = lambda word: bytes([0xA0 | len(word)]) + word.encode()  # noqa: E731
    junk = 113 << 10
    question = (b"\x83" + text("v") + b"\x01" + text("op") + text("vip.list") + text("args") + b"\x81" + text("junk") + b"\xdd"
                + junk.to_bytes(4, "big") + bytes(junk))
    before, clients = read_resident_mb(node), []
    leader.stop()
    try:
        for _ in range(60):
            clients.append(socket.socket(socket.AF_UNIX))
            clients[-1].settimeout(30)
            clients[-1].connect(str(node.control))
            clients[-1].sendall(len(question).to_bytes(4, "big") + question)
        assert node.vipctl_raw("version").returncode == DONE  # The node replies to this itself, after it has read the large requests.
        during = read_resident_mb(node)
    finally:
        leader.cont()
    for client in clients:
        with client:
            assert client.recv(4)  # Each client receives at least the start of a reply.
    assert during - before < 100, f"{before} MB before, {during} MB with 60 questions"
    cluster.wait_formed()


def test_new_vip_gets_its_owner_in_the_same_log_entry():
    """This test needs a new cluster. In the shared one, other tests have stopped nodes, and VIPs may move
    again when the hold-down of such a node ends.

    The leader chooses the owners again if another log entry changes the table in the meantime. So the test
    first waits for the reports that the nodes send once their subnet has a VIP."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.start().wait_formed()
        cluster.add_vip(cluster.vip4(0), "--name", "web")
        node = cluster.any()
        added = node.vipctl("vip", "add", cluster.vip4(7), cluster.vip4(8), "--wait")
        names = [row["name"] for row in added["vips"]]
        for name in names:
            add, move = node.vipctl("history", "--vip", name)
            assert (add["kind"], move["kind"], move["reason"], move["index"]) == ("vip-add", "move", "new", add["index"])
        assert len({cluster.owner(name) for name in names}) == 2


def test_wait_option_returns_before_the_next_heartbeat():
    """--wait should add one round trip to a change, not a heartbeat interval. The measurement is repeated
    many times, because the daemons of a new cluster wake up more often at first, which could hide a
    wait for the heartbeat."""

    def measure_command_s(*words):
        return timeit.timeit(lambda: node.vipctl("vip", "enable", "web", *words), number=1)

    with Cluster(3, profile="wan") as slow:
        node = start_cluster_with_vip(slow).leader()
        interval_s = node.vipctl("settings")["timing"]["interval_ms"] / 1000
        assert statistics.median(measure_command_s("--wait") - measure_command_s() for _ in range(41)) < interval_s / 5
