"""Tests that `cmake --install` installs files with the paths of its prefix, and everything needed to build a client program."""

import os
import pathlib
import re
import shlex

import pytest

from cluster import BIN, CALM, TOP, Cluster, run, wait_until

PACKAGES = TOP / "src/packages"

PROGRAM = """
#include <stdio.h>
#include <vipd/client.h>
int value_get(void) { return 7; } /* as in the library, which keeps its own to itself */
int main(void)
{
    struct vipd_client *client;
    int r = vipd_client_open("/nonexistent/socket", &client);
    printf("%s %d %d", vipd_version(), r, value_get());
    return 0;
}
"""


def test_installation_is_complete_and_uses_its_prefix(tmp_path):
    run("cmake", "--install", BIN, "--prefix", "/opt/vipd", env={**os.environ, "DESTDIR": str(tmp_path)})
    top = tmp_path / "opt/vipd"
    unit = (top / "lib/systemd/system/vipd.service").read_text()
    assert "ExecStart=/opt/vipd/sbin/vipd " in unit and "@CMAKE" not in unit
    # KillMode lets user hooks finish, and ExecReload reloads the key file. After=network.target keeps a slow
    # link from delaying the start. CPUWeight puts the daemon into a cpu cgroup, in which its processor use
    # can be limited.
    for line in ("KillMode=mixed", 'ExecReload=/bin/sh -c "kill -HUP $MAINPID"', "After=network.target", "CPUWeight=1000"):
        assert line in unit.splitlines(), line
    assert "/opt/vipd/share/doc/vipd" in (top / "share/man/man8/vipd.8").read_text()
    for file in ("sbin/vipd", "bin/vipctl", "lib/sysusers.d/vipd.conf", "lib/systemd/system/vipd-metrics.timer", "share/man/man1/vipctl.1",
                 "share/bash-completion/completions/vipctl", "share/zsh/site-functions/_vipctl",
                 "share/fish/vendor_completions.d/vipctl.fish", "share/doc/vipd/docs/reference/vipctl.md"):  # fmt: skip
        assert (top / file).stat().st_size > 0, file
    examples = (top / "share/doc/vipd/docs/start/examples.md").read_text()
    for link in re.findall(r"\]\(\.\./\.\./(cluster-examples/[^)#]+)", examples):
        assert (top / "share/doc/vipd" / link).exists(), link

    (tmp_path / "program.c").write_text(PROGRAM)
    env = {**os.environ, "PKG_CONFIG_PATH": str(top / "lib/pkgconfig")}
    for static in ([], ["--static"]):
        flags = shlex.split(run("pkg-config", "--cflags", "--libs", *static, "libvipd", env=env).stdout)
        if static:  # A shared and a static library have this name, so the archive is named explicitly.
            flags = [str(top / "lib/libvipd.a") if flag == "-lvipd" else flag for flag in flags]
        run("cc", "-o", tmp_path / "program", tmp_path / "program.c", *flags)
        said = run(tmp_path / "program", env={"LD_LIBRARY_PATH": str(top / "lib")}).stdout
        assert re.fullmatch(r"\d+\.\d+\.\d+\S* -2 7", said), said


def test_daemon_runs_without_real_time_priority_in_a_cpu_cgroup():
    """With CONFIG_RT_GROUP_SCHED, a cpu cgroup gets no real-time budget. The daemon must still run there,
    because CPUWeight= in its systemd unit puts it into such a cgroup so that its processor use can be
    limited."""
    top = pathlib.Path("/sys/fs/cgroup/cpu")
    if not (top / "cpu.rt_runtime_us").exists():
        pytest.skip("no cgroup v1 controller with cpu.rt_runtime_us at /sys/fs/cgroup/cpu")
    with Cluster(1, profile=CALM) as cluster:
        (a,) = cluster
        group = top / cluster.prefix
        group.mkdir()
        try:
            (group / "cgroup.procs").write_text(str(os.getpid()))
            a.start()
            (top / "cgroup.procs").write_text(str(os.getpid()))
            cluster.add_vip(cluster.vip4(0))
            threads = [int(path.name) for path in pathlib.Path(f"/proc/{a.pid}/task").iterdir()]
            assert {os.sched_getscheduler(thread) & ~os.SCHED_RESET_ON_FORK for thread in threads} == {os.SCHED_OTHER}
        finally:
            (top / "cgroup.procs").write_text(str(os.getpid()))
            a.kill()
            wait_until(lambda: not (group / "cgroup.procs").read_text(), "the group is empty")
            group.rmdir()


