"""Upgrades a cluster of the last release, node by node, and lets VIPs move while it has both versions."""

import pytest

from cluster import CALM, Cluster, wait_until
from releases import BUILD_S, LAST_RELEASE, build_vipd, finish_upgrade, upgrade_node

pytestmark = [pytest.mark.late, pytest.mark.limit(BUILD_S + 60)]


@pytest.mark.parametrize("leader", ["a", "c"], ids=["new-leader", "old-leader"])
def test_cluster_serves_during_and_after_its_upgrade(leader):
    old_vipd = build_vipd(LAST_RELEASE)
    with Cluster(3, profile=CALM) as cluster:
        a, b, c = (node.start(vipd=old_vipd) for node in cluster)
        cluster.wait_formed()
        vip, flag = cluster.vip4(0), cluster.folder / "flag"
        flag.touch()
        a.vipctl("check", "add", "flag", "--file", flag)
        a.vipctl("vip", "add", vip, "--name", "web", "--require", "flag", "--wait")
        a.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "80,443", "--to", "10.77.0.250", "--http", "/health")
        document = cluster.folder / "exported.yaml"
        document.write_text(a.vipctl_raw("export").stdout)

        with cluster.witness(vip) as witness:
            upgrade_node(a)
            if cluster.leader().name != leader:
                a.vipctl("leader", "transfer", leader, "--wait")
            for node in (b, a, b):
                cluster.move(vip, node)
                wait_until(lambda: witness.answering(vip) == [node.name], f"{node.name} answers")
            b.kill()
            wait_until(lambda: witness.answering(vip) in (["a"], ["c"]), "another node answers")
            b.start()
            cluster.wait_formed()
            finish_upgrade(c)
            cluster.wait_held(vip)
            witness.assert_single()
        assert not a.vipctl("diff", "-f", document)["differs"]
