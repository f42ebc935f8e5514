"""Gives each test that shares a cluster the configuration that the cluster's fixture has made."""

import contextlib

import control
from cluster import PATIENCE_S, VIPCTL, Cluster, Node, run


def list_shared_clusters(request):
    definitions = request.node._fixtureinfo.name2fixturedefs
    values = [request.getfixturevalue(name) for name, (*_, definition) in definitions.items() if definition.scope == "module"]
    clusters = [value.cluster if isinstance(value, Node) else value for value in values]
    return {cluster for cluster in clusters if isinstance(cluster, Cluster)}


def find_node_with_quorum(cluster):
    awake = (node for node in cluster if node.running and node.state() != "T")
    return next((node for node in awake if (control.ask(node.control, "status") or {}).get("quorum")), None)


def run_vipctl(node, *words, **options):
    """Unlike Node.vipctl(), it has standard input, and no injected stall delays it."""
    return run(VIPCTL, "-s", node.control, *words, "--timeout", f"{PATIENCE_S}s", timeout=None, **options).stdout


def export_configuration(node):
    """Returns the document without its comments, which have the revision."""
    return "".join(line for line in run_vipctl(node, "export", "--state").splitlines(keepends=True) if not line.startswith("#"))


@contextlib.contextmanager
def restoring_configuration(cluster):
    """Undoes the changes of the configuration, the pins and the drains, if there is a quorum. A test mends any other fault itself."""
    node = find_node_with_quorum(cluster)
    before = node and export_configuration(node)
    yield
    node = find_node_with_quorum(cluster)
    if before and node and export_configuration(node) != before:
        run_vipctl(node, "apply", "-f", "-", "--prune", "--state", "--force", "--wait", input=before)
