"""Tests that an imported service accepts only the clients that the user names with `vipctl import --allow`."""

import pytest

from cluster import CALM, VIPCTL, Cluster, run

CONFIG = """vrrp_instance web {
    interface eth0
    virtual_router_id 51
    virtual_ipaddress {
        10.77.9.1/16
    }
}
virtual_server 10.77.9.1 80 {
    protocol TCP
    real_server 10.77.5.1 80 {
    }
}
"""


@pytest.fixture
def config(tmp_path):
    path = tmp_path / "keepalived.conf"
    path.write_text(CONFIG)
    return path


def test_imported_service_is_refused_until_the_user_names_its_clients(config, tmp_path):
    document = tmp_path / "cluster.yaml"

    def import_with(*options):
        document.write_text(run(VIPCTL, "import", config, *options).stdout)

    with Cluster(1, profile=CALM) as cluster:
        node = cluster.start().wait_formed()["a"]
        import_with()
        for words in (["diff"], ["apply"], ["apply", "--when-free"]):
            done = node.vipctl_raw(*words, "-f", str(document))
            assert done.returncode == 3 and "vipctl import writes that with --allow" in done.stderr, done
        assert node.rows("service", "list") == []

        import_with("--allow", "10.77.0.0/24,10.77.1.0/24", "--allow", "192.0.2.7")
        node.vipctl("apply", "-f", str(document))
        assert node.rows("service", "list")[0]["allow"] == ["10.77.0.0/24", "10.77.1.0/24", "192.0.2.7/32"]

        import_with("--allow", "all")
        node.vipctl("apply", "-f", str(document))
        assert not node.rows("service", "list")[0].get("allow")


TOO_MANY_NETWORKS = ",".join(f"10.{i}.0.0/16" for i in range(17))


@pytest.mark.parametrize("value", ["", "none", "none,", "office", "10.0.0.1/0", "all,10.0.0.0/8", "10.0.0.0/8,all", TOO_MANY_NETWORKS])
def test_import_rejects_an_invalid_list_of_clients(config, value):
    done = run(VIPCTL, "import", config, "--allow", value, check=False)
    assert (done.returncode, done.stdout) == (2, "") and "--allow" in done.stderr, done
