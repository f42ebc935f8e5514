"""Who may ask the daemon for what, and what the daemon itself may do."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

import pytest

import cluster as clusters
import control
from cluster import CALM, FAILED, PATIENCE_S, USAGE, Cluster, run, wait_until
from users import ADMIN, CONTROL, DAEMON, USER, as_user, vipctl_as
from witness import spawn

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "web"))
import scenes  # noqa: E402

NEEDED = {12: "net_admin", 13: "net_raw", 39: "bpf"}


def daemon_as(capabilities=NEEDED.values()):
    return as_user(DAEMON, CONTROL, capabilities=capabilities)


@pytest.fixture(scope="module")
def cluster():
    """Three daemons of an ordinary user with three capabilities, as systemd starts them."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.folder.chmod(0o711)
        for binary in (clusters.VIPD, clusters.VIPCTL):  # where every user can reach them
            shutil.copy(binary, cluster.folder)
        cluster.key.chmod(0o600)
        os.chown(cluster.key, DAEMON, CONTROL)
        for node in cluster:
            node.extra |= {"control-group": CONTROL, "admin-group": ADMIN}
            node.write_config()
            for path in [node.folder, *node.folder.rglob("*")]:
                os.chown(path, DAEMON, CONTROL)
            node.folder.chmod(0o711)
            start(node)
        cluster.wait_formed()
        cluster.add_vip(cluster.vip4(0))
        yield cluster


def start(node, before=None):
    return node.start(before or daemon_as(), vipd=node.cluster.folder / "vipd")


def status(node):
    lines = pathlib.Path(f"/proc/{node.pid}/status").read_text().splitlines()
    return {key: value.strip() for key, value in (line.split(":", 1) for line in lines)}


def test_the_daemon_keeps_three_capabilities_and_no_more(cluster):
    mask = sum(1 << bit for bit in NEEDED)
    for node in cluster:
        now = status(node)
        assert now["Uid"].split() == [str(DAEMON)] * 4
        for kind in ("CapPrm", "CapEff"):
            assert int(now[kind], 16) == mask, f"{kind} {now[kind]}"
        assert int(now["CapAmb"], 16) == 0 and int(now["CapInh"], 16) == 0, now
        assert now["NoNewPrivs"] == "1" and now["Seccomp"] == "2"
        doctor = node.vipctl_raw("doctor").stdout
        assert "the packet fence is active" in doctor and "addresses" not in doctor, doctor


def test_a_killed_one_comes_back(cluster):
    owner = cluster.wait_held(cluster.vip4(0))[0]
    owner.kill()
    start(owner)
    cluster.wait_formed()
    cluster.wait_held(cluster.vip4(0))


def test_as_root_it_gives_up_the_rest_too(cluster):
    node = cluster["c"]
    node.terminate()
    for path in [node.folder, *node.folder.rglob("*")]:
        os.chown(path, 0, 0)
    os.chown(cluster.key, 0, 0)
    try:
        start(node, ["env"])
        cluster.wait_formed()
        now = status(node)
        mask = sum(1 << bit for bit in NEEDED)
        assert all(int(now[kind], 16) == mask for kind in ("CapPrm", "CapEff")), now
        assert int(now["CapBnd"], 16) == 0, now  # its children have none, root or not
        assert now["Groups"] == str(CONTROL) and now["NoNewPrivs"] == "1" and now["Seccomp"] == "2"
        assert node.control.stat().st_gid == CONTROL
    finally:
        if node.running:
            node.terminate()
        os.chown(cluster.key, DAEMON, CONTROL)
        for path in [node.folder, *node.folder.rglob("*")]:
            os.chown(path, DAEMON, CONTROL)
        start(node)
        cluster.wait_formed()


