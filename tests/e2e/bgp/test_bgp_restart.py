"""Tests restarts of vipd-bgp.service on a host with real systemd. Node b could always take the VIP."""

import contextlib
import shutil

import pytest
from bgp_fabric import AS, VIP
from bgp_routers import Network
from cluster import CALM, TOP, wait_until
from systemd_hosts import SystemdHost

pytestmark = [pytest.mark.weight(2), pytest.mark.limit(300)]

DROP_BGP = "table inet mute {\nchain output {\ntype filter hook output priority 0\ntcp dport 179 drop\n}\n}\n"


@contextlib.contextmanager
def boot_network():
    with Network(2, profile=CALM) as network:
        host, b = SystemdHost(network["a"]), network["b"]
        network.cleanups.callback(host.power_off)
        shutil.copy(TOP / "src/io/bgp/vipd-bgp.service", host.path("/etc/systemd/system"))
        host.power_on()
        host.wait_booted()
        b.start()
        wait_until(lambda: b.vipctl_raw("settings", "set", f"bgp.as={AS}", "bgp.hold=60s", "arbiter=none").returncode == 0, "a cluster")
        for config in (host.path("/var/lib/vipd/bgp/bird.conf"), b.data / "bgp/bird.conf"):
            wait_until(config.exists, "vipd has written BIRD's file")
        host.systemctl("start", "vipd-bgp")
        network.start_bird(b.netns, b.data / "bgp/bird.conf", b.data / "bgp/bird.ctl")
        network.wait_sessions_up(4)
        b.vipctl("vip", "add", VIP, "--name", "web", "--bgp", "--nodes", "a", "--wait")
        b.vipctl("vip", "set", "web", "--nodes", "all")
        network.wait_answers(VIP)
        yield network, host


def test_restart_of_bird_moves_the_vip_only_if_no_session_returns():
    with boot_network() as (network, host):
        moved = network.vip("web")["moved"]
        began_ms = max(row["since_ms"] for row in network.get_sessions("a"))

        def has_new_sessions():
            return all(row["state"] == "up" and row["since_ms"] > began_ms for row in network.get_sessions("a"))

        host.systemctl("restart", "vipd-bgp")
        wait_until(has_new_sessions, "a has new sessions", every=0.1)
        network.wait_answers(VIP)
        assert network.vip("web")["moved"] == moved

        host.node.exec("nft", "-f", "-", input=DROP_BGP)
        host.systemctl("restart", "vipd-bgp")
        wait_until(lambda: network["b"].has(VIP), "the VIP has moved")
        network.wait_answers(VIP)

        host.systemctl("stop", "vipd-bgp")
        assert not host.path("/var/lib/vipd/bgp/restarting").exists()
