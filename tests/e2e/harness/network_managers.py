"""Lets one of Debian's network managers configure eth0 of a node. The manager runs under its own systemd, in a container that shares
the node's network namespace and sees the unpacked packages in /usr. The cluster's client is the gateway and the DHCP server."""

import collections
import contextlib
import pathlib
import shutil
import subprocess

import pytest

import kernel
from cluster import ip, wait_until
from systemd_hosts import SystemdHost
from witness import spawn

FILES = pathlib.Path("/var/cache/vipd-tests/network")
GATEWAY4, GATEWAY6 = "10.77.0.250", "fd77::c"
ROUTED_SUBNET = "198.51.100.0/24"  # Every configuration has a route to it, besides the default routes.
USERS = {"systemd-network": 910, "messagebus": 911, "netdev": 912}

OVERLAY_PACKAGES = f"""
for dir in bin sbin lib libexec share; do
    layers=$(ls -d {FILES}/$dir {FILES}/usr/$dir 2>/dev/null | tr '\\n' :)
    [ -z "$layers" ] || mount -t overlay packages -o "lowerdir=$layers/usr/$dir" "/usr/$dir" || exit
done
# The managers set the sysctls of their network namespace, such as disable_ipv6.
SYSTEMD_NSPAWN_API_VFS_WRITABLE=network exec "$@"
"""

# The file at `path` consists of `head` and either `static` or `dhcp`. With DHCP, IPv6 is configured by router advertisements.
Manager = collections.namedtuple("Manager", "start path head static dhcp")
MANAGERS = {
    "networkd": Manager(
        start="systemctl start systemd-networkd",
        path="/etc/systemd/network/eth0.network",
        head="[Match]\nName=eth0\n[Network]\n",
        static="Address={ip4}/16\nAddress={ip6}/64\nGateway={gateway4}\nGateway={gateway6}\nIPv6AcceptRA=no\n"
        "[Route]\nDestination={routed}\nGateway={gateway4}\n",
        dhcp="DHCP=ipv4\n",
    ),
    "netplan": Manager(
        start="ldconfig -X && netplan apply",
        path="/etc/netplan/eth0.yaml",
        head="network:\n  version: 2\n  ethernets:\n    eth0:\n",
        static="      addresses: [{ip4}/16, '{ip6}/64']\n      accept-ra: false\n"
        "      routes: [{{to: default, via: {gateway4}}}, {{to: default, via: '{gateway6}'}}, {{to: {routed}, via: {gateway4}}}]\n",
        dhcp="      dhcp4: true\n",
    ),
    "NetworkManager": Manager(
        start="chmod 600 /etc/NetworkManager/system-connections/* && systemctl start NetworkManager && nmcli connection up eth0",
        path="/etc/NetworkManager/system-connections/eth0.nmconnection",
        head="[connection]\nid=eth0\ntype=ethernet\ninterface-name=eth0\n",
        static="[ipv4]\nmethod=manual\naddress1={ip4}/16,{gateway4}\nroute1={routed},{gateway4}\n"
        "[ipv6]\nmethod=manual\naddress1={ip6}/64,{gateway6}\n",
        dhcp="[ipv4]\nmethod=auto\n[ipv6]\nmethod=auto\n",
    ),
    "ifupdown": Manager(
        start="mkdir -p /run/network /var/lib/dhcp && ifup eth0",
        path="/etc/network/interfaces",
        head="auto eth0\n",
        static="iface eth0 inet static\n address {ip4}/16\n gateway {gateway4}\n up ip route add {routed} via {gateway4}\n"
        "iface eth0 inet6 static\n address {ip6}/64\n gateway {gateway6}\n",
        dhcp="iface eth0 inet dhcp\niface eth0 inet6 auto\n",
    ),
}


@contextlib.contextmanager
def run_dhcp_server(node):
    cluster = node.cluster
    kernel.sysctl(cluster.client, ipv6__conf__all__forwarding=1)
    options = ["--no-daemon", "--conf-file=/dev/null", "--port=0", "--interface=eth0", "--leasefile-ro", "--no-ping",
               "--dhcp-authoritative", "--dhcp-range=10.77.0.0,static", f"--dhcp-host={node.mac()},{node.ip4}",
               f"--dhcp-option=121,{ROUTED_SUBNET},{GATEWAY4},0.0.0.0/0,{GATEWAY4}", "--dhcp-range=fd77::,ra-only"]  # fmt: skip
    server = spawn(["ip", "netns", "exec", cluster.client, "dnsmasq", *options], stderr=subprocess.DEVNULL)
    try:
        yield
    finally:
        server.kill()
        server.wait()


def write_host_files(host):
    for name in ("dhcp", "network"):
        shutil.copytree(FILES / "etc" / name, host.path(f"/etc/{name}"), symlinks=True)
    with open(host.path("/etc/passwd"), "a") as passwd, open(host.path("/etc/group"), "a") as group:
        for name, number in USERS.items():
            passwd.write(f"{name}:x:{number}:{number}::/:/usr/sbin/nologin\n")
            group.write(f"{name}:x:{number}:\n")
    for unit in ("multi-user.target.wants/vipd.service", "dbus.service", "dbus.socket"):
        host.path(f"/etc/systemd/system/{unit}").unlink(missing_ok=True)
    host.path("/var/run").symlink_to("../run")
    host.write("/opt/vipd/bin/udevadm", "#!/bin/sh\n", mode=0o755)  # netplan calls it, but a container runs no udev.
    host.write("/etc/NetworkManager/NetworkManager.conf",
               "[main]\nno-auto-default=*\nauth-polkit=false\n[keyfile]\nunmanaged-devices=except:interface-name:eth0\n")  # fmt: skip


def write_configuration(host, manager, method):
    values = {"ip4": host.node.ip4, "ip6": host.node.ip6, "gateway4": GATEWAY4, "gateway6": GATEWAY6, "routed": ROUTED_SUBNET}
    host.write(manager.path, manager.head + getattr(manager, method).format(**values))


@contextlib.contextmanager
def run_network_manager(node, name, method):
    """Yields the SystemdHost in which the manager has been started. `method` is "static" or "dhcp". The host does not run vipd."""
    if not FILES.is_dir() or not shutil.which("systemd-nspawn") or not shutil.which("dnsmasq"):
        pytest.skip("the network managers, systemd-nspawn or dnsmasq are missing: tests/install all")
    host = SystemdHost(node)
    write_host_files(host)

    def has_booted():
        assert host.process.poll() is None, node.log_text()
        return host.run("systemctl", "start", "dbus", check=False).returncode == 0

    with contextlib.ExitStack() as stack:
        stack.callback(host.power_off)
        host.power_on(before=["unshare", "--mount", "sh", "-c", OVERLAY_PACKAGES, "sh"])
        wait_until(has_booted, "the host has booted")
        ip("-n", node.netns, "addr", "flush", "dev", "eth0", "scope", "global")
        write_configuration(host, MANAGERS[name], method)  # At boot, netplan would have applied it before the flush.
        if method == "dhcp":
            stack.enter_context(run_dhcp_server(node))
        started = host.run("sh", "-c", MANAGERS[name].start, check=False)
        assert started.returncode == 0, started.stderr + host.read_journal("--lines=30")
        yield host
