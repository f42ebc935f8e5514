"""Runs the example with real pods."""

import pytest

import pods
from tour import Tour


@pytest.mark.release
@pytest.mark.exclusive
@pytest.mark.limit(900)
@pytest.mark.skipif(pods.find_obstacle() is not None, reason=str(pods.find_obstacle()))
def test_the_example_shows_what_it_promises(say):
    with Tour("kubernetes") as tour:
        tour.read_until("Without the API server")
        assert tour.end() == 0, tour.text
    tour.assert_gone()
    say(f"the outage lasted {tour.figures(r'outage lasted ([0-9]+) ms')} ms")
