"""What users and their scripts rely on, line by line, on a cluster of three: every command in every format, every change tried
and awaited, exit codes, rows, names and addresses."""

import collections
import concurrent.futures
import contextlib
import fcntl
import json
import os
import pty
import re
import struct
import subprocess
import termios
import time

import pytest
from cluster import (
    CALM, CONFLICT, DONE, FAILED, NO_QUORUM, NOT_FOUND, PATIENCE_S, TIMED_OUT, TOP, UNSAFE, USAGE, VIPCTL, Cluster, run,
    wait_until,
)  # fmt: skip

# Without those that only a build has which pretends to be the next version.
SOURCE = re.sub(r"^#if VIPD_PRETEND_FORMAT$.*?^#endif$", "", (TOP / "src/cli/parse/commands.c").read_text(), flags=re.M | re.S)
COMMANDS = re.findall(r'^        "([a-z ]+)", "', SOURCE, re.MULTILINE)
ADDRESS, ADDRESS6 = "10.77.1.1", "fd77::1:5"
DOCUMENT = """\
vips:
  web: {address: 10.77.1.1/16}
  six: {address: "fd77::1:5/64"}
"""
READING = [
    "status", "vip list", "vip show web", "node list", "node show a", "history", "events", "check list", "check show gw",
    "leader", "explain vip web", "explain node a", "plan --fail a", "diff -f {document}", "export", "revisions", "settings",
    "key list", "version",
]  # fmt: skip
CHANGES = [
    "vip add 10.77.9.9/16", "vip set web --prefer a=10", "vip move web --to c", "vip disable web", "vip announce web",
    "vip del web", "check add two --ping gateway", "check set gw --fall 9", "check del gw", "node add d 10.77.0.9:7400",
    "node set a --role voter", "node promote a", "drain a", "leader transfer b", "apply -f {document}",
    "settings set announce.count=3",
]  # fmt: skip
OBJECT_KEYS = {
    "status": {"cluster", "quorum", "leader", "index", "nodes", "vips", "unheld", "warnings", "survives", "losses", "node"},
    "vip show web": {"name", "address", "dev", "owner", "state", "since_ms", "reason", "history"},
    "node show a": {"id", "name", "address", "role", "status", "leader", "lease_ms", "vips"},
    "explain vip web": {"vip", "nodes"},
    "explain node a": {"node", "can_hold", "checks"},
    "plan --fail a": {"moves", "quorum", "rows", "nowhere"},
    "diff -f {document}": {"differs", "changes", "revision"},
    "export": {"cluster", "revision", "text"},
}
VIP_KEYS = {"name", "address", "dev", "owner", "state", "since_ms", "reason"}
NODE_KEYS = {"id", "name", "address", "role", "status", "leader", "lease_ms", "vips"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(3, profile=CALM) as running:
        running.document = tmp_path_factory.mktemp("contract") / "cluster.yaml"
        running.document.write_text(DOCUMENT)
        yield running.start().wait_formed()


@pytest.fixture
def ready(cluster):
    """With web and six held, and a check that nothing requires."""
    node = cluster.any()
    node.vipctl("apply", "-f", str(cluster.document), "--wait")
    node.vipctl_raw("check", "add", "gw", "--ping", "gateway")
    for drained in [row["name"] for row in node.rows("node", "list") if row["status"] in ("draining", "drained")]:
        node.vipctl("undrain", drained)  # by a test that failed
    cluster.wait_formed()
    return cluster


def words(cluster, command):
    return [word.format(document=cluster.document) for word in command.split()]


def ask(cluster, command, *more, node="a"):
    return cluster[node].vipctl_raw(*words(cluster, command), *more)


@pytest.mark.parametrize("command", READING)
def test_every_format(ready, command):
    for form in ("table", "wide"):
        done = ask(ready, command, "-o", form)
        assert done.returncode == DONE, done
        assert done.stdout.strip() and not done.stdout.startswith("{")
        assert form == "wide" or all(len(line.rstrip()) <= 80 for line in done.stdout.splitlines()), done.stdout
    answer = json.loads(ask(ready, command, "-o", "json").stdout)
    lines = [json.loads(line) for line in ask(ready, command, "-o", "jsonl").stdout.splitlines()]
    if isinstance(answer, list):
        assert len(lines) >= len(answer) and all(isinstance(line, dict) for line in lines)
    else:
        assert len(lines) == 1 and set(lines[0]) == set(answer)
        assert OBJECT_KEYS.get(command, set()) <= set(answer)


@pytest.mark.parametrize("node", "abc")
def test_rows(ready, node):
    vips = json.loads(ask(ready, "vip list", "-o", "json", node=node).stdout)
    assert {row["name"] for row in vips} == {"web", "six"}
    for row in vips:
        assert VIP_KEYS <= set(row) and row["state"] == "held" and row["owner"] in "abc" and row["since_ms"] > 0
    nodes = json.loads(ask(ready, "node list", "-o", "json", node=node).stdout)
    assert [row["name"] for row in nodes] == ["a", "b", "c"]
    for row in nodes:
        assert NODE_KEYS <= set(row) and row["role"] == "voter" and row["status"] == "up" and row["lease_ms"] > 0
    assert sum(row["leader"] for row in nodes) == 1


def test_states_have_their_names(ready):
    node = ready["a"]
    node.vipctl("vip", "disable", "web", "--wait")
    assert ready.vip("web")["state"] == "disabled" and ready.vip("web")["owner"] is None
    node.vipctl("vip", "add", "10.99.0.1/24", "--name", "nowhere", "--force")
    row = wait_until(lambda: ready.vip("nowhere")["state"] == "unheld" and ready.vip("nowhere"), "unheld")
    assert row["why"] and "nowhere" in str(node.vipctl("status")["unheld"])
    node.vipctl("drain", "c", "--wait")
    assert node.vipctl("node", "show", "c")["status"] == "drained"
    node.vipctl("undrain", "c", "--wait")


@pytest.mark.parametrize("command", CHANGES)
def test_a_dry_run_changes_nothing(ready, command):
    before = ask(ready, "export", "-o", "json").stdout, ask(ready, "history", "-o", "json").stdout
    leader = ready["a"].vipctl("leader")["leader"]
    for form in ("table", "wide", "json", "jsonl"):
        done = ask(ready, command, "--dry-run", "-o", form, node="b")
        assert done.returncode == DONE, done
        assert "dry-run" in done.stdout or "would" in done.stdout or json.loads(done.stdout)["dry_run"]
    assert (ask(ready, "export", "-o", "json").stdout, ask(ready, "history", "-o", "json").stdout) == before
    assert ready["a"].vipctl("leader")["leader"] == leader


@pytest.mark.parametrize(
    "command, code",
    [
        ("settings set announce.count=0", USAGE),
        ("settings set voters.count=4", USAGE),
        ("node add a 10.77.0.9:7400", CONFLICT),
        ("node add d 10.77.0.2:7400", CONFLICT),
        ("node add d 0.0.0.0:7400", USAGE),
        ("node add _d 10.77.0.9:7400", USAGE),
        (f"node add d {ADDRESS}:7400", CONFLICT),
        ("vip add 10.77.1.8/16 --name -web", USAGE),
        ("vip add 10.77.1.8/16 10.77.1.8/16", CONFLICT),
        ("vip set web --name 10.77.1.9", USAGE),
        ("vip set web --apart-from web", USAGE),
        ("vip set web --prefer a=1,10.77.0.1=2", USAGE),
    ],
)
def test_a_dry_run_is_refused_as_the_change_is(ready, command, code):
    tried = ask(ready, command, "--dry-run", node="b")
    done = ask(ready, command, node="b")
    assert done.returncode == code and (tried.returncode, tried.stderr) == (done.returncode, done.stderr), tried


@pytest.mark.parametrize("command", [c for c in CHANGES if not c.startswith(("node", "check", "vip del", "vip announce"))])
def test_every_change_can_be_awaited(ready, command):
    done = ask(ready, command, "--wait", "--timeout", "60s", "-o", "json", node="c")
    assert done.returncode == DONE, done
    answer = json.loads(done.stdout)
    assert answer.get("settled", True) and isinstance(answer["vips"], list), answer
    ask(ready, "undrain a", "--wait")
    ask(ready, "vip enable web", "--wait")
    ask(ready, "vip del 10.77.9.9", "--wait")


def test_where_a_change_sends_a_vip_is_awaited(ready, tmp_path):
    """Attributes and documents may ask it to move, which the leader thinks of once they are committed."""
    a, apart = ready.leader(), tmp_path / "apart.yaml"
    apart.write_text(DOCUMENT.replace('64"}', '64", apart-from: [web]}'))
    for change in (("vip", "set", "six", "--apart-from", "web"), ("apply", "-f", str(apart))) * 4:
        a.vipctl("vip", "set", "six", "--apart-from", "none")
        a.vipctl("vip", "move", "web", "six", "--to", "a", "--wait")
        for name in ("web", "six"):
            a.vipctl("vip", "set", name, "--unpin")
        told = {row["name"]: row["owner"] for row in a.vipctl(*change, "--wait")["vips"]}
        now = {row["name"]: row["owner"] for row in a.vipctl("vip", "list")}
        assert now["web"] != now["six"] and told["six"] == now["six"], (change, told, now)


@pytest.mark.parametrize("name", ["six", ADDRESS6, f"{ADDRESS6}/64", f"{ADDRESS6}/128", "FD77:0:0:0::1:0005", "fd77:0000::0001:5/64"])
def test_a_name_is_as_good_as_an_address(ready, name):
    node = ready["b"]
    assert node.vipctl("vip", "show", name)["name"] == "six"
    assert node.vipctl("explain", "vip", name)["vip"]["name"] == "six"
    assert {row["subject"] for row in node.vipctl("history", "--vip", name)} == {"six"}
    assert {row["subject"] for row in node.vipctl("events", "--vip", name)} == {"six"}
    node.vipctl("vip", "set", name, "--prefer", "b=5", "--wait")
    node.vipctl("vip", "set", "web", "--apart-from", name)
    assert node.vipctl("vip", "show", "web")["apart_from"] == ["six"]
    node.vipctl("vip", "set", "web", "--apart-from", "none")
    owner = node.vipctl("vip", "show", name)["owner"]
    to = next(other for other in "abc" if other != owner)
    assert node.vipctl("vip", "move", name, "--to", to, "--wait")["vips"][0]["owner"] == to
    assert node.vipctl("vip", "disable", name, "--wait")["vips"][0]["state"] == "disabled"
    assert node.vipctl("vip", "enable", name, "--wait")["vips"][0]["state"] == "held"
    assert node.vipctl("vip", "announce", name)["vips"][0]["name"] == "six"
    node.vipctl("vip", "del", name, "--wait")
    node.vipctl("vip", "show", name, code=NOT_FOUND)


def test_a_change_says_whether_it_changed_anything(ready):
    """One JSON object, however many things were named."""
    a = ready["a"]
    for change in (
        "drain c", "undrain c", "vip disable six", "vip set web --prefer a=7 --nodes a,b --conflict yield", "vip set web --nodes all",
        "vip move web --to b", "settings set announce.count=4", "settings set voters.replace=61s", "check set gw --fall 7",
        "node promote a", "node set a --role auto",
    ):  # fmt: skip
        assert a.vipctl(*change.split())["changed"] is True, change
        again = a.vipctl(*change.split())
        assert again["changed"] is False and "index" not in again, change
        assert "already in that state" in a.vipctl_raw(*change.split()).stdout, change
    for name in ("one", "two", "three"):
        a.vipctl("check", "add", name, "--ping", "gateway")
    assert a.vipctl("check", "del", "one", "two", "three")["changed"] is True
    for node in (ready.leader(), next(node for node in ready if node is not ready.leader())):
        before = ready.leader()
        assert node.vipctl("leader", "transfer")["changed"] is True
        wait_until(lambda b=before: ready.leader() is not b, "another leader")
    assert a.vipctl("leader", "transfer", ready.leader().name)["changed"] is False


def test_no_change_takes_a_vip_off_every_node_by_mistake(ready):
    a = ready["a"]
    for wrong in (("--dev", "eht0"), ("--dev", "eth9", "--nodes", "b")):
        refused = a.vipctl_raw("vip", "set", "web", *wrong)
        assert refused.returncode == UNSAFE and "--force" in refused.stderr, refused
    assert ready.vip("web")["state"] == "held"
    a.vipctl("vip", "set", "web", "--dev", "eth0", "--wait")


def on_terminal(node, columns, *args):
    """What vipctl shows on a terminal of that width."""
    main, other = pty.openpty()
    fcntl.ioctl(other, termios.TIOCSWINSZ, struct.pack("HHHH", 24, columns, 0, 0))
    env = {name: value for name, value in os.environ.items() if name != "COLUMNS"} | {"NO_COLOR": "1", "TERM": "xterm"}
    child = subprocess.Popen([VIPCTL, "-s", node.control, *args], stdout=other, env=env)
    os.close(other)
    shown = b""
    with open(main, "rb", buffering=0) as file, contextlib.suppress(OSError):  # the end of a terminal is EIO
        while more := file.read(65536):
            shown += more
    assert child.wait(PATIENCE_S) == DONE
    return shown.decode().replace("\r\n", "\n")


def test_a_narrow_terminal_breaks_no_word(ready):
    """However long the names are: at three in the morning somebody has to read why."""
    a, name = ready["a"], "customer-portal-of-production"
    a.vipctl("vip", "add", "10.99.0.1/24", "--name", name, "--force")
    a.vipctl("vip", "add", "10.99.0.2/24", "--name", "x", "--force")
    wait_until(lambda: ready.vip("x")["state"] == "unheld", "unheld")
    for columns in (7, 60, 80, 100, 120, 200):
        for command in ("vip list", "status", "history --vip x", "events --vip x"):
            shown = on_terminal(a, columns, *command.split())
            assert columns < 80 or all(len(line) <= columns for line in shown.splitlines()), shown
            assert command.startswith(("history", "events")) or "no node can hold it now" in " ".join(shown.split()), shown
    # The reason moves below the row too, if another VIP's reason makes that column too wide.
    listed = on_terminal(a, 80, "vip", "list").replace("  reason: new, ", "  ")
    assert "  why: no node can hold it now (vipctl explain vip x)\n" in listed
    found = a.vipctl_raw("doctor").stdout
    assert name in found and all(len(line) <= 80 for line in found.splitlines()), found
    a.vipctl("vip", "del", "x", name, "--wait")


def test_settings_are_shown_as_they_are_set(ready):
    a = ready["a"]
    shown = dict(line.split(maxsplit=1) for line in a.vipctl_raw("settings").stdout.splitlines())
    assert shown["hold-down.first"] == "1s"
    before = a.vipctl("settings")
    for mine in (lambda name: name.startswith("voters"), lambda name: not name.startswith(("voters", "timing"))):
        a.vipctl("settings", "set", *(f"{name}={value}" for name, value in shown.items() if mine(name)))
    assert a.vipctl("settings") == before


def test_settings_of_all_kinds_at_once(ready):
    a = ready["a"]
    change = ("settings", "set", "announce.count=7", "voters.count=5", "failback=10m", "hold-down.after=6")
    assert a.vipctl(*change)["changed"] is True and a.vipctl(*change)["changed"] is False
    told = a.vipctl("settings")
    assert (told["announce"]["count"], told["voters"]["count"], told["hold_down"]["after"]) == (7, 5, 6)
    assert told["failback"]["mode"] == "after 10m"
    for wrong in ("announce.count=0 voters.count=3", "announce.count=6 voters.count=4"):
        a.vipctl("settings", "set", *wrong.split(), code=USAGE)
    assert a.vipctl("settings") == told
    a.vipctl("settings", "set", "announce.count=5", "voters.count=3", "failback=never", "hold-down.after=5")


def test_a_checks_own_time_is_not_vipctls(ready):
    a, check = ready["a"], ("mine", "--http", "http://127.0.0.1:1/", "--every", "50s")
    done = a.vipctl_raw("check", "add", *check, "--timeout", "40s")
    assert done.returncode == DONE and "--time 40s" in done.stderr, done
    assert a.vipctl("check", "show", "mine")["timeout_ms"] == 1000
    done = a.vipctl_raw("check", "set", "mine", "--timeout", "700ms")
    assert done.returncode == USAGE and "--time 700ms" in done.stderr, done
    for clear in (("--every", "50s", "--time", "700ms", "--timeout", "40s"), ("--fall", "2", "--timeout", "10s"), ("--fall", "3")):
        done = a.vipctl_raw("check", "set", "mine", *clear)
        assert done.returncode == DONE and not done.stderr, done
    a.vipctl("check", "del", "mine")


def test_no_hold_down(ready):
    """As the help has it."""
    a = ready["a"]
    a.vipctl("settings", "set", "hold-down.max=0")
    assert (a.vipctl("settings")["hold_down"]["first_ms"], a.vipctl("settings")["hold_down"]["max_ms"]) == (0, 0)
    a.vipctl("settings", "set", "hold-down.first=1s", "hold-down.max=8s")


def test_an_option_that_lists_may_be_repeated(ready):
    a = ready["a"]
    given = "--nodes a --nodes b,c --prefer a=5 --prefer b=6 --hook before-take=x --hook after-take=y,timeout=5s"
    row = a.vipctl("vip", "set", "six", *given.split(), "--apart-from", ADDRESS)["vips"][0]
    assert (row["nodes"], row["prefer"], row["apart_from"]) == (["a", "b", "c"], {"a": 5, "b": 6}, ["web"])
    assert {point: hook["run"] for point, hook in row["hooks"].items()} == {"before-take": "x", "after-take": "y"}
    row = a.vipctl("vip", "set", "six", *"--nodes all --prefer none --hook none --apart-from none".split())["vips"][0]
    assert not {"nodes", "prefer", "apart_from", "hooks"} & set(row)


def test_what_is_exported_can_be_applied(ready, tmp_path):
    """Also where VIPs were changed one by one: what a document is refused for cannot come about."""
    a, exported = ready["a"], tmp_path / "exported.yaml"
    a.vipctl("vip", "set", "six", "--apart-from", "web")
    a.vipctl("vip", "set", "six", "--group", "g")
    assert "group g" in a.vipctl("vip", "set", "web", "--group", "g", code=USAGE)["error"]
    a.vipctl("vip", "set", "six", "--apart-from", "none")
    a.vipctl("vip", "set", "web", "--group", "g")
    assert "group g" in a.vipctl("vip", "set", "web", "--apart-from", "six", code=USAGE)["error"]
    assert "group g" in a.vipctl("vip", "add", "10.77.1.8/16", "--group", "g", "--apart-from", "six", code=USAGE)["error"]
    a.vipctl("vip", "set", "web", "--group", "none", "--apart-from", "six")
    a.vipctl("vip", "set", "web", "--prefer", "a=5,b=6")
    a.vipctl("vip", "set", "web", "--nodes", "b")
    exported.write_text(a.vipctl_raw("export").stdout)
    assert a.vipctl("apply", "-f", str(exported))["changed"] is False
    a.vipctl("vip", "del", "web", "--wait")
    a.vipctl("apply", "-f", str(exported), "--wait")
    a.vipctl("vip", "set", "web", "--reset-connections", "no", "--conflict", "yield")
    row, shown = a.vipctl("vip", "show", "web"), a.vipctl_raw("vip", "show", "web").stdout
    assert (row["nodes"], row["prefer"], row["apart_from"]) == (["b"], {"a": 5, "b": 6}, ["six"])
    for line in ("nodes       b", "prefer      a=5,b=6", "apart from  six", "connections not reset on a planned move", "conflict    yield"):
        assert f"{line}\n" in shown, shown


def test_a_group_is_not_moved_back_by_its_other_vips(ready):
    a = ready["a"]
    for name in ("web", "six"):
        a.vipctl("vip", "set", name, "--group", "g", "--wait")
    a.vipctl("vip", "move", "web", "--to", "a", "--wait")
    rows = a.vipctl("vip", "move", "web", "six", "--wait")["vips"]
    assert rows[0]["owner"] == rows[1]["owner"] != "a", rows
    assert {row["owner"] for row in a.vipctl("vip", "list")} == {rows[0]["owner"]}


def test_a_new_vip_is_on_its_way(ready):
    """Its change is answered before a node is chosen, which does not mean that there is none."""
    for change in ("vip add 10.77.1.8/16 --name new", "vip enable new"):
        row = ready["a"].vipctl(*change.split())["vips"][0]
        assert row["state"] == "moving" and "no node" not in row["why"], row
        ready["a"].vipctl("vip", "disable", "new", "--wait")
    ready["a"].vipctl("vip", "del", "new", "--wait")


def test_a_plan_tells_of_the_voters(ready):
    """Also where nothing moves, as with a witness."""
    a = ready["a"]
    assert "quorum" not in a.vipctl_raw("plan").stdout
    a.vipctl("drain", "c", "--wait")
    wait_until(lambda: a.vipctl("plan")["moves"] == 0, "what tests before this one left is evened out")
    plan = a.vipctl("plan", "--fail", "c")
    assert (plan["moves"], plan["quorum"], plan["voters"], plan["voters_left"]) == (0, True, 3, 2)
    assert "the cluster would keep its quorum (2 of 3 voters left)\n" in a.vipctl_raw("plan", "--fail", "c").stdout
    a.vipctl("undrain", "c", "--wait")
    said = a.vipctl_raw("plan", "--fail", "b,c").stdout
    assert "the cluster would lose its quorum and all VIPs (1 of 3 voters left)\n" in said
    assert all(len(line) <= 80 for line in said.splitlines())


def test_a_vip_is_unpinned(ready):
    a = ready["a"]
    a.vipctl("vip", "set", "web", "--prefer", "b=100", "--failback", "auto", "--wait")
    ready.wait_held("web", but=("a", "c"))
    a.vipctl("vip", "move", "web", "--to", "c", "--wait")
    assert a.vipctl("vip", "show", "web")["pinned"] == "c" and "pinned to   c\n" in a.vipctl_raw("vip", "show", "web").stdout
    assert a.vipctl("vip", "set", "web", "--unpin")["vips"][0].get("pinned") is None
    ready.wait_held("web", but=("a", "c"))  # where it would rather be


def test_completion_knows_the_names(ready):
    def offered(*words):
        return set(ready["a"].vipctl_raw("complete", "--", *words).stdout.split())

    assert offered("vip", "move", "") == offered("vip", "show", "") == offered("history", "--vip", "") == {"web", "six"}
    assert offered("drain", "") == offered("vip", "move", "web", "--to", "") == offered("explain", "node", "") == {"a", "b", "c"}
    assert offered("vip", "del", "web", "s") == {"six"} and offered("vip", "show", "web", "") == set()


def test_nodes_by_address(ready):
    a = ready["a"]
    for name in ("a", ready["a"].endpoint, ready["a"].ip4):
        assert ready["b"].vipctl("node", "show", name)["name"] == "a"
        assert ready["b"].vipctl("explain", "node", name)["node"]["name"] == "a"
        assert {row["owner"] for row in ready["b"].vipctl("vip", "list", "--node", name)} <= {"a"}
        assert {row["subject"] for row in ready["b"].vipctl("history", "--node", name)} == {"a"}
        assert ready["c"].vipctl("plan", "--fail", name)["quorum"]
    a.vipctl("drain", ready["b"].endpoint, "--wait")
    assert a.vipctl("node", "show", "b")["status"] == "drained"
    a.vipctl("undrain", ready["b"].ip4, "--wait")
    assert a.vipctl("node", "show", "b")["status"] == "up"
    a.vipctl("node", "show", "10.77.0.77", code=NOT_FOUND)


def test_several_at_once_are_one_answer(ready):
    a = ready["a"]
    for change in ("disable", "enable", "move"):
        answer = a.vipctl("vip", change, "web", ADDRESS6, "--wait")
        assert [row["name"] for row in answer["vips"]] == ["web", "six"] and answer["changed"] and answer["settled"]
    history = a.vipctl("history")
    a.vipctl("vip", "disable", "web", "nosuch", code=NOT_FOUND)
    a.vipctl("check", "del", "gw", "nosuch", code=NOT_FOUND)
    assert a.vipctl("history") == history  # nothing of it was done


def test_a_short_name_is_told_from_its_address(ready):
    assert ready["a"].vipctl_raw("vip", "add", "10.77.1.8/16", "--name", "10").stdout == "10 (10.77.1.8/16): added\n"
    ready["a"].vipctl("vip", "del", "10", "--wait")


def test_exit_codes(ready):
    a = ready["a"]
    assert a.vipctl_raw("status").returncode == DONE
    assert run(VIPCTL, "-s", "/nonexistent/socket", "status", check=False).returncode == FAILED
    assert a.vipctl_raw("vip", "add", "10.0.0.300/24").returncode == USAGE
    a.vipctl("vip", "add", "10.77.1.7/16", "--nodes", "c", "--name", "only", "--wait")
    refused = a.vipctl_raw("drain", "c")
    assert refused.returncode == UNSAFE and "only" in refused.stderr and "--force" in refused.stderr
    losses = a.vipctl("status")["losses"]
    assert [(loss["node"], loss["vips"], loss["quorum"]) for loss in losses] == [("c", ["only"], True)]
    a.vipctl("vip", "show", "nosuch", code=NOT_FOUND)
    a.vipctl("vip", "add", f"{ADDRESS}/16", code=CONFLICT)
    late = a.vipctl_raw("vip", "add", "10.99.0.2/24", "--name", "late", "--force", "--wait", "--timeout", "2s")
    assert late.returncode == TIMED_OUT and "late" in late.stderr
    a.vipctl("vip", "del", "late", "only", "--wait")


def test_what_is_known_without_a_daemon():
    bare = run(VIPCTL, check=False)
    assert bare.returncode == DONE and all(f"\n  {words}" in bare.stdout for words in COMMANDS)
    for words_ in COMMANDS:
        assert run(VIPCTL, *words_.split(), "--help", check=False).returncode == DONE
    assert "vip move" in run(VIPCTL, "help", "vip").stdout


def test_a_mistyped_name_is_no_empty_history(ready):
    a = ready["a"]
    for command in ("history", "events"):
        for args, near in ((("--vip", "wbe"), 'did you mean "web"'), (("--node", "aa"), "no node")):
            done = a.vipctl_raw(command, *args)
            assert done.returncode == NOT_FOUND and near in done.stderr, done
        assert a.vipctl(command, "--vip", "web", "--since", "now") == []


def test_history_is_an_audit_trail(ready):
    a = ready["a"]
    to = next(name for name in "abc" if name != ready.vip("web")["owner"])
    start = time.monotonic()
    a.vipctl("vip", "move", "web", "--to", to, "--wait")
    rows = ready["c"].vipctl("history", "--vip", "web", "--since", "10m")
    commands_ms = (time.monotonic() - start) * 1000
    move = [row for row in rows if row["kind"] == "move"][-1]
    assert move["to"] == to and move["reason"] == "manual" and 0 <= move["released_ms"] <= move["held_ms"] <= commands_ms + 1
    change = [row for row in rows if row["kind"] == "vip-set"][-1]
    assert change["who"] == "uid 0 on a" and change["changed"] == ["pinned"]
    wide = a.vipctl_raw("history", "-o", "wide").stdout
    assert f"held {move['held_ms']}ms" in wide
    assert f"held {move['held_ms']}ms" in a.vipctl_raw("vip", "show", "web").stdout
    for since in ("1h", "now", "@1", "2020-01-31", "2020-01-31 12:30", "2020-01-31T12:30:00", "2020-01-31T12:30:00.5Z", "2020-01-31T12:30:00+01:00"):
        answer = a.vipctl("history", "--since", since)
        assert (answer == []) == (since == "now")


def test_metrics(ready):
    """What Prometheus reads: each VIP that is held is held once; no daemon is a figure, too."""
    sample = re.compile(r'(vipd_[a-z0-9_]+)(?:\{(?:[a-z]+="([^"\\]*)",?)+\})? ([0-9.]+)')
    page = (TOP / "docs/reference/metrics.md").read_text()
    documented = set(re.findall(r"`(vipd_[a-z_]+)", page))
    held = collections.Counter()
    for node in ready:
        lines = node.vipctl_raw("metrics").stdout.splitlines()
        samples = [sample.fullmatch(line).groups() for line in lines if not line.startswith("#")]
        figures = {(name, of): float(value) for name, of, value in samples}
        types = {line.split()[2] for line in lines if line.startswith("# TYPE")}
        assert figures[("vipd_up", None)] == figures[("vipd_quorum", None)] == figures[("vipd_node_up", "b")] == 1
        assert {re.sub("_(bucket|sum|count)$", "", name) for name, *_ in samples} == types <= documented
        assert len(samples) == len({line.rpartition(" ")[0] for line in lines if not line.startswith("#")}), "a series is there twice"
        rows = node.vipctl("metrics")
        assert len(rows) == len({tuple(text for key, text in row.items() if key != "value") for row in rows}), "a row is there twice"
        for row in rows:
            labels = ",".join(key for key in row if key not in ("name", "value", "le"))
            assert not labels or f"`{row['name']}{{{labels}}}`" in page, "the labels differ from the manual"
        held.update({of: value for (name, of), value in figures.items() if name == "vipd_vip_held"})
    assert held == {row["name"]: int(row["state"] == "held") for row in ready["a"].vipctl("vip", "list")}
    assert "\nvipd_up 0\n" in run(VIPCTL, "-s", "/nonexistent", "metrics").stdout


def test_without_a_majority(ready):
    a = ready["a"]
    ready["b"].kill()
    wait_until(lambda: [loss["quorum"] for loss in a.vipctl("status")["losses"] or []] == [False, False], "losses")
    fenced = wait_until(lambda: [r for r in a.vipctl("history", "--node", "b") if r["kind"] == "fence"], "the fence")[-1]
    assert fenced["silent_ms"] >= 2000 or ready.profile != CALM
    ready["c"].kill()
    wait_until(lambda: not a.vipctl("status")["quorum"], "no quorum")
    assert a.vipctl_raw("vip", "disable", "web").returncode == NO_QUORUM
    assert a.vipctl_raw("maintenance", "run", "--", "true").returncode == NO_QUORUM
    status = a.vipctl("status")
    assert status["local"] and status["survives"] is None
    assert a.vipctl_raw("vip", "announce", "web").returncode == NO_QUORUM
    assert a.vipctl("events") and a.vipctl("vip", "list")
    with concurrent.futures.ThreadPoolExecutor() as several:
        for command, done in zip(READING, several.map(lambda command: ask(ready, command, "-o", "json"), READING)):
            json.loads(done.stdout)  # one document
            assert done.returncode == (NO_QUORUM if command == "leader" else DONE), done
            assert ("no leader" in done.stderr) == (command not in ("status", "version")), done  # status has `local`
    held = {row["name"]: row["why"] for row in status["unheld"]}
    assert all("no quorum" in why or why.startswith("unknown: ") for why in held.values()), held
    assert "as far as this node knows" in a.vipctl_raw("status").stdout
    ready.start().wait_formed()
