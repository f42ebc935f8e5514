"""A VIP whose before-release hook is slow delays no other VIP of its node."""

import pytest

from cluster import CALM, Cluster, wait_until
from waits import stays


def pull_cable(cluster):
    cluster["a"].link("down")


def drain(cluster):
    cluster["b"].vipctl("drain", "a")


@pytest.mark.parametrize("make_vips_leave", [pull_cable, drain])
def test_a_plain_vip_moves_while_the_hook_of_another_one_runs(make_vips_leave):
    with Cluster(3, profile=CALM, separate=True) as cluster:
        _, b, c = cluster
        hooks = cluster.folder / "hooks.d"
        hooks.mkdir(mode=0o755)
        (hooks / "wait").write_text(f"#!/bin/sh\nwhile test -e {hooks}/hang; do sleep 0.1; done\n")
        (hooks / "wait").chmod(0o755)
        for node in cluster:
            node.extra["hooks-dir"] = hooks
        cluster.start().wait_formed()
        db, web = cluster.vip4(0), cluster.vip4(1)
        cluster.add_vip(db, "--name", "db", "--prefer", "a=100", "--hook", "before-release=wait,timeout=60s")
        cluster.add_vip(web, "--name", "web", "--prefer", "a=100")
        assert [node.name for node in cluster.wait_held("db", "web")] == ["a", "a"]
        (hooks / "hang").touch()

        make_vips_leave(cluster)
        cluster.wait_held("web", but=["a"])
        stays(lambda: b.has(web) or c.has(web))
        stays(lambda: not b.has(db) and not c.has(db))

        (hooks / "hang").unlink()
        wait_until(lambda: b.has(db) or c.has(db), "db follows")
