"""Measures how long each processor keeps a process waiting. It is a program of its own, so that the test's threads cannot delay it."""

import os
import sys
import threading
import time

PERIOD_S = 0.01
STALL_MIN_S = 0.025  # A shorter stall costs no lease with default settings.


def watch_processor(number):
    """Prints the start and the end of each stall. It uses the wall clock, as vipd's history does."""
    os.sched_setaffinity(0, {number})
    end = time.time()
    while True:
        time.sleep(PERIOD_S)
        start, end = end, time.time()
        if end - start >= STALL_MIN_S:
            os.write(sys.stdout.fileno(), f"{start} {end}\n".encode())


if __name__ == "__main__":
    for processor in os.sched_getaffinity(0):
        threading.Thread(target=watch_processor, args=(processor,)).start()
