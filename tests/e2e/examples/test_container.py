"""Tests the container example with real podman, with a substitute for podman, and without any working container engine."""

import os
import pathlib
import re
import shutil

import pytest

from cluster import TOP, VIPCTL, VIPD, run
from tour import Tour

STEPS = ("Another container took over the VIP web. The outage lasted", "Three containers were replaced", "has been removed")


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    """Builds a minimal image with only the files that the example runs. Returns a folder with its files in `root` and its archive in
    `image`."""
    folder = tmp_path_factory.mktemp("image")
    root = folder / "root"
    for place in ("dev", "proc", "sys", "tmp", "etc/vipd", "var/lib/vipd", "run/vipd"):
        (root / place).mkdir(parents=True)
    for program in map(pathlib.Path, (VIPD, VIPCTL, "/usr/bin/setpriv")):
        for file in [program, *re.findall(r"(/\S+) \(0x", run("ldd", program).stdout)]:
            to = root / (f"usr/bin/{program.name}" if file == program else file[1:])
            to.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, to)
    (root / "etc/group").write_text("vipd:x:999:\n")
    run("tar", "-C", root, "-cf", folder / "image", ".")
    return folder


def make_path_with_engines(folder, podman):
    """Returns a PATH in which `podman` is the given program, and `docker` is one that cannot reach its
    daemon."""
    folder.mkdir()
    (folder / "podman").symlink_to(podman)
    (folder / "docker").write_text("#!/bin/sh\necho 'Cannot connect to the Docker daemon'\nexit 1\n")
    (folder / "docker").chmod(0o755)
    return f"{folder}:{os.environ['PATH']}"


@pytest.mark.in_ci("works")
@pytest.mark.parametrize("podman", ["works", "refuses"])
def test_container_example_runs_with_and_without_an_engine(podman, image, tmp_path, say):
    path = make_path_with_engines(tmp_path / "bin", TOP / "tests/e2e/harness/podman" if podman == "works" else "/bin/false")
    with Tour("container", PATH=path, VIPD_IMAGE=image / "image", PODMAN_ROOT=image / "root") as tour:
        assert tour.end() == 0, tour.text
    text = " ".join(tour.text.split())
    for words in STEPS:
        assert words in text, tour.text
    assert ("podman runs the containers." in text) == (podman == "works")
    assert ("Cannot connect to the Docker daemon So each node is made of namespaces" in text) == (podman == "refuses")
    tour.assert_gone()
    assert not list((image / "root").glob("*.pid"))
    say("; ".join(f"{ms} ms" for ms in tour.figures(r"(?:missed it for|answers was) (\d+) ms")))


CONTAINERS = """
[containers]
default_ulimits = []
cgroups = "disabled"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
"""
# crun mistakes a hybrid cgroup hierarchy for version 1 and refuses to run. This command prefix shows it only version 2.
ONE_CGROUP = ["unshare", "--mount", "--propagation", "private", "sh", "-euc",
              'umount --lazy /sys/fs/cgroup; mount -t cgroup2 cgroup2 /sys/fs/cgroup; exec "$0" "$@"']  # fmt: skip


@pytest.mark.release
@pytest.mark.limit(1800)  # In a virtual machine without KVM, each call of podman takes ten seconds.
def test_container_example_runs_with_real_podman(image, tmp_path, say):
    """If this machine's kernel cannot run podman's containers, run this test with tests/vm/e2e."""
    if not shutil.which("podman"):
        pytest.skip("podman is not installed: tests/install container")
    (tmp_path / "containers.conf").write_text(CONTAINERS)
    with Tour("container", before=ONE_CGROUP, VIPD_IMAGE=image / "image", CONTAINERS_CONF=tmp_path / "containers.conf") as tour:
        assert tour.end() == 0, tour.text
    text = " ".join(tour.text.split())
    if refused := re.search(r"podman cannot run containers on this machine: .*?(?= docker runs no| So each node)", text):
        pytest.skip(refused[0])
    assert "podman runs the containers." in text
    for words in STEPS:
        assert words in text, tour.text
    tour.assert_gone()
    left = run("podman", "ps", "--all", "--format", "{{.Names}}").stdout + run("podman", "images", "--format", "{{.Repository}}").stdout
    assert tour.tag not in left and "vipd-example" not in left
    say("; ".join(f"{ms} ms" for ms in tour.figures(r"(?:missed it for|answers was) (\d+) ms")))


def test_invalid_image_file_is_reported(tmp_path):
    (tmp_path / "image").write_text("nothing\n")
    with Tour("container", PATH=make_path_with_engines(tmp_path / "bin", "/bin/false"), VIPD_IMAGE=tmp_path / "image") as tour:
        assert tour.end() == 1
    assert f"{tmp_path}/image is not a container image" in tour.text, tour.text
