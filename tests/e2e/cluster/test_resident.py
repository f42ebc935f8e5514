"""Tests that the daemon is locked in memory, so that memory pressure does not stall its event loop."""

import pathlib
import re

import pytest

from cluster import CALM, VIPD, Cluster, run, wait_until


def read_memory_mappings(node):
    """Returns the daemon's memory mappings, each with its permissions, its file and its fields from
    /proc/PID/smaps."""
    found = []
    for block in re.split(r"\n(?=[0-9a-f]+-[0-9a-f]+ )", pathlib.Path(f"/proc/{node.pid}/smaps").read_text()):
        head, *lines = block.splitlines()
        words = head.split()
        fields = {line.split(":")[0]: line.split()[1:] for line in lines}
        found.append((words[1], words[5] if len(words) > 5 else "", fields))
    return found


def test_code_is_locked_and_unused_pages_of_libraries_stay_on_disk():
    with Cluster(1, profile=CALM) as cluster:
        node = cluster.start().wait_formed().any()
        code = {file: fields for permissions, file, fields in read_memory_mappings(node) if "x" in permissions and file.startswith("/")}
        own = code[str(VIPD.resolve())]
        crypto = next(fields for file, fields in code.items() if "libcrypto" in file)

        assert [file for file, fields in code.items() if "lo" not in fields["VmFlags"]] == []
        assert own["Rss"] == own["Size"]
        assert int(crypto["Rss"][0]) < int(crypto["Size"][0])


def test_unwind_tables_stay_on_disk():
    with Cluster(1, profile=CALM) as cluster:
        node = cluster.start().wait_formed().any()
        mappings = read_memory_mappings(node)
        constants = [fields for permissions, file, fields in mappings if permissions == "r--p" and file == str(VIPD.resolve())]
        if len(constants) < 3:
            pytest.skip("the linker has put the unwind tables into the segment of the code")

        def sum_kib(field):
            return sum(int(fields[field][0]) for fields in constants)

        assert sum_kib("Rss") < sum_kib("Size"), "the unwind tables are resident"


def test_daemon_runs_without_permission_to_lock_memory():
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"]
        without = "-ipc_lock,-sys_resource"
        node.start(before=("prlimit", "--memlock=65536", "setpriv", f"--bounding-set={without}", f"--inh-caps={without}"))
        cluster.wait_formed()
        assert cluster.add_vip(cluster.vip4(0)) is node
        wait_until(lambda: " memory-unlocked: " in node.log_text(), "the log says so")


@pytest.mark.skipif(run("prlimit", "--memlock=unlimited", "true", check=False).returncode != 0,
                    reason="the limit of locked memory cannot be lifted here: tests/vm/e2e runs this test")
def test_data_memory_is_locked_and_returned_to_the_kernel_after_use():
    with Cluster(1, profile=CALM) as cluster:
        node = cluster.start().wait_formed().any()

        def list_anonymous_mappings():
            return [fields for permissions, file, fields in read_memory_mappings(node) if permissions == "rw-p"
                    and file in ("", "[heap]", "[stack]")]

        def sum_resident_kib():
            return sum(int(fields["Rss"][0]) for fields in list_anonymous_mappings())

        assert sum_resident_kib() < 32 << 10  # Unused parts of the large arrays take no memory.
        node.vipctl("vip", "add", *(cluster.vip4(number) for number in range(2000)), "--disabled")
        peak_kib = sum_resident_kib()
        wait_until(lambda: sum_resident_kib() < peak_kib - 256, "the memory of the request is returned")
        wait_until(lambda: all("lo" in fields["VmFlags"] for fields in list_anonymous_mappings()), "all data is locked")