def test_documented_library_example_builds_and_runs(tmp_path):
    """The example of docs/reference/library.md is built outside the checkout, with the command that the page gives."""
    page = (TOP / "docs/reference/library.md").read_text()
    build = re.search(r"`(cc -o vips [^`]+)`", page)[1]
    program = re.search(r"```c\n(.*?)```", page, re.DOTALL)[1]
    run("cmake", "--install", BIN, "--prefix", tmp_path / "usr")
    env = {**os.environ, "PKG_CONFIG_PATH": str(tmp_path / "usr/lib/pkgconfig"), "LD_LIBRARY_PATH": str(tmp_path / "usr/lib")}
    with Cluster(1, profile=CALM) as cluster:
        cluster.start()
        (a,) = cluster
        a.vipctl("vip", "add", cluster.vip4(0), "--name", "web", "--wait")
        (tmp_path / "vips.c").write_text(program.replace("vipd_client_open(NULL", f'vipd_client_open("{a.control}"'))
        assert run("sh", "-ec", f"cd {tmp_path}; {build}; ./vips", env=env).stdout == "web a\n"


def test_the_installed_vipctl_finds_its_vipd(tmp_path):
    run("cmake", "--install", BIN, "--prefix", tmp_path)
    with Cluster(1, profile=CALM) as cluster:
        (a,) = cluster
        paths = ["--config", a.config, "--data", a.data, "-s", a.control]
        said = run("ip", "netns", "exec", a.netns, tmp_path / "bin/vipctl", "init", *paths).stdout
        assert f"start vipd:  {tmp_path}/sbin/vipd -c {a.config}\n" in said


def test_copyright_file_names_every_linked_library():
    names = {"libc": "glibc", "libcrypt": "libxcrypt", "libcrypto": "OpenSSL", "libexpat": "Expat", "libsqlite3": "SQLite",
             "libgnutls": "GnuTLS", "libjansson": "Jansson",
             "libm": "glibc", "libssl": "OpenSSL", "libyaml-0": "libyaml", "libz": "zlib"}  # fmt: skip
    told_of = " ".join((PACKAGES / "debian/copyright").read_text().split())
    for program in ("vipd", "vipctl", "vipd-web", "vipd-notify", "vipd-https", "vipd-fdstore", "vipd-kubernetes", "libvipd.so"):
        if (BIN / program).exists():
            for library in re.findall(r"NEEDED.*\[(lib.+)\.so", run("readelf", "-d", BIN / program).stdout):
                assert f" {names.get(library, library)} (" in told_of, f"{library}, which {program} loads"


def test_binaries_do_not_depend_on_the_build_folder(tmp_path):
    for program in ("vipd", "vipctl"):
        run("strip", "-o", tmp_path / program, BIN / program)
        content = (tmp_path / program).read_bytes()
        assert not [folder for folder in ("src", "build") if f"{TOP}/{folder}/".encode() in content]
    made = []
    for folder in (tmp_path / "a", tmp_path / "b"):  # As in the packages, the debugging information contains the build folder.
        folder.mkdir()
        (folder / "program.c").write_text("int main(void) { return 0; }\n")
        run("cc", "-g", "-Wl,--build-id", "-o", folder / "program", folder / "program.c")
        run("strip", folder / "program")
        before = (folder / "program").read_bytes()
        run(PACKAGES / "debian/build-id", folder / "program")
        run(folder / "program")
        made.append((before, (folder / "program").read_bytes()))
    assert made[0][0] != made[1][0] and made[0][1] == made[1][1]


def write_stub_program(folder, name, text):
    folder.mkdir(exist_ok=True)
    (folder / name).write_text(f"#!/bin/bash\n{text}\n")
    (folder / name).chmod(0o755)


