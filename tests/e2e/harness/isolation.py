#!/usr/bin/python3
"""Keeps the tests away from the host, and the workers of a parallel run away from each other.

A run has its own network, and its own /tmp, which is a tmpfs: a data directory there does not wait for the journal of a file system that
a compiler fills. Each worker also has its own processes, /run and /root. When a worker ends, the kernel removes all that it has left.

As a program, this file stands in for Python: it runs its arguments with /usr/bin/python3 as such a worker."""

import contextlib
import ctypes
import os
import pathlib
import signal
import sys

from cluster import BIN, TOP, Cluster, ip, run
from witness import die_with_parent

CLONE_NEWNS, CLONE_NEWPID, CLONE_NEWNET = 0x00020000, 0x20000000, 0x40000000
PRIVATE_FOLDERS = {"/run": "0755", "/etc/vipd": "0755", "/var/lib/vipd": "0755", "/root": "0700"}
FORWARDED_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def unshare(flags):
    if ctypes.CDLL(None, use_errno=True).unshare(flags) != 0:
        raise OSError(ctypes.get_errno(), "the tests cannot get their own namespaces")


def list_needed_folders():
    """Returns the folders that must stay visible wherever they are: the checkout, the programs, and those that variables name."""
    names = [*os.environ.get("E2E_KEEP", "").split(":"), os.environ.get("VIPD_RELEASES")]
    named = [pathlib.Path(name) for name in names if name]
    return sorted({folder.resolve() for folder in (TOP, BIN, *named)})


def hide(folder, mode):
    """Mounts an empty tmpfs on the folder, and mounts the needed folders below it again."""
    needed = [path for path in list_needed_folders() if pathlib.Path(folder) in path.parents and path.is_dir()]
    handles = {path: os.open(path, os.O_PATH) for path in needed}
    run("mount", "-t", "tmpfs", "-o", f"mode={mode}", "tmpfs", folder)
    for path, handle in handles.items():
        path.mkdir(parents=True, exist_ok=True)
        run("mount", "--no-canonicalize", "--bind", f"/proc/self/fd/{handle}", path, pass_fds=[handle])
        os.close(handle)


def enter_private_host():
    unshare(CLONE_NEWNS | CLONE_NEWNET)
    run("mount", "--make-rprivate", "/")
    for folder, mode in PRIVATE_FOLDERS.items():
        if os.path.isdir(folder):
            hide(folder, mode)
    run("mkdir", "-m", "1777", "/run/lock")
    ip("link", "set", "lo", "up")
    # Two processes that both add the first namespace would both mount /run/netns, and one mount would hide the other.
    ip("netns", "add", "first")
    ip("netns", "del", "first")


def isolate():
    """Moves this process, which must have one thread, into new mount and network namespaces. Its children stay in them."""
    if "E2E_ISOLATED" in os.environ:
        return
    enter_private_host()
    hide("/tmp", "1777")
    os.environ.pop("TMPDIR", None)
    os.environ["E2E_ISOLATED"] = "1"


def supervise(child):
    """Forwards signals to the child, and reaps all children until that one has ended. Returns its exit code."""

    def forward(number, _frame):
        with contextlib.suppress(ProcessLookupError):
            os.kill(child, number)

    for number in FORWARDED_SIGNALS:
        signal.signal(number, forward)
    # The worker's parent learns of its end when these pipes are closed.
    nothing = os.open(os.devnull, os.O_RDWR)
    os.dup2(nothing, sys.stdin.fileno())
    os.dup2(nothing, sys.stdout.fileno())
    while True:
        pid, status = os.wait()
        if pid == child:
            code = os.waitstatus_to_exitcode(status)
            return code if code >= 0 else 128 - code


def run_init(arguments):
    """Acts as process 1 of the worker's namespaces. Returns the worker's exit code."""
    die_with_parent(signal.SIGTERM)
    enter_private_host()
    run("mount", "-t", "proc", "proc", "/proc")
    worker = os.fork()
    if worker == 0:
        os.execv(sys.executable, [sys.executable, *arguments])
    code = supervise(worker)
    Cluster.thaw_all_disks()
    return code


def main():
    die_with_parent(signal.SIGTERM)
    unshare(CLONE_NEWPID)
    init = os.fork()
    os._exit(supervise(init) if init else run_init(sys.argv[1:]))


if __name__ == "__main__":
    main()
