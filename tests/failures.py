#!/usr/bin/python3
"""Summarises the log of a stage of tests/run: it prints each failed test with the first lines of its reason.

    failures.py LOG
"""

import itertools
import pathlib
import re
import sys

TESTS_MAX, REASON_MAX, WIDTH = 8, 3, 300

# `ctest --output-on-failure` prints one line for each finished test. The output of a failed test follows its line.
ENDED = re.compile(r"^ *\d+/\d+ Test +#\d+: (\S+) \.* *(.*)")
BETWEEN = re.compile(r"^ +Start +\d+: |^\d+% tests passed")
# This matches the failure messages of cmocka, assert(), the sanitizers, the fuzz targets, the scenarios and the simulator.
REASON = re.compile(
    r"^\[  ERROR   \] --- (?!\[)|^\[   LINE   \] --- |^ERROR: |: Assertion `|^SUMMARY: |: runtime error: |: does not hold: |"
    r"^\S+\.txt:\d+: |^seed \d+, "
)
# This matches failures in pytest's summary, tests/fuzz/run, tests/layers/check.py, and the last line of tests/bench/run.
NAMED = re.compile(r"^(FAILED|ERROR) \S+|^\S+ .* FINDING$|^layers: (?!warning|\d+ )|^tests/bench/run .*FAILED: ")
# The end-to-end tests print this line as soon as a test fails. pytest's summary has no line number, and cuts the reason.
EARLY_REPORT = re.compile(r"^    (\S+::.+?) failed: (.+)", re.MULTILINE)
TARGET = re.compile(r" runs .* a second ")
# This matches diagnostics of compilers, linkers, clang-tidy, shellcheck and flake8.
COMPLAINT = re.compile(r"^[^\s:]+:\d+:(\d+:)? (?!note: )\S|^tests/lint/released names |: undefined reference to |: error: ")


def parse_failed_ctest_tests(lines):
    """Yields (name, result, output lines) for each failed test in ctest's output."""
    test = None
    for line in lines:
        ended = ENDED.match(line)
        if ended or BETWEEN.match(line):
            if test:
                yield test
            test = (ended[1], " ".join(ended[2].replace("***", " ").split()), []) if ended and not ended[2].startswith("Passed") else None
        elif test and line.strip():
            test[2].append(line)
    if test:
        yield test


def extract_failure_reason(printed):
    """Returns the first output lines that explain a failure. If no line is recognised, it returns the last lines."""
    found = [line for line in printed if REASON.search(line)][:REASON_MAX] or printed[-REASON_MAX:]
    return ["  " + re.sub(r"^\[[ A-Z]+\] --- ", "", line).strip() for line in found]


def find_early_reason(line, text):
    """Returns a list with the place and the reason of the failure that a line of pytest's summary names, or an empty list."""
    summary = line.partition(" ")[2] + " - "
    return [f"  {reason}" for test, reason in EARLY_REPORT.findall(text) if summary.startswith(f"{test} - ")][:1]


def failures(text):
    """Returns a list of lines for each failure in the log. If no failure is recognised, it returns the log's last lines."""
    lines = text.splitlines()
    found = [[f"{test}: {how}", *extract_failure_reason(printed)] for test, how, printed in parse_failed_ctest_tests(lines)]
    for number, line in enumerate(lines):
        if NAMED.match(line):
            behind = itertools.takewhile(lambda one: not TARGET.search(one), lines[number + 1 :])
            found.append([line, *(extract_failure_reason(list(behind)) if TARGET.search(line) else find_early_reason(line, text))])
    if not found:
        complaints = list(dict.fromkeys(line for line in lines if COMPLAINT.search(line)))
        found = [[line] for line in [line for line in complaints if "error: " in line] or complaints]
    return found or [[line] for line in lines if line.strip()][-TESTS_MAX:]


def main():
    found = failures(pathlib.Path(sys.argv[1]).read_text(errors="replace"))
    for line in sum(found[:TESTS_MAX], []):
        print(line[:WIDTH])
    if len(found) > TESTS_MAX:
        print(f"and {len(found) - TESTS_MAX} more")


if __name__ == "__main__":
    main()
