"""Tests that the short texts of `history`, `plan` and `status` agree with what the cluster knows."""

import pytest

from cluster import CALM, Cluster, wait_until


@pytest.mark.release
def test_summaries_name_the_fault_and_claim_nothing_unknown():
    with Cluster(3, profile=CALM, separate=True) as cluster:
        cluster["a"].extra["fence"] = "nftables"  # Such a node cannot forward services.
        a, b, c = cluster.start().wait_formed()

        def wait_for_text(command, text):
            wait_until(lambda: text in c.vipctl_raw(*command.split()).stdout, f"{command} says {text}", every=0.2)

        cluster.add_vip(cluster.vip4(0), "--name", "web", "--nodes", "a")
        c.vipctl("vip", "set", "web", "--nodes", "a,b", "--wait")
        a.link("down")
        wait_for_text("history --vip web", "interface failed")

        c.vipctl("service", "add", "site", "--allow", "all", "--vip", "web", "--port", "81", "--to", "10.77.0.250")
        wait_for_text("status", "0 of 1 backends up")
        a.link("up")
        wait_for_text("plan --fail b", "expected to fail on every remaining node: web")

        a.kill()
        b.kill()
        wait_for_text("status", "1 of 1 backends is unknown")
        assert c.vipctl("status")["services"]["unknown"] == 1
