"""Reads what a node reports by its stable names: causes and log ids."""

import json


def list_findings(node, cause, command="status"):
    """Returns the rows of `vipctl status` or `vipctl doctor` that have this cause."""
    reply = json.loads(node.vipctl_raw(command, "-o", "json").stdout)
    rows = reply["problems"] if command == "status" else reply["rows"]
    return [row for row in rows if row["cause"] == cause]


def get_placement_causes(node, vip):
    """Returns, for each node's name, why it gets or does not get the VIP."""
    return {row["node"]: row["cause"] for row in node.vipctl("explain", "vip", vip)["nodes"]}


def has_logged(node, log_id, *fields):
    return any(f" {log_id}: " in line and all(field in line for field in fields) for line in node.log_text().splitlines())
