"""On a machine without a syslog daemon, keepalived writes its messages to the system console. In a virtual machine that is often a serial
port, whose interrupts then stop a processor for a tenth of a second. That lengthens or ends the leases of every cluster on the machine."""

import pathlib
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]


def test_keepalived_is_started_without_syslog():
    command = ["git", "grep", "-n", "-e", "--dont-fork", "--", "tests", "cluster-examples", ":!tests/layers"]
    starts = subprocess.run(command, cwd=TOP, check=True, capture_output=True, text=True).stdout.splitlines()
    assert [line for line in starts if "--no-syslog" not in line] == []
