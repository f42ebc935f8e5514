"""Tests, under real systemd, what the other processes of the daemon's user can reach (docs/reference/threat-model.md)."""

import shutil

import pytest

from cluster import CALM, TOP, wait_until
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
        wait_until(lambda: host.run("vipctl", "status", check=False).returncode == 0, "the cluster has formed")
        yield host


def test_only_the_daemon_gives_orders_to_vipd_units(host):
    host.run(*AS_DAEMON_USER, "/etc/vipd/checks.d/order")
    with_all_capabilities = [*AS_DAEMON_USER, "unshare", "--map-root-user"]
    if host.run(*with_all_capabilities, "true", check=False).returncode == 0:
        host.run(*with_all_capabilities, "/etc/vipd/checks.d/order")

    host.vipctl("vip", "add", "10.77.1.1/16", "--unit", "app", "--wait")
    host.vipctl("check", "add", "order", "--exec", "order", "--every", "20s", "--time", "15s", "--rise", "1")
    host.vipctl("vip", "add", "10.77.1.2/16", "--require", "order")
    wait_until(lambda: "check=order" in host.read_journal("VIPD_MSG_ID=check-passes"), "the check is refused")
    assert host.systemctl("show", "-P", "ActiveState", "app", "spare").split() == ["active", "inactive"]
    assert host.read_journal("--quiet", "VIPD_MSG_ID=units-lost") == ""


def write_private_file(host, path, text):
    """Replaces the file by renaming, as editors and configuration managers do."""
    host.write(f"{path}.new", text, mode=0o600)
    host.run("chown", "vipd:vipd", f"{path}.new")
    host.run("mv", f"{path}.new", path)


def test_bird_reads_its_included_files_and_no_secrets(host):
    shutil.copy(TOP / "src/io/bgp/vipd-bgp.service", host.path("/etc/systemd/system"))
    write_private_file(host, "/etc/vipd/options.conf", 'include "options.d/*.conf"; # more\n')
    write_private_file(host, "/etc/vipd/options.d/first.conf", "no such option;\n")
    with host.path("/etc/vipd/vipd.yaml").open("a") as config:
        config.write("bgp: {neighbors: [10.77.0.250], include: /etc/vipd/options.conf}\n")
    host.systemctl("restart", "vipd")
    host.vipctl("settings", "set", "bgp.as=65100")
    wait_until(host.path("/var/lib/vipd/bgp/bird.conf").exists, "vipd has written BIRD's file")
    host.systemctl("start", "vipd-bgp")
    wait_until(lambda: "first.conf:1" in host.read_journal(), "BIRD names the wrong line")
    write_private_file(host, "/etc/vipd/options.d/first.conf", 'description "corrected";\n')
    show = ["birdc", "-s", "/var/lib/vipd/bgp/bird.ctl", "show", "protocols", "all"]
    wait_until(lambda: "corrected" in host.run(*show, check=False).stdout, "BIRD runs with the corrected file", every=0.3)
    wait_until(lambda: "Started" in host.read_journal("-t", "bird"), "BIRD's log reaches the journal")

    secrets = ["/etc/vipd/cluster.key", "/etc/vipd/hooks.d/hcloud.conf", "/etc/vipd/netrc", "/etc/elsewhere/etcd.key"]
    for path in secrets:
        write_private_file(host, path, host.node.cluster.key.read_text())
    host.run("systemd-run", "--unit=hook", "--uid=vipd", "--service-type=exec", "/bin/sleep", "infinity")
    hook, bird = (host.systemctl("show", "-P", "MainPID", unit) for unit in ("hook", "vipd-bgp"))
    secrets += ["/var/lib/vipd/vipd.db", f"/proc/{hook}/root/etc/vipd/cluster.key", "/run/vipd-units.sock", "/run/vipd/control.sock"]
    uid, gid = host.run("ps", "-o", "uid=,gid=", bird).stdout.split()
    as_bird = ["nsenter", "--target", bird, "--mount", "--setuid", uid, "--setgid", gid]

    def list_readable(user, paths):
        return host.run(*user, "sh", "-c", 'for path; do [ ! -r "$path" ] || echo "$path"; done', "-", *paths).stdout.split()

    assert list_readable(AS_DAEMON_USER, secrets) == secrets
    assert list_readable(as_bird, secrets) == []
