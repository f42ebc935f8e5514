"""Tests that the generated tables of the manual are what the source defines."""

import re

import pytest

from c_source import TOP, read_source
from reference_tables import CHART_RULES, CODE, MARKED_CONSTANT, PAGES, make_chart_rules, make_page


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_page_is_current(page):
    assert page.read_text().splitlines() == make_page(page).splitlines(), "run tests/layers/reference_tables.py"


@pytest.mark.parametrize(("file", "prefix"), [("table/condition_types.c", r"\.code = "), ("api/request/row_cause.c", "return ")])
def test_no_cause_is_outside_the_tables(file, prefix):
    """This finds a view or a function that reference_tables.py does not know."""
    documented = re.findall(r"^\| `([a-z-]+)` \|", (TOP / "docs/reference/causes.md").read_text(), re.MULTILINE)
    assert set(re.findall(prefix + CODE, read_source(file))) <= set(documented)


@pytest.mark.parametrize("name", ["limits", "waits"])
def test_every_limit_and_wait_names_its_constant(name):
    """A row that the generator does not recognise would keep an outdated value."""
    text = (TOP / f"docs/reference/{name}.md").read_text()
    rows = [row for table in re.findall(r"^\|-.*\n((?:\|.*\n)+)", text, re.MULTILINE) for row in table.splitlines()]
    assert len(rows) > 25
    assert [row for row in rows if not MARKED_CONSTANT.search(row) and "The setting" not in row] == []


def test_the_chart_has_the_current_alert_rules():
    assert CHART_RULES.read_text() == make_chart_rules(), "run tests/layers/reference_tables.py"
