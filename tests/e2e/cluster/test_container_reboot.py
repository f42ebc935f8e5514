"""A maintenance with --reboot on hosts that are system containers, which share the kernel and its boot id."""

import pytest
from cluster import CALM, wait_until
from systemd_hosts import systemd_hosts

pytestmark = pytest.mark.weight(2)


@pytest.mark.limit(300)
def test_maintenance_notices_the_reboot_of_a_container_and_not_a_restart():
    with systemd_hosts(["a", "b", "c"], CALM) as (_, hosts):
        for host in hosts.values():
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
        a, b = hosts["a"], hosts["b"]

        def is_healthy():
            return a.run("vipctl", "doctor", check=False).returncode == 0

        def get_status():
            return a.vipctl("maintenance", "status")

        wait_until(is_healthy, "the cluster is healthy", every=0.3)
        a.run("vipctl", "maintenance", "run", "--reboot", "--detach", "--nodes", "b", "--", "true")
        wait_until(lambda: get_status().get("waits_cause") == "not-rebooted", "it waits for b")
        b.systemctl("restart", "vipd")
        wait_until(lambda: get_status().get("waits_cause") == "not-rebooted", "it still waits")
        b.power_off()
        b.power_on()
        wait_until(lambda: get_status()["state"] == "done", "the maintenance is done", every=0.3)
