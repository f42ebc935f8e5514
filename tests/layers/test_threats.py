"""Tests that tests/threats.md names existing tests for each row of the threat model in docs/security.md."""

import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]


def read_table_rows(page, heading):
    """Yields the cells of each row of the Markdown table whose header line starts with `heading`."""
    lines = iter(re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", (TOP / page).read_text()).splitlines())
    next(line for line in lines if line.startswith(heading))
    next(lines)
    while (line := next(lines, "")).startswith("|"):
        yield [cell.strip() for cell in line.strip("|").split(" | ")]


def test_threat_model_and_test_list_name_the_same_attackers():
    threats = [row[0] for row in read_table_rows("docs/security.md", "| who | can | cannot |")]
    tested = [row[0] for row in read_table_rows("tests/threats.md", "| who | cannot | test |") if row[0]]
    assert len(threats) == len(tested) and all(threat.startswith(who) for threat, who in zip(threats, tested)), tested


def test_each_threat_names_tests_that_exist():
    for who, cannot, tests in read_table_rows("tests/threats.md", "| who | cannot | test |"):
        files = re.findall(r"`([a-z0-9]+/\w+\.\w+)`: ((?:`\w+`(?:, )?)+)", tests)
        assert files or tests == "`sim --faulty`", (who, cannot)
        for file, names in files:
            text = (TOP / "tests" / file).read_text()
            for name in re.findall(r"\w+", names):
                assert re.search(rf"(def|void) {name}\(", text), f"{file} has no {name}"
