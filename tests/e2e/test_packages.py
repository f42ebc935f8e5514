"""Tests the packages that src/packages/build makes of the build under test."""

import collections
import os
import shutil

import pytest

from cluster import BIN, TOP, run


def list_files(root):
    return [path for path in root.rglob("*") if not path.is_dir()]


@pytest.fixture(scope="module")
def packages(tmp_path_factory):
    """Returns the folder with the packages. They are made from the installation script alone, as they must
    depend on nothing but what it installs."""
    build = tmp_path_factory.mktemp("build")
    shutil.copy(BIN / "cmake_install.cmake", build)
    run(TOP / "src/packages/build", build, "0", timeout=900)
    return build / "packages"


@pytest.mark.limit(900)
def test_every_installed_file_is_in_exactly_one_debian_package(packages, tmp_path):
    run("cmake", "--install", BIN, "--prefix", "/usr", env={**os.environ, "DESTDIR": str(tmp_path / "installed")})
    paths = []
    for package in packages.glob("*.deb"):
        root = tmp_path / package.name
        run("dpkg-deb", "-x", package, root)
        paths += [path.relative_to(root) for path in list_files(root)]
    assert len(paths) == len(set(paths))
    # Debian has other folders for some files, and compresses manual pages, so only the names are compared.
    installed = collections.Counter(path.name for path in list_files(tmp_path / "installed"))
    packaged = collections.Counter(path.name.removesuffix(".gz") for path in paths)
    assert "vipd-bgp.service" in installed
    assert not installed - packaged
