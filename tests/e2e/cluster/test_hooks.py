"""Hooks end to end: programs of the nodes that are run when a VIP is taken or released."""

import os
import time

import pytest

from cluster import CALM, FAILED, wait_until
from hook_scripts import events, notes, script, wait_events, with_hooks
from service_probes import read_metric

BURST = 400


@pytest.fixture(scope="module")
def cluster():
    with with_hooks(CALM) as made:
        yield made


@pytest.fixture
def clean(cluster):
    """No VIPs. Each test has its own name for one: what hooks wrote stays."""
    node = cluster.any()
    names = [row["name"] for row in node.rows("vip", "list")]
    if names:
        node.vipctl("vip", "del", *names, "--wait")
    return cluster


def since(cluster):
    """When each node was last fenced or admitted."""
    return {row["name"]: row["since_ms"] for row in cluster.any().rows("node", "list")}


ALL = "before-take=note,after-take=note,before-release=note,after-release=note"


def test_each_at_its_time(clean):
    """Before a take the address is not there, after it it is; before a release it still is, after it it is gone."""
    vip = clean.vip4(0)
    clean.any().vipctl("vip", "add", vip, "--name", "one", "--prefer", "a=100", "--hook", ALL, "--wait")
    assert clean.wait_held("one")[0].name == "a"
    wait_events(clean, "a", "one", ["before-take", "after-take"])
    clean.any().vipctl("vip", "move", "one", "--to", "b", "--wait")
    wait_events(clean, "a", "one", ["before-take", "after-take", "before-release", "after-release"])
    wait_events(clean, "b", "one", ["before-take", "after-take"])
    assert [row["here"] for row in notes(clean, "a", "one")] == [0, 1, 1, 0]
    assert [row["here"] for row in notes(clean, "b", "one")] == [0, 1]
    first, last = notes(clean, "a", "one")[0]["json"], notes(clean, "a", "one")[3]["json"]
    assert first["reason"] == "new" and first["from"] is None and first["to"] == "a" and first["node"] == "a"
    assert last["reason"] == "manual" and last["from"] == "a" and last["to"] == "b"
    assert last["address"] == vip.split("/")[0] and last["dev"] == "eth0" and last["moved"] > first["moved"]
    assert notes(clean, "b", "one")[1]["json"]["from"] == "a"
    env = dict(word.split("=", 1) for word in notes(clean, "b", "one")[1]["env"].split())
    assert env["VIPD_EVENT"] == "after-take" and env["VIPD_FROM"] == "a" and env["VIPD_TO"] == "b"
    assert env["VIPD_VIP"] == "one" and env["VIPD_REASON"] == "manual" and env["VIPD_LENGTH"] == vip.split("/")[1]


def test_a_crash_has_no_before_release(clean):
    """And the new owner is told who had it; a daemon that comes back keeps what it held, and says `again`."""
    clean.any().vipctl("vip", "add", clean.vip4(1), "--name", "two", "--prefer", "a=100", "--hook", ALL, "--wait")
    clean.wait_held("two")
    wait_events(clean, "a", "two", ["before-take", "after-take"])
    clean["a"].kill()
    owner = clean.wait_held("two", but=["a"])[0].name
    wait_events(clean, owner, "two", ["before-take", "after-take"])
    taken = notes(clean, owner, "two")[1]["json"]
    assert taken["reason"] == "crash" and taken["from"] == "a"
    clean["a"].start()
    clean.wait_formed()
    assert "before-release" not in events(clean, "a", "two")
    clean[owner].kill()
    clean[owner].start()  # within the lease or not: what it then holds it says again
    clean.wait_formed()


def test_sigterm_runs_those_of_a_release(clean):
    clean.any().vipctl("vip", "add", clean.vip4(2), "--name", "three", "--prefer", "c=100", "--hook", ALL, "--wait")
    assert clean.wait_held("three")[0].name == "c"
    wait_events(clean, "c", "three", ["before-take", "after-take"])
    clean["c"].terminate()
    assert events(clean, "c", "three") == ["before-take", "after-take", "before-release", "after-release"]
    assert [row["here"] for row in notes(clean, "c", "three")] == [0, 1, 1, 0]
    clean["c"].start()
    clean.wait_formed()


