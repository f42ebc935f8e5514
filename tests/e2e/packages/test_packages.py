"""Tests the packages that src/packages/build makes of the build under test."""

import collections
import os
import re
import shutil

import pytest

from cluster import BIN, TOP, run

CHECK_NEEDS = TOP / "src/packages/check-needs"
CMAKE_CACHE = (BIN / "CMakeCache.txt").read_text()

pytestmark = [pytest.mark.weight(2), pytest.mark.limit(900)]  # Whichever test runs first makes the packages.
portable = pytest.mark.skipif("VIPD_PORTABLE:BOOL=ON" not in CMAKE_CACHE, reason="only an optimised build on Debian 12 is portable")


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


@pytest.fixture
def tarball(packages, tmp_path):
    """Returns the folder of the unpacked tarball."""
    (archive,) = packages.glob("vipd-*-linux-*.tar.gz")
    run("tar", "-C", tmp_path, "-xf", archive)
    return tmp_path / archive.name.removesuffix(".tar.gz")


def run_installer(tarball, *arguments):
    """Runs the tarball's script with a stub of ldconfig, because the real one rewrites this machine's cache."""
    stubs = tarball.parent / "stubs"
    if not stubs.exists():
        stubs.mkdir()
        (stubs / "ldconfig").symlink_to("/bin/true")
    environment = {**os.environ, "PATH": f"{stubs}:{os.environ['PATH']}", "VIPD_INSTALL_ETC": str(tarball.parent / "etc")}
    return run(tarball / "install", *arguments, check=False, umask=0o077, env=environment)


@portable
def test_programs_need_nothing_that_rhel_9_or_ubuntu_22_04_lacks(tarball):
    run(CHECK_NEEDS, tarball)


@pytest.mark.parametrize("name, call, flags, message", [
    ("vipd", 'fsopen("cgroup2", 0)', [], "needs GLIBC_2.36 of libc.so.6, but the newest that is allowed is GLIBC_2.34: fsopen"),
    ("vipd", "*zlibVersion()", ["-lz"], "vipd loads libz.so.1, which is not allowed"),
    ("vipd", "*curl_version()", ["-lcurl"], "vipd loads libcurl.so.4, which is not allowed"),
    ("vipd-notify", "*curl_version()", ["-lcurl"], "needs CURL_OPENSSL_4 of libcurl.so.4"),
    ("vipd", "0", ["-Wl,-rpath,/somewhere"], "has a search path"),
])  # fmt: skip
def test_newer_symbol_or_other_library_is_rejected(name, call, flags, message, tmp_path):
    source = f"#include <sys/mount.h>\n#include <curl/curl.h>\n#include <zlib.h>\nint main(void) {{ return {call}; }}\n"
    run("cc", "-o", tmp_path / name, "-x", "c", "-", *flags, input=source)
    done = run(CHECK_NEEDS, tmp_path, check=False)
    assert done.returncode == 1 and message in done.stderr, done.stderr


@portable
def test_packages_depend_on_nothing_else(packages):
    (deb,) = packages.glob("vipd_*.deb")
    depends = run("dpkg-deb", "--field", deb, "Depends").stdout.strip().split(", ")
    assert "libc6 (>= 2.34)" in depends
    libraries = {"libc6", "libssl3", "libsystemd0", "libsmartcols1", "libcurl4", "libgnutls30"}
    assert {dependency.split()[0] for dependency in depends} == libraries | {"systemd"}

    (rpm,) = packages.glob("*.rpm")
    requires = {re.match(r"[^(.]+", line)[0] for line in run("rpm", "-qp", "--requires", rpm).stdout.splitlines()}
    libraries = {"libc", "libm", "libssl", "libcrypto", "libsystemd", "libsmartcols", "libcurl", "libgnutls"}
    requires.discard("config")  # A package with a configuration file provides config(vipd) itself.
    requires.discard("rtld")  # This depends on the linker's default style of hash tables.
    assert {name for name in requires if not name.startswith("ld-linux")} == libraries | {"systemd", "/bin/sh", "rpmlib"}


