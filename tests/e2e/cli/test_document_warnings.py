"""vipctl warns of a value in a document that lifts a restriction without looking like it."""

from cluster import DONE, Cluster

DOCUMENT = """\
vips:
  web: {address: 10.77.1.50/16}
services:
  web: {vips: [web], ports: [80], to: [10.77.0.200], allow: %s}
"""


def test_diff_and_apply_warn_of_allow_none_on_every_node(tmp_path):
    path = tmp_path / "c.yaml"
    path.write_text(DOCUMENT % "all")
    with Cluster(3, profile="wan") as cluster:
        cluster.start().wait_formed()
        cluster.any().vipctl("apply", "-f", str(path))
        path.write_text(DOCUMENT % "none")
        for node in cluster:
            for command in (["diff"], ["apply", "--dry-run"], ["apply"]):
                done = node.vipctl_raw(*command, "-f", str(path))
                assert done.returncode == DONE, done.stderr
                assert done.stderr.count("c.yaml:4:") == 1 and "'allow: all'" in done.stderr, command
        assert len(cluster["a"].vipctl("apply", "-f", str(path))["warnings"]) == 1

        path.write_text(DOCUMENT % "all")
        result = cluster["a"].vipctl("apply", "-f", str(path))
        assert not result["changed"] and "warnings" not in result
