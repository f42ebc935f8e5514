"""Runs the example with the real Patroni, etcd and PostgreSQL."""

import re
import signal

import pytest

from cluster import CALM
from tour import Tour


@pytest.mark.release
@pytest.mark.weight(2)
@pytest.mark.limit(600)
def test_the_vip_and_the_service_lead_to_the_primary():
    """The tour verifies that before its first switchover, where this test interrupts it."""
    with Tour("patroni", TOUR_TIMING=CALM) as tour:
        tour.read_until(r"doctor found no problem", timeout=500)
        tour.signal(signal.SIGINT)
        assert tour.ended_by(signal.SIGINT), tour.text
        tour.assert_gone()


@pytest.mark.release
@pytest.mark.weight(2)
@pytest.mark.limit(600)
def test_doctor_is_content_and_no_writer_reaches_a_replica(say):
    with Tour("patroni", TOUR_TIMING=CALM) as tour:
        assert tour.end() == 0, tour.text
        tour.assert_gone()
    text = " ".join(tour.text.split())
    assert text.count("doctor found no problem (exit code 0)") == 3, tour.text
    for event in ("Switchover", "Switchover back", "Power loss"):
        gap_ms, n_replicas = re.search(rf"{event}, through the VIP pool: nobody could write for (\d+) ms. (\d+) conn", text).groups()
        assert n_replicas == "0", tour.text
        say(f"{event}: {gap_ms} ms")
    for words in ("server closed the connection unexpectedly", "first move the role of check primary", "done: 3 nodes"):
        assert words in text, tour.text
