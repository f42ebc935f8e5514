"""Tests `vipctl init`, `invite` and `join`, which turn empty hosts into a cluster. A firewall passes only the documented port."""

import contextlib
import json
import os
import pathlib
import re
import stat
import subprocess

import pytest
import yaml

from cluster import CONFLICT, DONE, FAILED, PATIENCE_S, TIMED_OUT, USAGE, VIPCTL, VIPD, ip, run, wait_until
from empty_hosts import Hosts, build_setup_command
from wall_clock import DAY_S, WallClock
from witness import spawn

FIREWALL = """
add table inet guard
add chain inet guard input { type filter hook input priority 0; policy drop; }
add rule inet guard input iif lo accept
add rule inet guard input ct state established,related accept
add rule inet guard input meta l4proto { icmp, icmpv6 } accept
add rule inet guard input tcp dport 7400 accept
add rule inet guard input udp dport 7400 accept
"""


DROP_CLUSTER_UDP = """
add table inet guard
add chain inet guard input { type filter hook input priority 0; }
add rule inet guard input udp dport 7400 drop
"""


def appears_in_process_list(text):
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if text.encode() in (process / "cmdline").read_bytes():
                return True
    return False


def test_init_invite_and_join_make_a_cluster(say):
    with Hosts(5) as hosts:
        a, b, c, d, e = hosts
        for node in hosts:
            run("ip", "netns", "exec", node.netns, "nft", "-f", "-", input=FIREWALL)
        said = run(*build_setup_command(a, "init", "--address", a.ip4, "--cluster", "prod"))
        token = re.search(r"^ +(vipd1:\S+)$", said.stdout, re.MULTILINE).group(1)
        assert a.ip4 in said.stdout and "--witness" in said.stdout
        assert stat.S_IMODE(os.stat(a.folder / "cluster.key").st_mode) == 0o600
        assert "# The cluster's name." in a.config.read_text()

        assert hosts.run_setup(b, "join", f' "{token}" ')["nodes"] == 2  # A pasted token may have quotes and spaces around it.
        # A mail program may wrap and quote the token.
        (c.folder / "token").write_text(f"> vipctl join {token[:60]}\n> {token[60:]}\n>\n> Regards\n")
        joined = hosts.run_setup(c, "join", c.folder / "token")
        assert joined.pop("pid") in hosts.find_daemon_pids(c.folder)
        assert joined == {"cluster": "prod", "node": "c", "address": f"{c.ip4}:7400", "role": "voter", "nodes": 3, "voters": 3}
        doctor = c.vipctl_raw("doctor")
        if doctor.returncode != DONE:  # It must pass immediately after the join, unless a stall of the machine has cost a lease.
            assert any("lease-lost" in log.read_text() for log in hosts.folder.rglob("*.log")), doctor.stdout
            wait_until(lambda: all(row["status"] == "up" for row in b.rows("node", "list")), "every node is up again")
        assert [row["role"] for row in b.rows("node", "list")] == ["voter"] * 3
        b.vipctl("vip", "add", hosts.vip4(0), "--wait")
        say("three commands, three voters, a VIP")

        assert hosts.run_setup(a, "init", code=CONFLICT)["cause"] == "already-a-node"
        assert hosts.run_setup(b, "join", token, code=CONFLICT)["cause"] == "already-a-node"
        assert hosts.run_setup(d, "join", token, "--name", "a", code=CONFLICT)["cause"] == "name-in-use"
        assert hosts.run_setup(d, "join", token[:-3], code=USAGE)["cause"] == "malformed-token"
        listener = "import socket; s = socket.create_server(('', 7400)); print(flush=True); input()"
        with subprocess.Popen(["ip", "netns", "exec", d.netns, "/usr/bin/python3", "-c", listener],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:  # fmt: skip
            other.stdout.readline()
            assert hosts.run_setup(d, "join", token, code=CONFLICT)["cause"] == "address-in-use"
            other.stdin.close()
        say("what stands against it is said before anything is done")

        hosts.isolate("d")
        with subprocess.Popen(build_setup_command(d, "join", token), stderr=subprocess.PIPE, text=True) as late:
            wait_until(lambda: appears_in_process_list(f"--join\0{d.name}"), "vipd asks")
            assert not appears_in_process_list(token)
            refusal = late.communicate()[1]
        assert late.returncode == FAILED and "no answer" in refusal and "firewall" in refusal
        hosts.heal()
        say("a closed port is told, and ps does not show the invitation")

        ip("-n", e.netns, "-4", "addr", "flush", "dev", "eth0")
        refusal = hosts.run_setup(e, "join", token, code=FAILED)
        assert "unreachable" in refusal["error"] and "no route" in refusal["hint"] and "firewall" not in refusal["hint"]
        say("so is an address that a host with IPv6 alone does not reach")

        d.data.mkdir(exist_ok=True)
        (d.data / "log").touch()
        assert hosts.run_setup(d, "join", token, code=CONFLICT)["cause"] == "already-a-node"
        (d.data / "log").unlink()
        done = run(*build_setup_command(d, "join", "-", "--witness", start=False), input=b.vipctl("invite")["token"])
        assert f"-c {d.config}" in done.stdout and "witness: true" in d.config.read_text()
        assert {row["name"]: row["status"] for row in a.rows("node", "list")}["d"] == "down"
        d.start()
        wait_until(lambda: {row["name"]: row["status"] for row in a.rows("node", "list")}["d"] == "up", "d is up")
        say("with the start by hand, and the invitation of another member")

        assert not any(token in path.read_text(errors="replace") for path in hosts.folder.rglob("*.log"))
        key = (a.folder / "cluster.key").read_text().strip()
        assert key not in token and e.config.exists() is False


def test_common_setup_mistakes_are_explained_and_leave_nothing_behind(say):
    """Each mistaken setup command must end with a working node or with advice for the user, and must
    leave nothing that would obstruct the next attempt."""
    with Hosts(3) as hosts:
        a, b, c = hosts
        no_daemon = run("ip", "netns", "exec", a.netns, VIPCTL, "-s", a.control, "invite", "-o", "json", check=False)
        assert no_daemon.returncode == FAILED and json.loads(no_daemon.stdout)["cause"] == "no-daemon"
        for address, answer in {
            "10.77.99.99": f"this host has no address 10.77.99.99 that other hosts can reach|it has {a.ip4} (eth0), {a.ip6} (eth0)",
            "10.0.0.300": "is not a valid address for a node", f"{a.ip4}:740000": "is not a valid address for a node",
            "::": "has no address ::", "fe80::1": "has no address fe80::1", "no-such-host.invalid": "nor a known host name",
        }.items():  # fmt: skip
            error = hosts.run_setup(a, "init", "--address", address, code=USAGE)
            for words in answer.split("|"):
                assert words in error["error"] + error.get("hint", ""), error
        assert a.ip4 in hosts.run_setup(a, "join", a.ip4, code=USAGE)["error"]
        hosts.run_setup(a, "init", "--timing", "quick", code=FAILED)
        assert not a.config.exists() and not (a.folder / "cluster.key").exists()
        a.config.write_text("cluster: old\n")
        assert str(a.config) in hosts.run_setup(a, "init", code=CONFLICT)["error"]
        a.config.unlink()
        say("slips are told, and leave nothing")

        ip("-n", a.netns, "link", "add", "eth1", "type", "veth", "peer", "name", "eth2")
        ip("-n", a.netns, "addr", "add", "10.99.0.1/24", "dev", "eth1")
        ip("-n", a.netns, "link", "set", "eth1", "up")
        several = hosts.run_setup(a, "init", code=USAGE)["error"]
        assert f"{a.ip4} (eth0)" in several and "10.99.0.1 (eth1)" in several
        # The address has a prefix length, as in the output of `ip address`.
        founded = hosts.run_setup(a, "init", "--address", f"{a.ip6}/64")
        assert founded["address"] == f"[{a.ip6}]:7400"

        (b.folder / "cluster.key").write_text("of another cluster\n")
        assert hosts.run_setup(b, "join", founded["token"], code=CONFLICT)["cause"] == "file-exists"
        (b.folder / "cluster.key").unlink()
        lonely = hosts.run_setup(b, "join", founded["token"], "--address", "127.0.0.1", code=USAGE)
        assert "127.0.0.1" in lonely["error"]
        assert len(a.rows("node", "list")) == 1
        say("the cluster has nobody who does not come")

        assert hosts.run_setup(b, "join", founded["token"], env={**os.environ, **WallClock(hosts.folder, DAY_S).env})["nodes"] == 2
        assert hosts.run_setup(c, "join", founded["token"])["nodes"] == 3
        say("a clock that is a day off, and IPv6 alone")


def format_read_only_mount(folder):
    return f"mount --bind {folder} {folder}; mount -o remount,bind,ro {folder}"


@pytest.mark.release
def test_unsuitable_host_is_reported_before_anything_changes(say):
    """The problem is reported before anything changes on the host or in the cluster. Once it is fixed, the same command works."""
    with Hosts(4) as hosts:
        a, b, c, d = hosts
        assert "x #y" in hosts.run_setup(a, "init", "--cluster", "x #y", code=USAGE)["error"]
        for kind in ("", ", socket.SOCK_DGRAM"):
            listener = f"import socket, sys; s = socket.socket(socket.AF_INET{kind}); s.bind(('', 7400))\n"
            listener += f"{'' if kind else 's.listen(); '}print(flush=True); sys.stdin.read()"
            with subprocess.Popen(["ip", "netns", "exec", a.netns, "/usr/bin/python3", "-c", listener],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:  # fmt: skip
                other.stdout.readline()
                assert hosts.run_setup(a, "init", code=CONFLICT)["cause"] == "address-in-use"
                other.stdin.close()
        assert not a.config.exists()
        a.data.touch()
        assert "Not a directory" in hosts.run_setup(a, "init", code=FAILED)["error"], "vipd's own last words"
        for path in (a.data, a.config, a.folder / "cluster.key"):
            path.unlink()
        (a.data / "lost+found").mkdir(parents=True)
        token = hosts.run_setup(a, "init")["token"]
        say("init: another program at the port, a data directory that is none, a file system of its own")

        full = f"mount -t tmpfs -o size=16k tmpfs {b.folder}; head -c 16k /dev/zero >{b.folder}/all || true"
        assert "Read-only" in hosts.run_setup(b, "join", token, under=format_read_only_mount(b.folder), code=FAILED)["error"]
        assert "No space" in hosts.run_setup(b, "join", token, under=full, code=FAILED)["error"]
        assert [row["name"] for row in a.rows("node", "list")] == ["a"]
        assert hosts.run_setup(b, "join", token)["nodes"] == 2
        say("join: a disk that cannot be written, or is full")

        for node in (c, d):
            node.exec("nft", "-f", "-", input=DROP_CLUSTER_UDP)
        joining = [*build_setup_command(c, "join", token), "--timeout", "10m"]
        with spawn(joining, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as joins:
            try:
                assert b"allow UDP to port 7400" in joins.stderr.readline(), "the hint comes while the command still waits"
                c.exec("nft", "delete", "table", "inet", "guard")
                assert joins.wait(PATIENCE_S) == DONE
            finally:
                joins.kill()
        refused = run(*build_setup_command(d, "join", token), "--timeout", "20s", check=False)
        assert refused.returncode == TIMED_OUT and "UDP" in refused.stderr.partition("not exchanging heartbeats")[2]
        say("and a port that is closed for UDP alone")


def test_init_quotes_names_that_yaml_would_misread():
    with Hosts(1) as (a,):
        folder = a.folder / "x #y: z"
        folder.mkdir()
        a.config, a.data = folder / "etc" / "vipd.yaml", folder / "data"
        answer = a.cluster.run_setup(a, "init", "--name", "null", "--cluster", "1.10", under="umask 077")
        assert answer["node"] == "null" and [row["name"] for row in a.rows("node", "list")] == ["null"]
        assert a.data.is_dir() and (folder / "etc" / "cluster.key").exists()
        written = yaml.safe_load(a.config.read_text())
        assert (written["node"], written["cluster"], [*written["peers"]]) == ("null", "1.10", ["null"])
        # The folder must be readable, because the service does not run as root.
        assert stat.S_IMODE((folder / "etc").stat().st_mode) == 0o755


FIPS = """
openssl_conf = openssl
[openssl]
alg_section = algorithms
[algorithms]
default_properties = fips=yes
"""


def test_fips_mode_without_a_provider_is_reported():
    """Restarting cannot help, so vipd exits with status 5, which the systemd unit lists in
    RestartPreventExitStatus."""
    with Hosts(2) as (a, b):
        (a.folder / "openssl.cnf").write_text(FIPS)
        env = {**os.environ, "OPENSSL_CONF": str(a.folder / "openssl.cnf")}
        a.write_config()
        done = run("ip", "netns", "exec", a.netns, VIPD, "-c", a.config, env=env, check=False)
        output = done.stdout + done.stderr
        assert done.returncode == 5 and "HKDF" in output and "openssl.cnf" in output
        a.config.unlink()
        token = a.cluster.run_setup(b, "init", "--address", b.ip4)["token"]
        refused = a.cluster.run_setup(a, "join", token, code=FAILED, env=env)
        assert "HKDF" in refused["error"] and "openssl list" in refused["hint"]
