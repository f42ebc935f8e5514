"""Counts the instructions that each mode of services costs, in this version and in the last release. Both run in one guest (guest.py)."""

import json
import os
import subprocess
import sys

import guest
import ipvs
import services
from programs import clusters

IPVS = "IPVS, NAT"


def count_instructions(rounds):
    """Returns an operation, a way and its instructions in each row."""
    bed = ipvs.IpvsBench()
    try:
        ways = {way: bed.ways[way] for way in services.VIPD_WAYS} | {IPVS: (ipvs.MASQUERADING, services.NFT_PORT)}
        return [(what, way, ipvs.count_instructions(bed, *at, what, rounds)) for what in ipvs.OPERATIONS for way, at in ways.items()]
    finally:
        bed.close()


def measure_inside_guest(rounds):
    """Each version needs a process of its own, because the harness reads VIPD_BIN only once."""
    os.symlink(clusters.BIN / "tests", f"{guest.EARLIER_BUILD}/tests")
    command = [sys.executable, __file__, str(rounds), "--one-version"]
    before, now = (json.loads(subprocess.check_output(command, env=os.environ | {"VIPD_BIN": str(programs)}))
                   for programs in (guest.EARLIER_BUILD, clusters.BIN))
    return [{"what": what, "way": way, "before": earlier, "now": count} for (_, _, earlier), (what, way, count) in zip(before, now)]


def measure(earlier, rounds):
    lacking = guest.describe_missing_programs()
    if lacking:
        raise SystemExit(lacking)
    said = guest.run_script_in_guest(f"instructions.py {rounds}", earlier)
    return json.loads(said.strip().splitlines()[-1])


if __name__ == "__main__":
    measure_here = count_instructions if "--one-version" in sys.argv else measure_inside_guest
    json.dump(measure_here(int(sys.argv[1])), sys.stdout)
