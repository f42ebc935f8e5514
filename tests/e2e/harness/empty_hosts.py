"""Hosts without a configuration, for `vipctl init` and `vipctl join`."""

import contextlib
import json
import os
import pathlib
import signal

from cluster import VIPCTL, Cluster, run, wait_until


def build_setup_command(node, *command, start=True, under=""):
    """Returns the command line that runs a vipctl setup command on the node. `under` is a shell command that runs first, in new mount
    and UTS namespaces."""
    name = [] if "--name" in command else ["--name", node.name]
    paths = ["--config", node.config, "--data", node.data, "-s", node.control, *(["--start"] if start else [])]
    shell = ["unshare", "--mount", "--uts", "sh", "-ec", f'{under}; exec "$@"', "sh"] if under else []
    return ["ip", "netns", "exec", node.netns, *shell, VIPCTL, *command, *name, *paths]


def has_ended(pid):
    """The process may be reaped at any moment, so its status is read only once."""
    try:
        return b"State:\tZ" in pathlib.Path(f"/proc/{pid}/status").read_bytes()
    except (FileNotFoundError, ProcessLookupError):
        return True


class Hosts(Cluster):
    """A cluster whose daemons are started by vipctl. They are not children of the test, so close() finds and kills them."""

    def run_setup(self, node, *command, code=0, under="", **kwargs):
        done = run(*build_setup_command(node, *command, "-o", "json", under=under), check=False, **kwargs)
        assert done.returncode == code, f"{command}: exit {done.returncode}, wanted {code}\n{done.stdout}{done.stderr}"
        return json.loads(done.stdout)

    @staticmethod
    def find_daemon_pids(folder):
        return [int(pid) for pid in run("pgrep", "-f", f"^vipd -c {folder}/", check=False).stdout.split()]

    def kill_daemons(self, folder):
        """Kills the daemons whose configuration is in the folder. A daemon's child has the same command line until it runs its own
        program, so a process may have ended since it was found."""
        for pid in self.find_daemon_pids(folder):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
            wait_until(lambda p=pid: has_ended(p), "its end")

    def close(self):
        self.kill_daemons(self.folder)
        super().close()
