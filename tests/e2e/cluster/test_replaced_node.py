"""Tests that a node which returns under its name has its place in the lists of nodes again."""

from cluster import CALM, Cluster


def test_a_replaced_node_returns_to_the_lists_that_were_not_changed():
    with Cluster(3, CALM) as cluster:
        a, _, c = cluster.start().wait_formed()
        kept, changed = cluster.vip4(0), cluster.vip4(1)
        cluster.add_vip(kept, "--nodes", "a,c", "--prefer", "c=100,a=50")
        cluster.add_vip(changed, "--nodes", "a,b", "--prefer", "b")
        expected = a.vipctl_raw("export").stdout
        document = cluster.folder / "expected.yaml"
        document.write_text(expected.replace("groups: {}", "groups: {web: {prefer: {c: 100, b: 50}}}"))
        assert "web" in document.read_text()
        a.vipctl("apply", "-f", document)

        a.vipctl("vip", "set", changed, "--nodes", "a,c", "--prefer", "c")
        a.vipctl("node", "remove", "c", "--force", "--wait")
        a.vipctl("vip", "set", changed, "--nodes", "a,b", "--prefer", "b")
        a.vipctl("node", "add", "other", f"{c.ip4}:7401")
        assert cluster.vip(kept, at=a)["nodes"] == ["a"]
        a.vipctl("node", "add", "c", f"{c.ip4}:7402")
        assert cluster.vip(kept, at=a)["nodes"] == ["a", "c"]
        difference = a.vipctl("diff", "-f", document)
        assert not difference["differs"], difference
