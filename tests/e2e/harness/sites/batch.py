"""Runs the stories of many seeds side by side, and prints one line for each."""

import collections
import itertools
import pathlib
import re
import subprocess
import sys
import tempfile
import time

import isolation
from cluster import PATIENCE_S, TOP
from sites.run import get_plot
from witness import spawn

START_GAP_S = 2  # Sites that boot at the same moment would stall each other.
POLL_S = 0.2
SUMMARY_CHARS_MAX = 200

Run = collections.namedtuple("Run", "seed plot process log start")


def select_seeds(first, count, plots):
    """Returns `count` seeds from `first` on. It leaves out those that have none of the plots."""
    return list(itertools.islice((seed for seed in itertools.count(first) if get_plot(seed) in plots), count))


def summarize(code, text):
    """Returns the result of a story as a word, and the reason for it."""
    if code != 0:
        violation = re.search(r"^VIOLATION: (?:Traceback .*\n(?: .*\n)*)?(.*)", text, re.MULTILINE)
        return "FAILED", violation[1] if violation else f"exit code {code}"
    remark = re.search(r"^  (inconclusive|limit|known)(?: as \S+)?: (.*)", text, re.MULTILINE)
    return remark.groups() if remark else ("passed", "")


def start_story(seed, options, folder):
    """The story gets its own processes and /run, so that the kernel removes whatever it leaves."""
    log = folder / f"{seed}.log"
    command = [sys.executable, isolation.__file__, TOP / "tests" / "nemesis", "--seed", seed, *options]
    with open(log, "wb") as file:
        process = spawn(command, by="TERM", stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.STDOUT)
    return Run(seed, get_plot(seed) if "--site" in options else options[0].removeprefix("--"), process, log, time.monotonic())


def report_story(run):
    """Prints the line of a story that has ended, and returns its result."""
    result, reason = summarize(run.process.returncode, run.log.read_text(errors="replace"))
    line = f"{run.seed} {run.plot:13} {time.monotonic() - run.start:4.0f} s  {result}  {reason[:SUMMARY_CHARS_MAX]}"
    print(line.rstrip(), flush=True)
    return result


def run_batch(seeds, jobs, options):
    """Returns the exit code. `options` are passed to each story."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="nemesis-"))
    print(f"logs: {folder}", flush=True)
    waiting, running, results = collections.deque(seeds), [], collections.Counter()
    start = next_start = time.monotonic()
    try:
        while waiting or running:
            if waiting and len(running) < jobs and time.monotonic() >= next_start:
                running.append(start_story(waiting.popleft(), options, folder))
                next_start = time.monotonic() + START_GAP_S
            time.sleep(POLL_S)
            for run in [run for run in running if run.process.poll() is not None]:
                running.remove(run)
                results[report_story(run)] += 1
    finally:
        for run in running:
            run.process.terminate()
        for run in running:
            run.process.wait(PATIENCE_S)
    counts = ", ".join(f"{count} {result}" for result, count in results.most_common())
    print(f"{len(seeds)} stories in {time.monotonic() - start:.0f} s: {counts}")
    return 1 if results["FAILED"] else 0