@pytest.mark.parametrize("missing", NEEDED.values())
def test_a_missing_capability_is_named(cluster, missing):
    node = cluster["c"]
    config = node.folder / "ebpf-only.yaml"
    config.write_text(node.config_text(fence="kernel"))
    config.chmod(0o644)
    done = node.exec(
        *daemon_as([name for name in NEEDED.values() if name != missing]),
        cluster.folder / "vipd", "-c", config, check=False, timeout=20,
    )  # fmt: skip
    assert done.returncode not in (0, -6, -11) and f"CAP_{missing.upper()}" in done.stderr, done


def test_readers_may_look_and_not_change(cluster):
    node = cluster["a"]
    vip = cluster.vip4(1)
    assert vipctl_as(node, [CONTROL], "status").returncode == 0
    assert vipctl_as(node, [CONTROL], "vip", "add", vip, "--dry-run").returncode == 0
    for change in (["vip", "add", vip], ["drain", "b"], ["leader", "transfer", "b"]):
        done = vipctl_as(node, [CONTROL], *change)
        assert done.returncode == FAILED and "vipd-admin" in done.stderr, done
    assert cluster.vip(vip) is None


def test_readers_see_no_secrets(cluster):
    """A webhook's URL is its password: in full for who may change it."""
    node = cluster["a"]
    node.vipctl("notify", "add", "chat", "--webhook", "http://10.77.0.250:8/hooks/sesame", "--force")
    try:
        for command in (["export"], ["notify", "show", "chat", "-o", "json"], ["history"], ["revisions"]):
            shown = vipctl_as(node, [CONTROL], *command)
            assert "sesame" not in shown.stdout + shown.stderr, shown
        assert "sesame" in vipctl_as(node, [CONTROL, ADMIN], "export", "--secrets").stdout
    finally:
        node.vipctl("notify", "del", "chat")


def test_readers_see_that_a_maintenance_runs_but_not_its_command(cluster):
    """Nor what that printed; neither do the visitors of a page that an administrator's vipctl serves."""
    node, admin = cluster["a"], [CONTROL, ADMIN]
    shutil.copy(clusters.VIPCTL.with_name("vipd-web"), cluster.folder)
    by_admin = cluster.folder / "by-admin"
    by_admin.write_text(f'#!/bin/sh\nexec {" ".join(as_user(USER, USER, admin))} {cluster.folder}/vipctl "$@"\n')
    by_admin.chmod(0o755)
    command = ["sh", "-c", "echo open $0; false", "sesame"]
    # A VIP would return to a drained owner during the next test, so the maintenance is of another node.
    idle = "c" if cluster.wait_held(cluster.vip4(0))[0].name == "b" else "b"
    assert vipctl_as(node, admin, "maintenance", "run", "--nodes", idle, "--", *command, timeout=90).returncode == FAILED
    try:
        shown = json.loads(vipctl_as(node, admin, "maintenance", "status", "-o", "json").stdout)
        assert shown["command"] == command and "open sesame" in shown["tail"]
        with scenes.Web(by_admin, node.control) as web:
            page = web.get("/api/maintenance")[2]
        for told in (page, vipctl_as(node, [CONTROL], "maintenance", "status", "-o", "json").stdout):
            seen = json.loads(told)
            assert "sesame" not in told and seen["command"] == [] and set(shown) - set(seen) == {"tail"}, told
            assert (seen["state"], seen["node"], seen["status"], seen["why"]) == ("stopped", idle, 1, "the command exited with status 1")
        for words in (["maintenance", "status"], ["status"], ["events"], ["history"], ["maintenance", "resume"], ["doctor"],
                      ["maintenance", "abort", "--dry-run", "-o", "json"]):  # fmt: skip
            told = vipctl_as(node, [CONTROL], *words)
            assert "sesame" not in told.stdout + told.stderr, told
            assert words[1:] != ["resume"] or (told.returncode == FAILED and "has read-only access" in told.stderr), told
    finally:
        node.vipctl("maintenance", "abort")
        node.vipctl("undrain", idle, "--wait")


