"""Tests that a planned move is undone if the clients get no answer after it (docs/design/serving.md)."""

import contextlib
import threading
import time

import pytest

from cluster import ip_batch, wait_until
from networks import add_filter, delete_filters
from plain_site import PORT, TCP, UDP, VIP4, VIP6, open_site
from waits import eventually

STRANGER = "10.77.0.249"


@contextlib.contextmanager
def keep_asking(site, source=None):
    """Yields a list, which gets the time of each answer."""
    answered, is_done = [], threading.Event()

    def ask():
        while not is_done.wait(0.05):
            if site.ask(source=source):
                answered.append(time.monotonic())

    thread = threading.Thread(target=ask)
    thread.start()
    try:
        yield answered
    finally:
        is_done.set()
        thread.join()


def close_port(node, match=""):
    add_filter(node.netns, "inet host", "input", f"{match} th dport {PORT} drop")


def serve_clients_until_reported(site):
    site.serve_clients()
    eventually(lambda: site.cluster["b"].vipctl("vip", "show", site.vip)["clients"])


@pytest.mark.parametrize(("vip", "kind", "stateless"), [(VIP4, TCP, "no"), pytest.param(VIP6, UDP, "yes", marks=pytest.mark.release)])
def test_a_drain_to_a_closed_firewall_fails_until_that_is_opened(vip, kind, stateless):
    with open_site(vip, kind, stateless) as site:
        a, b, _ = site.cluster
        a.vipctl("vip", "set", vip, "--nodes", "a,b", "--wait")
        for node in (a, b):
            site.start_server(node)
        close_port(b)
        serve_clients_until_reported(site)

        with keep_asking(site) as answered:
            wait_until(lambda: answered)
            drain = a.vipctl_raw("drain", "a", "--wait")
            assert drain.returncode != 0 and "its clients got no answer on b" in drain.stderr
            wait_until(lambda: site.ask() == "a", "a answers again")
            print(f"clients failed for {time.monotonic() - answered[0]:.1f} s")
            assert a.vipctl("vip", "show", vip)["cause"] == "clients-unanswered"

            delete_filters(b.netns, "inet host")
            a.vipctl("drain", "a", "--wait")
            assert site.ask() == "b"


def test_a_move_to_a_node_without_a_server_is_undone():
    with open_site() as site:
        a = site.cluster["a"]
        site.start_server(a)
        serve_clients_until_reported(site)
        with keep_asking(site):
            move = a.vipctl_raw("vip", "move", VIP4, "--to", "b", "--wait")
        assert move.returncode != 0 and "its clients got no answer on b" in move.stderr
        wait_until(lambda: site.ask() == "a", "a answers again")


@pytest.mark.release
def test_a_stranger_whom_the_firewall_blocks_undoes_no_move():
    with open_site() as site:
        ip_batch([f"addr add {STRANGER}/16 dev eth0"], site.cluster.client)
        for node in site.cluster:
            site.start_server(node)
            close_port(node, f"ip saddr {STRANGER}")
        serve_clients_until_reported(site)
        with keep_asking(site, STRANGER) as answered:
            site.cluster["a"].vipctl("vip", "move", VIP4, "--to", "b", "--wait")
        assert not answered and site.ask() == "b"