def run_packaging_script(program, *words, code, **env):
    done = run(PACKAGES / program, *words, check=False, env={**os.environ, **{name: str(value) for name, value in env.items()}})
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.mark.parametrize("there", [["bin"], []])
def test_uninstall_removes_exactly_what_install_created(there, tmp_path):
    """The test installs from a repository whose build is done by a fake cmake that only writes files."""
    prefix, scratch, source = tmp_path / "local", tmp_path / "scratch", tmp_path / "source"
    for folder in (*(prefix / name for name in there), scratch, source / "tests"):
        folder.mkdir(parents=True)
    env = {"TMPDIR": scratch, "PATH": f"{tmp_path / 'stubs'}:{os.environ['PATH']}"}
    # The real ldconfig rewrites this machine's cache, and fails if another instance runs at the same time.
    write_stub_program(tmp_path / "stubs", "ldconfig", "true")
    assert "--uninstall" in run_packaging_script("install", "--help", code=2)
    assert "needs a directory" in run_packaging_script("install", "--prefix", code=1)
    assert "needs an absolute path, not 'opt'" in run_packaging_script("install", "--prefix", "opt", code=1)
    assert "nothing was installed under" in run_packaging_script("install", "--prefix", prefix, "--uninstall", code=1)
    assert "cannot clone" in run_packaging_script("install", "--prefix", prefix, f"file://{tmp_path}/none", code=1, **env)

    write_stub_program(source / "tests", "install", "true")
    run("git", "init", "-q", source)
    run("git", "-C", source, "add", ".")
    run("git", "-C", source, "-c", "user.name=n", "-c", "user.email=n@example.org", "commit", "-qm", "all")
    write_stub_program(tmp_path / "stubs", "cmake", "echo no compiler; exit 1")
    assert "cannot configure the build" in run_packaging_script("install", "--prefix", prefix, f"file://{source}", code=1, **env)
    write_stub_program(tmp_path / "stubs", "cmake", f"""
        [ "$1" = --install ] || exit 0
        mkdir -p "$2" {prefix}/bin {prefix}/sbin {prefix}/share/doc/vipd
        touch {prefix}/bin/vipctl {prefix}/sbin/vipd {prefix}/share/doc/vipd/README.md
        printf '%s\\n%s\\n%s' {prefix}/bin/vipctl {prefix}/sbin/vipd {prefix}/share/doc/vipd/README.md >"$2/install_manifest.txt" """)
    assert f"installed under {prefix}" in run_packaging_script("install", "--prefix", prefix, f"file://{source}", code=0, **env)
    (prefix / "share/mine").touch()
    assert f"removed from {prefix}" in run_packaging_script("install", "--prefix", prefix, "--uninstall", code=0, **env)
    assert sorted(str(path.relative_to(prefix)) for path in prefix.rglob("*")) == [*there, "share", "share/mine"]
    assert not list(scratch.iterdir())


def test_failed_image_build_leaves_no_partial_file(tmp_path):
    """The test uses a fake mmdebstrap that only writes its output file, and two fake container engines, one of which fails."""
    scratch, packages, stubs = tmp_path / "scratch", tmp_path / "packages", tmp_path / "stubs"
    env = {"TMPDIR": scratch, "PATH": f"{stubs}:{os.environ['PATH']}"}
    scratch.mkdir()
    assert "there are no packages" in run_packaging_script("image", tmp_path, code=1)
    packages.mkdir()
    users = "systemd | systemd-standalone-sysusers | systemd-sysusers"
    control = tmp_path / "vipd/DEBIAN/control"
    control.parent.mkdir(parents=True)
    control.write_text("Package: vipd\nVersion: 1\nArchitecture: all\nMaintainer: n <n@example.org>\nDescription: vipd\n"
                       f"Depends: libc6, libuv1 (>= 1.4), {users}\n")  # fmt: skip
    run("dpkg-deb", "--build", tmp_path / "vipd", packages / "vipd_1_all.deb")
    for engine, answer in {"podman": "echo \"$@\" >>$0.said", "docker": "echo 'no daemon' >&2; exit 1"}.items():
        write_stub_program(stubs, engine, answer)

    writes = "for word; do case $word in *.part) echo image >$word ;; --include=*) echo $word ;; esac; done"
    write_stub_program(stubs, "mmdebstrap", f"{writes}; echo 'no archive'; exit 1")
    assert "no archive" in run_packaging_script("image", tmp_path, code=1, **env)
    assert not list(packages.glob("*image*"))
    write_stub_program(stubs, "mmdebstrap", writes)
    said = run_packaging_script("image", tmp_path, code=0, **env)
    assert "podman has loaded the image as vipd:latest" in said and "docker could not load the image: no daemon" in said
    assert (packages / "vipd-image.tar").read_text() == "image\n"
    assert (tmp_path / "image.log").read_text() == "--include=libc6,libuv1,systemd-standalone-sysusers,iproute2,bird2\n"
    archive = packages / "vipd-image-archive.tar"
    assert '"RepoTags": ["localhost/vipd:1"]' in run("tar", "-xOf", archive, "manifest.json").stdout
    assert run("tar", "-xOf", archive, "layer.tar").stdout == "image\n"
    assert "USER vipd" in (stubs / "podman.said").read_text() and not list(scratch.iterdir()) and not list(packages.glob("*.part"))
