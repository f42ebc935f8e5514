"""A snapshot and a log of every data format open whole. harness/stored_formats.py has made them with the real earlier versions."""

import re

import pytest

from cluster import TOP, Cluster, run
from stored_formats import CLUSTER_NAME, FOLDER
from waits import eventually

FORMATS = sorted(int(path.stem.removeprefix("format-")) for path in FOLDER.glob("format-*.yaml"))


def test_every_earlier_format_is_stored():
    newest = int(re.search(r"define FORMAT_LAST \((\d+)", (TOP / "src/table/format.h").read_text())[1])
    assert set(range(1, newest)) <= set(FORMATS)


@pytest.mark.parametrize("data_format", FORMATS)
def test_a_stored_cluster_has_its_whole_configuration_and_serves(data_format):
    with Cluster(3, name=CLUSTER_NAME) as cluster:
        run("tar", "-C", cluster.folder, "-xf", FOLDER / f"format-{data_format}.tar.xz")
        a = cluster.start().wait_formed()["a"]
        eventually(lambda: (version := a.vipctl("version"))["reads"].endswith(f" {version['format']}"), what="the newest format")
        assert not a.vipctl("diff", "-f", FOLDER / f"format-{data_format}.yaml", "--force")["differs"]
        assert a.vipctl("settings")["min_lease"] == "timing"  # The clusters of formats 7 and 8 were given this value.
        assert (a.vipctl("settings")["unit_failure_expiry_ms"] == 0) == (data_format < 8)
        assert (a.vipctl("settings")["unit_kill_after_ms"] == 0) == (data_format < 8)
        with cluster.witness("10.77.9.1") as witness:
            cluster.wait_served(witness, "10.77.9.1")
