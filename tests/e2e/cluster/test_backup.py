"""Tests docs/operate/backup.md: the output of `vipctl export --state` recreates the same cluster on empty hosts."""

import re

from cluster import wait_until
from empty_hosts import Hosts


def bootstrap_cluster(hosts):
    first, *others = hosts
    token = hosts.run_setup(first, "init", "--cluster", "prod")["token"]
    for node in others:
        hosts.run_setup(node, "join", token)
    return first


def export_state(node):
    done = node.vipctl_raw("export", "--state")
    assert done.returncode == 0, done.stderr
    return done.stdout


def strip_export_metadata(document):
    """Returns the document's lines without the comments that differ between clusters, which state the time and the log index."""
    return [line for line in document.splitlines() if line and not re.match(r"# .*(revision|index|export)", line)]


def test_a_cluster_is_restored_on_new_hosts(say, tmp_path):
    with Hosts(3) as hosts:
        a = bootstrap_cluster(hosts)
        a.vipctl("vip", "add", hosts.vip4(0), "--name", "web", "--group", "front", "--prefer", "b", "--wait")
        a.vipctl("vip", "add", hosts.vip4(1), "--name", "db", "--wait")
        a.vipctl("settings", "set", "failback=auto")
        a.vipctl("drain", "c", "--wait")
        saved = export_state(a)
    say("a cluster is saved, and lost with its hosts")

    file = tmp_path / "cluster.yaml"
    file.write_text(saved)
    with Hosts(3) as hosts:
        a = bootstrap_cluster(hosts)
        assert a.rows("vip", "list") == []
        a.vipctl("apply", "-f", file, "--dry-run")
        a.vipctl("apply", "-f", file, "--prune", "--state", "--wait")
        held = {"web": "held", "db": "held"}  # With automatic timing, a stall can move a VIP at any moment.
        wait_until(lambda: {row["name"]: row["state"] for row in a.rows("vip", "list")} == held, "both VIPs are held")
        wait_until(lambda: strip_export_metadata(export_state(a)) == strip_export_metadata(saved), "the new cluster is as the old one")
    say("init, join and apply bring it back, with the node that was drained")
