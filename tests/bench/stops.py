"""Detects when the machine itself was paused. A virtual machine cannot see such a pause, and charges the time to the program that was
running."""

import contextlib
import datetime
import os
import subprocess
import tempfile

from programs import witnesses

# This program sleeps 5 ms at a time on one processor, with real-time priority, until its input ends. For each sleep that took too long, it
# prints the Unix time of its end and the excess in seconds.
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
EDGE_S = 0.01  # tolerance between a real pause and the times that the sleeping program above reports for it


class Stops:
    """The pauses of the machine. `by_processor` has a list of (begin, end) for each processor."""

    def __init__(self):
        self.by_processor = []

    def longest_ms(self):
        return max((end - begin for stops in self.by_processor for begin, end in stops), default=0.0) * 1000

    def count_longer_than(self, milliseconds):
        return sum(end - begin > milliseconds / 1000 for stops in self.by_processor for begin, end in stops)

    def text(self, n=5):
        """Formats the `n` longest pauses, with the time of day in the format of the daemons' logs."""
        each = sorted(((end - begin, begin, cpu) for cpu, stops in enumerate(self.by_processor) for begin, end in stops), reverse=True)
        return "\n".join(f"{datetime.datetime.fromtimestamp(begin):%T.%f}: processor {cpu} stood still for {took * 1000:.0f} ms"
                         for took, begin, cpu in each[:n])  # fmt: skip

    def within_ms(self, begin, end):
        """Returns how many milliseconds a program can have lost to pauses between `begin` and `end`. This
        is the total pause time of the processor that was paused most in that period."""
        return max(sum(max(0.0, min(end + EDGE_S, e) - max(begin - EDGE_S, b)) for b, e in stops) for stops in self.by_processor) * 1000


@contextlib.contextmanager
def watched():
    """Records the machine's pauses during the block. The yielded Stops is filled in when the block ends."""
    found = Stops()
    with contextlib.ExitStack() as stack:
        # A pipe could fill up during a long measurement.
        logs = {cpu: stack.enter_context(tempfile.TemporaryFile("w+")) for cpu in os.sched_getaffinity(0)}
        sleepers = [witnesses.spawn(["/usr/bin/python3", "-c", SLEEPER, str(cpu)], stdin=subprocess.PIPE, stdout=log)
                    for cpu, log in logs.items()]  # fmt: skip
        try:
            yield found
        finally:
            for sleeper in sleepers:
                sleeper.communicate()
        for log in logs.values():
            log.seek(0)
            rows = [[float(word) for word in line.split()] for line in log]
            found.by_processor.append([(end - late, end) for end, late in rows])
