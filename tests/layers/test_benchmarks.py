"""Tests how tests/bench publishes its results."""

import json
import pathlib
import shutil
import subprocess
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
PAGES = ["README.md", "docs/dev/benchmarks.md", "docs/reference/performance.md"]
# The benchmarks import the harness, which takes over signals, so they get a process of their own.
PUBLISH = "import json, pathlib, sys, report; report.write_docs(pathlib.Path(sys.argv[1]), json.load(sys.stdin))"


def publish_in_copy(folder, part, rows):
    for page in PAGES:
        (folder / page).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(TOP / page, folder / page)
    result = {"version": "vipd", "rounds": 5, "machine": {"date": "today"}, "rows": rows}
    subprocess.run([sys.executable, "-B", "-c", PUBLISH, folder], cwd=TOP / "tests/bench", input=json.dumps({part: result}),
                   text=True, check=True)


def list_lines_without(page, word):
    return [line for line in page.read_text().splitlines() if word not in line]


def test_a_part_renews_only_its_own_rows_of_the_readme(tmp_path):
    row = {"system": "vipd, stateless", "fault": "partition", "split_ms": 4200, "until_repair": True}
    publish_in_copy(tmp_path, "split-brain", [row])
    for page in PAGES:
        [line] = [line for line in (tmp_path / page).read_text().splitlines() if "4.2 s, until repaired" in line]
        assert "partition of the network" in line.lower()
    assert list_lines_without(tmp_path / "README.md", "| Split brain") == list_lines_without(TOP / "README.md", "| Split brain")


def test_a_table_with_targets_says_whether_they_are_met():
    lines = (TOP / "docs/dev/benchmarks.md").read_text().splitlines()
    headers = [line for line in lines if "| Target" in line]
    assert headers and [line for line in headers if not line.endswith("| Met |")] == []
