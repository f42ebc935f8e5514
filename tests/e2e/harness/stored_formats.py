#!/usr/bin/python3
"""Stores the data directories of a cluster that an earlier vipd has written, for cluster/test_stored_formats.py.

    stored_formats.py FORMAT COMMIT DOCUMENT

The commit's programs apply the document, which should use every key of that version, to the nodes a, b and c. They then write a
snapshot, and further entries into the log. Their own export is stored too, as what a later version must find."""

import lzma
import pathlib
import sys
import tarfile

from cluster import Cluster, run, wait_until
from compacted import column
from isolation import isolate
from releases import build_vipd

FOLDER = pathlib.Path(__file__).resolve().parents[1] / "cluster" / "stored"
CLUSTER_NAME = "stored"
LAST_FORMAT_WITHOUT_FENCE = 4  # Recent kernels reject the eBPF programs of these versions.
CHANGES_BETWEEN_LOOKS = 200
CHANGES_AFTER_SNAPSHOT = [
    "vip add 10.77.9.1/16 --name logged --prefer b=9",
    "vip add fd77::9:1/64 --name gone --disabled",
    "check add logged --file /proc/version --fall 7",
    "vip set logged --require logged --failback 25m",
    "vip del gone",
    "settings set announce.count=7",
]


def has_snapshot_after(node, index):
    return (column(node, "SELECT idx FROM snapshot") or 0) > index


def fill_cluster(cluster, vipctl, document):
    """Returns the export of the cluster."""

    def ask(*words, check=True):
        return run(vipctl, "-s", cluster["a"].control, *words, check=check)

    wait_until(lambda: ask("settings", "set", "announce.count=5", check=False).returncode == 0, "the cluster takes changes")
    # A new cluster switches to its newest format by itself, and refuses the newer keys until then.
    wait_until(lambda: ask("apply", "-f", document, "--force", "--dry-run").returncode == 0, "the document is valid")
    ask("apply", "-f", document, "--force")
    applied = column(cluster["a"], "SELECT max(idx) FROM log")
    while not all(has_snapshot_after(node, applied) for node in cluster):
        for number in range(CHANGES_BETWEEN_LOOKS):
            ask("settings", "set", f"announce.count={5 + number % 2}")
    for change in CHANGES_AFTER_SNAPSHOT:
        ask(*change.split())
    return ask("export").stdout


def store_cluster(data_format, commit, document):
    vipd = build_vipd(commit)
    with Cluster(3, name=CLUSTER_NAME) as cluster:
        for node in cluster:
            if data_format <= LAST_FORMAT_WITHOUT_FENCE:
                node.extra["fence"] = "addresses"
            node.start(vipd=vipd)
        exported = fill_cluster(cluster, vipd.with_name("vipctl"), document)
        for node in cluster:
            node.kill()
        (FOLDER / f"format-{data_format}.yaml").write_text(exported)
        with tarfile.open(FOLDER / f"format-{data_format}.tar.xz", "w:xz", preset=9 | lzma.PRESET_EXTREME) as archive:
            archive.add(cluster.key, "key")
            for node in cluster:
                archive.add(node.data, f"{node.name}/data")


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    isolate()
    store_cluster(int(sys.argv[1]), sys.argv[2], pathlib.Path(sys.argv[3]).resolve())
