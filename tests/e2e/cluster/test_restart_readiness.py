"""`systemctl restart vipd` returns only when the node acks heartbeats again, so that the next voter can be restarted at once."""

import pytest

from cluster import CALM, wait_until
from sites.rules import HAS_TCX
from systemd_hosts import systemd_hosts

pytestmark = [pytest.mark.weight(2), pytest.mark.skipif(not HAS_TCX, reason="this kernel has no tcx")]

READY_WAIT_MAX_S = 3


def measure_activation_s(host):
    """Returns the time from the start of the daemon's process until systemd learned that it is ready."""
    names = ("ExecMainStartTimestampMonotonic", "ActiveEnterTimestampMonotonic")
    start_us, ready_us = (int(host.systemctl("show", "--value", "--property", name, "vipd")) for name in names)
    return (ready_us - start_us) / 1e6


def test_restart_waits_for_the_other_voters_but_not_for_ever():
    with systemd_hosts(["a", "b", "c"], CALM) as (_, hosts):
        a, b, c = hosts.values()
        for host in hosts.values():
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
        wait_until(lambda: a.run("vipctl", "doctor", check=False).returncode == 0, "the cluster is healthy")
        for host in hosts.values():
            host.systemctl("restart", "vipd")

        b.power_off()
        c.power_off()
        a.systemctl("restart", "vipd")
        assert measure_activation_s(a) >= READY_WAIT_MAX_S
