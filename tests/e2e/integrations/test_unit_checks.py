"""Tests `check add --unit` on a host with real systemd, where vipd runs in the sandbox of vipd.service."""

import json

import pytest

from cluster import CALM, USAGE, wait_until
from systemd_hosts import systemd_hosts

pytestmark = [pytest.mark.weight(2), pytest.mark.limit(300)]


def enable_system_bus(host):
    for name, line in {"passwd": "messagebus:x:902:902::/:/usr/sbin/nologin", "group": "messagebus:x:902:"}.items():
        host.write(f"/etc/{name}", host.path(f"/etc/{name}").read_text() + line + "\n")
    for unit in ("dbus.socket", "dbus.service"):
        host.path(f"/etc/systemd/system/{unit}").unlink()


@pytest.mark.parametrize(("has_bus", "output"), [(True, "the unit is inactive"), (False, "the unit is not started")])
def test_vip_follows_the_state_of_a_unit(has_bus, output):
    with systemd_hosts(["a"], CALM) as (_, hosts):
        host = hosts["a"]
        host.write("/etc/systemd/system/app.service", "[Service]\nExecStart=/bin/sleep infinity\n")
        if has_bus:
            enable_system_bus(host)
        host.power_on()
        host.wait_booted()

        def has_vip():
            return "10.77.1.1/" in host.run("ip", "address").stdout

        host.vipctl("check", "add", "app", "--unit", "app", "--every", "1s", "--fall", "1", "--rise", "1", "--all-failed", "release")
        host.vipctl("vip", "add", "10.77.1.1/16", "--dev", "eth0", "--require", "app")
        wait_until(lambda: output in host.run("vipctl", "check", "show", "app").stdout, "the check fails")
        assert not has_vip()
        host.systemctl("start", "app")
        wait_until(has_vip, "the VIP is up")
        host.systemctl("kill", "--signal=KILL", "app")
        wait_until(lambda: not has_vip(), "the VIP is released")


def test_checks_that_cannot_work_are_reported():
    with systemd_hosts(["a"], CALM) as (_, hosts):
        host = hosts["a"]
        host.power_on()
        host.wait_booted()

        def list_causes():
            status = json.loads(host.run("vipctl", "status", "-o", "json", check=False).stdout)
            return [problem["cause"] for problem in status["problems"]]

        host.vipctl("check", "add", "app", "--tcp", "10.77.1.1:80")
        assert host.vipctl("vip", "add", "10.77.1.1/16", "--dev", "eth0", "--require", "app", "--unit", "app")["warnings"]
        wait_until(lambda: "check-circular" in list_causes(), "the check is a problem")
        assert "warnings" not in host.vipctl("check", "set", "app", "--scope", "owner")
        assert host.run("vipctl", "check", "set", "app", "--weight", "1", check=False).returncode == USAGE
        assert host.vipctl("vip", "set", "10.77.1.1", "--unit", "none")["warnings"]

        host.run("touch", "/tmp/ok")
        assert ["/tmp" in text for text in host.vipctl("check", "set", "app", "--file", "/tmp/ok", "--scope", "vip")["warnings"]] == [True]
        assert "check-circular" not in list_causes()
        wait_until(lambda: "sandbox" in host.run("vipctl", "check", "show", "app").stdout, "the sandbox is named")
