"""Follows `vipctl events`."""

import json
import os
import select
import subprocess

from cluster import VIPCTL, wait_until


class Follower:
    """`vipctl events --follow`, its lines read as they come."""

    def __init__(self, node, *args):
        self.process = subprocess.Popen(
            [VIPCTL, "-s", node.control, "events", "--follow", *args],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0,
        )  # fmt: skip
        self.text = {self.process.stdout: b"", self.process.stderr: b""}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def read(self, file):
        while select.select([file], [], [], 0)[0]:
            more = os.read(file.fileno(), 65536)
            if not more:
                break
            self.text[file] += more
        return self.text[file].decode()

    def lines(self):
        return self.read(self.process.stdout).split("\n")[:-1]

    def wait_said(self, words):
        wait_until(lambda: words in self.read(self.process.stderr), words)

    def rows(self):
        return [json.loads(line) for line in self.lines()]

    def wait_for(self, kind, subject):
        return wait_until(
            lambda: [row for row in self.rows() if (row["kind"], row.get("subject")) == (kind, subject)],
            f"the event {kind} of {subject}",
        )  # fmt: skip
