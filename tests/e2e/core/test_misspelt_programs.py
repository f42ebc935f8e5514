"""Tests that the review of a change notices a check program or an arbiter that no node has."""

import json

from cluster import CALM, DONE, UNSAFE, Cluster
from waits import eventually


def test_a_missing_program_is_refused_if_it_would_stop_a_vip_and_is_a_warning_otherwise():
    with Cluster(1, CALM) as cluster:
        checks = cluster.folder / "checks.d"
        checks.mkdir(mode=0o755)
        (checks / "primary").touch(mode=0o755)
        (checks / "draft").touch(mode=0o644)
        cluster["a"].extra["checks-dir"] = checks
        node = cluster.start().wait_formed()["a"]
        cluster.add_vip(cluster.vip4(0), "--name", "web")
        node.vipctl("check", "add", "strict", "--exec", "primry", "--all-failed", "release")
        node.vipctl("check", "add", "lenient", "--exec", "primry")

        def try_change(*words):
            done = node.vipctl_raw(*words, "--dry-run")
            return done.returncode, " ".join((done.stdout + done.stderr).split())

        _, text = eventually(lambda: try_change("vip", "set", "web", "--require", "strict"), lambda result: result[0] == UNSAFE, every=0.2)
        assert 'did you mean "primary"' in text
        node.vipctl("check", "set", "strict", "--exec", "draft")
        eventually(lambda: try_change("vip", "set", "web", "--require", "strict")[0], UNSAFE, every=0.2)
        code, text = try_change("vip", "set", "web", "--require", "lenient")
        assert code == DONE and "primry" in text
        code, text = try_change("settings", "set", "arbiter=nfss")
        assert code == DONE and "no node has the arbiter" in text
        assert try_change("settings", "set", "arbiter=my-gateway")[0] == DONE  # A program's name may resemble a keyword.


def test_a_dry_run_tells_the_services_of_one_document_apart():
    with Cluster(1, CALM) as cluster:
        node = cluster.start().wait_formed()["a"]
        document = cluster.folder / "cluster.yaml"
        pool = {"vips": ["web"], "to": ["10.77.0.201"], "allow": "all"}
        services = {"dns": {**pool, "ports": ["53/udp"]}, "site": {**pool, "ports": ["80"]}}
        document.write_text(json.dumps({"vips": {"web": {"address": "10.77.1.1/16"}}, "services": services}))
        node.vipctl("apply", "-f", document)
        node.vipctl("service", "set", "site", "--every", "3s")
        assert "would end" not in node.vipctl_raw("settings", "set", "failback=auto", "--dry-run").stdout