def test_those_that_go_wrong_hold_up_nothing(clean, say):
    """Hanging, failing, flooding, forking away, missing, writable by others: told, bounded, and the VIP goes its way."""
    moves = {"hang": None, "fail": "exit 3: no such luck", "flood": "more than 65536 bytes", "fork": "", "missing": "No such file",
             "loose": "is writable by users other than root"}  # fmt: skip
    node = clean.any()
    before = since(clean)
    for program, why in moves.items():
        timeout = "1s" if why is None else "10s"  # for those that end by themselves on a busy machine
        points = ("before-take", "after-take", "before-release", "after-release")
        hook = ",".join(f"{point}={program},timeout={timeout}" for point in points)
        node.vipctl("vip", "add", clean.vip4(3), "--name", "four", "--prefer", "a=100", "--hook", hook, "--wait")
        assert clean.wait_held("four")[0].name == "a"
        node.vipctl("vip", "move", "four", "--to", "b", "--wait")
        assert clean.wait_held("four")[0].name == "b"
        shown = lambda: clean["b"].vipctl_raw("vip", "show", "four").stdout  # noqa: E731
        wanted = "timed out and was killed: about to hang" if why is None else why or "done in"
        told = lambda: "".join(shown().partition(f"after-take: {program}")[2].splitlines()[:1])  # noqa: E731
        wait_until(lambda: wanted in told(), f"{program}: {wanted}", every=0.1)
        if why != "":
            rows = [row for row in clean["b"].vipctl("doctor", code=FAILED)["rows"] if row["check"] == "hooks" and not row["ok"]]
            assert rows, program
        node.vipctl("vip", "del", "four", "--wait")
    assert since(clean) == before  # nobody was fenced
    for pid in (clean.notes / "forked").read_text().split():
        wait_until(lambda p=pid: not os.path.exists(f"/proc/{p}"), "what a hook left behind is gone")


@pytest.mark.release
def test_before_take_is_waited_for_beside_the_release(clean):
    """A hanging before-release and a hanging before-take hold up a planned move for their timeouts; neither node is fenced."""
    node = clean.any()
    node.vipctl("vip", "add", clean.vip4(4), "--name", "five", "--prefer", "a=100", "--hook",
                "before-release=hang,timeout=2s,before-take=hang,timeout=1500ms", "--wait")  # fmt: skip
    assert clean.wait_held("five")[0].name == "a"
    before = since(clean)
    node.vipctl("vip", "move", "five", "--to", "b", "--wait")
    assert clean.wait_held("five")[0].name == "b"
    assert since(clean) == before  # nobody was fenced


def test_a_slow_before_take_hides_nothing(clean):
    """What a node took while it waits for the hook of an earlier VIP is held, for all nodes, and for --wait."""
    node = clean.any()
    before = since(clean)
    node.vipctl("vip", "add", clean.vip4(9), "--name", "slow", "--nodes", "a", "--hook", "before-take=hang,timeout=60s")
    node.vipctl("vip", "add", clean.vip4(10), "--name", "quick", "--nodes", "a", "--wait")
    for name in "abc":
        wait_until(lambda n=name: {row["name"]: row["state"] for row in clean[n].rows("vip", "list")} == {"slow": "moving", "quick": "held"},
                   f"{name} knows which of the two is held")  # fmt: skip
    assert since(clean) == before  # nobody was fenced


def test_a_hook_of_a_deleted_vip_delays_no_hook_of_a_new_one(clean):
    """The new VIP gets the deleted one's slot in the table. The old hook ends only when the test lets it."""
    running, may_end = clean.notes / "old-runs", clean.notes / "old-may-end"
    script(clean, "linger", f"#!/bin/sh\ntouch {running}\nuntil [ -e {may_end} ]; do sleep 0.05; done\nexit 1\n")
    node = clean.any()
    node.vipctl("vip", "add", clean.vip4(11), "--name", "old", "--nodes", "a", "--hook", "before-take=linger,timeout=60s")
    wait_until(running.exists, "the hook of the old VIP runs")
    node.vipctl("vip", "del", "old", "--wait")
    try:
        node.vipctl("vip", "add", clean.vip4(12), "--name", "new", "--nodes", "a", "--hook", "before-take=note,timeout=30s")
        clean.wait_held("new")
        assert events(clean, "a", "new") == ["before-take"]
        n_failed = read_metric(clean["a"], "vipd_hooks_failed_total")
    finally:
        may_end.touch()
    wait_until(lambda: read_metric(clean["a"], "vipd_hooks_failed_total") > n_failed, "the hook of the old VIP has failed")
    assert "done in" in clean["a"].vipctl_raw("vip", "show", "new").stdout.partition("before-take: note")[2]


