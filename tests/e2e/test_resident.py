"""The daemon's code is locked in memory, so that memory pressure does not stall its loop."""

import pathlib
import re

from cluster import CALM, VIPD, Cluster


def mappings(node):
    """Returns the daemon's mappings: permissions, file, and the fields of smaps."""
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
        code = {file: fields for permissions, file, fields in mappings(node) if "x" in permissions and file.startswith("/")}
        own = code[str(VIPD.resolve())]
        crypto = next(fields for file, fields in code.items() if "libcrypto" in file)

        assert [file for file, fields in code.items() if "lo" not in fields["VmFlags"]] == []
        assert own["Rss"] == own["Size"]
        assert int(crypto["Rss"][0]) < int(crypto["Size"][0])


def test_the_daemon_runs_where_it_may_lock_nothing():
    with Cluster(1, profile=CALM) as cluster:
        node = cluster["a"]
        node.start(before=("prlimit", "--memlock=65536", "setpriv", "--bounding-set=-ipc_lock", "--inh-caps=-ipc_lock"))
        cluster.wait_formed()
        assert cluster.add_vip(cluster.vip4(0)) is node
        assert "not all of the daemon's code is locked in memory" in node.log_text()
