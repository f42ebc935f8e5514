"""The settings that earlier releases had are accepted with a notice and change nothing."""

from cluster import CALM, USAGE, Cluster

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
