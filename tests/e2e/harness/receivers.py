"""Runs the servers that receive notifications."""

import contextlib
import json
import subprocess

from cluster import HARNESS, wait_until

INBOX = HARNESS / "inbox.py"
ADDRESS = "10.77.0.250"  # address of the client host, which runs both servers
WEB = f"http://{ADDRESS}:8080"


@contextlib.contextmanager
def run_inbox(cluster):
    """Runs inbox.py during the block, and yields a function that returns the messages received so far."""
    path = cluster.folder / "inbox"
    with open(path, "wb") as out:
        server = subprocess.Popen(["ip", "netns", "exec", cluster.client, "/usr/bin/python3", INBOX, ADDRESS, "8080", "2525"], stdout=out)

    def list_received_messages(by=None, what=""):
        rows = [json.loads(line) for line in path.read_text().rpartition("\n")[0].splitlines()]  # The last line may still be incomplete.
        return [row for row in rows if by in (None, row["by"]) and what in row.get("path", "") + row.get("body", "")]

    try:
        wait_until(lambda: list_received_messages("ready"), "the inbox is open")
        yield list_received_messages
    finally:
        server.kill()
        server.wait()
