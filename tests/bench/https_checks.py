"""Measures the processor time of one run of an HTTPS check, in the daemon and all its programs, with the system's CA bundle."""

import os
import pathlib
import re
import subprocess
import time

from programs import clusters, start_in

SYSTEM_BUNDLE = pathlib.Path("/etc/ssl/certs/ca-certificates.crt")
N_CHECKS = 20


def read_cpu_ms(pid):
    """Returns the processor time of a process and of its descendants, including those that have ended."""
    try:
        fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    except (FileNotFoundError, ProcessLookupError):
        return 0
    return 1000 * sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK") + sum(map(read_cpu_ms, children))


def count_runs(node):
    return sum(map(int, re.findall(r"^vipd_check_runs_total\S* (\d+)$", node.vipctl_raw("metrics").stdout, re.MULTILINE)))


def measure_checks(node, ca, seconds):
    for i in range(N_CHECKS):
        node.vipctl("check", "add", f"c{i}", "--http", "https://127.0.0.1:8443/", "--ca", ca, "--scope", "node", "--rise", "1",
                    "--time", "2s")  # fmt: skip
    clusters.wait_until(lambda: all(row["nodes"]["a"] == "passes" for row in node.vipctl("check", "list")), "the checks pass")
    runs, cpu_ms = count_runs(node), read_cpu_ms(node.pid)
    time.sleep(seconds)
    cpu_ms, runs = read_cpu_ms(node.pid) - cpu_ms, count_runs(node) - runs
    return {"runs": runs, "cpu_ms": round(cpu_ms / runs, 1)}


def measure(seconds):
    with clusters.Cluster(1, profile=clusters.CALM) as cluster:
        node, folder = cluster["a"], cluster.folder
        certificate, key = folder / "server.pem", folder / "server.key"
        clusters.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=server",
                     "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)  # fmt: skip
        key.write_text(key.read_text() + certificate.read_text())
        (folder / "bundle.pem").write_text(SYSTEM_BUNDLE.read_text() + certificate.read_text())
        node.extra["checks-dir"] = folder
        server = start_in(node.netns, "/usr/bin/python3", clusters.HARNESS / "backends.py", key,
                          stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)  # fmt: skip
        try:
            server.stdout.readline()
            cluster.start().wait_formed()
            return measure_checks(node, "bundle.pem", seconds)
        finally:
            server.kill()
            server.wait()
