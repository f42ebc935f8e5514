"""Boots Debian's kernel in QEMU with this machine's programs, for features that this machine's kernel lacks.

Without KVM the guest is slow, and its speed depends on the host's load. So its clock counts instructions (-icount): each takes one
nanosecond, and idle time of the guest's single processor is skipped. Times measured in the guest therefore do not depend on the host.
"""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile

from programs import TOP, clusters

PROGRAMS = ["busybox", "ip", "bridge", "setpriv", "ipvsadm", "nft", "/usr/bin/python3"]
BUSYBOX_COMMANDS = ["sh", "mount", "modprobe", "sysctl", "poweroff", "dd", "true"]  # commands that are symbolic links to busybox
MODULES = ["veth", "bridge", "cls_bpf", "sch_ingress", "ip_vs", "ip_vs_mh", "nft_chain_nat", "nft_masq", "tcp_diag"]
PYTHON_LIBRARY = "/usr/lib/python3.11"
UNUSED_PACKAGES = ["test", "idlelib", "tkinter", "ensurepip", "lib2to3", "pydoc_data", "turtledemo", "distutils"]
HOME = "/vipd"  # directory in the guest that holds the tests and the build
EARLIER_BUILD = f"{HOME}/earlier"  # directory in the guest for the programs of an earlier release
MEMORY_MB = 1500
LIMIT_S = 3600

INIT = """\
#!/bin/sh
export PATH=/usr/sbin:/usr/bin:/sbin:/bin VIPD_BIN={home}/build PYTHONDONTWRITEBYTECODE=1 LC_ALL=C.UTF-8
mount -t devtmpfs dev /dev && mount -t proc proc /proc && mount -t sysfs sys /sys && mount -t tmpfs tmp /tmp && mount -t tmpfs run /run
mount -t cgroup2 cgroup /sys/fs/cgroup
for module in {modules}; do modprobe $module || echo "no module $module"; done
/usr/bin/python3 {home}/tests/bench/{script} >/dev/ttyS1 2>/dev/console </dev/null || echo "the script failed"
poweroff -f
"""


def describe_missing_programs():
    """Returns a message that names the programs that this machine lacks to run a guest, or "" if it lacks none."""
    lacking = [name for name in ["qemu-system-x86_64", "cpio", *PROGRAMS] if not find_program(name)]
    return f"{', '.join(lacking)}: tests/install vm installs that" if lacking or os.uname().machine != "x86_64" else ""


def find_program(name):
    return shutil.which(name, path=os.environ.get("PATH", "") + ":/usr/sbin:/sbin:/usr/bin:/bin")


def list_linked_libraries(path):
    """Returns the paths of the shared libraries that a program or library is linked with."""
    done = subprocess.run(["ldd", path], capture_output=True, text=True, check=False)  # ldd fails for a statically linked program.
    return re.findall(r"(/\S+) \(0x", done.stdout)


def copy_with_libraries(root, path, to=None):
    """Copies a file and the libraries that it needs into the guest's root. The file keeps its path unless `to` is given."""
    there = root / str(to or path).lstrip("/")
    if not there.exists():
        there.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(path, there)
        for library in list_linked_libraries(path):
            copy_with_libraries(root, library)


def build_guest_root(root, kernel, script):
    for name in PROGRAMS:
        copy_with_libraries(root, find_program(name), f"/usr/bin/{pathlib.Path(name).name}")
    for folder in ("bin", "sbin", "dev", "proc", "sys", "tmp", "run", "etc"):
        (root / folder).mkdir(exist_ok=True)
    for name in BUSYBOX_COMMANDS:
        (root / "bin" / name).symlink_to("/usr/bin/busybox")
    shutil.copytree(PYTHON_LIBRARY, root / PYTHON_LIBRARY.lstrip("/"),
                    ignore=shutil.ignore_patterns(*UNUSED_PACKAGES, "config-*", "libpython*"), symlinks=True)
    for library in (root / PYTHON_LIBRARY.lstrip("/") / "lib-dynload").iterdir():
        for needed in list_linked_libraries(library):
            copy_with_libraries(root, needed)
    shutil.copytree("/usr/lib/python3/dist-packages/msgpack", root / "usr/lib/python3/dist-packages/msgpack")
    for folder in ("tests/bench", "tests/e2e"):
        shutil.copytree(TOP / folder, root / HOME[1:] / folder, ignore=shutil.ignore_patterns("__pycache__", "*.c"))
    for path in [clusters.VIPD, clusters.VIPCTL, *(clusters.BIN / "tests" / "bench").glob("bench_*")]:
        copy_with_libraries(root, path, f"{HOME}/build/{path.relative_to(clusters.BIN)}")
    release = next((kernel / "lib/modules").iterdir()).name
    shutil.copytree(kernel / "lib/modules" / release, root / "lib/modules" / release, ignore=shutil.ignore_patterns("fs"))
    subprocess.run(["depmod", "-b", root, release], check=True)
    (root / "init").write_text(INIT.format(home=HOME, modules=" ".join(MODULES), script=script))
    (root / "init").chmod(0o755)


def run_script_in_guest(script, earlier=None):
    """Runs a script of tests/bench in a guest, and returns its standard output. `earlier` is the folder of an earlier release."""
    with tempfile.TemporaryDirectory(prefix="vipd-guest-") as folder:
        folder = pathlib.Path(folder)
        kernel, root = pathlib.Path(clusters.run(TOP / "tests" / "vm" / "kernel", timeout=LIMIT_S).stdout.strip()), folder / "root"
        root.mkdir()
        build_guest_root(root, kernel, script)
        for name in ("vipd", "vipctl") if earlier else ():
            copy_with_libraries(root, earlier / name, f"{EARLIER_BUILD}/{name}")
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
