"""Helpers for tests of rolling maintenance. vipctl runs in the background. The command that it runs for
each node blocks until the test lets it exit."""

import contextlib
import json
import subprocess
import threading

from cluster import DONE, PATIENCE_S, VIPCTL, wait_until
from scene import watched

OUTPUT_GRACE_S = 10  # The output may never end, because a command that outlives vipctl keeps it open.
SETTLE = ("--settle", "300ms")


@contextlib.contextmanager
def maintained(scene, say):
    """Provides the cluster that several tests share (`scene`) to one test, and aborts any rolling
    maintenance before and after that test."""
    with contextlib.suppress(Exception):
        scene.cluster.any().vipctl_raw("maintenance", "abort")
    with watched(scene, say):
        yield
    scene.cluster.any().vipctl_raw("maintenance", "abort")


class Desk:
    """Lets a test control the command that a rolling maintenance runs for each node. The script
    `self.command` blocks until the test calls let_go() with the name of the node (VIPD_NODE) and an
    exit code."""

    def __init__(self, folder):
        self.folder = folder
        self.command = folder / "command"
        self.command.write_text(
            "#!/bin/sh\n"
            f"cd {folder} || exit 99\n"
            "trap '' PIPE\n"  # The script ignores SIGPIPE, because the test may kill the process that reads its output.
            'echo "at $VIPD_NODE, $1"\n'
            'touch "asks.$VIPD_NODE"\n'
            'while [ ! -s "go.$VIPD_NODE" ]; do sleep 0.05; done\n'
            'code=$(cat "go.$VIPD_NODE")\n'
            'rm -f "go.$VIPD_NODE" "asks.$VIPD_NODE"\n'
            'echo "leaves $VIPD_NODE"\n'
            'echo "$VIPD_NODE" >> ran\n'
            'exit "$code"\n'
        )
        self.command.chmod(0o755)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for name in "abc":  # Release every command that is still waiting.
            (self.folder / f"go.{name}").write_text("0\n")

    def asks(self):
        """Waits until a maintenance command is blocked, and returns the name of its node."""
        seen = wait_until(lambda: [f.name[5:] for f in self.folder.glob("asks.*")], "a command that waits")
        return seen[0]

    def let_go(self, name, code=0):
        (self.folder / f"asks.{name}").unlink(missing_ok=True)
        new = self.folder / "new"
        new.write_text(f"{code}\n")
        new.rename(self.folder / f"go.{name}")

    @property
    def ran(self):
        path = self.folder / "ran"
        return path.read_text().split() if path.exists() else []


class BackgroundVipctl:
    """A vipctl process that runs in the background without a terminal, as if a script had started it."""

    def __init__(self, node, *args):
        self.process = subprocess.Popen(
            [str(VIPCTL), "-s", str(node.control), *map(str, args)],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        self.lines = []
        self.reader = threading.Thread(target=self._collect_output, daemon=True)
        self.reader.start()

    def _collect_output(self):
        for line in self.process.stdout:
            self.lines.append(line)

    @property
    def text(self):
        return "".join(self.lines)

    def code(self, timeout=PATIENCE_S):
        code = self.process.wait(timeout)
        self.reader.join(OUTPUT_GRACE_S)
        return code

    def wait_runner_pid(self):
        """Returns the pid of vipctl's child that runs the maintenance commands. That child has its own session."""
        def find_runner_process():
            own = self.process.pid
            found = subprocess.run(["ps", "-eo", "pid=,ppid=,sid=,comm="], capture_output=True, text=True, check=True).stdout
            for row in found.splitlines():
                pid, parent, session, name = row.split(None, 3)
                if int(parent) == own and int(session) == int(pid) and name.strip() == "vipctl":
                    return int(pid)
            return None

        return wait_until(find_runner_process, "the runner")

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()


@contextlib.contextmanager
def vipctl(node, *args):
    running = BackgroundVipctl(node, *args)
    try:
        yield running
    finally:
        running.close()


def show(node):
    done = node.vipctl_raw("maintenance", "status", "-o", "json")
    return json.loads(done.stdout) if done.returncode == DONE else {"state": "?"}


def wait_state(node, state):
    return wait_until(lambda: (row := show(node))["state"] == state and row, f"maintenance {state}", every=0.05)


def states(row):
    return {node["name"]: node["state"] for node in row["nodes"]}


def status_of(node, name):
    return next(row["status"] for row in node.rows("node", "list") if row["name"] == name)


def history(node, since):
    return [row for row in node.vipctl("history") if row["index"] > since]


def other(scene, *names):
    return next(node for node in scene.cluster if node.name not in names and node.running)
