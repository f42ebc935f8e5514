"""Lets one test assert its behaviour in CI, and also a duration in a release."""

import pytest

# A test with this decorator runs twice, and may bound a duration only if its argument `is_timed` is true.
timed_in_release = pytest.mark.parametrize("is_timed", [
    pytest.param(False, id="untimed"),
    pytest.param(True, id="timed", marks=[pytest.mark.release, pytest.mark.exclusive]),
])