CROWD = """
import msgpack, socket, struct, sys
args = {"text": [line for path in sys.argv[3:] for line in open(path)]}
body = msgpack.packb({"v": 1, "id": 0, "op": sys.argv[2], "args": args, "timeout_ms": 20000})
frame = struct.pack(">I", len(body)) + body
asked = [socket.socket(socket.AF_UNIX) for _ in range(40)]
for one in asked:
    one.connect(sys.argv[1])
    one.sendall(frame)
while True:
    for one in asked:
        size = struct.unpack(">I", one.recv(4, socket.MSG_WAITALL))[0]
        assert len(one.recv(size, socket.MSG_WAITALL)) == size
        if args["text"]:
            one.sendall(frame)
    for one in asked:
        if not args["text"]:
            one.sendall(frame)
    print(flush=True)
"""


@contextlib.contextmanager
def asks(node, op, *document):
    """Somebody who may only look asks that on 40 connections, again and again, with a document without a pause: a line for each round."""
    command = [*as_user(USER, USER, [CONTROL]), "/usr/bin/python3", "-c", CROWD, node.control, op, *document]
    with subprocess.Popen([str(word) for word in command], stdout=subprocess.PIPE) as reader:
        try:
            yield reader
        finally:
            reader.kill()


def test_readers_delay_no_heartbeats():
    """One asks for the most expensive answer as often as it can, on 40 connections to the leader: no lease, VIP or leader goes."""
    with Cluster(3, profile=CALM) as cluster:
        cluster.folder.chmod(0o711)
        for node in cluster:
            node.extra["control-group"] = CONTROL
        cluster.start().wait_formed()
        vips = [cluster.vip4(number) for number in range(1000)]
        cluster.any().vipctl("vip", "add", *vips, "--wait")
        leader = cluster.leader()
        leader.folder.chmod(0o711)
        before = {row["name"]: (row["owner"], row["since_ms"]) for row in leader.rows("vip", "list")}
        leases = []
        with asks(leader, "maintenance.plan") as reader:
            for _ in range(5):
                assert reader.stdout.readline() == b"\n"
                leases += [row["lease_ms"] for row in leader.rows("node", "list")]
        assert len(leases) == 15 and min(leases) > 0, leases
        assert before == {row["name"]: (row["owner"], row["since_ms"]) for row in leader.rows("vip", "list")}
        assert cluster.leader() is leader


HURRY = r"""
import socket, sys
asked = []
while True:
    try:
        asked.append(socket.socket(socket.AF_UNIX))
        asked[-1].connect(sys.argv[1])
        asked[-1].sendall(b"\x7f" * 8)
    except OSError:
        pass
    del asked[:-200]
"""


def test_readers_who_connect_without_a_pause(cluster):
    """Each connection is refused as soon as it has said how long its request is, and the next one is there already."""
    leader = cluster.leader()
    before = {row["name"]: (row["owner"], row["since_ms"]) for row in leader.rows("vip", "list")}
    crowd = [spawn([*as_user(USER + i, USER + i, [CONTROL]), "/usr/bin/python3", "-c", HURRY, leader.control]) for i in range(2)]
    try:
        for _ in range(20):
            done = vipctl_as(leader, [CONTROL, ADMIN], "settings", "set", "announce.count=5", uid=USER + 2)
            assert done.returncode == 0, done
    finally:
        for reader in crowd:
            reader.kill()
            reader.wait()
    assert cluster.leader() is leader
    assert before == {row["name"]: (row["owner"], row["since_ms"]) for row in leader.rows("vip", "list")}


TRIES = """
import msgpack, socket, struct, sys
args = {"vips": [sys.argv[2]], "to": sys.argv[3]}
body = msgpack.packb({"v": 1, "id": 7, "op": "vip.move", "args": args, "dry_run": True, "timeout_ms": 20000})
asked = [socket.socket(socket.AF_UNIX) for _ in range(40)]
for one in asked:
    one.connect(sys.argv[1])
    one.sendall(struct.pack(">I", len(body)) + body)
while True:
    for one in asked:
        size = struct.unpack(">I", one.recv(4, socket.MSG_WAITALL))[0]
        one.recv(size, socket.MSG_WAITALL)
        one.sendall(struct.pack(">I", len(body)) + body)
"""


