"""A typed line with more than one plausible meaning is rejected, and changes nothing. A line with one meaning is executed.
A suggestion never changes more than the typed line, and a dry run says whether something would change."""

import json
import os
import pathlib
import shlex

import pytest

from cluster import CALM, DONE, USAGE, VIPCTL, Cluster, ip, run, wait_until

DOCUMENT = """\
checks:
  alive: {file: /}
vips:
  web: {address: 10.77.1.1/16, nodes: [a, b], require: [alive], track: [eth0], apart-from: [db], group: front}
  db: {address: 10.77.1.2/16}
services:
  who: {vips: [db], ports: [80], to: [10.77.5.1, 10.77.5.2], allow: [192.0.2.0/24]}
notifications:
  ops: {exec: page, vips: [web], severity: critical}
"""

# This file has the messages for AMBIGUOUS_LINES and INVALID_LINES. Their test rewrites it if UPDATE_EXPECTED=1 is set.
EXPECTED_MESSAGES = pathlib.Path(__file__).with_name("rejected_lines.txt")

AMBIGUOUS_LINES = [
    "apply -f WEB -f DB --force",
    "diff -f WEB --file=DB",
    "vip move web --to a --to b",
    "check set alive --process x --process y",
    "vip del web -s /nonexistent/other.sock",
    "vip set web --prefer a=1 --prefer a=2",
    "vip set web --hook after-take=x --hook after-take=y",
    "vip set web --hook after-take=x,timeout=1s,timeout=2s",
    "notify add more a@example.com --mail b@example.com",
    "service set who --allow none",
    "service add more --vip db --port 81 --to 10.77.5.1 --allow NONE",
    "service set who --allow all --allow 10.0.0.0/8",
    "service set who --allow 10.0.0.1/0",
    "service set who --add 10.77.5.1=5 --remove 10.77.5.1",
    "vip set web --nodes ''",
    "vip set web --nodes ,",
    "vip set web --nodes none",
    "vip set web --nodes a --nodes all",
    "vip set web --require ''",
    "vip set web --require alive --require none",
    "vip set web --track ''",
    "vip set web --apart-from ' '",
    "vip set web --group ''",
    "notify set ops --vip none",
    "vip set web --probe yes --no-probe",
    "vip add 10.77.1.9/16 --when-free --no-probe",
    "vip set web --track --dry-run",
    "check set alive --process --json",
    "vip add 10.77.1.9 255.255.255.0 --dev eth0",
    "settings set failback auto",
    "settings set arbiter",
    "settings set arbiter=",
]

INVALID_LINES = [
    "vip add 10.77.1.9/16 --name none",
    "vip add --stateless 10.77.1.9/16",
    "node add all 10.77.0.99:7400",
    "notify add more --webhook http://hooks.example:70000/x",
    "check set alive --name site",
    "vip set web --rule 'from 10.77.1.1'",
    "service add more --vip db --port 81 --to fd77::9 --allow all",
    "service add more --vip db --port 81 --to 10.77.1.2 --allow all",
]

CLEAR_LINES = [
    "vip move web --to b --to b",
    "vip set web --nodes a --nodes b",
    "vip set web --nodes a --nodes ''",
    "vip set web --nodes all",
    "vip set web --require none --track none --apart-from none --group none",
    "vip set web --require none --require alive",
    "vip set web --prefer '' --dev '' --hook '' --route ''",
    "vip set web --route '192.0.2.0/25 via 10.77.0.250' --route '192.0.2.128/25 via 10.77.0.250'",
    "vip set web --hook after-take=x,timeout=1s,after-release=x,timeout=2s --hook before-take=y",
    "service set who --remove 10.77.5.1 --add 10.77.5.1",
    "vip set web --probe no --no-probe",
    "vip add 10.77.1.9/16 --group '' --require '' --nodes ''",
    "vip set db --require '' --group '' --nodes '' --track '' --apart-from ''",
    "vip set web --name x -n y",
    "node set c --role spare --role voter",
    "vip add 240.0.0.9 --dev eth0",
    "service set who --allow all",
    "service set who --allow 0.0.0.0/0 --allow 2001:db8::/32",
    "service set who --to 10.77.5.1 --to 10.77.5.3",
    "check set alive --process=--wait",
    "vip list -o wide -o json --timeout 50s --timeout 60s",
]

# Each row has a line that would change something, and one that would not.
DRY_RUNS = [
    ("vip del web", None),
    ("vip add 10.77.1.9/16", None),
    ("vip set web --nodes a", "vip set web --nodes a,b"),
    ("vip disable web db", "vip enable web db"),
    ("drain c", "undrain c"),
    ("check set alive --fall 9", "check set alive --file /"),
    ("service set who --allow all", "service set who --allow 192.0.2.0/24"),
    ("notify set ops --severity info", "notify set ops --severity critical"),
    ("settings set announce.count=9", "settings set announce.count=5"),
    ("node set c --name d", "node set c --role auto"),
    ("apply -f DB --prune --force", "apply -f ALL"),
    ("vip announce db", None),
    ("maintenance run --nodes c -- true", None),
]


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as running:
        running.start().wait_formed()
        (running.folder / "ALL").write_text(DOCUMENT)
        (running.folder / "WEB").write_text("vips: {web: {address: 10.77.1.1/16}}\nservices: {}\n")
        (running.folder / "DB").write_text("vips: {db: {address: 10.77.1.2/16}}\nnotifications: {}\n")
        running["a"].vipctl("apply", "-f", running.folder / "ALL", "--wait")
        yield running


