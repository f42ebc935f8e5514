"""Holds the kernel's rtnl lock."""

import contextlib
import subprocess

import pytest

from witness import spawn

HELD_S = 2.2  # The lock is held for one and a half lease durations.

# This program makes the kernel hold the rtnl lock for the given number of seconds. The kernel holds the lock
# while it copies out the address list (SIOCGIFCONF), and the program stalls that copy with a userfaultfd
# page.
HOLDER = """
import ctypes, fcntl, mmap, os, platform, signal, socket, struct, sys, threading, time
signal.signal(signal.SIGINT, signal.SIG_DFL)  # Otherwise Python would wait forever for the thread that holds the lock.
UFFDIO_API, UFFDIO_REGISTER, SIOCGIFCONF = 0xC018AA3F, 0xC020AA00, 0x8912
faults = ctypes.CDLL(None).syscall(323 if platform.machine() == "x86_64" else 282, 0)
if faults < 0:
    sys.exit(print("this kernel has no userfaultfd"))
page = mmap.mmap(-1, mmap.PAGESIZE, flags=mmap.MAP_PRIVATE)
at = ctypes.addressof(ctypes.c_char.from_buffer(page))
fcntl.ioctl(faults, UFFDIO_API, struct.pack("QQQ", 0xAA, 0, 0))
fcntl.ioctl(faults, UFFDIO_REGISTER, struct.pack("QQQQ", at, mmap.PAGESIZE, 1, 0))
threading.Thread(target=fcntl.ioctl, args=(socket.socket(), SIOCGIFCONF, struct.pack("iP", mmap.PAGESIZE, at))).start()
os.read(faults, 32)
print("held", flush=True)
time.sleep(float(sys.argv[1]))
os.close(faults)
"""


@contextlib.contextmanager
def hold_rtnl_lock(netns, seconds=HELD_S):
    """Yields a process that holds the lock for that long, or until it is killed."""
    with spawn(["ip", "netns", "exec", netns, "/usr/bin/python3", "-c", HOLDER, str(seconds)], stdout=subprocess.PIPE, text=True) as holder:
        said = holder.stdout.readline().strip()
        if "userfaultfd" in said:
            pytest.skip(said)
        assert said == "held"
        yield holder