def test_readers_elsewhere_keep_no_administrator_out(cluster):
    """Each try copies the leader's table. Two readers at one node, and an administrator who is not root at another one."""
    leader = cluster.leader()
    theirs, ours = [node for node in cluster if node is not leader]
    tries = ["/usr/bin/python3", "-c", TRIES, theirs.control, cluster.vip4(0).split("/")[0], leader.name]
    crowd = [spawn([*as_user(USER + i, USER + i, [CONTROL]), *tries]) for i in range(2)]
    try:
        for count in (3, 4, 5) * 4:
            done = vipctl_as(ours, [CONTROL, ADMIN], "settings", "set", f"announce.count={count}", uid=USER + 2)
            assert done.returncode == 0, done
    finally:
        for reader in crowd:
            reader.kill()
            reader.wait()


def loop_work(node):
    """Returns the processor time of the loop so far, in microseconds, and for several bounds how many iterations took more."""
    families = {family["name"]: family["samples"] for family in control.ask(node.control, "metrics")["families"]}
    *buckets, total = families["loop_work_seconds"]
    return total["sum_us"], {bucket["le_us"]: total["value"] - bucket["value"] for bucket in buckets}


@pytest.mark.exclusive
def test_a_readers_documents_hold_up_no_loop():
    """Some hundred milliseconds of a processor for each that is judged, and as much for forty that are exported at once: a lease of the
    default timing has not much more."""
    with Cluster(1, profile=CALM) as cluster:
        cluster.folder.chmod(0o711)
        node = cluster["a"]
        node.extra["control-group"] = CONTROL
        cluster.start().wait_formed()
        node.folder.chmod(0o711)
        shutil.copy(clusters.VIPCTL, cluster.folder)
        path = node.folder / "large.yaml"
        path.write_text("vips:\n" + "".join(f"  v{i}: {{address: {cluster.vip4(i)}, enabled: false}}\n" for i in range(16000)))

        before = len(node.log_text())
        for command in (["diff", "-f", path], ["apply", "-f", path, "--dry-run"]):
            done = vipctl_as(node, [CONTROL], *command, "--timeout", "60s", timeout=90)
            assert done.returncode == 0 and ("v15999" in done.stdout or "16000" in done.stdout), done.stderr + done.stdout[-300:]
        busy = [int(found) for found in re.findall(r"busy_ms=(\d+)", node.log_text()[before:])]
        assert not [ms for ms in busy if ms > 100], busy

        node.vipctl("apply", "-f", path)
        work_before, longer_before = loop_work(node)
        with asks(node, "export") as reader:
            for _ in range(5):
                assert reader.stdout.readline() == b"\n"
        work, longer = loop_work(node)
        bound = max(bound for bound in longer if bound <= (work - work_before) / 5 / 2)
        assert longer[bound] - longer_before[bound] < 4, "the rounds were not spread over many iterations"


def test_readers_documents_keep_no_administrator_out(cluster):
    """Forty at a time; each takes some of the time of one thread and one process that there are for documents."""
    node = cluster.leader()
    large, small = node.folder / "large.yaml", node.folder / "small.yaml"
    large.write_text("vips:\n" + "".join(f"  v{i}: {{address: {cluster.vip4(i)}, enabled: false}}\n" for i in range(4500)))
    small.write_text("settings: {rebalance: never}\n")
    with asks(node, "diff", large):
        wait_until(lambda: node.vipctl("status")["quorum"], "it answers")
        for args in (["diff", "-f", small], ["apply", "-f", small, "--dry-run"], ["apply", "-f", small]) * 3:
            done = vipctl_as(node, [CONTROL, ADMIN], *args, uid=USER + 1)
            assert done.returncode == 0, done


