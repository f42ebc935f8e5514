"""Tests how the attribute `ignore-ports` is given, shown and exported."""

from cluster import Cluster


def test_only_a_value_other_than_the_default_is_shown_and_exported():
    with Cluster(1) as cluster:
        cluster.start()
        node = cluster["a"]
        node.vipctl("vip", "add", "10.77.1.1/16", "--name", "web")
        default_export = node.vipctl_raw("export").stdout
        assert "ignore-ports" not in default_export
        for given, shown in (("25,5060/udp", ["25", "5060/udp"]), ("all", "all"), ("none", "none"), ("22/tcp", None)):
            node.vipctl("vip", "set", "web", "--ignore-ports", given)
            assert node.vipctl("vip", "show", "web").get("ignore_ports") == shown
            export = node.vipctl_raw("export").stdout
            assert ("ignore-ports" in export) == (shown is not None)
            document = cluster.folder / "export.yaml"
            document.write_text(export)
            assert node.vipctl_raw("diff", "-f", document).returncode == 0
