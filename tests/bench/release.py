"""Compares the main figures with those of the last release. The same code measures both versions."""

import functools
from statistics import median

import commits
import https_checks
import outage
import rest
import scale
from programs import TOP, clusters, side_by_side

from releases import GIT, LAST_RELEASE  # isort: skip  # `programs` has put tests/e2e on the path.

BUILD_S = 1800
IDLE_CPU, IDLE_MEMORY, HTTPS_CPU = "CPU at rest (% of a core)", "Memory at rest (MB)", "CPU for one HTTPS check (ms)"


def build():
    """Builds the last release, and returns the folder with its programs. The end-to-end tests' build of it is not optimised."""
    source = TOP / "build" / "baseline" / LAST_RELEASE
    programs = source / "build" / "release"
    if not (programs / "build.ninja").exists():
        source.mkdir(parents=True, exist_ok=True)
        clusters.run(*GIT, "archive", "-o", source / "source.tar", LAST_RELEASE)
        clusters.run("tar", "-xf", "source.tar", cwd=source)
        clusters.run("cmake", "--preset", "release", cwd=source, timeout=BUILD_S)
    clusters.run("ninja", "-C", programs, "vipd", "vipctl", timeout=BUILD_S)
    return programs


def measure_rest(rounds):
    """Uses the default settings. Release 0.6 sends fewer heartbeats after any delay, so it gets the timing that it has on a calm host."""
    timing = "fast" if " 0.6." in clusters.run(clusters.VIPD, "--version").stdout else "auto"
    row = rest.measure(3, 1, 2 * rounds * rest.LOOK_S, timing=timing)
    return {IDLE_CPU: row["cpu_median_percent"], IDLE_MEMORY: row["memory_mb"]}


def measure_outages(rounds):
    power, killed = outage.measure_system(lambda: outage.Vipd("fast"), {"power": rounds, "killed": rounds})
    return {"Power loss, timing `fast` (ms)": power["median_ms"], "Daemon killed, timing `fast` (ms)": killed["median_ms"]}


def measure_https(rounds):
    return {HTTPS_CPU: https_checks.measure(4 * rounds)["cpu_ms"]}  # The kernel counts processor time in steps of 10 ms.


def measure_many_vips(rounds):
    row = scale.measure(1000, rounds)
    return {f"1,000 VIPs: {what} (ms)": row[f"{what}_ms"] for what in ("add", "failover", "drain")}


def measure_changes(_rounds):
    row = commits.measure_rounds("memory", 1)
    return {"One change, on tmpfs (µs)": row["one_us"], "One change with `vipctl`, on tmpfs (ms)": 1000 / row["vipctl_s"]}


def measure_version(programs, measure_figures, rounds):
    """Makes the harness use the programs in that folder, and so must run in a process of its own."""
    clusters.VIPD, clusters.VIPCTL = programs / "vipd", programs / "vipctl"
    clusters.Node.start = functools.partialmethod(clusters.Node.start, vipd=clusters.VIPD)
    return [measure_figures(rounds)]


def measure_in_turns(jobs, rounds):
    """Returns the medians of each job's figures. The machine's speed changes within seconds, so the jobs alternate."""
    turns = [[side_by_side([job])[0] for job in jobs] for _ in range(rounds)]
    return [{what: median(row[what] for row in rows) for what in rows[0]} for rows in zip(*turns)]


def measure(baseline, rounds):
    """The versions run at the same time, so that the machine treats them alike, unless they would compete for the processors."""
    versions = [(baseline or build()).resolve(), clusters.BIN]
    rows = []
    for measure_figures in (measure_rest, measure_outages, measure_https, measure_many_vips, measure_changes):
        jobs = [functools.partial(measure_version, programs, measure_figures, rounds) for programs in versions]
        if measure_figures in (measure_rest, measure_outages):
            before, now = side_by_side(jobs)
        elif measure_figures is measure_changes:
            before, now = measure_in_turns(jobs, 2 * rounds)
        else:
            before, now = (side_by_side([job])[0] for job in jobs)
        rows += [{"what": what, "before": before[what], "now": now[what]} for what in now]
    return rows
