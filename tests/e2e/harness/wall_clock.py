"""Gives a program its own wall clock, which the test can set while the program runs (wall_clock.c)."""

import pathlib
import struct
import tempfile

import witness
from cluster import TOP

DAY_S = 86400


class WallClock:
    def __init__(self, folder, ahead_s=0):
        handle, self.path = tempfile.mkstemp(dir=folder)
        self.file = open(handle, "r+b", buffering=0)  # noqa: SIM115: The file stays open for the lifetime of the clock.
        self.set(ahead_s)
        library = witness.compiled(TOP / "build" / "e2e", pathlib.Path(__file__).with_name("wall_clock.c"), ["-shared", "-fPIC"])
        self.env = {"LD_PRELOAD": str(library), "WALL_CLOCK": self.path}

    @property
    def before(self):
        """The command prefix that makes a program use this clock."""
        return ["env", *(f"{name}={value}" for name, value in self.env.items())]

    def set(self, ahead_s):
        self.file.seek(0)
        self.file.write(struct.pack("=q", ahead_s))
