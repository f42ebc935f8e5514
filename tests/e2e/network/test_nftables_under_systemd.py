"""The nftables fence under vipd's own unit, where systemd keeps the socket that owns the tables."""

import pytest

from cluster import CALM, wait_until
from systemd_hosts import systemd_hosts
from waits import stays

VIP = "10.77.1.1"

pytestmark = pytest.mark.weight(2)


def list_tables(host):
    return set(host.node.exec("nft", "list", "tables").stdout.splitlines())


@pytest.mark.limit(300)
def test_the_fence_survives_a_restart_and_a_flush_after_the_daemons_death():
    with systemd_hosts(["a", "b", "c"], CALM) as (cluster, hosts):
        for host in hosts.values():
            host.write("/etc/vipd/vipd.yaml", host.path("/etc/vipd/vipd.yaml").read_text() + "fence: nftables\n")
            # The delay keeps the daemon dead while the test flushes the ruleset.
            host.write("/etc/systemd/system/vipd.service.d/delay.conf", "[Service]\nRestartSec=1h\n")
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
        a, b = hosts["a"], hosts["b"]
        wait_until(lambda: b.run("vipctl", "doctor", check=False).returncode == 0, "the cluster is healthy", every=0.3)
        b.vipctl("vip", "add", f"{VIP}/16", "--name", "web", "--prefer", "a", "--wait")
        moved = b.vipctl("vip", "show", "web")["moved"]
        assert a.vipctl("status")["fence"] == "nftables"

        first_tables = list_tables(a)
        a.systemctl("restart", "vipd")
        wait_until(lambda: list_tables(a).isdisjoint(first_tables), "the new daemon has replaced the tables")
        assert b.vipctl("vip", "show", "web")["moved"] == moved

        with cluster.witness(VIP) as witness:
            wait_until(lambda: witness.answering(VIP) == ["a"], "a answers")
            a.run("sh", "-c", "kill -KILL $(systemctl show -P MainPID vipd)")
            a.node.make_eternal(VIP)  # On a busy machine, the address could expire before systemd has replied.
            wait_until(lambda: a.systemctl("show", "-P", "MainPID", "vipd") == "0", "the daemon is dead")
            a.node.make_eternal(VIP)  # This undoes a last renewal. Only the fence can end the lease now.
            a.node.exec("nft", "flush", "ruleset")
            wait_until(lambda: witness.answering(VIP) in (["b"], ["c"]), "another node alone answers")
            stays(lambda: a.node.has(VIP))
            witness.assert_single()
