"""The settings that vipd 0.9 had, and this version lacks, are accepted with a notice and change nothing."""

import pytest

from cluster import CALM, USAGE, Cluster
from releases import BUILD_S, RELEASE_0_9, build_vipd, finish_upgrade, upgrade_node

RETIRED = {
    "alarms": "basic",
    "backend-redundancy": "off",
    "flap-damping": "off",
    "input-filter": "off",
    "long-lease": "5m",
    "move-on-refusal": "off",
    "pair-drain": "keeps-vote",
    "restore-votes": "off",
    "when-free": "on",
}
ASSIGNMENTS = [f"{name}={value}" for name, value in RETIRED.items()]


def list_changes(node):
    return [row for row in node.rows("history") if row["kind"] == "settings"]


def list_noted(result):
    return [warning.split()[3] for warning in result["warnings"] if "is retired" in warning]


def test_a_command_that_names_retired_settings_changes_only_the_others():
    with Cluster(1, CALM) as cluster:
        (a,) = cluster.start().wait_formed()
        before = list_changes(a)
        assert list_noted(a.vipctl("settings", "set", *ASSIGNMENTS)) == list(RETIRED)
        assert list_changes(a) == before
        assert list_noted(a.vipctl("settings", "set", "alarms=all", "announce.count=7")) == ["alarms"]
        assert a.vipctl("settings")["announce"]["count"] == 7

        document = cluster.folder / "mistyped.yaml"
        document.write_text("settings: {alarm: all}")
        refusal = a.vipctl_raw("apply", "-f", document)
        assert refusal.returncode == USAGE
        shown = refusal.stderr + a.vipctl_raw("settings").stdout + a.vipctl_raw("export").stdout
        assert [name for name in RETIRED if name in shown] == []


@pytest.mark.late
@pytest.mark.limit(BUILD_S + 60)
def test_the_documents_of_0_9_still_apply():
    with Cluster(3, CALM) as cluster:
        a, b, c = (node.start(vipd=build_vipd(RELEASE_0_9)) for node in cluster)
        cluster.wait_formed()
        upgrade_node(a)
        b.vipctl("leader", "transfer", "b", "--wait")
        b.vipctl("settings", "set", *ASSIGNMENTS)
        old_export, change = cluster.folder / "export.yaml", cluster.folder / "change.yaml"
        old_export.write_text(b.vipctl_raw("export").stdout)
        change.write_text("settings: {announce: {count: 7}}")
        b.vipctl("apply", "--prune", "-f", change)

        finish_upgrade(b, c)
        assert list_noted(a.vipctl("rollback", a.rows("revisions")[0]["revision"])) == list(RETIRED)
        assert not a.vipctl("diff", "-f", old_export)["differs"]
        assert list_noted(a.vipctl("apply", "-f", old_export)) == list(RETIRED)
