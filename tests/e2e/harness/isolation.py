"""Keeps the tests away from the host's network, its service manager and its own vipd."""

import ctypes
import os

from cluster import ip, run

CLONE_NEWNS, CLONE_NEWNET = 0x00020000, 0x40000000
HIDDEN_FOLDERS = ("/run", "/etc/vipd", "/var/lib/vipd")


def isolate():
    """Moves this process, which must have one thread, into new mount and network namespaces. Its children stay in them."""
    if "E2E_ISOLATED" in os.environ:
        return
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "the tests cannot get their own namespaces")
    run("mount", "--make-rprivate", "/")
    for folder in filter(os.path.isdir, HIDDEN_FOLDERS):
        run("mount", "-t", "tmpfs", "-o", "mode=0755", "tmpfs", folder)
    run("mkdir", "-m", "1777", "/run/lock")
    ip("link", "set", "lo", "up")
    # Two workers that both add the first namespace would both mount /run/netns, and one mount would hide the other.
    ip("netns", "add", "first")
    ip("netns", "del", "first")
    os.environ["E2E_ISOLATED"] = "1"
