"""Runs tests/nemesis from a test."""

import os
import subprocess
import sys

from cluster import BIN, PATIENCE_S, TOP
from witness import spawn

TIMEOUT_S = 1800  # up to 54 rounds, of 4 to 10 seconds each: what has to be well in time, the nemesis judges by itself


def begin(*args, before=()):
    return spawn(
        [*before, sys.executable, TOP / "tests" / "nemesis", *args],
        env={**os.environ, "VIPD_BIN": str(BIN)},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        by="TERM",  # should this program die, the nemesis cleans up after itself
    )


def end(process):
    """(exit code, what it printed)"""
    try:
        text = process.communicate(timeout=TIMEOUT_S)[0]
    except BaseException:
        process.terminate()
        print(process.communicate(timeout=PATIENCE_S)[0])
        raise
    return process.returncode, text


def violation_first(text):
    """What a failure's report has to begin with: reports are cut short in the middle."""
    rounds, found, why = text.partition("\nVIOLATION")
    return f"{found.strip()}{why}\n{rounds}" if found else text


def nemesis(*args):
    return end(begin(*args))
