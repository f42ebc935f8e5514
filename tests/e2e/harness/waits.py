"""Waits for the servers that a test has started."""

import kernel
from cluster import run, wait_until


def wait_listening(netns, at):
    """Waits for a TCP or UDP server at "ADDRESS:PORT" or ":PORT". `service add --wait` also returns if a backend fails its check."""
    wait_until(lambda: kernel.inside(netns, lambda: run("ss", "-Hlntu", "src", at).stdout), f"a server listens at {at}")
