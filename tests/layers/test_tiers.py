"""Tests the report of skipped tests at the end of tests/run."""

import pathlib
import subprocess

import pytest

TESTS = pathlib.Path(__file__).resolve().parents[1]
REASONS = [("this kernel has no VLANs", 0), ("needs root", 1), ("keepalived is not installed", 1)]


def report_skips(path):
    return subprocess.run([TESTS / "skips.py", path], capture_output=True, text=True)


@pytest.mark.parametrize("reason, status", REASONS)
@pytest.mark.parametrize("prefix", ["SKIPPED [2] tests/e2e/test_x.py:7: ", "tests/vm/guest: SKIPPED: ", "SKIPPED: "])
def test_a_skip_in_a_log_is_judged_by_its_reason(tmp_path, prefix, reason, status):
    (tmp_path / "log").write_text(f"before\n{prefix}{reason}\nafter\n")
    done = report_skips(tmp_path / "log")
    assert done.returncode == status and reason in done.stdout, done


@pytest.mark.parametrize("reason, status", REASONS)
@pytest.mark.parametrize("script", [
    "echo 'SKIPPED: {}'; exit 77",
    "printf '[ RUN      ] a\\n[       OK ] a\\n[ RUN      ] b\\n{}\\n[  SKIPPED ] b\\n[  PASSED  ] 1 test(s).\\n[  SKIPPED ] b\\n'",
], ids=["program", "case"])
def test_a_skip_under_ctest_is_judged_by_its_reason(tmp_path, script, reason, status):
    (tmp_path / "script").write_text(script.format(reason))
    (tmp_path / "CTestTestfile.cmake").write_text("add_test(x /bin/sh script)\nset_tests_properties(x PROPERTIES SKIP_RETURN_CODE 77)\n")
    subprocess.run(["ctest", "--test-dir", tmp_path, "--output-junit", tmp_path / "unit.xml"], check=True)
    done = report_skips(tmp_path / "unit.xml")
    assert done.returncode == status and reason in done.stdout, done
