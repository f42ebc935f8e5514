"""Objects that a program owns (--managed-by) are no configuration, and do not hinder the work on nodes."""

from cluster import CALM, CONFLICT, VIPD, Cluster, run, wait_until

MANAGED = ("--managed-by", "robot")


def test_managed_objects_outlast_documents_and_hinder_no_work_on_their_node(tmp_path):
    with Cluster(4, profile=CALM) as cluster:
        for each in cluster:
            each.write_config()
        keys = {each.name: run(VIPD, "--credential", "-c", each.config).stdout.strip() for each in cluster}
        cluster.start().wait_formed()
        node = cluster["a"]
        wait_until(lambda: {row["name"]: row["public_key"] for row in node.rows("node", "list")} == keys, "the keys are listed")

        node.vipctl("vip", "add", cluster.vip4(1), "--name", "own", "--wait")
        backup = tmp_path / "backup.yaml"
        backup.write_text(node.vipctl_raw("export").stdout)
        revisions = node.vipctl("revisions")
        node.vipctl("check", "add", "root", "--file", "/", *MANAGED)
        node.vipctl("vip", "add", cluster.vip4(2), "--name", "local", "--nodes", "d", "--require", "root", *MANAGED, "--wait")
        assert cluster.vip("local")["managed_by"] == "robot"
        assert "managed_by" not in cluster.vip("own")
        assert node.vipctl("revisions") == revisions
        assert not node.vipctl("diff", "-f", backup)["differs"]

        document = tmp_path / "document.yaml"
        document.write_text(f"vips: {{local: {{address: {cluster.vip4(3)}}}}}")
        assert node.vipctl("apply", "-f", document, code=CONFLICT)["cause"] == "name-in-use"
        document.write_text("{checks: {}, vips: {}}")
        node.vipctl("apply", "--prune", "-f", document, "--wait")
        node.vipctl("rollback", str(revisions[-1]["revision"]), "--wait")
        assert {row["name"] for row in node.vipctl("vip", "list")} == {"own", "local"}
        wait_until(lambda: node.vipctl("plan", "--fail", "d")["nowhere"] == ["local"], "only d can hold the managed VIP")
        wait_until(lambda: node.vipctl("status")["survives"], "the cluster is redundant")

        node.vipctl("maintenance", "run", "--nodes", "d", "--settle", "0s", "--", "true")
        node.vipctl("drain", "d", "--wait")
        node.vipctl("vip", "add", cluster.vip4(3), "--name", "later", "--nodes", "d", *MANAGED, "--wait")
        wait_until(lambda: cluster["d"].has(cluster.vip4(2)) and cluster["d"].has(cluster.vip4(3)), "the drained node holds both VIPs")

        node.vipctl("node", "remove", "d", "--wait")
        cluster.wait_held("local", "later", but=["d"])
