"""Builds the daemon of an earlier release from the git history, and upgrades clusters that run it."""

import contextlib
import fcntl
import functools
import os
import pathlib
import shutil
import tempfile

import pytest

from cluster import TOP, run, wait_until
from restarts import restart_daemon

LAST_RELEASE = "8fdd3d20"
RELEASES_IN_CI = (LAST_RELEASE,)  # A test that needs another has the marker `release`.
BUILD_S = 1200  # A test may wait this long for the build, which has to share the processors with other tests.
CACHE = pathlib.Path(os.environ.get("VIPD_RELEASES") or TOP / "build" / "releases")
C_FLAGS = "-O0 -w -fzero-init-padding-bits=all"
C_MSGPACK_FIRST = "-DCMAKE_FIND_PACKAGE_SORT_DIRECTION=ASC"  # Otherwise a release finds the C++ package of the same name.
GIT = ["git", "-c", f"safe.directory={TOP}", "-C", TOP]  # The tests run as root, also in another user's clone.


def build_programs(commit, *names):
    """Returns the folder with these programs of the commit, which are built only once. Skips the test if the commit is missing."""
    programs = CACHE / commit
    programs.mkdir(parents=True, exist_ok=True)
    with open(CACHE / f"{commit}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        missing = [name for name in names if not (programs / name).exists()]
        if not missing:
            return programs
        if not shutil.which("git") or run(*GIT, "cat-file", "-e", f"{commit}^{{commit}}", check=False).returncode != 0:
            pytest.skip(f"the git history with the release {commit} is not available")
        with tempfile.TemporaryDirectory(dir=CACHE) as folder:
            step = functools.partial(run, cwd=folder, timeout=None)  # At low priority, the build may get no processor for long.
            step(*GIT, "archive", "-o", f"{folder}/source.tar", commit)
            step("tar", "-xf", "source.tar")
            step("cmake", "-G", "Ninja", "-B", "build", "-DCMAKE_BUILD_TYPE=Debug", f"-DCMAKE_C_FLAGS_DEBUG={C_FLAGS}", C_MSGPACK_FIRST)
            step("ninja", "-C", "build", "-j2", *missing)
            for name in missing:
                os.replace(f"{folder}/build/{name}", programs / name)
    return programs


def build_vipd(commit):
    """Returns the path of the commit's vipd, which has its vipctl beside it."""
    return build_programs(commit, "vipctl", "vipd") / "vipd"


def extract_chart(commit, folder):
    """Returns the path of the commit's Helm chart, which it puts below `folder`."""
    run(*GIT, "archive", "-o", folder / "chart.tar", commit, "src/packages/chart")
    run("tar", "-C", folder, "-xf", folder / "chart.tar")
    return folder / "src/packages/chart"


def upgrade_node(node):
    """Restarts the node with this version, as the installation of a package does."""
    restart_daemon(node)
    node.cluster.wait_formed()


def finish_upgrade(*nodes):
    """Upgrades the last nodes of a cluster, and waits until it has switched to the newest data format."""

    def has_newest_format():
        version = nodes[0].vipctl("version")
        return version["reads"].endswith(f" {version['format']}")

    for node in nodes:
        upgrade_node(node)
    wait_until(has_newest_format, "the switch of the data format")


if __name__ == "__main__":  # tests/run builds them at low priority, and the tests that need them have the marker `late`.
    with contextlib.suppress(pytest.skip.Exception):
        for release in RELEASES_IN_CI:
            print(build_vipd(release))
