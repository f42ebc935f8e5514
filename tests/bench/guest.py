"""Debian's kernel in QEMU, with the programs of this machine, for what its own kernel lacks.

Without KVM the guest is slow, and how slow depends on what else runs here. So its clock counts instructions (-icount): each takes a
nanosecond, and time in which its one processor has nothing to do takes none here. Its times are the same whatever this machine does."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile

from programs import TOP, clusters

PROGRAMS = ["busybox", "ip", "bridge", "setpriv", "ipvsadm", "/usr/bin/python3"]
LINKS = ["sh", "mount", "modprobe", "sysctl", "poweroff", "dd", "true"]  # of busybox
MODULES = ["veth", "bridge", "cls_bpf", "sch_ingress", "ip_vs", "ip_vs_mh"]
LIBRARY = "/usr/lib/python3.11"
UNUSED = ["test", "idlelib", "tkinter", "ensurepip", "lib2to3", "pydoc_data", "turtledemo", "distutils"]
HOME = "/vipd"  # where the tests and the build are there
MEMORY_MB = 1500
LIMIT_S = 900

INIT = """\
#!/bin/sh
export PATH=/usr/sbin:/usr/bin:/sbin:/bin VIPD_BIN={home}/build PYTHONDONTWRITEBYTECODE=1 LC_ALL=C.UTF-8
mount -t devtmpfs dev /dev && mount -t proc proc /proc && mount -t sysfs sys /sys && mount -t tmpfs tmp /tmp && mount -t tmpfs run /run
mount -t cgroup2 cgroup /sys/fs/cgroup
for module in {modules}; do modprobe $module || echo "no module $module"; done
/usr/bin/python3 {home}/tests/bench/{script} >/dev/ttyS1 2>/dev/console </dev/null || echo "the script failed"
poweroff -f
"""


def missing():
    """What this machine lacks for it, or ""."""
    lacking = [name for name in ["qemu-system-x86_64", "cpio", *PROGRAMS] if not find(name)]
    return f"{', '.join(lacking)}: tests/install vm installs that" if lacking or os.uname().machine != "x86_64" else ""


def find(name):
    return shutil.which(name, path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin:/usr/bin:/bin")


def libraries(path):
    """That a program or library is linked with."""
    done = subprocess.run(["ldd", path], capture_output=True, text=True, check=False)  # a static one has none
    return re.findall(r"(/\S+) \(0x", done.stdout)


def put(root, path, to=None):
    """At the same place, with the libraries that it needs."""
    there = root / str(to or path).lstrip("/")
    if not there.exists():
        there.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(path, there)
        for library in libraries(path):
            put(root, library)


def make_root(root, kernel, script):
    for name in PROGRAMS:
        put(root, find(name), f"/usr/bin/{pathlib.Path(name).name}")
    for folder in ("bin", "sbin", "dev", "proc", "sys", "tmp", "run", "etc"):
        (root / folder).mkdir(exist_ok=True)
    for name in LINKS:
        (root / "bin" / name).symlink_to("/usr/bin/busybox")
    shutil.copytree(LIBRARY, root / LIBRARY.lstrip("/"), ignore=shutil.ignore_patterns(*UNUSED, "config-*", "libpython*"), symlinks=True)
    for library in (root / LIBRARY.lstrip("/") / "lib-dynload").iterdir():
        for needed in libraries(library):
            put(root, needed)
    shutil.copytree("/usr/lib/python3/dist-packages/msgpack", root / "usr/lib/python3/dist-packages/msgpack")
    for folder in ("tests/bench", "tests/e2e"):
        shutil.copytree(TOP / folder, root / HOME[1:] / folder, ignore=shutil.ignore_patterns("__pycache__", "*.c"))
    for path in [clusters.VIPD, clusters.VIPCTL, *(clusters.BIN / "tests" / "bench").glob("bench_*")]:
        put(root, path, f"{HOME}/build/{path.relative_to(clusters.BIN)}")
    release = next((kernel / "lib/modules").iterdir()).name
    shutil.copytree(kernel / "lib/modules" / release, root / "lib/modules" / release, ignore=shutil.ignore_patterns("fs"))
    subprocess.run(["depmod", "-b", root, release], check=True)
    (root / "init").write_text(INIT.format(home=HOME, modules=" ".join(MODULES), script=script))
    (root / "init").chmod(0o755)


def run(script):
    """What a script of tests/bench says in such a guest."""
    with tempfile.TemporaryDirectory(prefix="vipd-guest-") as folder:
        folder = pathlib.Path(folder)
        kernel, root = pathlib.Path(clusters.run(TOP / "tests" / "vm" / "kernel", timeout=LIMIT_S).stdout.strip()), folder / "root"
        root.mkdir()
        make_root(root, kernel, script)
        with open(folder / "initrd", "wb") as initrd:
            files = subprocess.run(["find", ".", "-print0"], cwd=root, stdout=subprocess.PIPE, check=True).stdout
            subprocess.run(["cpio", "-o", "-0", "-H", "newc", "--quiet"], cwd=root, input=files, stdout=initrd, check=True)
        image = next((kernel / "boot").glob("vmlinuz-*"))
        clusters.run("qemu-system-x86_64", "-accel", "tcg,thread=single", "-icount", "shift=0,sleep=off", "-smp", "1", "-m", MEMORY_MB,
                     "-net", "none", "-no-reboot", "-display", "none", "-kernel", image, "-initrd", folder / "initrd",
                     "-append", "console=ttyS0 quiet panic=-1", "-serial", f"file:{folder}/console", "-serial", f"file:{folder}/said",
                     timeout=LIMIT_S)  # fmt: skip
        said = (folder / "said").read_text()
        if not said.strip():
            raise clusters.Timeout(f"the guest said nothing:\n{(folder / 'console').read_text(errors='replace')[-4000:]}")
        return said
