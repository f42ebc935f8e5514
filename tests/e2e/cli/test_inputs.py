"""Tests that values written by people, templates and other programs mean the same in a cluster document
(the YAML configuration) and on the command line, or are rejected with a reason."""

import json
import subprocess

import pytest
from cluster import CALM, DONE, FAILED, USAGE, VIPCTL, Cluster


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, profile=CALM) as running:
        running.start().wait_formed()
        running["a"].vipctl("vip", "add", "10.77.1.1/16", "--name", "web", "--wait")
        yield running


NOTHING = ["none", "None", "NONE", '""']
UNSET = {  # Each attribute maps to the values that unset it, in addition to those in NOTHING.
    "dev": [], "group": [], "nodes": ["all", "All"], "prefer": ["[]", "{}"], "require": ["[]", "{}"], "apart-from": ["[]", "{}"],
    "hooks": ["[]", "{}"], "failback": ["default"], "route": ["[]"], "rule": ["[]"], "track": ["[]", "{}"], "vmac": ["no", "off", "Off"],
}  # fmt: skip


def test_synonyms_of_none_clear_attributes_in_documents_and_options(cluster, tmp_path):
    a, document = cluster["a"], tmp_path / "cluster.yaml"
    for key, others in UNSET.items():
        for word in NOTHING + others:
            document.write_text(f"vips:\n  web: {{address: 10.77.1.1/16, {key}: {word}}}\n")
            done = a.vipctl_raw("diff", "-f", document, "-o", "json")
            assert done.returncode == DONE and json.loads(done.stdout)["differs"] is False, (key, word, done)
            if word not in ("[]", "{}", '""') and (key, word.lower()) != ("nodes", "none"):  # --nodes none is ambiguous.
                done = a.vipctl_raw("vip", "set", "web", "--hook" if key == "hooks" else f"--{key}", word)
                assert done.returncode == DONE and not done.stderr, (key, word, done)
    row = a.vipctl("vip", "show", "web")
    assert not row.keys() & {"nodes", "group", "prefer", "apart_from", "require", "hooks", "failback", "route", "rule", "track", "vmac"}


def test_list_filters_accept_none_and_all(cluster):
    a = cluster["a"]
    a.vipctl("vip", "add", "10.77.1.4/16", "--name", "off", "--group", "front", "--disabled")

    def list_vip_names(*words):
        return [row["name"] for row in a.vipctl("vip", "list", *words)]

    assert (list_vip_names("--group", "none") == list_vip_names("--group", "None") == ["web"]
            and list_vip_names("--group", "front") == ["off"])
    assert list_vip_names("--node", "none") == ["off"] and list_vip_names("--node", cluster.owner("web").name) == ["web"]
    assert list_vip_names("--node", "all", "--group", "All", "--state", "all") == ["web", "off"]
    a.vipctl("vip", "del", "off")
    assert a.vipctl("maintenance", "run", "--nodes", "all", "--dry-run", "--", "true")["n"] == 3


@pytest.mark.parametrize("line", [
    "vip add 10.77.1.2/16 --name {}", "vip set web --name {}", "check add {} --process init", "notify add {} --mail root",
    "service add {} --allow all --vip web --port 80 --to 10.77.0.1", "node add {} 10.77.0.99:7400", "node set b --name {}",
])  # fmt: skip
def test_none_is_rejected_as_a_name(cluster, line):
    """An object named "none" could not be referred to, and the output of `export` could not be applied."""
    for name in ("none", "None") + (("all",) if line.startswith("node") else ()):
        done = cluster["a"].vipctl_raw(*line.format(name).split())
        assert done.returncode == USAGE and name in done.stderr and "reserved" in done.stderr, done


def test_webhook_url_with_an_invalid_port_is_rejected(cluster, tmp_path):
    a, document = cluster["a"], tmp_path / "cluster.yaml"
    for url in ("http://hooks.example:70000/x", "https://u:p@hooks.example:0/", "http://[2001:db8::1]:65536/"):
        document.write_text(f'notifications:\n  ops: {{webhook: "{url}"}}\n')
        for line in (["notify", "add", "ops", "--webhook", url], ["diff", "-f", document]):
            done = a.vipctl_raw(*line)
            assert done.returncode == USAGE and "65535" in done.stderr, done


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le"])
def test_documents_and_tokens_from_windows_are_read_unless_utf16_lacks_its_mark(cluster, tmp_path, encoding):
    a, document, token = cluster["a"], tmp_path / "cluster.yaml", tmp_path / "token"
    document.write_text(a.vipctl_raw("export").stdout, encoding=encoding, newline="\r\n")
    token.write_text(a.vipctl("invite")["token"] + "\n", encoding=encoding, newline="\r\n")
    files = ["--config", tmp_path / "vipd.yaml", "--data", tmp_path / "data", "--name", "z"]
    diff = a.vipctl_raw("diff", "-f", document)
    join = subprocess.run(["unshare", "-n", VIPCTL, "-s", tmp_path / "ctl", "join", token, *files], capture_output=True, text=True)
    if encoding == "utf-16-le":
        assert all(done.returncode == USAGE and "save it as UTF-8" in done.stderr for done in (diff, join)), (diff, join)
    else:
        assert diff.returncode == DONE, diff
        assert "through any of its members" in join.stderr, join  # The token is valid, but the command has no network.


def test_invitation_split_over_arguments_is_reassembled(cluster, tmp_path):
    """The command runs without a network, so its error message shows whether it accepted the invitation as complete."""
    word = cluster["a"].vipctl("invite")["token"]

    def run_join_offline(*words):
        files = ["--config", tmp_path / "vipd.yaml", "--data", tmp_path / "data", "--name", "z"]
        return subprocess.run(["unshare", "-n", VIPCTL, "-s", tmp_path / "ctl", "join", *words, *files], capture_output=True, text=True)

    for parts in ([word[:76], word[76:152], word[152:]], [word[:-3], word[-3:]], [word]):
        done = run_join_offline(*parts)
        assert done.returncode == FAILED and "through any of its members" in done.stderr, done
        assert ("treated as the rest of the join token" in done.stderr) == (len(parts) > 1)
    for parts in ([word[:76], word[76:152]], [word, "worker1"]):
        done = run_join_offline(*parts)
        assert done.returncode == USAGE and "incomplete" in done.stderr and "treated as the rest" in done.stderr, done
