"""Tests that the export of a full cluster can be applied again, and that a large apply can be rolled back."""

import concurrent.futures
import contextlib
import itertools
import pathlib
import re
import resource

import pytest

from cluster import CALM, DONE, FAILED, USAGE, Cluster, wait_until

VIPS = 16384
HEADROOM_BYTES = 4 << 20  # bytes by which the daemon's address space may still grow


@contextlib.contextmanager
def limit_daemon_memory(node):
    """Limits the daemon's address space to little more than its current size during the block."""
    status = pathlib.Path(f"/proc/{node.pid}/status").read_text()
    size = int(status.split("VmSize:")[1].split()[0]) * 1024
    before = resource.prlimit(node.pid, resource.RLIMIT_AS)
    resource.prlimit(node.pid, resource.RLIMIT_AS, (size + HEADROOM_BYTES, before[1]))
    yield
    resource.prlimit(node.pid, resource.RLIMIT_AS, before)


def format_vips(n, first=0, group=""):
    """Returns a document section with `n` disabled VIPs. If a prefix `group` is given, each VIP has its own group."""
    return "vips:\n" + "".join(f"  v{i}: {{address: 10.77.{1 + i // 250}.{1 + i % 250}/16, enabled: false"
                               f"{f', group: {group}{i}' if group else ''}}}\n" for i in range(first, first + n))  # fmt: skip


def format_groups(n, first=0, prefix="s"):
    return "groups:\n" + "".join(f"  {prefix}{i}: {{prefer: {{a: 1}}}}\n" for i in range(first, first + n))


def format_services(n):
    return "services:\n" + "".join(f"  s{i}: {{vips: [v0], ports: [{1 + i}], to: [10.0.0.1], allow: all}}\n" for i in range(n))


def format_notifications(n):
    return "notifications:\n" + "".join(f"  r{i}: {{mail: ops@example.com}}\n" for i in range(n))


# Each of these cluster documents exceeds a limit on the number of objects, either alone or together with the
# 250 VIPs that the cluster already has. Each of those VIPs has its own group.
OVER_LIMIT = {
    "groups that only VIPs name": format_vips(257, group="g"),
    "groups beside those of present VIPs": format_groups(7),
    "VIPs": format_vips(16385),
    "services": format_vips(1) + format_services(257),
    "notifications": format_notifications(17),
}


def test_diff_refuses_what_apply_refuses(tmp_path):
    """diff and a dry run must give the same exit code and message as apply."""
    with Cluster(1, profile=CALM) as cluster:
        (node,) = cluster.start().wait_formed()

        def run_with_document(text, *command):
            path = tmp_path / "c.yaml"
            path.write_text(text)
            done = node.vipctl_raw(*command, "-f", str(path), "--timeout", "60s")
            return done.returncode, done.stderr

        assert run_with_document(format_vips(250, group="g"), "apply")[0] == DONE
        before = node.vipctl("export")["revision"]
        for what, text in OVER_LIMIT.items():
            refused = run_with_document(text, "apply", "--prune", "--force")
            assert refused[0] in (FAILED, USAGE) and ("at most" in refused[1] or "limits.md" in refused[1]), (what, refused)
            assert run_with_document(text, "diff", "--prune", "--force") == refused, what
            assert run_with_document(text, "apply", "--prune", "--dry-run", "--force") == refused, what
        crowded = format_groups(200) + "vips: {v: {address: 10.77.1.1/16, group: t7}}\n"
        assert re.search(r"one of s0, s1, .*s\d+ and \d+ others; did you mean 's7'", run_with_document(crowded, "diff")[1])
        assert node.vipctl("export")["revision"] == before


def test_a_document_can_replace_all_groups(tmp_path):
    path = tmp_path / "c.yaml"
    with Cluster(1, profile=CALM) as cluster:
        (node,) = cluster.start().wait_formed()
        # The second document keeps the VIPs, and the third replaces them too.
        for prefix, first in ("g", 0), ("h", 0), ("i", 256):
            path.write_text(format_groups(256, first, prefix) + format_vips(256, first, prefix))
            assert node.vipctl_raw("validate", "-f", str(path)).returncode == DONE
            assert node.vipctl("diff", "--prune", "--force", "-f", str(path))["differs"]
            node.vipctl("apply", "--prune", "--force", "--wait", "-f", str(path))
            assert not node.vipctl("diff", "--prune", "-f", str(path))["differs"]
        node.vipctl("rollback", "--force", "--wait")
        assert {row["name"] for row in node.rows("group", "list")} == {f"h{i}" for i in range(256)}


