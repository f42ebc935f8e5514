"""Tests that the time of an import grows linearly with its input, and that a short file cannot demand
unlimited time or memory."""

import os
import subprocess

import pytest

from cluster import USAGE, VIPCTL

SMALL, LARGE = 1000, 8000
# With linear growth the ratio of the two times is 8, and with quadratic growth it is 64.
RATIO_MAX = 30
SHORTEST_MEASURABLE_S = 0.02


def format_address(number):
    return f"10.1.{number // 250}.{number % 250 + 1}"


def format_instance(number, priority):
    return f"""vrrp_instance VI_{number} {{
    interface eth{number // 200}
    virtual_router_id {number % 200 + 1}
    priority {priority}
    use_vmac
    notify_master /usr/local/bin/master
    virtual_ipaddress {{
        {format_address(number)}/16
    }}
    track_script {{
        chk
    }}
}}
"""


def format_keepalived_files(n):
    script = 'vrrp_script chk {\n    script "pidof haproxy"\n}\n'
    return [script + "".join(format_instance(i, priority) for i in range(n)) for priority in (101, 100)]


def format_sync_group_file(n):
    """Returns one sync group of `n` instances, each of which has a route."""
    text = "vrrp_sync_group G {\ngroup {\n" + "".join(f"VI_{i}\n" for i in range(n)) + "}\n}\n"
    for i in range(n):
        route = f"virtual_routes {{ 10.2.{i // 250}.{i % 250}/32 via 10.1.255.1 }}"
        text += f"vrrp_instance VI_{i} {{\nvirtual_ipaddress {{ {format_address(i)}/16 }}\n{route}\n}}\n"
    return [text]


def format_ctdb_files(n):
    return ["".join(f"{format_address(i)}/16 eth0\n" for i in range(n))] * 2


def format_crm_file(n):
    lines = ["node 1: a", "node 2: b"]
    for i in range(n):
        lines.append(f"primitive ip{i} IPaddr2 params ip={format_address(i)} cidr_netmask=16")
        lines.append(f"location l{i} ip{i} 100: a")
        lines.append(f"colocation c{i} -inf: ip{i} ip{(i + 1) % n}")
    return ["\n".join(lines) + "\n"]


def run_import(folder, texts):
    """Imports one file for each node. Returns the exit code, the output, and the processor time in seconds."""
    for node, text in zip("ab", texts):
        (folder / node).write_text(text)
    files = [f"{node}={folder / node}" for node in "ab"[: len(texts)]]
    with open(folder / "output", "w") as output:
        process = subprocess.Popen([VIPCTL, "import", *files], stdout=output, stderr=output)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    return process.returncode, (folder / "output").read_text(), usage.ru_utime


@pytest.mark.parametrize("format_files", [format_keepalived_files, format_sync_group_file, format_ctdb_files, format_crm_file])
def test_import_time_grows_linearly(tmp_path, format_files):
    seconds = {}
    for n in (SMALL, LARGE):
        code, output, seconds[n] = run_import(tmp_path, format_files(n))
        assert (code, output.count("{address: ")) == (0, n)
    assert seconds[LARGE] < RATIO_MAX * max(seconds[SMALL], SHORTEST_MEASURABLE_S), seconds


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("$A=${A}\nglobal_defs ${A}\n", "does a variable contain itself?"),
        ("$A=\\\n$A\n$A\n", "does one contain itself?"),
        ("include a\n", "does one contain itself?"),
        ("~SEQ(A, 1, 4000000000) ~SEQ(B, 1, 4000000000) $C=1\n", "more than 300000 lines"),
    ],
)
def test_endless_expansion_is_refused(tmp_path, text, message):
    code, output, _ = run_import(tmp_path, [text])
    assert code == USAGE and message in output, output


def test_configuration_may_include_hundreds_of_files(tmp_path):
    for i in range(300):
        (tmp_path / f"{i}.conf").write_text(format_instance(i, 100))
    code, output, _ = run_import(tmp_path, ["include *.conf\n"])
    assert (code, output.count("{address: ")) == (0, 300)
