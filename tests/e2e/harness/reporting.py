"""What the process that leads a run of pytest prints: failures at once, and the costs and inconclusive tests at the end."""

import collections
import os
import re
import textwrap
import time

import pytest

import inconclusive
from stall_watcher import Span

SLOWEST_FILES_N = 15
LONG_HOLD_S = 1.5  # A daemon that waits this long for the rtnl lock lets an address expire.
INCONCLUSIVE_MAX = 5  # A run with more has tested too little of the short leases to pass.


class Durations:
    """Sums the wall time and the processor time of each test with its fixtures, and writes them to a file."""

    def __init__(self, path):
        self.path = path
        self.wall_s = collections.Counter()
        self.processor_s = collections.Counter()

    def pytest_runtest_logreport(self, report):
        self.wall_s[report.nodeid] += report.duration
        self.processor_s[report.nodeid] += getattr(report, "processor_s", 0)

    def _print_sums(self, terminal, get_key, n_rows=None):
        wall_s, processor_s = collections.Counter(), collections.Counter()
        for test in self.wall_s:
            key = get_key(test.partition("::")[0])
            wall_s[key] += self.wall_s[test]
            processor_s[key] += self.processor_s[test]
        for key, seconds in wall_s.most_common(n_rows):
            terminal.line(f"{seconds:6.0f} s {processor_s[key]:6.0f} s  {key}")

    def pytest_terminal_summary(self, terminalreporter):
        self.path.parent.mkdir(parents=True, exist_ok=True)
        rows = (f"{seconds:.1f}\t{self.processor_s[test]:.1f}\t{test}\n" for test, seconds in self.wall_s.most_common())
        self.path.write_text("".join(rows))
        terminalreporter.section("wall time and processor time")
        self._print_sums(terminalreporter, str, SLOWEST_FILES_N)
        self._print_sums(terminalreporter, lambda file: f"{os.path.dirname(file)}/")
        self._print_sums(terminalreporter, lambda _: f"in all; {self.path} has each test")


class Reporter:
    def __init__(self, config, stalls):
        self.config = config
        self.stalls = stalls
        self.is_parallel = bool(config.getoption("numprocesses", None))
        self.starts = {}
        self.spans = {}  # The times in which tests ran that are not exclusive.
        self.inconclusive = {}

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report):
        report.nodeid = re.sub(r"@\w+$", "", report.nodeid)  # Nobody can select a test by its name with the group.
        self._record_span(report)
        if report.failed:
            self._print_failure(report)
        if report.skipped and isinstance(report.longrepr, tuple) and inconclusive.PREFIX in report.longrepr[2]:
            self.inconclusive[report.nodeid] = report.longrepr[2].partition(inconclusive.PREFIX)[2]
        if report.when == "teardown":
            for text in (text for name, text in report.user_properties if name == "said"):
                self._write(f"\n    {report.nodeid.split('::')[-1]}: {text}")

    def _write(self, text):
        self.config.pluginmanager.getplugin("terminalreporter").write(text, flush=True)

    def _record_span(self, report):
        start = self.starts.setdefault(report.nodeid, time.time() - report.duration)
        if "exclusive" not in report.keywords:
            self.spans[report.nodeid] = Span(start, time.time())

    def _print_failure(self, report):
        """pytest names the failures only at the end, which a run that is killed never reaches."""
        crash = getattr(report.longrepr, "reprcrash", None)
        self._write(f"\n    {report.nodeid} failed: {crash or report.longrepr}\n")
        title = f"stalls, including those that STALLS={os.environ['STALLS']} has injected" if "STALLS" in os.environ else "stalls"
        report.sections.append((title, self.stalls.describe_last(report.duration) or "There was none."))
        if self.is_parallel:  # A parallel run is a long one, so the details cannot wait for its end.
            details = [report.longreprtext, *(f"--- {title}\n{text}" for title, text in report.sections)]
            self._write(textwrap.indent("\n".join(details), "    | ") + "\n")

    def _has_too_many_inconclusive_tests(self):
        return len(self.inconclusive) > INCONCLUSIVE_MAX and "STALLS" not in os.environ

    def pytest_sessionfinish(self, session):
        if self._has_too_many_inconclusive_tests() and session.exitstatus == pytest.ExitCode.OK:
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def _print_long_holds(self, terminal):
        for hold in (hold for hold in self.stalls.lock_holds if hold.end - hold.start >= LONG_HOLD_S):
            tests = [test for test, span in self.spans.items() if span.start < hold.end and hold.start < span.end]
            if tests:
                terminal.line(f"The rtnl lock was held for {hold.end - hold.start:.1f} s. One of these tests may need to be exclusive:")
                terminal.line(textwrap.indent("\n".join(tests), "    "))

    def pytest_terminal_summary(self, terminalreporter):
        self._print_long_holds(terminalreporter)
        for test, reason in self.inconclusive.items():
            terminalreporter.line(f"INCONCLUSIVE {test}: {reason}")
        if self._has_too_many_inconclusive_tests():
            terminalreporter.line(f"ERROR {len(self.inconclusive)} tests were inconclusive, and {INCONCLUSIVE_MAX} may be")
