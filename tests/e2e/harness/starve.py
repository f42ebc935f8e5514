"""Takes one processor from all ordinary processes for up to 0.9 s, every few seconds: `starve.py PROCESSOR`.

vipd has real-time priority, so on a busy machine it runs while clients, servers, BIRD and keepalived wait. stalls.py imitates that by
starting this program for each processor. It ends with its parent."""

import os
import random
import sys
import time

PERIOD_S, STARVATION_S = 3, (0.4, 0.9)
DAEMON_PRIORITY = 1


def starve_once(period):
    """The number of the period determines the times, so all processors are taken together."""
    draw = random.Random(period)
    start = period * PERIOD_S + draw.uniform(0, PERIOD_S / 2)
    end = start + draw.uniform(*STARVATION_S)
    time.sleep(max(0, start - time.monotonic()))
    while time.monotonic() < end:
        os.sched_yield()  # Only the daemons have the priority to take the processor.


def main():
    parent = os.getppid()
    os.sched_setaffinity(0, {int(sys.argv[1])})
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(DAEMON_PRIORITY))
    while os.getppid() == parent:
        starve_once(int(time.monotonic() // PERIOD_S) + 1)


if __name__ == "__main__":
    main()
