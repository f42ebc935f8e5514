"""Tests that the oracle of `tests/nemesis --outages` finds a false history. No daemon runs."""

import pytest

from outage_oracle import judge_outages


def make_event(first_s, last_s, vips=("web",), **more):
    return {"kind": "outage", "cause": "no-holder", "from": first_s * 1000, "until": last_s * 1000, "vips": vips, **more}


# Each case has the history of the VIP web, its client's outages, the failures of its check, and the number of violations.
CASES = {
    "true": ([make_event(10, 20)], [(11, 19)], [], 0),
    "too long": ([make_event(10, 30)], [(10, 20)], [], 1),
    "too short": ([make_event(15, 20)], [(10, 20)], [], 1),
    "invented": ([make_event(10, 20)], [], [], 1),
    "of another VIP": ([make_event(10, 20, ["db"])], [(10, 20)], [], 1),
    "an upper bound": ([make_event(10, 30, at_most=True)], [(10, 20)], [], 0),
    "a failed check": ([make_event(10, 30)], [(10, 20)], [(18, 30)], 0),
    "longer than the failed check": ([make_event(10, 40)], [(10, 20)], [(10, 20)], 1),
    "missing": ([], [(10, 14)], [], 1),
    "too short to be missing": ([], [(10, 12)], [], 0),
}


@pytest.mark.parametrize(("history", "gaps", "failed_checks", "n_violations"), CASES.values(), ids=CASES)
def test_the_oracle_counts_the_violations(history, gaps, failed_checks, n_violations):
    assert len(judge_outages("web", history, gaps, failed_checks, check_interval_s=1)) == n_violations