@contextlib.contextmanager
def readers_send_document(node, path, uids):
    """Each of these read-only users runs `vipctl diff` once. Yields the processes."""
    diff = [node.cluster.folder / "vipctl", "-s", node.control, "diff", "-f", path, "--timeout", "60s"]
    with contextlib.ExitStack() as stack:
        readers = []
        for uid in uids:
            readers.append(stack.enter_context(spawn([*as_user(uid, uid, [CONTROL]), *diff], stderr=subprocess.DEVNULL)))
            stack.callback(readers[-1].kill)
        yield readers


@pytest.mark.exclusive
def test_document_of_an_administrator_overtakes_those_of_readers(cluster):
    """The administrator is on a third node, and has the same uid as one of the readers."""
    leader = cluster.leader()
    theirs, ours = [node for node in cluster if node is not leader]
    slow, small = cluster.folder / "slow.yaml", cluster.folder / "small.yaml"
    slow.write_text("".join(f"k{i}:\n" for i in range(150000)) + "k0:\n")
    small.write_text("settings: {rebalance: never}\n")
    with readers_send_document(theirs, slow, range(USER, USER + 10)) as readers:
        wait_until(lambda: any(reader.poll() is not None for reader in readers), "the first document is parsed")
        done = vipctl_as(ours, [CONTROL, ADMIN], "apply", "-f", small, "--timeout", "60s", uid=USER + 9, timeout=90)
        assert done.returncode == 0, done
        assert sum(reader.poll() is None for reader in readers) >= 2
        assert {reader.wait() for reader in readers} == {USAGE}


DIRECTIVES = "".join(f"%TAG !t{i}! x\n" for i in range(200000))
BLANKS_THEN_WORDS = "a" + " " * 2000000 + "b " * 1000000
SLOW_DOCUMENTS = {
    "directives": DIRECTIVES + "---\n",
    "directives of a second document": "vips: {}\n...\n" + DIRECTIVES.replace("\n", "\r") + "---\n",
    "words after blanks": f"cluster: {BLANKS_THEN_WORDS}\n",
    "quoted lines after empty lines": 'cluster: "a' + "\n" * 2000000 + "b\n" * 1000000 + '"\n',
}


@pytest.mark.exclusive
@pytest.mark.parametrize("name", SLOW_DOCUMENTS)
def test_document_that_would_take_minutes_to_parse_is_refused(cluster, name):
    path = cluster.folder / "slow.yaml"
    for encoding in ("utf-8", "utf-16"):
        path.write_bytes(SLOW_DOCUMENTS[name].encode(encoding))
        assert run("prlimit", "--cpu=5", clusters.VIPD, "-c", path, "--check", check=False).returncode == USAGE
        done = vipctl_as(cluster["a"], [CONTROL], "diff", "-f", path, "--timeout", "20s", timeout=PATIENCE_S)
        assert done.returncode == USAGE, done


def test_longest_comment_is_not_taken_for_a_slow_document(cluster):
    path = cluster.folder / "comments.yaml"
    path.write_text("%YAML 1.1\n---\n" + "# %TAG !t! x\n" * 640000 + "settings: {}\n")
    done = vipctl_as(cluster["a"], [CONTROL], "diff", "-f", path, "--timeout", "20s", timeout=PATIENCE_S)
    assert done.returncode == 0, done


# This program sends 40 large requests. When its input ends, it prints how many have no reply yet, and waits for the replies.
LARGE_REQUESTS = """
import msgpack, select, socket, struct, sys
body = msgpack.packb({"v": 1, "id": 0, "op": "diff", "args": {"text": ["settings: {} ", *["#" * 25000] * 10]}, "timeout_ms": 60000})
asked = [socket.socket(socket.AF_UNIX) for _ in range(40)]
for one in asked:
    one.connect(sys.argv[1])
    one.sendall(struct.pack(">I", len(body)) + body)
select.select(asked, [], [])
print(flush=True)
sys.stdin.read()
print(len(asked) - len(select.select(asked, [], [], 0)[0]))
assert all(msgpack.unpackb(one.recv(65536)[4:])["code"] == 0 for one in asked)
"""


