"""Records when the machine stood still or the kernel's rtnl lock was busy, so that the report of a failed test can show it."""

import fcntl
import socket
import struct
import threading
import time

INTERVAL_S = 0.1
STALL_MIN_S = 0.3
SIOCGIFTXQLEN, SIOCSIFTXQLEN = 0x8942, 0x8943


class StallWatcher:
    def __init__(self):
        self.stalls = []  # Each is (what, start, end), on the monotonic clock.
        threading.Thread(target=self._watch, daemon=True).start()

    def _watch(self):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as handle:
            # Setting an interface's queue length to its current value takes the lock, and changes nothing.
            request = fcntl.ioctl(handle, SIOCGIFTXQLEN, struct.pack("40s", b"lo"))
            while True:
                self._measure("a processor", time.sleep, INTERVAL_S)
                self._measure("the rtnl lock", fcntl.ioctl, handle, SIOCSIFTXQLEN, request)

    def _measure(self, what, function, *arguments):
        start = time.monotonic()
        function(*arguments)
        end = time.monotonic()
        if end - start >= STALL_MIN_S:
            self.stalls.append((what, start, end))

    def describe_last(self, seconds):
        """Returns a line for each stall in the last `seconds`."""
        now = time.monotonic()
        return "\n".join(f"{now - start:.1f} s before the end, a process waited {end - start:.1f} s for {what}."
                         for what, start, end in self.stalls if end > now - seconds)
