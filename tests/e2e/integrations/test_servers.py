"""Tries the settings of docs/recipes/servers.md with the real servers. The tests read them from that page."""

import contextlib
import os
import re
import signal
import subprocess
import time

import pytest

from cluster import CALM, DONE, TOP, Cluster, run, wait_until
from service_probes import read_metric
from witness import spawn

VIP = "10.77.1.1"


def read_block(heading, index=0):
    """Returns a code block below a heading of the page, with the VIP of the tests."""
    section = (TOP / "docs/recipes/servers.md").read_text().split(f"## {heading}\n")[1]
    return re.findall(r"```\w+\n(.*?)```", section, re.DOTALL)[index].replace("10.0.0.50/24", f"{VIP}/16")


@pytest.fixture
def cluster():
    with Cluster(3, profile=CALM) as made:
        made.processes = []
        for node in made:
            node.extra["checks-dir"] = node.folder / "checks.d"
            node.extra["checks-dir"].mkdir(mode=0o755)
        made.start().wait_formed()
        try:
            yield made
        finally:
            for process in made.processes:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.wait()


def start(cluster, netns, name, *command):
    """Starts a server in a PID namespace, so that its children end with it."""
    with open(cluster.folder / f"{name}.log", "wb") as log:
        process = spawn(["ip", "netns", "exec", netns, "unshare", "--pid", "--fork", "--kill-child", *command],
                        stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)  # fmt: skip
    cluster.processes.append(process)
    return process


def run_client(cluster, *command):
    return run("ip", "netns", "exec", cluster.client, *command, check=False)


def allow_nonlocal_bind(node):
    node.exec("sysctl", "-p", "-", input=read_block("A server that names the VIP"))


def wait_until_listening(node, port):
    wait_until(lambda: node.exec("ss", "-Hltn", f"sport = {port}").stdout, f"{node.name} listens at {port}")


def add_vip(cluster, owner):
    cluster.add_vip(f"{VIP}/16", "--name", "vip", "--prefer", f"{owner.name}=100")
    cluster.move("vip", owner)


def test_nginx_binds_the_vip_with_ip_nonlocal_bind(cluster):
    a = cluster["a"]
    config = a.folder / "nginx.conf"
    config.write_text(f"daemon off; master_process off; pid {a.folder}/nginx.pid; events {{}}\n"
                      f"http {{ access_log off; server {{ listen {VIP}:80; listen [fd77::1:1]:80; return 200 a; }} }}")  # fmt: skip
    command = ["nginx", "-e", "stderr", "-c", config]
    assert "Cannot assign requested address" in a.exec(*command, check=False).stderr
    allow_nonlocal_bind(a)
    start(cluster, a.netns, "nginx", *command)
    wait_until_listening(a, 80)
    add_vip(cluster, a)
    cluster.add_vip("fd77::1:1/64", "--prefer", "a=100")
    for host in (VIP, "[fd77::1:1]"):
        wait_until(lambda h=host: run_client(cluster, "curl", "-sg", "--noproxy", "*", "-m", "3", h).stdout == "a", host)


def test_the_check_of_nginx_keeps_the_vip_where_nginx_runs(cluster):
    a, b, _ = cluster
    config = b.folder / "nginx.conf"
    config.write_text(f"daemon off; master_process off; pid {b.folder}/nginx.pid; events {{}}\n"
                      f"http {{ access_log off; {read_block('Check nginx')} }}")  # fmt: skip
    start(cluster, b.netns, "nginx", "nginx", "-e", "stderr", "-c", config)
    cluster.add_vip(f"{VIP}/16", "--name", "web", "--prefer", "a=100")
    for line in read_block("Check nginx", 1).splitlines():
        a.vipctl(*line.split()[1:])
    wait_until(lambda: a.rows("check", "list")[0]["nodes"].get("b") == "passes", "nginx passes the check")
    wait_until(lambda: cluster.vip("web")["owner"] == "b", "the VIP is where nginx runs")


def test_dnsmasq_answers_at_a_later_vip_with_bind_dynamic(cluster):
    a, b, _ = cluster
    for node, settings in ((a, read_block("dnsmasq")), (b, "bind-interfaces\ninterface=eth0\n")):
        (node.folder / "dnsmasq.conf").write_text(f"{settings}no-resolv\nhost-record=shop.test,192.0.2.7\n")
        start(cluster, node.netns, f"dnsmasq-{node.name}", "dnsmasq", "--no-daemon", "-C", node.folder / "dnsmasq.conf")
        wait_until_listening(node, 53)

    def resolves(server):
        return "192.0.2.7" in run_client(cluster, "timeout", "2", "busybox", "nslookup", "-type=a", "shop.test", server).stdout

    wait_until(lambda: resolves(b.ip4), "b answers at its own address")
    add_vip(cluster, b)
    assert not resolves(VIP)
    cluster.move("vip", a)
    wait_until(lambda: resolves(VIP), "a answers at the VIP")


