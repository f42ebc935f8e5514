"""Tests the health check programs that `vipctl import` generates from keepalived's checkers: each must
give the same result for a server as the original checker."""

import concurrent.futures
import pathlib
import re
import subprocess
import sys

import pytest

import backends
from cluster import PATIENCE_S, VIPCTL, Cluster, run, wait_until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench"))
import rival  # noqa: E402
from programs import start_in  # noqa: E402


def format_url_checker(path, more="", kind="HTTP_GET", outside=""):
    return f"{kind} {{\n{outside}\nurl {{\npath {path}\n{more}\n}}\n}}"


SUM = "5d41402abc4b2a76b9719d911017c592"  # the MD5 digest of "hello"
NAMED = "virtualhost www.example.org"

# Each row has the server's port, the checker's configuration, and whether the server passes.
CHECKERS = [
    (backends.HTTP, format_url_checker("/"), True),
    (backends.HTTP, format_url_checker("/missing"), False),
    (backends.HTTP, format_url_checker("/sum", f"digest {SUM}"), True),
    (backends.HTTP, format_url_checker("/", f"digest {SUM}"), False),
    (backends.HTTP, format_url_checker("/host"), False),
    (backends.HTTP, format_url_checker("/host", NAMED), True),
    (backends.HTTP, format_url_checker("/host", outside=NAMED), True),
    (backends.HTTP, "HTTP_GET {\nurl {\npath /\n}\nurl {\npath /missing\n}\n}", False),
    (1, f"HTTP_GET {{\nconnect_port {backends.HTTP}\nurl {{\npath /\n}}\n}}", True),
    (backends.HTTPS, format_url_checker("/", kind="SSL_GET"), True),
    (backends.HTTPS, format_url_checker("/host", NAMED, "SSL_GET"), True),
    (backends.HTTPS, format_url_checker("/"), False),
    (backends.HTTP, format_url_checker("/", kind="SSL_GET"), False),
    (backends.HTTP, "MISC_CHECK {\nmisc_path /bin/true\n}", True),
    (backends.HTTP, "MISC_CHECK {\nmisc_path \"/bin/sh -c 'exit 3'\"\n}", False),
    (backends.HTTP, "MISC_CHECK {\nmisc_path \"/bin/sh -c 'exit 3'\"\nmisc_dynamic\n}", True),
]


def get_server_address(i):
    return f"127.1.0.{i + 1}"


def format_real_server(i):
    port, checker, _ = CHECKERS[i]
    return f"real_server {get_server_address(i)} {port} {{\n{checker}\n}}\n"


def format_virtual_server(port, reals, patience_s=2):
    times = f"delay_loop 1\nconnect_timeout {patience_s}\nretry 1\nlvs_method NAT\nprotocol TCP\nwarmup 0"
    return f"virtual_server 10.77.9.1 {port} {{\n{times}\n{reals}}}\n"


@pytest.fixture(scope="module")
def node():
    """Yields a node that runs the test servers on all its loopback addresses."""
    with Cluster(1) as cluster:
        made = cluster["a"]
        certificate = cluster.folder / "certificate"
        made_key = run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=x", "-keyout", "-")
        certificate.write_text(made_key.stdout)
        with start_in(made.netns, "/usr/bin/python3", backends.__file__, certificate, stdout=subprocess.PIPE) as servers:
            assert servers.stdout.readline() == "ready\n"
            yield made
            servers.kill()


def test_generated_check_programs_give_the_expected_results(node):
    """Each virtual_server gets a second real_server with a different checker. That makes the import
    generate a check program for each virtual_server."""
    other = f"real_server 127.1.1.1 1 {{\n{format_url_checker('/never', NAMED)}\n}}\n"
    config = node.folder / "a.conf"
    config.write_text("".join(format_virtual_server(1000 + i, format_real_server(i) + other, PATIENCE_S) for i in range(len(CHECKERS))))
    folder = node.folder / "made"
    run(VIPCTL, "import", f"a={config}", "--nodes", folder)
    programs = sorted((folder / "checks.d").iterdir(), key=lambda path: int(path.name.rpartition("-")[2]))
    assert len(programs) == len(CHECKERS)

    def check_program_passes(i):
        env = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "VIPD_BACKEND": f"{get_server_address(i)}:{CHECKERS[i][0]}"}
        patience_s = PATIENCE_S if CHECKERS[i][2] else 5  # Some of the checkers that are expected to fail would wait forever.
        return node.exec("timeout", patience_s, programs[i], check=False, env=env, cwd="/").returncode == 0

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        said = list(pool.map(check_program_passes, range(len(CHECKERS))))
    assert [CHECKERS[i] for i, one in enumerate(said) if one != CHECKERS[i][2]] == []


@pytest.mark.skipif(rival.PROGRAM is None, reason="keepalived is not installed")
def test_keepalived_checkers_give_the_expected_results(node):
    if not pathlib.Path("/proc/net/ip_vs").exists():
        pytest.skip("this kernel has no IPVS, and keepalived checks nothing without it")
    config, log = node.folder / "keepalived.conf", node.folder / "keepalived.log"
    config.write_text("global_defs {\nscript_user root\n}\n" + format_virtual_server(80, "".join(format_real_server(i)
                                                                                                 for i in range(len(CHECKERS)))))
    files = ["-f", config, "-p", node.folder / "pid", "-c", node.folder / "checkers-pid"]
    command = [rival.PROGRAM, "--dont-fork", "--log-console", "--no-syslog", "--check", *files]
    wanted = {get_server_address(i) for i, (_, _, passes) in enumerate(CHECKERS) if passes}

    def list_ipvs_servers():
        found = re.findall(r"^  -> ([0-9A-F]{8}):", node.exec("cat", "/proc/net/ip_vs").stdout, re.MULTILINE)
        return {".".join(str(byte) for byte in bytes.fromhex(one)) for one in found}

    with open(log, "w") as to, start_in(node.netns, *command, stdin=subprocess.DEVNULL, stdout=to, stderr=to) as daemon:
        try:
            wait_until(lambda: list_ipvs_servers() == wanted, "keepalived uses those that pass")
        except AssertionError:
            wrong = [CHECKERS[int(one.rpartition(".")[2]) - 1] for one in list_ipvs_servers() ^ wanted]
            raise AssertionError(f"{wrong}\n{log.read_text()[-3000:]}") from None
        finally:
            daemon.terminate()
            daemon.wait(PATIENCE_S)
