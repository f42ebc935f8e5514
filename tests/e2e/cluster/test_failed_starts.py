"""Tests, under real systemd, what an administrator learns when vipd does not start."""

import json

import pytest

from cluster import CALM, FAILED, wait_until
from systemd_hosts import systemd_hosts


def assert_start_fails_for_good(host, status, words):
    def doctor_names_the_reason():
        done = host.run("vipctl", "doctor", "-o", "json", check=False)
        answer = json.loads(done.stdout)
        assert (done.returncode, answer["cause"]) == (FAILED, "no-daemon")
        return words in answer["error"]

    host.run("systemctl", "start", "vipd", check=False)
    wait_until(lambda: host.systemctl("show", "-PActiveState", "vipd") == "failed", "systemd gives up", every=0.1)
    assert host.systemctl("show", "-PExecMainStatus", "vipd") == str(status)
    wait_until(doctor_names_the_reason, f"doctor says '{words}'", every=0.1)


@pytest.mark.weight(2)
def test_doctor_says_why_vipd_does_not_start():
    with systemd_hosts(["a"], CALM) as (_, hosts):
        host = hosts["a"]
        host.power_on()
        host.wait_booted()
        host.systemctl("stop", "vipd")

        host.run("chown", "root", "/etc/vipd/cluster.key")
        assert "chown vipd" in host.run("vipd", "--check").stdout
        assert_start_fails_for_good(host, 2, "cluster.key")
        host.run("chown", "vipd", "/etc/vipd/cluster.key")

        host.run("sh", "-c", "cd /var/lib/vipd && rm -f vipd.db-* && yes | head -c 8192 >vipd.db")
        assert_start_fails_for_good(host, 4, "vipctl join --replace")


@pytest.mark.release
@pytest.mark.weight(2)
def test_unit_of_a_removed_node_has_not_failed():
    with systemd_hosts(["a", "b", "c"], CALM) as (_, hosts):
        for host in hosts.values():
            host.power_on()
        for host in hosts.values():
            host.wait_booted()
        a, _, c = hosts.values()
        removal = ["vipctl", "node", "remove", "c", "--force", "--wait"]
        wait_until(lambda: a.run(*removal, check=False).returncode == 0, "c is removed", every=0.5)
        wait_until(lambda: c.systemctl("show", "-PActiveState", "vipd") in ("inactive", "failed"), "the daemon has ended", every=0.1)
        assert c.systemctl("show", "-PResult", "vipd") == "success"
        assert "removed" in json.loads(c.run("vipctl", "doctor", "-o", "json", check=False).stdout)["error"]
