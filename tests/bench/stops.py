"""When the machine itself stood still. A virtual machine cannot tell, and counts that time as work of the program that was stopped."""

import contextlib
import datetime
import os
import subprocess

from programs import witnesses

# Sleeps 5 ms at a time on one processor, with the highest priority, until its input ends. For each longer time: its end, in seconds since
# 1970, and by how many it was longer.
SLEEPER = """import os, sys, threading, time
def sleep():
    os.sched_setaffinity(0, {int(sys.argv[1])})
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(90))
    while True:
        before = time.monotonic()
        time.sleep(0.005)
        late = time.monotonic() - before - 0.005
        if late > 0.002:
            print(time.time(), late, flush=True)
threading.Thread(target=sleep, daemon=True).start()
sys.stdin.read()"""
EDGE_S = 0.01  # between a stop and what the sleeper sees of it


class Stops:
    """stops[processor]: [(begin, end)]"""

    def __init__(self):
        self.by_processor = []

    def longest_ms(self):
        return max((end - begin for stops in self.by_processor for begin, end in stops), default=0.0) * 1000

    def text(self, n=5):
        """The longest ones, with the time of day as the daemons' logs have it."""
        each = sorted(((end - begin, begin, cpu) for cpu, stops in enumerate(self.by_processor) for begin, end in stops), reverse=True)
        return "\n".join(f"{datetime.datetime.fromtimestamp(begin):%T.%f}: processor {cpu} stood still for {took * 1000:.0f} ms"
                         for took, begin, cpu in each[:n])  # fmt: skip

    def within_ms(self, begin, end):
        """For how long a program that ran on one processor from `begin` to `end` can have been stopped."""
        return max(sum(max(0.0, min(end + EDGE_S, e) - max(begin - EDGE_S, b)) for b, e in stops) for stops in self.by_processor) * 1000


@contextlib.contextmanager
def watched():
    """Yields Stops, which are known at the end."""
    found = Stops()
    sleepers = [witnesses.spawn(["/usr/bin/python3", "-c", SLEEPER, str(cpu)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
                for cpu in os.sched_getaffinity(0)]  # fmt: skip
    yield found
    for sleeper in sleepers:
        rows = [[float(word) for word in line.split()] for line in sleeper.communicate()[0].splitlines()]
        found.by_processor.append([(end - late, end) for end, late in rows])
