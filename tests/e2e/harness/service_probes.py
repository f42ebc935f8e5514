"""Reads a node's metrics, and serves a folder for its checks."""

import subprocess

from witness import spawn


def serve_folder(netns, at, folder):
    command = ["busybox", "httpd", "-f", "-p", at, "-h", folder]
    spawn(["ip", "netns", "exec", netns, *command], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def read_metric(node, series):
    lines = node.vipctl_raw("metrics").stdout.splitlines()
    return next((float(line.split()[-1]) for line in lines if line.startswith(f"{series} ")), None)
