"""Tests what tests/install does to a host. The host's folders are empty mounts, and apt is a script."""

import shutil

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


# On this host, everything but libraft is installed, and the mirror has no backports. tests/debian/run tests the real build.
WITHOUT_BACKPORTS = {
    "bin/apt-get": """
case " $* " in
    *' update '*) ! grep -rqs backports /etc/apt/sources.list.d || { echo "E: 'bookworm-backports Release' is gone"; exit 100; } ;;
    *'/libraft-dev.deb '*) touch /run/installed ;;
esac""",
    "bin/apt-cache": """[ "$1" != policy ] || echo 'Candidate: 0.15.0-1'""",
    "bin/dpkg-query": """
shift 3
for name; do [ "$name" = libraft-dev ] && [ ! -e /run/installed ] || echo "installed $name 1"; done""",
    "src/packages/libraft": 'touch "$2/libraft-dev.deb"',
    "bin/prepare": """
mkdir -p /etc/apt/sources.list.d /etc/apt/preferences.d
echo VERSION_CODENAME=bookworm >/etc/os-release
echo 'deb http://mirror.example/debian bookworm main' >/etc/apt/sources.list
[ -z "$STALE" ] || echo 'deb http://mirror.example/debian bookworm-backports main' >/etc/apt/sources.list.d/vipd-backports.list
"$@" && ! grep -r backports /etc/apt""",
}


@pytest.mark.parametrize("stale", ["", "1"], ids=["new host", "backports of an earlier run"])
def test_without_backports_libraft_is_built_and_no_dead_source_is_left(tmp_path, stale):
    for name, script in WITHOUT_BACKPORTS.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "tests").mkdir()
    shutil.copy(TOP / "tests/install", tmp_path / "tests")
    environment = {"PATH": f"{tmp_path}/bin:/usr/bin:/bin", "STALE": stale}
    run("unshare", "--mount", "sh", "-ec", HOST, tmp_path / "files", "prepare", tmp_path / "tests/install", "build", env=environment)
    assert "installed" in (tmp_path / "files").read_text().split()
