"""Tests by which names a VIP can track an interface."""

from cluster import CALM, UNSAFE, Cluster, ip
from restarts import client_can_ping
from waits import eventually

VIP = "10.77.1.1"


def test_interface_is_tracked_by_any_name_that_the_daemon_knows(tmp_path):
    with Cluster(1, profile=CALM) as cluster:
        node, document = cluster["a"], tmp_path / "cluster.yaml"
        for name in ("uplink", "wan0"):
            ip("-n", node.netns, "link", "property", "add", "dev", "eth0", "altname", name)
        cluster.start().wait_formed()
        node.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--wait")

        for name in ("uplink", "lo"):
            assert "warning" not in node.vipctl("vip", "set", "web", "--track", name, "--wait")
        for name in ("wan0", "lo"):
            document.write_text(f"vips:\n  web: {{address: {VIP}/16, track: [{name}]}}\n")
            assert node.vipctl("apply", "-f", document, "--dry-run")["moves"] == []
            node.vipctl("apply", "-f", document, "--wait")
        eventually(lambda: client_can_ping(cluster, VIP))

        misspelt = node.vipctl_raw("vip", "set", "web", "--track", "uplnk")
        assert misspelt.returncode == UNSAFE
        assert 'did you mean "uplink"' in misspelt.stderr