def start_samba(node, settings):
    folder = node.folder / "samba"
    (folder / "share/watched").mkdir(parents=True)
    folders = "".join(f"{key} = {folder}\n" for key in ("private dir", "lock dir", "state directory", "cache directory", "pid directory"))
    (folder / "smb.conf").write_text(f"[global]\n{settings}{folders}ncalrpc dir = {folder}/rpc\nlog file = {folder}/log\n"
                                     "map to guest = bad user\nguest account = root\nload printers = no\nsmb ports = 445\n"
                                     f"[share]\npath = {folder}/share\nguest ok = yes\n")  # fmt: skip
    command = ["smbd", "--foreground", "--no-process-group", "-l", folder, "-s", folder / "smb.conf"]
    start(node.cluster, node.netns, f"smbd-{node.name}", *command)
    wait_until_listening(node, 445)


@pytest.mark.release
def test_samba_serves_a_later_vip_and_its_waiting_client_notices_a_power_loss(cluster):
    a, b, c = cluster
    for node in (a, b):
        allow_nonlocal_bind(node)
        start_samba(node, read_block("Samba"))
    start_samba(c, "bind interfaces only = yes\ninterfaces = lo eth0\n")
    smbclient = ["smbclient", "-s", a.folder / "samba/smb.conf", "-N", f"//{VIP}/share", "-c"]
    add_vip(cluster, c)
    assert "CONNECTION_REFUSED" in run_client(cluster, *smbclient, "ls").stderr
    a.vipctl("vip", "set", "vip", "--nodes", "a,b")
    cluster.move("vip", a)

    waiting = start(cluster, cluster.client, "notify", *smbclient, "notify watched")
    wait_until(lambda: read_metric(b, "vipd_connections_learned_total") or waiting.poll() is not None, "b knows the connection")
    assert waiting.poll() is None, (cluster.folder / "notify.log").read_text()
    a.carry(False)
    a.kill()
    wait_until(lambda: waiting.poll() is not None, "the waiting client has ended")
    assert "CONNECTION_RESET" in (cluster.folder / "notify.log").read_text()
    assert run_client(cluster, *smbclient, "ls").returncode == 0


# With this program, the former master passes beside the new one for about ten seconds.
IGNORES_SENTINEL = "#!/bin/sh\ncase $(redis-cli role) in master*) exit 0 ;; slave*) echo replica ;; esac\nexit 1\n"


@pytest.mark.parametrize("program", [None, pytest.param(IGNORES_SENTINEL, marks=pytest.mark.release)], ids=["included", "own"])
def test_vip_follows_sentinel_there_and_back(cluster, program, say):
    a, b, _ = cluster
    for node in a, b:
        if program is not None:
            (node.extra["checks-dir"] / "redis").write_text(program)
            (node.extra["checks-dir"] / "redis").chmod(0o755)
        common = f'bind * -::*\nprotected-mode no\ndir {node.folder}\n'
        replication = "" if node is a else f"replicaof {a.ip4} 6379\n"
        (node.folder / "redis.conf").write_text(f'{common}{replication}save ""\nrepl-diskless-sync-delay 0\n')
        (node.folder / "sentinel.conf").write_text(f"{common}sentinel monitor mymaster {a.ip4} 6379 2\n")
        start(cluster, node.netns, f"redis-{node.name}", "redis-server", node.folder / "redis.conf")
    wait_until(lambda: "state=online" in a.exec("redis-cli", "info", "replication", check=False).stdout, "b replicates")
    for node in a, b:
        start(cluster, node.netns, f"sentinel-{node.name}", "redis-server", node.folder / "sentinel.conf", "--sentinel")
    add_check, add_address = (line.split()[1:] for line in read_block("Redis with Sentinel").splitlines())
    a.vipctl(*add_check)
    a.vipctl(*add_address, "--nodes", "a,b")

    def wait_for_master(master, replica):
        wanted = {master.name: "primary", replica.name: "replica"}.items()
        wait_until(lambda: wanted <= a.vipctl("check", "show", "master")["roles"].items(), f"only {master.name} is a master", every=0.5)
        wait_until(lambda: cluster.owner("redis") is master, "the VIP is on the master", every=0.1)
        wait_until(lambda: a.vipctl_raw("doctor").returncode == DONE, "doctor finds no problem", every=0.2)

    wait_for_master(a, b)
    for old, new in (a, b), (b, a):
        fail_over = ("redis-cli", "-p", "26379", "sentinel", "failover", "mymaster")
        wait_until(lambda: old.exec(*fail_over, check=False).stdout == "OK\n", "a failover", every=0.2)
        begun = time.monotonic()
        wait_until(lambda: cluster.owner("redis") is new, "the VIP follows", every=0.1)
        say(f"the VIP followed SENTINEL FAILOVER after {time.monotonic() - begun:.1f} s")
        wait_until(lambda: run_client(cluster, "redis-cli", "-h", VIP, "set", "key", new.name).stdout == "OK\n", "a client writes")
        assert new.exec("redis-cli", "get", "key").stdout == f"{new.name}\n"
        wait_for_master(new, old)
