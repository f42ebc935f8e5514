"""The way over from keepalived, as docs/recipes/from-keepalived.md describes it: both run beside each other until the address changes hands."""

import contextlib
import gzip
import os
import pathlib
import re
import subprocess
import sys

import pytest

from bounds import timed_in_release
from cluster import CALM, CONFLICT, PATIENCE_S, USAGE, VIPCTL, Cluster, run, wait_until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))
import rival  # noqa: E402

MANUAL = pathlib.Path("/usr/share/man/man5/keepalived.conf.5.gz")


@pytest.mark.skipif(not MANUAL.exists(), reason="keepalived's manual page is not installed")
def test_every_keyword_has_a_line():
    """In the manual page, which is made of what the import knows."""
    keywords, example = set(), False
    for line in gzip.open(MANUAL, "rt"):
        example = line.startswith(".nf") or (example and not line.startswith((".fi", ".SH")))
        found = re.match(r"\s*\\fB([a-z_][\w-]+|[A-Z]+_[A-Z]+|SSL)\b", line) if example else None
        if found:
            keywords.add(found.group(1))
    assert len(keywords) > 300
    rows = run(VIPCTL, "help", "--man").stdout.replace("\\-", "-").partition("\n.SH KEYWORDS OF KEEPALIVED\n")[2].partition("\n.SH ")[0]
    told = {word for names in re.findall(r"^\.B (.+)$", rows, re.MULTILINE) for word in names.split()}
    assert not keywords - told


AWAY_MS = 100  # at most, for a client
DISK_KIB = 24 * 1024
TRIES = 3  # of which one has to be as fast: the machine stops for longer now and then


def apply_when_free(node, document):
    """Returns when the daemon has the request: then the addresses may go."""
    applying = subprocess.Popen([VIPCTL, "-s", node.control, "apply", "-f", document, "--when-free"], stdout=subprocess.DEVNULL)
    files = pathlib.Path(f"/proc/{applying.pid}/fd")
    wait_until(lambda: any("socket:" in os.path.realpath(file) for file in files.iterdir()), "vipctl asks", every=0.001)
    return applying


def leave_one(cluster, before, vip):
    """The backups end; until then they may take the address over from a master that stands still, as long as both have it."""
    a, bare = cluster["a"], vip.split("/")[0]
    for backup in before[1:]:
        backup.terminate()
    wait_until(lambda: a.has(vip), "keepalived has it on a")
    wait_until(lambda: bare in str(a.vipctl("node", "show", "a")["links"]), "the cluster knows whose address it is")
    refused = a.vipctl_raw("vip", "add", vip, "--name", "other")
    assert refused.returncode in (USAGE, CONFLICT) and "already an address of node" in refused.stderr, refused
    assert a.has(vip)


def over_and_back(cluster, witness, before, vip):
    """How long the client had no answer on the way over, ms."""
    a = cluster["a"]
    wait_until(lambda: witness.answering(vip) == ["a"], "a answers")
    document = cluster.folder / "switch.yaml"
    document.write_text(f"vips: {{web: {{address: {vip}, probe: false}}}}\n")
    applying = apply_when_free(a, document)
    before[0].process.terminate()  # and is not waited for
    assert applying.wait(PATIENCE_S) == 0
    owner = cluster.wait_held("web")[0]
    wait_until(lambda: witness.answering(vip) == [owner.name], "its owner answers")
    witness.assert_single()
    away_ms = witness.of(vip).ping_outage_ms()
    a.vipctl("vip", "del", "web", "--wait")
    wait_until(lambda: not any(node.has(vip) for node in cluster), "nobody has it")
    before[0].process.wait(PATIENCE_S)
    before[0].start()  # first: two that start together may both take it
    wait_until(lambda: witness.answering(vip) == ["a"], "keepalived has it again")
    witness.assert_single()
    for backup in before[1:]:
        backup.start()
    return away_ms