def type_line(cluster, line, *options):
    return run(VIPCTL, "-s", cluster["a"].control, *options, *shlex.split(line), check=False, cwd=cluster.folder)


@pytest.mark.parametrize("line", AMBIGUOUS_LINES + INVALID_LINES)
def test_line_is_rejected(cluster, line):
    before = cluster["a"].vipctl("export", "--state")
    done = type_line(cluster, line)
    assert done.returncode == USAGE, done
    assert cluster["a"].vipctl("export", "--state") == before


def test_rejected_lines_have_the_expected_messages(cluster):
    transcript = "\n".join(f"$ vipctl {line}\n{type_line(cluster, line).stderr}" for line in AMBIGUOUS_LINES + INVALID_LINES)
    if os.environ.get("UPDATE_EXPECTED"):
        EXPECTED_MESSAGES.write_text(transcript)
    assert transcript == EXPECTED_MESSAGES.read_text(), "if the change is intended, run this test with UPDATE_EXPECTED=1"


@pytest.mark.parametrize("line", CLEAR_LINES)
def test_line_with_one_meaning_is_accepted(cluster, line):
    done = type_line(cluster, line, "--dry-run")
    assert done.returncode == DONE, done


def test_last_value_of_a_repeated_option_counts(cluster):
    a = cluster["a"]
    assert len(a.vipctl("history", "--limit", "2", "--limit", "3")) == 3
    for line, current, other in (
        ("check set alive --fall {} --fall {}", a.vipctl("check", "show", "alive")["fall"], 9),
        ("service set who --sticky {} --sticky {}", "none", "client"),
        ("notify set ops --severity {} --severity {}", "critical", "info"),
        ("settings set announce.count={} announce.count={}", 5, 9),
    ):
        assert a.vipctl(*line.format(current, other).split(), "--dry-run")["would_change"], line
        assert not a.vipctl(*line.format(other, current).split(), "--dry-run")["would_change"], line


@pytest.mark.parametrize("changing, idle", DRY_RUNS)
def test_dry_run_says_whether_something_would_change(cluster, changing, idle):
    for line, expected in ((changing, True), (idle, False)):
        if line is not None:
            done = type_line(cluster, line, "--dry-run", "-o", "json")
            assert done.returncode == DONE, done
            answer = json.loads(done.stdout)
            assert answer["would_change"] is expected and not answer.get("changed"), (line, answer)


def test_dry_run_of_a_leader_transfer_says_whether_the_leader_would_change(cluster):
    leader = cluster.leader()
    for node in cluster:
        assert cluster["a"].vipctl("leader", "transfer", node.name, "--dry-run")["would_change"] is (node is not leader)


def test_dry_run_of_an_import_writes_no_files(tmp_path):
    (tmp_path / "a.conf").write_text("vrrp_instance one {\n interface eth0\n virtual_ipaddress {\n  192.0.2.40/24\n }\n}\n")
    done = run(VIPCTL, "import", f"a={tmp_path}/a.conf", "--nodes", tmp_path / "new", "--dry-run")
    assert "192.0.2.40" in done.stdout and not (tmp_path / "new").exists()


def test_delete_check_is_a_synonym(cluster):
    cluster["a"].vipctl("check", "add", "spare", "--file", "/")
    assert cluster["a"].vipctl("delete", "check", "spare")["changed"]


def test_previews_accept_an_address_that_a_node_still_has(cluster):
    a, document = cluster["a"], cluster.folder / "switch.yaml"
    ip("-n", a.netns, "addr", "add", "10.77.1.30/16", "dev", "eth0")
    wait_until(lambda: "10.77.1.30" in str(a.vipctl("node", "show", "a")["links"]), "the cluster knows the address")
    document.write_text(DOCUMENT.replace("services:", "  new: {address: 10.77.1.30/16}\nservices:"))
    for words in (["diff"], ["apply", "--when-free", "--dry-run"]):
        answer = a.vipctl(*words, "-f", document)
        assert answer["add"] == 1 and "10.77.1.30" in answer["warnings"][0], answer
    for words in (["apply"], ["apply", "--dry-run"]):
        assert "already an address of node" in a.vipctl(*words, "-f", document, code=USAGE)["error"]
    document.write_text(f"vips: {{new: {{address: {a.ip4}/16}}}}\n")
    assert "already an address of node" in a.vipctl("diff", "-f", document, code=USAGE)["error"]


def test_checks_are_not_blamed_for_a_vip_without_an_interface(cluster):
    a = cluster["a"]
    a.vipctl("vip", "add", "198.51.100.1/24", "--name", "far", "--require", "alive", "--force")
    wait_until(lambda: set(a.vipctl("check", "show", "alive")["nodes"].values()) == {"passes"}, "all nodes pass")
    cause = a.vipctl("vip", "show", "far")["cause"]
    a.vipctl("vip", "del", "far", "--wait")
    assert cause == "no-eligible-node"
