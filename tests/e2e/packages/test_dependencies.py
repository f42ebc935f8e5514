"""Tests what tests/install does to a host. The host's folders are empty mounts, and apt is a script."""

import pytest

from cluster import TOP, run

# The package enables a unit with an alias, and a dependency of it enables a socket.
APT_GET = """
case " $* " in
    *' --simulate '*) printf 'Inst libc6 [1] (2 Debian)\\nInst libextra (1)\\nInst bird2 (2 Debian [amd64])\\nInst frr (8 Debian)\\n' ;;
    *' install '*)
        cd /etc/systemd/system
        mkdir sockets.target.wants
        ln -s /lib/systemd/system/bird.service multi-user.target.wants/
        ln -s /lib/systemd/system/bird.service alias.service
        ln -s /lib/systemd/system/extra.socket sockets.target.wants/
        touch /run/installed
        exit "$APT_STATUS" ;;
esac
"""
DPKG_QUERY = "[ -e /run/installed ] && [ $1 = -W ] && printf 'installed bird2 2\\ninstalled frr 8\\n'"
HOST = """
awk=$(realpath /usr/bin/awk)
for folder in /etc /run /usr/sbin; do mount -t tmpfs none $folder; done
mkdir -p /etc/systemd/system/multi-user.target.wants /etc/alternatives
ln -s "$awk" /etc/alternatives/awk
ln -s /lib/systemd/system/ssh.service /etc/systemd/system/multi-user.target.wants/
trap 'find /etc/systemd /usr/sbin /run/installed ! -type d -printf "%f\\n" >"$0" || true' EXIT
"$@"
"""


def install(folder, *args, apt_status=0):
    """Returns the finished process, and the names of the files that the host has afterwards."""
    for name, script in {"apt-get": APT_GET, "dpkg-query": DPKG_QUERY}.items():
        (folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (folder / name).chmod(0o755)
    environment = {"PATH": f"{folder}:/usr/bin:/bin", "APT_STATUS": str(apt_status)}
    done = run("unshare", "--mount", "sh", "-ec", HOST, folder / "files", TOP / "tests/install", *args, env=environment, check=False)
    return done, set((folder / "files").read_text().split())


@pytest.mark.parametrize("apt_status", [0, 1])
def test_an_installation_leaves_no_new_unit_enabled(tmp_path, apt_status):
    done, files = install(tmp_path, "bgp", apt_status=apt_status)
    assert (done.returncode, files) == (apt_status, {"installed", "ssh.service"}), done


def test_a_dry_run_prints_the_plan_and_installs_nothing(tmp_path):
    done, files = install(tmp_path, "--dry-run", "bgp")
    assert (done.returncode, files) == (0, {"ssh.service"}), done
    assert "libc6" in done.stdout and "apt-get purge libextra bird2 frr\n" in done.stdout
