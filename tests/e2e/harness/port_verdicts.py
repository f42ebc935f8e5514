"""Helpers for the tests of failing ports, on a site of plain_site.py."""

import contextlib
import threading

from networks import add_filter
from plain_site import PORT
from waits import eventually

SETTLED_S = 5  # A failure is in the table by this time.
ALL_WORK = {"a": "works", "b": "works", "c": "works"}


def get_states(site, port=PORT, vip=None):
    rows = site.cluster.any().vipctl("vip", "show", vip or site.vip)["readiness"]
    return {row["node"]: row["state"] for row in rows if row["port"] == port}


def learn(site, ask, port, expected=ALL_WORK):
    """Sends clients until the nodes have these verdicts."""
    eventually(lambda: (ask(), get_states(site, port))[1], expected)


def run_on_all(site, start):
    return {node.name: site.resources.enter_context(contextlib.closing(start(node.netns, node.name))) for node in site.cluster}


def drop_port(node, port, match=""):
    add_filter(node.netns, "inet host", "input", f"{match} th dport {port} drop")


def list_owners(site):
    """Returns the nodes that the VIPs have moved to since their first placement, the earliest first."""
    moves = [event for event in site.cluster.any().rows("history") if event["kind"] == "move" and event.get("from")]
    return [event["to"] for event in sorted(moves, key=lambda event: event["index"])]


@contextlib.contextmanager
def keep_asking(ask, every_s=0.05):
    """Yields a list, which gets the result of each call of `ask`."""
    answers, is_done = [], threading.Event()

    def run():
        while not is_done.wait(every_s):
            answers.append(ask())

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield answers
    finally:
        is_done.set()
        thread.join()
