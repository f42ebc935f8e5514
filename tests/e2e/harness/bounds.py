"""Lets one test assert its behaviour in CI, and also a duration in a release."""

import pytest

# This timing is CALM with a lease that outlasts every wait. A VIP that moves with it has not waited for a lease to expire.
ENDLESS_LEASE = "{interval: 100ms, suspect: 2500ms, promise: 10m, margin: 20ms, election: 2600ms}"

# A test with this decorator runs twice, and may bound a duration only if its argument `is_timed` is true.
timed_in_release = pytest.mark.parametrize("is_timed", [
    pytest.param(False, id="untimed"),
    pytest.param(True, id="timed", marks=[pytest.mark.release, pytest.mark.exclusive]),
])
