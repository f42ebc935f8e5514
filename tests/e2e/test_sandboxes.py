"""Tests, under real systemd, what the other processes of the daemon's user can reach (docs/security.md)."""

import pytest

from cluster import CALM, PATIENCE_S, wait_until
from systemd_hosts import systemd_hosts

pytestmark = [pytest.mark.xdist_group("sandboxes"), pytest.mark.limit(300)]

# This program asks vipd-units to run spare.service (src/base/unit_message.h), and passes if it gets no reply. It connects more often
# than systemd lets a socket start its service.
ORDER = """#!/usr/bin/python3
import contextlib, socket, struct, sys
for _ in range(40):
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as helper:
        helper.connect("/run/vipd-units.sock")
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            helper.send(struct.pack("=IIQQ128sB3x", 1, 1, 1, 2**62, b"spare.service", 1))
            if helper.recv(4096):
                sys.exit("obeyed")
"""
AS_DAEMON_USER = ["setpriv", "--reuid=vipd", "--regid=vipd", "--clear-groups"]


@pytest.fixture(scope="module", name="host")
def boot_host():
    with systemd_hosts(["a"], CALM) as (_, hosts):
        host = hosts["a"]
        for unit in ("app", "spare"):
            host.write(f"/etc/systemd/system/{unit}.service", "[Service]\nExecStart=/bin/sleep infinity\n")
            host.write(f"/etc/vipd/units.d/{unit}.service", "")
        host.write("/etc/vipd/checks.d/order", ORDER, mode=0o755)
        host.power_on()
        host.wait_booted()
        wait_until(lambda: host.run("vipctl", "status", check=False).returncode == 0, PATIENCE_S, "the cluster has formed")
        yield host


def test_only_the_daemon_gives_orders_to_vipd_units(host):
    host.run(*AS_DAEMON_USER, "/etc/vipd/checks.d/order")
    with_all_capabilities = [*AS_DAEMON_USER, "unshare", "--map-root-user"]
    if host.run(*with_all_capabilities, "true", check=False).returncode == 0:
        host.run(*with_all_capabilities, "/etc/vipd/checks.d/order")

    host.vipctl("vip", "add", "10.77.1.1/16", "--unit", "app", "--wait")
    host.vipctl("check", "add", "order", "--exec", "order", "--every", "20s", "--time", "15s", "--rise", "1")
    host.vipctl("vip", "add", "10.77.1.2/16", "--require", "order")
    wait_until(lambda: "check=order" in host.read_journal("VIPD_MSG_ID=check-passes"), PATIENCE_S, "the check is refused")
    assert host.systemctl("show", "-P", "ActiveState", "app", "spare").split() == ["active", "inactive"]
    assert host.read_journal("--quiet", "VIPD_MSG_ID=units-lost") == ""
