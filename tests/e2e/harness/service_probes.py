"""Reads a node's metrics, and serves a folder for its checks."""

import subprocess

from waits import wait_listening
from witness import spawn


def serve_folder(netns, at, folder):
    """The server has real-time priority, as the daemons have, so that a busy machine does not make their checks time out."""
    command = ["busybox", "httpd", "-f", "-p", at, "-h", folder]
    spawn(["ip", "netns", "exec", netns, *command], first=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_listening(netns, at if ":" in at else f":{at}")


def read_metric(node, series):
    lines = node.vipctl_raw("metrics").stdout.splitlines()
    return next((float(line.split()[-1]) for line in lines if line.startswith(f"{series} ")), None)
