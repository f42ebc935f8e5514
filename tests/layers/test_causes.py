"""Tests that docs/reference/causes.md lists exactly the cause codes that the source defines."""

import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]

# Each entry is a source file, and a pattern for the part of that file which defines codes.
DEFINITIONS = {
    "src/base/error_cause.c": r"\[ERROR_\w+\] = .*",
    "src/base/problem_cause.c": r"\[PROBLEM_\w+\] = .*",
    "src/api/request/row_cause.c": r"return .*",
    "src/api/cluster/maintenance.c": r"(?s)_WORDS\[\] = \{.*?\}",
    "src/table/condition_types.c": r"\.code = .*",
    "src/api/request/vip_cause.c": r"(?:return|\] =) .*",
    "src/api/events/move_cause.c": r"\[REASON_\w+\] = \{[^,]*",
    "src/api/events/event.c": r"(?s)api_get_event_cause\(.*?\n\}",
}


def list_defined_causes():
    causes = set()
    for name, pattern in DEFINITIONS.items():
        found = re.findall(r'"([a-z][a-z-]*)"', "\n".join(re.findall(pattern, (TOP / name).read_text())))
        assert found, f"{name} defines no cause"
        causes.update(found)
    return causes


def list_documented_causes():
    return set(re.findall(r"^\| `([a-z-]+)` \|", (TOP / "docs/reference/causes.md").read_text(), re.MULTILINE))


def test_every_cause_is_documented():
    assert list_defined_causes() - list_documented_causes() == set()


def test_every_documented_cause_exists():
    assert list_documented_causes() - list_defined_causes() == set()
