"""Tests that the reference of causes and of metrics is what the source defines."""

import re

import pytest

from reference_tables import CODE, PAGES, TOP, make_page, read_source


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_page_is_current(page):
    assert page.read_text().splitlines() == make_page(page).splitlines(), "run tests/layers/reference_tables.py"


@pytest.mark.parametrize(("file", "prefix"), [("table/condition_types.c", r"\.code = "), ("api/request/row_cause.c", "return ")])
def test_no_cause_is_outside_the_tables(file, prefix):
    """This finds a view or a function that reference_tables.py does not know."""
    documented = re.findall(r"^\| `([a-z-]+)` \|", (TOP / "docs/reference/causes.md").read_text(), re.MULTILINE)
    assert set(re.findall(prefix + CODE, read_source(file))) <= set(documented)
