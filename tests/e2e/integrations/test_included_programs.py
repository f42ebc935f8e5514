"""Tests that the programs that vipd includes need no more than their settings."""

from cluster import CALM, UNSAFE, Cluster, wait_until
from pairs import Pair
from providers import VIP, Cloud
from waits import eventually


def test_included_provider_runs_only_with_safe_settings_and_a_users_copy_comes_first():
    with Cloud(1, profile=CALM) as cloud:
        (node,) = cloud
        folder = node.folder / "hooks.d"
        for name in "hcloud", "aws-route":
            (folder / name).unlink()
        (folder / "hcloud.conf").chmod(0o622)
        cloud.start().wait_formed()
        node.vipctl("vip", "add", VIP, "--name", "web", "--attach", "hcloud")
        wait_until(lambda: "hcloud.conf is writable" in node.log_text(), "the settings are refused")
        assert not cloud.requests
        node.vipctl("vip", "del", "web", "--wait")

        (folder / "hcloud.conf").chmod(0o600)
        for name in "hcloud", "aws-route":
            cloud.at.clear()
            node.vipctl("vip", "add", VIP, "--name", "web", "--attach", name, "--wait")
            assert cloud.at[VIP] == node.name
            node.vipctl("vip", "del", "web", "--wait")

        cloud.install_program(node, "hcloud", f"#!/bin/sh\ntouch {node.folder}/own-copy\n")
        node.vipctl("vip", "add", VIP, "--attach", "hcloud", "--wait")
        assert (node.folder / "own-copy").exists()


class PairWithoutCopies(Pair):
    def install_program(self, name, text, settings=""):
        for node in self:
            (node.folder / "hooks.d" / f"{name}.conf").write_text(settings)


def test_included_arbiter_permits_a_takeover():
    with PairWithoutCopies("shared-folder", profile=CALM) as pair:
        pair.form()
        owner = pair.add_vip(pair.vip4(0), "--name", "web")
        wait_until(lambda: all(node.vipctl_raw("doctor").returncode == 0 for node in pair), "doctor finds no problem")
        owner.kill()
        pair.wait_held("web", but=[owner.name])


def test_included_role_program_needs_no_file_but_refuses_unsafe_settings_and_a_users_copy_comes_first():
    with Cluster(1) as cluster:
        (node,) = cluster
        folder = node.extra["checks-dir"] = node.folder / "checks.d"
        folder.mkdir(mode=0o755)
        cluster.start().wait_formed()

        def wait_for_output(part):
            eventually(lambda: str(node.vipctl("check", "show", "master")["outputs"]), lambda output: part in output, every=0.1)

        cluster.add_vip(cluster.vip4(0), "--name", "db")
        node.vipctl("check", "add", "misspelt", "--exec", "rediss", "--role")
        eventually(lambda: node.vipctl_raw("vip", "set", "db", "--require", "misspelt", "--dry-run").returncode, UNSAFE)
        node.vipctl("check", "add", "master", "--exec", "redis", "--role", "--every", "1s", "--fall", "1")
        node.vipctl("vip", "set", "db", "--require", "master")
        wait_for_output("6379: Connection refused")

        (folder / "redis.conf").write_text("port=6380\n")
        (folder / "redis.conf").chmod(0o600)
        wait_for_output("6380: Connection refused")
        (folder / "redis.conf").chmod(0o622)
        wait_for_output("redis.conf is writable")

        (folder / "redis").write_text("#!/bin/sh\n")
        (folder / "redis").chmod(0o755)
        cluster.wait_held("db")