@pytest.mark.exclusive
def test_readers_do_not_fill_the_connection_to_the_leader(cluster):
    """The link needs eight seconds for the reader's requests."""
    node = next(node for node in cluster if node is not cluster.leader())
    shaped = node.exec("tc", *"qdisc add dev eth0 root tbf rate 10mbit burst 128k latency 20ms".split(), check=False)
    if shaped.returncode != 0:
        pytest.skip("this kernel has no token bucket filter")
    command = [*as_user(USER, USER, [CONTROL]), "/usr/bin/python3", "-c", LARGE_REQUESTS, node.control]
    try:
        with spawn(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as reader:
            reader.stdout.readline()
            node.vipctl("settings", "set", "announce.count=6")
            unanswered = int(reader.communicate()[0])
            assert unanswered >= 5 and reader.returncode == 0
    finally:
        node.exec("tc", "qdisc", "del", "dev", "eth0", "root")


FOLLOWERS = """
import msgpack, socket, struct, sys, time
body = msgpack.packb({"v": 1, "id": 0, "op": "events", "args": {"position": {"number": 1 << 40}, "x": [None] * 200000}, "timeout_ms": 2000})
asked = []
while True:
    while len(asked) < 20:
        asked.append(socket.socket(socket.AF_UNIX))
        asked[-1].connect(sys.argv[1])
        asked[-1].sendall(struct.pack(">I", len(body)) + body)
    print(flush=True)
    asked.pop(0).recv(100)
"""


def test_readers_take_no_room_from_root(cluster):
    """One follows the events as often as it can, with questions that are large once they are read."""
    node = cluster["a"]
    command = [*as_user(USER, USER, [CONTROL]), "/usr/bin/python3", "-c", FOLLOWERS, node.control]
    with subprocess.Popen([str(word) for word in command], stdout=subprocess.PIPE) as crowd:
        try:
            crowd.stdout.readline()
            followed = control.ask(node.control, "events", {"position": {"number": 1 << 40}}, PATIENCE_S)
            assert followed is not None and followed["rows"] == []
            assert control.ask(node.control, "diff", {"text": ["settings: {}\n" + "# a long document\n" * 3000]}, PATIENCE_S) is not None
        finally:
            crowd.kill()


def test_admins_change_and_history_names_them(cluster):
    node = cluster["a"]
    vip = cluster.vip4(2)
    done = vipctl_as(node, [CONTROL, ADMIN], "vip", "add", vip, "--wait")
    assert done.returncode == 0, done
    assert f"uid {USER} on a" in node.vipctl_raw("history", "-o", "json").stdout


def test_others_are_shut_out_even_by_a_loose_socket(cluster):
    node = cluster["b"]
    assert node.control.stat().st_mode & 0o777 == 0o660 and node.control.stat().st_gid == CONTROL
    assert vipctl_as(node, [], "status").returncode == FAILED
    node.control.chmod(0o666)
    try:
        done = vipctl_as(node, [], "status")
        assert done.returncode == FAILED and "control group" in done.stderr, done
    finally:
        node.control.chmod(0o660)


def test_one_who_uses_the_daemons_own_user_is_no_admin(cluster):
    """A check or a hook that was taken over runs as that user."""
    done = vipctl_as(cluster["a"], [CONTROL], "vip", "add", cluster.vip4(3), uid=DAEMON)
    assert done.returncode == FAILED
    wait_until(lambda: cluster["a"].vipctl_raw("status").returncode == 0, "the daemon answers")


def dumps_core(process):
    _, how = os.waitpid(process.pid, 0)
    process.returncode = -os.WTERMSIG(how)  # it was waited for here
    return os.WTERMSIG(how) == signal.SIGABRT and os.WCOREDUMP(how)


def test_programs_of_a_daemon_that_root_started_may_look_and_not_change():
    """They are root without capabilities, which is not enough for the control socket."""
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"]
        node.extra["hooks-dir"] = cluster.folder / "hooks"
        node.extra["hooks-dir"].mkdir()
        program, ended = node.extra["hooks-dir"] / "add", node.folder / "ended"
        vipctl = f"{clusters.VIPCTL} -s {node.control}"
        program.write_text(f"""#!/bin/sh
            {{ {vipctl} vip list; echo $?; {vipctl} vip add {cluster.vip4(2)}; echo $?; }} >{ended}.tmp 2>&1
            mv {ended}.tmp {ended}""")
        program.chmod(0o755)
        cluster.start().wait_formed()
        node.vipctl("vip", "add", cluster.vip4(1), "--name", "first", "--hook", "after-take=add,timeout=30s", "--wait")
        wait_until(ended.exists, "the hook has ended")
        looked, changed = ended.read_text().split("\n0\n")
        assert "first" in looked and "has read-only access" in changed and changed.endswith(f"\n{FAILED}\n"), (looked, changed)
        assert cluster.vip(cluster.vip4(2)) is None


def test_a_crash_leaves_no_key_in_a_core(cluster):
    """Started by hand as root, where the unit's LimitCORE=0 does not count, and with a limit that lets everything dump."""
    unlimited = ["prlimit", "--core=unlimited"]
    with Cluster(1) as alone:
        node = alone["a"]
        other = subprocess.Popen([*unlimited, "sleep", "100"], cwd=node.folder)
        wait_until(lambda: pathlib.Path(f"/proc/{other.pid}/comm").read_text() == "sleep\n", "it runs")
        other.send_signal(signal.SIGABRT)
        if not dumps_core(other):
            pytest.skip("nothing dumps core here")
        node.start(before=unlimited)
        alone.wait_formed()
        node.signal(signal.SIGABRT)
        assert not dumps_core(node.process)


def test_the_score_of_the_unit(tmp_path):
    """No worse than docs/reference/threat-model.md says, by systemd's own reckoning."""
    if not shutil.which("systemd-analyze"):
        pytest.skip("systemd-analyze is not there")
    text = (clusters.TOP / "src/daemon/vipd.service.in").read_text().replace("@CMAKE_INSTALL_FULL_SBINDIR@", "/bin")
    (tmp_path / "vipd.service").write_text(text.replace("/bin/vipd", "/bin/true"))
    done = run("systemd-analyze", "security", "--offline=true", "--no-pager", tmp_path / "vipd.service", check=False)
    score = float(re.search(r"exposure level for vipd.service: ([\d.]+)", done.stdout)[1])
    stated = float(re.search(r"exposure of (\d\.\d)", (clusters.TOP / "docs/reference/threat-model.md").read_text())[1])
    assert score <= stated, done.stdout


def test_root_looks_at_the_file_of_the_units_user(cluster, tmp_path):
    """`sudo vipd --check` and `--recover`: the key belongs to the user vipd, has to, and what root has looked at is still that user's."""
    users = [line for line in pathlib.Path("/etc/passwd").read_text().splitlines() if not line.startswith("vipd:")]
    passwd = tmp_path / "passwd"
    passwd.write_text("\n".join([*users, f"vipd:x:{DAEMON}:{CONTROL}::/:/usr/sbin/nologin"]) + "\n")
    node = cluster["c"]

    def as_root(*args):
        mounted = 'mount --bind "$0" /etc/passwd && exec "$@"'
        return run("unshare", "-m", "sh", "-c", mounted, passwd, clusters.VIPD, "-c", node.config, *args, check=False)

    checked = as_root("--check")
    assert checked.returncode == 0, checked
    node.terminate()
    shown = as_root("--recover")
    assert shown.returncode == 3 and "The other members:" in shown.stdout, shown
    start(node)
    cluster.wait_formed()
