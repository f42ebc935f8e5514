"""Assertions that hold at any speed of the machine: something happens in the end, or it never happens.

A log, a kernel, another node and a server each show an event at their own time. A test that has seen an event in one of them must
therefore say what it expects of the next one: that it follows (eventually), or that it must be so already (stays)."""

import time

import kernel
from cluster import Timeout, run, wait_until

__tracebackhide__ = True  # pytest then reports the line of the test as the place of a failure.


def _matches(value, expected):
    return expected(value) if callable(expected) else value == expected


def eventually(read, expected=bool, what=None, **options):
    """Polls read() until its value is `expected`, and returns that value. A failure shows the last value.

    `expected` is a value or a predicate; by default any true value will do. The options are those of wait_until()."""
    value = None

    def is_as_expected():
        nonlocal value
        value = read()
        return _matches(value, expected)

    try:
        wait_until(is_as_expected, what or _describe(expected), **options)
    except Timeout as timeout:
        raise Timeout(f"{timeout}; the last value was {value!r}") from None
    return value


def stays(read, expected=bool, what=None, *, until=lambda: True, **options):
    """Fails as soon as the value of read() is not `expected`. It reads now, and again until the condition `until` has become true.

    Without `until` it reads once. That is right where waiting would hide a fault, as after `--wait` or for a VIP on a second node."""

    def has_lasted():
        is_over = until()  # The last reading must follow the end.
        value = read()
        assert _matches(value, expected), f"not {what or _describe(expected)}: the value was {value!r}"
        return is_over

    wait_until(has_lasted, f"the end of the time in which {what or _describe(expected)}", **options)


def after(seconds):
    """Returns a condition for stays() that becomes true after that time. Prefer a condition that names an event."""
    end = time.monotonic() + seconds
    return lambda: time.monotonic() >= end


def _describe(expected):
    if expected is bool:
        return "a true value"
    return "a value that the predicate accepts" if callable(expected) else f"the value {expected!r}"


def wait_listening(netns, at):
    """Waits for a TCP or UDP server at "ADDRESS:PORT" or ":PORT". `service add --wait` also returns if a backend fails its check."""
    wait_until(lambda: kernel.inside(netns, lambda: run("ss", "-Hlntu", "src", at).stdout), f"a server listens at {at}")