@pytest.mark.release
def test_a_full_cluster_replaces_vips_as_the_refusal_advises(tmp_path):
    path = tmp_path / "c.yaml"
    with Cluster(1, profile=CALM) as cluster:
        (node,) = cluster.start().wait_formed()

        def apply(text):
            path.write_text(text)
            return node.vipctl_raw("apply", "--prune", "--wait", "--timeout", "60s", "-f", str(path))

        assert apply(format_vips(VIPS)).returncode == DONE
        refused = apply(format_vips(VIPS, first=2000))
        assert refused.returncode == FAILED and "without the new ones" in refused.stderr, refused.stderr
        assert apply(format_vips(VIPS - 2000, first=2000)).returncode == DONE
        assert apply(format_vips(VIPS, first=2000)).returncode == DONE


def count_page_faults_of_children(node):
    """Returns a number that grows whenever the daemon reaps a child process: cminflt in proc(5)."""
    return int(pathlib.Path(f"/proc/{node.pid}/stat").read_text().rpartition(")")[2].split()[8])


def run_during_concurrent_changes(node, *command):
    """Runs a command while other clients keep changing a setting, and returns its reply. It asserts that no change is lost, and that a
    child process validates the document, which keeps the event loop free."""
    before = count_page_faults_of_children(node)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        answer = pool.submit(node.vipctl, *command)
        for count in itertools.cycle(range(1, 9)):
            node.vipctl("settings", "set", f"announce.count={count}")
            assert node.vipctl("settings")["announce"]["count"] == count
            if answer.done():
                break
    wait_until(lambda: count_page_faults_of_children(node) > before, "a child process has ended")
    return answer.result()


def test_full_cluster_can_be_applied_exported_and_rolled_back(tmp_path):
    def write_vips_document(name, addresses):
        path = tmp_path / name
        rows = (
            f"  v{i}: {{address: 10.77.{1 + i // 250}.{1 + i % 250}/16, nodes: [a, b], prefer: {{a: 100}}, enabled: false}}\n"
            for i in addresses
        )
        path.write_text("vips:\n" + "".join(rows))
        return str(path)

    with Cluster(3, profile=CALM) as cluster:
        node = cluster.start().wait_formed().leader()
        with limit_daemon_memory(node):
            refused = node.vipctl_raw("apply", "--prune", "-f", write_vips_document("full.yaml", range(VIPS)))
            assert refused.returncode == FAILED and "out of memory" in refused.stderr, refused.stderr
            assert cluster.leader() is node and node.rows("vip", "list") == []
        full = run_during_concurrent_changes(node, "apply", "--prune", "-f", write_vips_document("full.yaml", range(VIPS)))
        assert full["add"] == VIPS and len(full["changes"]) == 1000
        exported = tmp_path / "export.yaml"
        exported.write_text(node.vipctl_raw("export").stdout)
        assert node.vipctl("diff", "-f", str(exported))["differs"] is False
        revision = node.vipctl("export")["revision"]
        done = node.vipctl_raw("apply", "--prune", "-f", write_vips_document("one.yaml", [0]), "--timeout", "60s")
        assert done.returncode == DONE, done.stderr
        assert node.vipctl("rollback", str(revision))["add"] == VIPS - 1


@pytest.mark.release
def test_adding_thousands_of_probed_vips_does_not_stall_the_event_loop(tmp_path):
    """The kernel is slow with so many addresses, and further probes end while it is busy."""
    document = tmp_path / "vips.yaml"
    document.write_text(format_vips(8000).replace("enabled: false", "enabled: true"))
    with Cluster(3, profile=None) as cluster:
        cluster.start().wait_formed().leader().vipctl("apply", "-f", document, "--wait")
        for node in cluster:
            longest_s = re.search(r"^vipd_loop_work_longest_seconds (\S+)", node.vipctl_raw("metrics").stdout, re.MULTILINE)[1]
            assert float(longest_s) < 0.25, node.name
