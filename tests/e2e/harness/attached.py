"""Finds vipd's eBPF programs on a node's interfaces, whether they are at the tcx hook or are tc filters."""

import pathlib
import re

import tcx_programs
from cluster import TOP
from witness import compiled

TC_SIDES = {tcx_programs.INGRESS: "ingress", tcx_programs.EGRESS: "egress"}


def without_tcx():
    """Returns a value for `before` of Node.start(), with which the daemon finds no tcx hook and uses tc filters."""
    return (compiled(TOP / "build" / "e2e", pathlib.Path(__file__).with_name("without_tcx.c")),)


def read_records(node):
    """Returns a dictionary that maps the id of each of vipd's tcx programs to "fence" or "balance"."""
    shown = node.exec("ip", "link", "show", "lo").stdout
    return {int(number): kind for kind, number in re.findall(r"altname lo-vipd-(\w+)-(\d+)", shown)}


def list_kinds(node, dev="eth0", side=tcx_programs.INGRESS):
    """Returns "fence" or "balance" for each of vipd's programs, and "unknown" for other tcx programs, in the order in which they run."""
    ids = tcx_programs.list_program_ids(node, dev, side) if tcx_programs.kernel_supports_tcx() else []
    records = read_records(node)
    filters = node.exec("tc", "filter", "show", "dev", dev, TC_SIDES[side]).stdout
    names = re.findall(r"handle \S+ vipd_([a-z]+)", filters)
    return [records.get(number, "unknown") for number in ids] + ["balance" if name == "balance" else "fence" for name in names]


def has_fence(node, dev="eth0"):
    return all("fence" in list_kinds(node, dev, side) for side in tcx_programs.SIDES)


def has_balancer(node, dev):
    return "balance" in list_kinds(node, dev)


def find_clsact_interfaces(node):
    """Returns the set of the node's interfaces that have a clsact qdisc."""
    return set(re.findall(r"qdisc clsact \S+ dev (\S+)", node.exec("tc", "qdisc", "show").stdout))


def detach_all(node, dev="eth0"):
    """Removes all programs from an interface, as an administrator might."""
    node.exec("tc", "qdisc", "del", "dev", dev, "clsact", check=False)
    if tcx_programs.kernel_supports_tcx():
        tcx_programs.detach_programs(node, dev)
