"""A snapshot and a log of every data format open whole. harness/stored_formats.py has made them with the real earlier versions."""

import re

import pytest

from cluster import NO_QUORUM, TOP, Cluster, run
from compacted import column
from stored_formats import CLUSTER_NAME, FOLDER
from waits import eventually

FORMATS = sorted(int(path.stem.removeprefix("format-")) for path in FOLDER.glob("format-*.yaml"))
NEWEST_FORMAT = int(re.search(r"define FORMAT_LAST \((\d+)", (TOP / "src/table/format.h").read_text())[1])


def test_every_earlier_format_is_stored():
    assert set(range(1, NEWEST_FORMAT)) <= set(FORMATS)


def unpack(cluster, data_format):
    run("tar", "-C", cluster.folder, "-xf", FOLDER / f"format-{data_format}.tar.xz")


@pytest.mark.parametrize("data_format", FORMATS)
def test_a_stored_cluster_has_its_whole_configuration_and_serves(data_format):
    with Cluster(3, name=CLUSTER_NAME) as cluster:
        unpack(cluster, data_format)
        a = cluster.start().wait_formed()["a"]
        eventually(lambda: (version := a.vipctl("version"))["reads"].endswith(f" {version['format']}"), what="the newest format")
        assert not a.vipctl("diff", "-f", FOLDER / f"format-{data_format}.yaml", "--force")["differs"]
        assert a.vipctl("settings")["min_lease"] == "timing"  # The clusters of formats 7 and later were given this value.
        assert (a.vipctl("settings")["unit_failure_expiry_ms"] == 0) == (data_format < 8)
        assert (a.vipctl("settings")["unit_kill_after_ms"] == 0) == (data_format < 8)
        rollback = a.vipctl("rollback", a.rows("revisions")[0]["revision"], "--dry-run", "--force")  # It has the settings of its time.
        if data_format < 7:  # These releases had no arbiter by default, which a rollback must not turn into `unset`.
            assert "unset" not in str(rollback["changes"])
        with cluster.witness("10.77.9.1") as witness:
            cluster.wait_served(witness, "10.77.9.1")


def test_older_data_waits_for_a_majority_but_not_for_every_node():
    with Cluster(3, name=CLUSTER_NAME) as cluster:
        unpack(cluster, 6)
        a, b, c = cluster
        last_entry = column(a, "SELECT max(idx) FROM log")
        a.start()
        for command in (["vip", "list"], ["vip", "add", "10.77.9.99"]):
            assert "the voters (a, b and c)" in a.vipctl(*command, "--timeout", "1s", code=NO_QUORUM)["error"]
        assert column(a, "SELECT max(idx) FROM log") == last_entry

        b.start()
        with cluster.witness("10.77.9.1") as witness:
            eventually(lambda: witness.answering("10.77.9.1"), ["b"])
        assert a.vipctl("version")["format"] == NEWEST_FORMAT
        c.start()
        cluster.wait_formed()
