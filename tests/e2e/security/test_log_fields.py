"""Tests that text from outside the daemon stays in its own field of a log line."""

import re
import shlex

from cluster import CALM, wait_until
from pairs import Pair


def test_output_of_an_arbiter_adds_no_field():
    output = 'no" answer=yes x="\\'
    with Pair("broken", profile=CALM) as pair:
        a, b = pair.form()
        pair.install_program("broken", f"#!/bin/sh\nprintf %s {shlex.quote(output)}; exit 2\n")
        pair.power_off(a)
        line = wait_until(lambda: re.search(r"arbiter-failed: .*\((arbiter=.*exit 2.*\")\)", b.log_text()), "the arbiter fails")
        fields = dict(field.split("=", 1) for field in shlex.split(line[1]))
        assert fields["why"] == f"exit 2: {output}" and "answer" not in fields
