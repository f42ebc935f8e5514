"""A client that measures the outages of one VIP, to be compared with the history."""

import concurrent.futures
import contextlib
import socket
import threading
import time

import kernel
from waits import eventually

VIP, PORT = "10.77.1.1", 5432
TOLERANCE_S = 3


def can_connect(cluster):
    try:
        kernel.inside(cluster.client, lambda: socket.create_connection((VIP, PORT), 0.3)).close()
    except OSError:
        return False
    return True


@contextlib.contextmanager
def measure_gaps(cluster):
    """Yields a list that receives the length of each outage of a client when it has ended."""
    gaps, done = [], threading.Event()

    def watch():
        served_at = time.monotonic()
        while not done.wait(0.1):
            if can_connect(cluster):
                if time.monotonic() - served_at > 2:
                    gaps.append(time.monotonic() - served_at)
                served_at = time.monotonic()

    eventually(lambda: can_connect(cluster))
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        watcher = pool.submit(watch)
        try:
            yield gaps
        finally:
            done.set()
            watcher.result()


def list_recorded_lengths(history):
    return [(row["until"] - row["from"]) / 1000 for row in history if row["kind"] == "outage"]
