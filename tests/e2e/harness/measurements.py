"""Measures a daemon's memory."""

import pathlib
import re


def memory(node):
    return int(re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{node.pid}/status").read_text())[1])  # KiB
