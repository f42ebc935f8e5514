#!/usr/bin/python3
"""Lists the tests that a run of tests/run has skipped, by reason.

    skips.py FILE...     each is the log of a stage, or a JUnit report of ctest whose name ends with .xml

The exit status is 1 if tests/allowed-skips does not allow one of the reasons.
"""

import collections
import pathlib
import re
import sys
import xml.etree.ElementTree

NAMES_MAX = 4
PYTEST_SKIP = re.compile(r"^SKIPPED \[\d+\] (\S+): (.*)", re.MULTILINE)
SCRIPT_SKIP = re.compile(r"^(?:(\S+): )?SKIPPED: (.*)", re.MULTILINE)
CMOCKA_SKIP = re.compile(r"^\[ RUN      \] (.+)\n((?:(?!\[ RUN ).*\n)*?)\[  SKIPPED \] \1$", re.MULTILINE)


def extract_reason(output):
    """Returns the last line that a test printed before it was skipped."""
    lines = output.strip().splitlines() or ["no reason was printed"]
    return re.sub(r"(?i)^skipped: ", "", lines[-1])


def parse_ctest_report(path):
    """Yields (name, reason) for each skipped program, and for each skipped case of a program that ran."""
    for test in xml.etree.ElementTree.parse(path).iter("testcase"):
        output = test.findtext("system-out", "")
        if test.find("skipped") is not None:
            yield test.get("name"), extract_reason(output)
        for case, printed in CMOCKA_SKIP.findall(output):
            yield f"{test.get('name')}:{case}", extract_reason(printed)


def parse_log(path):
    """Yields (name, reason) for each skip that pytest or a script has printed."""
    text = path.read_text(errors="replace")
    for name, reason in PYTEST_SKIP.findall(text) + SCRIPT_SKIP.findall(text):
        yield name or path.name, reason


def is_allowed(reason):
    lines = pathlib.Path(__file__).with_name("allowed-skips").read_text().splitlines()
    return any(re.search(line, reason, re.IGNORECASE) for line in lines if line.strip() and not line.startswith("#"))


def main():
    skipped = collections.defaultdict(list)
    for path in map(pathlib.Path, sys.argv[1:]):
        parse = parse_ctest_report if path.suffix == ".xml" else parse_log
        for name, reason in parse(path):
            skipped[reason].append(name)
    for reason in sorted(skipped, key=is_allowed, reverse=True):
        names = skipped[reason]
        more = f" and {len(names) - NAMES_MAX} more" if len(names) > NAMES_MAX else ""
        label = "skipped" if is_allowed(reason) else "skipped, and not in tests/allowed-skips"
        print(f"{label}: {reason} [{', '.join(names[:NAMES_MAX])}{more}]")
    if not skipped:
        print("nothing was skipped")
    return 0 if all(map(is_allowed, skipped)) else 1


if __name__ == "__main__":
    sys.exit(main())