@pytest.mark.in_ci("untimed-/32")
@pytest.mark.skipif(rival.PROGRAM is None, reason="keepalived is not installed")
@pytest.mark.parametrize("length", ["/32", "/16"])
@timed_in_release
def test_the_way_over(length, is_timed, say):
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        vip = cluster.vip4(0).split("/")[0] + length
        for node in cluster:  # in memory: the way takes two writes
            cluster.small_disk(node, DISK_KIB)
        before = [rival.Keepalived(node, vip, 100 - i, None) for i, node in enumerate(cluster)]
        for one in before:
            stack.callback(one.close)
            one.start()
        cluster.start().wait_formed()
        away_ms = []
        while not away_ms or (is_timed and away_ms[-1] > AWAY_MS and len(away_ms) < TRIES):
            leave_one(cluster, before, vip)
            with cluster.witness(vip, ping_ms=5) as witness:
                away_ms.append(over_and_back(cluster, witness, before, vip))
        say("away for " + ", ".join(f"{ms:.0f}" for ms in away_ms) + " ms")
        assert not is_timed or away_ms[-1] <= AWAY_MS


INSTANCE = """vrrp_instance {name} {{
    state {state}
    interface eth0
    virtual_router_id {number}
    priority {priority}
    virtual_ipaddress {{
        {vip}
    }}
}}
"""


@pytest.mark.release
@pytest.mark.skipif(rival.PROGRAM is None, reason="keepalived is not installed")
def test_both_masters_over(say):
    """Each node is the master of some instances: an address with a label, and one of IPv6 in the same sync group. Both daemons end at
    once. One that comes back, by its unit or after a reboot, has no say."""
    with Cluster(3, profile=CALM) as cluster, contextlib.ExitStack() as stack:
        vips = [cluster.vip4(0), cluster.vip6(0), cluster.vip4(1)]
        first = [("V4", 51, f"{vips[0]} label eth0:web"), ("V6", 52, vips[1])]
        a, b = cluster["a"], cluster["b"]
        pair = {node: rival.Keepalived(node, vips[0], 100, None) for node in (a, b)}
        for node, daemon in pair.items():
            text = "vrrp_sync_group G {\n    group {\n        V4\n        V6\n    }\n}\n"
            for name, number, vip in [*first, ("OTHER", 53, vips[2])]:
                leads = (name == "OTHER") == (node is b)
                state, priority = ("MASTER", 101) if leads else ("BACKUP", 100)
                text += INSTANCE.format(name=name, number=number, vip=vip, state=state, priority=priority)
            daemon.config.write_text(text)
            stack.callback(daemon.close)
            daemon.start()
        cluster.start().wait_formed()
        own = [[True, True, False], [False, False, True]]
        wait_until(lambda: [[node.has(vip) for vip in vips] for node in (a, b)] == own, "each has its own")

        def known(node):
            links = str(a.vipctl("node", "show", node.name)["links"])
            return [vip.split("/")[0] in links for vip in vips]

        wait_until(lambda: [known(a), known(b)] == own, "the cluster knows whose addresses they are")
        document = cluster.folder / "switch.yaml"
        files = [f"{node.name}={daemon.config}" for node, daemon in pair.items()]
        document.write_text(run(VIPCTL, "import", "--no-probe", *files).stdout)
        with cluster.witness(*vips, ping_ms=5) as witness:
            wait_until(lambda: [witness.answering(vip) for vip in vips] == [["a"], ["a"], ["b"]], "they answer")
            applying = apply_when_free(a, document)
            for daemon in pair.values():
                daemon.process.terminate()
            assert applying.wait(PATIENCE_S) == 0
            owners = [owner.name for owner in cluster.wait_held("V4", "V6", "OTHER")]
            assert owners == ["a", "a", "b"]
            wait_until(lambda: [witness.answering(vip) for vip in vips] == [["a"], ["a"], ["b"]], "their owners answer")
            witness.assert_single()
            say("away for " + ", ".join(f"{witness.of(vip).ping_outage_ms():.0f}" for vip in vips) + " ms")
            pair[b].process.wait(PATIENCE_S)
            pair[b].start()
            # vipd removes the address within a millisecond, so only its log shows that it was there.
            wait_until(lambda: "intruder:" in b.log_text(), "keepalived takes what it does not hear of")
            pings = witness.of(vips[0]).pings
            since = len(pings)
            wait_until(lambda: len(pings) > since + 200, "the client has 200 answers more")
            assert {node for _, _, node in pings[since:]} == {"a"}
