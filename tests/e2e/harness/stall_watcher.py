"""Records when the machine stood still, and when the kernel's rtnl lock was busy.

The process that leads a run measures both. The workers read the stalls from a file, to which stalls.py adds those that it injects."""

import collections
import fcntl
import heapq
import os
import pathlib
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

from sites import stall_meter
from witness import spawn

LOCK_INTERVAL_S = 0.1
REPORTED_MIN_S = 0.3
REPORTED_WAITS_MAX = 20
SIOCGIFTXQLEN, SIOCSIFTXQLEN = 0x8942, 0x8943

Span = collections.namedtuple("Span", "start end")  # The times are those of the wall clock, as in vipd's log.


def record_stall(stall):
    with open(os.environ["E2E_STALL_LOG"], "a") as log:
        log.write(f"{stall.start} {stall.end}\n")


def read_stalls():
    lines = pathlib.Path(os.environ["E2E_STALL_LOG"]).read_text().splitlines(keepends=True)
    return [Span(*map(float, line.split())) for line in lines if line.endswith("\n")]


class StallWatcher:
    """Starts measuring. It must be created before the workers, which inherit the name of the file."""

    def __init__(self):
        self.lock_holds = []
        handle, os.environ["E2E_STALL_LOG"] = tempfile.mkstemp(prefix="vipd-e2e-stalls-")
        fcntl.fcntl(handle, fcntl.F_SETFL, os.O_APPEND)
        # The meter has the daemons' priority where it may, so a busy processor is no stall for it either.
        is_permitted = subprocess.run(["chrt", "--rr", "1", "true"], stderr=subprocess.DEVNULL).returncode == 0
        priority = ["chrt", "--rr", "1"] if is_permitted else []
        self.meter = spawn([*priority, sys.executable, "-I", stall_meter.__file__], stdout=handle, start_new_session=True)
        os.close(handle)

    def close(self):
        self.meter.kill()
        self.meter.wait()

    def watch_lock(self):
        threading.Thread(target=self._measure_lock, daemon=True).start()

    def _measure_lock(self):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as handle:
            # Setting an interface's queue length to its current value takes the lock, and changes nothing.
            request = fcntl.ioctl(handle, SIOCGIFTXQLEN, struct.pack("40s", b"lo"))
            while True:
                time.sleep(LOCK_INTERVAL_S)
                start = time.time()
                fcntl.ioctl(handle, SIOCSIFTXQLEN, request)
                if time.time() - start >= REPORTED_MIN_S:
                    self.lock_holds.append(Span(start, time.time()))

    def describe_last(self, seconds):
        """Returns a line for each of the longest waits in the last `seconds`."""
        now = time.time()
        waits = [(span, "a processor") for span in read_stalls()] + [(span, "the rtnl lock") for span in self.lock_holds]
        waits = [(span, what) for span, what in waits if span.end > now - seconds and span.end - span.start >= REPORTED_MIN_S]
        longest = heapq.nlargest(REPORTED_WAITS_MAX, waits, key=lambda wait: wait[0].end - wait[0].start)
        lines = [f"{now - start:.1f} s before the end, a process waited {end - start:.1f} s for {what}."
                 for (start, end), what in sorted(longest)]
        if len(waits) > len(longest):
            lines.append(f"These are the longest of {len(waits)} waits.")
        return "\n".join(lines)
