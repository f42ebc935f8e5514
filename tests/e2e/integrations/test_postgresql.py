"""Plays random stories with the real PostgreSQL: no writer may reach a stale primary, and no acknowledged row may get lost."""

import pytest

from cluster import CALM
from database_stories import Plan, Timing, draw_plan, play_plan
from databases import prepared_postgresql
from seeds import RUN_SEED

# A run that times out says `unknown`, which takes nothing away, so a slow machine only delays a story.
BRISK = Timing(CALM, ("--every", "2s", "--time", "2s", "--fall", "1", "--rise", "1"), notice_s=3)
AS_IN_THE_RECIPE = Timing(None, ("--every", "1s"), notice_s=5)
CI_SEEDS = [7, 10, 13, 39, 59]


@pytest.fixture(scope="session")
def template():
    with prepared_postgresql() as data:
        yield data


def test_the_stories_in_ci_have_the_faults_that_have_done_harm():
    stories = {entrance: "; ".join(plan.story for plan in map(draw_plan, CI_SEEDS) if plan.entrance == entrance)
               for entrance in ("vip", "service")}  # fmt: skip
    assert "fail_over cut_power stopped; start_stale_first stop" in stories["vip"]
    for step in "start_stale_first", "overload connections", "switch_over", "rejoin":
        assert step in stories["vip"] and step in stories["service"]


@pytest.mark.xdist_group("postgresql")  # One worker prepares the data directory.
@pytest.mark.limit(600)
@pytest.mark.parametrize("seed", CI_SEEDS)
def test_a_story(seed, template, say):
    say(f"{play_plan(draw_plan(seed), BRISK, template)} acknowledged rows, and none is missing")


@pytest.mark.release
@pytest.mark.short_lease
@pytest.mark.limit(900)
@pytest.mark.parametrize("number", range(50))
def test_a_story_with_default_settings(number, template, say):
    say(f"{play_plan(draw_plan(f'{RUN_SEED}-{number}'), AS_IN_THE_RECIPE, template)} acknowledged rows, and none is missing")


@pytest.mark.release
@pytest.mark.limit(600)
@pytest.mark.parametrize("entrance", ["vip", "service"])
def test_time_does_not_end_a_bar(entrance, template):
    story = "fail_over cut_power running; leave_stale_stopped 75; start_stale_first stop"
    play_plan(Plan(entrance, "ab", story), AS_IN_THE_RECIPE, template)
