"""Tests the rule `paging` of the nemesis with made-up pages and outages."""

import math

import pytest

from sites.pages import ALL_VIPS, Length, Outage, Page, find_unrecorded_outages, join_parts, judge_length, judge_pages


def outage(vip, first, last):
    return Outage(vip, first, last, first, last)


def page(vip, start, end=math.inf):
    return Page("test", start, end, {vip: start})


# Each case has the outages, the pages, the times at which no node could send, and a part of the only complaint.
CASES = {
    "one page": ([outage("db", 0, 40)], [page("db", 12, 45)], [], None),
    "no page": ([outage("db", 0, 16)], [], [], "no page"),
    "a short outage needs none": ([outage("db", 0, 14)], [], [], None),
    "a late page": ([outage("db", 0, 60)], [page("db", 31)], [], "too late"),
    "a page after a power cut": ([outage("db", 0, 60)], [page(ALL_VIPS, 62, 62)], [55], None),
    "a page without an outage": ([], [page("db", 5)], [], "without an outage"),
    "a page for a failover": ([outage("db", 0, 3)], [page("db", 2)], [], "without an outage"),
    "a page for another VIP": ([outage("db", 0, 12)], [page("web", 11)], [], "without an outage"),
    "two pages": ([outage("db", 0, 60)], [page("db", 12, 30), page("db", 40)], [], None),
    "a further VIP fails": ([outage("db", 0, 90), outage("web", 40, 90)], [page("db", 12), page(ALL_VIPS, 52)], [], None),
    "two outages in a row": ([outage("db", 0, 16), outage("db", 18, 50)], [page("db", 19, 25), page("db", 35)], [], None),
    "a short outage precedes it": ([outage("db", 0, 8), outage("db", 12, 40)], [page("db", 24)], [], None),
    "one page stays open for both": ([outage("db", 0, 20), outage("db", 22, 60)], [page("db", 12, 65)], [], None),
}


@pytest.mark.parametrize(("outages", "pages", "mute_times", "complaint"), CASES.values(), ids=CASES)
def test_each_long_outage_has_a_page(outages, pages, mute_times, complaint):
    assert [complaint in text for text in judge_pages(pages, outages, mute_times)] == ([True] if complaint else [])


@pytest.mark.parametrize(("vip", "first", "last", "is_right"), [
    ("db", 2, 40, True), (ALL_VIPS, 5, 43, True), ("db", 4, 40, False), ("db", 0, 44, False), ("web", 0, 40, False),
    ("db", 100, 140, False),
])  # fmt: skip
def test_a_length_must_be_the_clients(vip, first, last, is_right):
    assert (judge_length(Length("test", vip, first, last), [outage("db", 0, 40)]) is None) == is_right


@pytest.mark.parametrize(("vip", "first", "last", "length_s", "is_missing"), [
    ("db", 0, 40, 40, False), (ALL_VIPS, 30, 40, 40, False), ("web", 0, 40, 40, True), ("db", 100, 140, 40, True),
    ("db", 100, 140, 14, False),
])  # fmt: skip
def test_a_long_outage_must_have_an_event(vip, first, last, length_s, is_missing):
    assert bool(find_unrecorded_outages([Length("test", vip, first, last)], [outage("db", 0, length_s)])) == is_missing


@pytest.mark.parametrize(("end", "start", "n_lengths"), [(70, 70, 1), (70, 72, 2), (50, 50, 2)])
def test_only_a_long_fault_may_have_an_event_of_its_own(end, start, n_lengths):
    assert len(join_parts([Length("test", "db", start, 100), Length("test", "db", 0, end)])) == n_lengths


@pytest.mark.parametrize(("first", "is_upper_bound", "is_right"), [(0, True, True), (0, False, False), (30, True, False)])
def test_only_a_stated_upper_bound_may_be_too_long(first, is_upper_bound, is_right):
    assert (judge_length(Length("test", "db", first, 40, is_upper_bound), [outage("db", 20, 40)]) is None) == is_right