@portable
def test_every_package_has_the_licence_of_each_linked_archive(packages, tarball):
    commands = run("ninja", "-C", BIN, "-t", "commands", "vipd", "vipctl").stdout
    linked = set(re.findall(r" (/\S+\.a)\b", commands))
    names = {path: name for name, path in re.findall(r"^(\S+)_archive:FILEPATH=(.+)$", CMAKE_CACHE, re.MULTILINE)}
    assert len(linked) > 10 and linked <= names.keys()

    (deb,) = packages.glob("vipd_*.deb")
    (rpm,) = packages.glob("*.rpm")
    listings = [run("dpkg-deb", "--contents", deb).stdout, run("rpm", "-qpl", rpm).stdout, run("find", tarball).stdout]
    table = (tarball / "share/doc/vipd/licences/README.md").read_text()
    for name in (names[path] for path in linked):
        assert f"\n| {name} | " in table
    for file in ["README.md", "LGPL-2.1", "LGPL-3", "GPL-3", *(f"{names[path]}.txt" for path in linked)]:
        assert all(f"/share/doc/vipd/licences/{file}\n" in listing for listing in listings), file


@portable
def test_tarball_is_installed_upgraded_and_removed(tarball, tmp_path):
    prefix = tmp_path / "prefix"
    (tarball / "share/doc/vipd/obsolete.md").touch()
    assert run_installer(tarball, "--prefix", prefix).returncode == 0
    assert f"\nExecStart={prefix}/sbin/vipd " in (prefix / "lib/systemd/system/vipd.service").read_text()
    assert [path for path in prefix.rglob("*") if not path.stat().st_mode & 0o004] == []
    assert (prefix / "share/doc/vipd/obsolete.md").exists()
    run(prefix / "sbin/vipd", "--version")

    (tarball / "share/doc/vipd/obsolete.md").unlink()
    with open(prefix / "sbin/vipd", "rb") as earlier:  # A running daemon keeps its file, so the new one must be another.
        assert run_installer(tarball, "--prefix", prefix).returncode == 0
        assert os.fstat(earlier.fileno()).st_ino != (prefix / "sbin/vipd").stat().st_ino
    assert not (prefix / "share/doc/vipd/obsolete.md").exists()

    assert run_installer(tarball, "--prefix", prefix, "--uninstall").returncode == 0
    assert not prefix.exists()


@portable
def test_tarball_installs_nothing_where_its_programs_do_not_run(tarball, tmp_path):
    program = tarball / "sbin/vipd"
    program.write_bytes(program.read_bytes().replace(b"libssl.so.3\0", b"libssl.so.9\0"))
    done = run_installer(tarball, "--prefix", tmp_path / "prefix")
    assert done.returncode == 1 and "sbin/vipd does not run on this host" in done.stderr and "libssl.so.9" in done.stderr
    assert not (tmp_path / "prefix").exists()


@portable
def test_every_package_has_the_folders_of_programs_and_the_exception_for_needrestart(packages, tarball, tmp_path):
    (deb,) = packages.glob("vipd_*.deb")
    (rpm,) = packages.glob("*.rpm")
    (tmp_path / "etc/needrestart/conf.d").mkdir(parents=True)
    assert run_installer(tarball, "--prefix", tmp_path / "usr").returncode == 0
    paths = ["/etc/vipd/checks.d", "/etc/vipd/hooks.d", "/etc/vipd/units.d", "/etc/needrestart/conf.d/vipd.conf"]
    paths += ["/usr/libexec/vipd/arbiter-etcd", "/usr/libexec/vipd/provider-hcloud", "/usr/share/doc/vipd/examples/hcloud"]
    paths += [f"/usr/libexec/vipd/role-{name}" for name in ("postgresql", "mysql", "redis")]
    for listing in run("dpkg-deb", "--contents", deb), run("rpm", "-qpl", rpm), run("find", tmp_path):
        assert [path for path in paths if path not in listing.stdout] == []


def test_upgrade_does_not_restart_bird(packages):
    (deb,) = packages.glob("vipd-bgp_*.deb")
    script = run("dpkg-deb", "--info", deb, "postinst").stdout
    assert "vipd-bgp.service" in script and "restart" not in script
