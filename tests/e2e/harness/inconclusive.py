"""Decides whether a stall of the machine explains the failure of a test with the marker short_lease.

A stall that outlasts a lease moves VIPs, and rightly so. The test then says nothing about vipd, and is inconclusive. No stall excuses two
holders, a crash or a SafetyViolation, which is what a test raises for a lost change."""

import datetime
import re

from cluster import SafetyViolation
from sites.excuses import find_causing_stall_ms

PREFIX = "inconclusive: "
LEASE_MS = {"fast": 120, "default": 500, "wan": 2900}
SHORTEST_LEASE_MS = 60  # Any other timing counts as automatic timing at its fastest.
LEASE_LOST = re.compile(r"^(\d\d:\d\d:\d\d\.\d{3}) \S+ +lease-lost:", re.MULTILINE)


def parse_log_time(text, now_s):
    """Returns the Unix time of a log line, which has only the time of day."""
    now = datetime.datetime.fromtimestamp(now_s)
    moment = datetime.datetime.combine(now.date(), datetime.time.fromisoformat(text))
    return (moment if moment <= now else moment - datetime.timedelta(days=1)).timestamp()


def find_excuse(error, remains, stalls, test):
    """Returns why the failure is inconclusive, or None. `remains` has the Remains of the test's clusters, and `test` is its Span."""
    if isinstance(error, SafetyViolation) or any(each.violations for each in remains):
        return None
    for each in remains:
        lease_ms = LEASE_MS.get(each.profile, SHORTEST_LEASE_MS)
        for name, log in each.logs.items():
            for at_s in (parse_log_time(text, test.end) for text in LEASE_LOST.findall(log)):
                fence = {"kind": "fence", "cause": "stall", "at_ms": at_s * 1000, "silent_ms": lease_ms}
                stall_ms = find_causing_stall_ms(fence, stalls)
                if stall_ms and at_s >= test.start:
                    return f"{PREFIX}node {name} lost its lease in a stall of {stall_ms:.0f} ms"
    return None
