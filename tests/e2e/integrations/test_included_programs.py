"""Tests that the arbiters and attach programs that vipd includes need only their settings in hooks-dir."""

from cluster import CALM, wait_until
from pairs import Pair
from providers import VIP, Cloud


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