@pytest.mark.release
def test_others_do_not_pay_for_a_slow_before_release(clean):
    """Neither VIP is down while the hook of one of them runs. The hook ends only when the test lets it."""
    running, may_end = clean.notes / "running", clean.notes / "may-end"
    script(clean, "gate", f"#!/bin/sh\ntouch {running}\nuntil [ -e {may_end} ]; do sleep 0.05; done\n")
    vips = {"slow": clean.vip4(7), "plain": clean.vip4(8)}
    for name, hook in (("slow", "before-release=gate,timeout=60s"), ("plain", "none")):
        clean.any().vipctl("vip", "add", vips[name], "--name", name, "--prefer", "a=100", "--hook", hook, "--wait")
    assert [node.name for node in clean.wait_held(*vips)] == ["a", "a"]
    with clean.witness(*vips.values()) as witness:
        clean.any().vipctl("drain", "a")
        wait_until(running.exists, "the hook runs")
        clean.wait_served(witness, vips["plain"], but=["a"])
        since = time.monotonic_ns()
        wait_until(lambda: witness.of(vips["slow"]).first_answer("a", since), "a still answers for the VIP whose hook runs")
        may_end.touch()
        clean.wait_served(witness, vips["slow"], but=["a"])
    clean.any().vipctl("undrain", "a", "--wait")


def test_a_group_has_hooks_for_its_vips(clean):
    document = clean.folder / "hooks.yaml"
    document.write_text(f"""groups:
  g: {{hooks: {{after-take: note}}}}
vips:
  web: {{address: {clean.vip4(5)}, group: g}}
  db: {{address: {clean.vip4(6)}, group: g, hooks: {{after-take: {{run: fail, timeout: 1s}}}}}}
""")
    node = clean.any()
    node.vipctl("apply", "-f", str(document), "--wait")
    owner = clean.wait_held("web", "db")[0].name
    wait_events(clean, owner, "web", ["after-take"])
    assert notes(clean, owner, "web")[0]["json"]["group"] == "g"
    assert node.vipctl("vip", "show", "db")["hooks"] == {"after-take": {"run": "fail", "timeout_ms": 1000}}
    assert events(clean, owner, "db") == []
    assert not node.vipctl("diff", "-f", str(document))["differs"]


@pytest.mark.weight(2)
@pytest.mark.limit(200)
def test_a_burst_is_bounded(say):
    """Hundreds of VIPs with hooks: never more than 16 programs at a time, each run once, and nobody fenced."""
    with with_hooks(CALM) as cluster:  # a loop that waits for its programs stands still for twenty seconds
        gate = cluster.notes / "gate"  # The first programs wait for this file, so that a slow test sees them too.
        script(cluster, "count", f"#!/bin/sh\necho x >>{cluster.notes}/count-$VIPD_NODE\nsleep 0.02\nuntil [ -e {gate} ]; do sleep 0.02; done\n")
        addresses = [f"10.0.{200 + i // 250}.{i % 250 + 1}/32" for i in range(BURST)]
        node = cluster["a"]
        before = since(cluster)
        node.vipctl("vip", "add", *addresses, "--dev", "eth0", "--no-probe", "--nodes", "a", "--hook", "after-take=count,timeout=30s", "--force")
        most = 0
        done = lambda: (cluster.notes / "count-a").read_text().count("x") if (cluster.notes / "count-a").exists() else 0  # noqa: E731

        def children():
            def of(pid):
                with open(f"/proc/{pid}/task/{pid}/children") as file:
                    return file.read().split()

            return sum(len(of(launcher)) for launcher in of(node.pid))

        def all_done():
            nonlocal most
            most = max(most, children())
            if most > 1:
                gate.touch()
            return done() == BURST

        wait_until(all_done, "all hooks", every=0.005)
        assert 1 < most <= 16 + 1  # one looks whether the program can be run, for doctor
        assert since(cluster) == before
        late = [line for line in node.log_text().splitlines() if "late_ms=" in line]
        say(f"{BURST} hooks: at most {most} programs at a time; {len(late)} turns of the loop were late")
