"""Hosts for the tests of attached eBPF programs: daemons with only the rights of their systemd unit, and interfaces of pods."""

import contextlib
import shutil
import signal

import pytest

import attached
import tcx_programs
from cluster import CALM, PATIENCE_S, VIPD, Cluster, ip, ip_batch, run, wait_until
from traffic import SEQUENTIAL_CLIENT, SERVER, run_script, start_script

needs_tcx = pytest.mark.skipif(not tcx_programs.kernel_supports_tcx(), reason="the kernel has no tcx hook (Linux 6.6)")

VIP = "10.77.1.1"
BACKEND = "10.77.0.201"
CAPABILITIES = "-all,+net_admin,+net_raw,+bpf"
UID = 900
LIKE_THE_UNIT = ("nice", "-n", "-15",
                 "setpriv", f"--reuid={UID}", f"--regid={UID}", "--clear-groups", "--no-new-privs", "--pdeathsig=KILL",
                 f"--bounding-set={CAPABILITIES}", f"--inh-caps={CAPABILITIES}", f"--ambient-caps={CAPABILITIES}")


def start_unprivileged(node, before=(), wrapper=()):
    """Starts a copy of vipd, which has no vipd-fdstore unless start_with_fd_store() has been called in this cluster. The command `wrapper`
    runs as root, and the command `before` as the daemon's user."""
    program = node.cluster.folder / "vipd"  # The user may be unable to enter the build directory.
    if not program.exists():
        shutil.copy(VIPD, program)
    node.write_config()
    run("chown", UID, node.cluster.folder, node.cluster.key, program)
    run("chown", "-R", UID, node.folder)
    node.start(before=(*wrapper, *LIKE_THE_UNIT, *before), vipd=program)


def start_with_fd_store(node, before=(), wrapper=()):
    if not (node.cluster.folder / "vipd-fdstore").exists():
        shutil.copy(VIPD.with_name("vipd-fdstore"), node.cluster.folder)
    start_unprivileged(node, before, wrapper)


def start_as_root(node, before=()):
    node.start(before=before)


def wait_service_answers(netns):
    wait_until(lambda: len(run_script(netns, SEQUENTIAL_CLIENT, VIP, "80", "2").splitlines()) == 2, "the service answers")


@contextlib.contextmanager
def hold_vip(start, n_nodes=1, interfaces="[eth0]"):
    """Starts each node of a cluster with `start`, adds a VIP, and yields its owner."""
    with Cluster(n_nodes, profile=CALM) as cluster:
        for node in cluster:
            node.extra["interfaces"] = interfaces
            start(node)
        yield cluster.wait_formed().add_vip(f"{VIP}/16", "--name", "web")


@contextlib.contextmanager
def serve_vip(start, interfaces="[eth0]"):
    """Yields the only node of a cluster that has a VIP with a service."""
    with hold_vip(start, interfaces=interfaces) as node:
        ip("-n", node.cluster.client, "addr", "add", f"{BACKEND}/16", "dev", "eth0")
        with start_script(node.cluster.client, SERVER, BACKEND, 8080):
            node.vipctl("service", "add", "shop", "--allow", "all", "--vip", "web", "--port", "80", "--to", f"{BACKEND}:8080", "--wait")
            wait_service_answers(node.cluster.watcher)
            yield node


def add_namespace(cluster, name):
    netns = f"{cluster.prefix}-{name}"
    cluster.netns.append(netns)
    ip("netns", "add", netns)
    return netns


def add_pods(node, n_pods):
    """Adds interfaces outside a bridge, as Calico does, and returns their names."""
    pods = [f"cali{i}" for i in range(n_pods)]
    netns = add_namespace(node.cluster, "pods")
    ip_batch([f"link add {pod} up type veth peer name {pod} netns {netns}" for pod in pods], node.netns)
    return pods


def wait_for_pass_over_interfaces(node):
    """Adds an interface, and waits for its packet fence. The daemon has then visited all older interfaces."""
    ip_batch(["link add last0 type veth peer name last1", "link set last0 up"], node.netns)
    wait_until(lambda: attached.list_kinds(node, "last0"), "the new interface has a packet fence")
    ip("-n", node.netns, "link", "del", "last0")


def restart_unprivileged(node):
    earlier_ids = set(attached.read_records(node))
    node.signal(signal.SIGUSR2)
    node.process.wait(PATIENCE_S)
    start_unprivileged(node)
    node.cluster.wait_formed().wait_held("web")
    wait_for_pass_over_interfaces(node)
    wait_until(lambda: earlier_ids.isdisjoint(attached.read_records(node)), "the earlier programs are gone")
