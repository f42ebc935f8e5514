"""A test script that accepts a wrong argument would report success without having checked anything."""

import importlib.util
import pathlib
import subprocess

import pytest

TESTS = pathlib.Path(__file__).resolve().parents[1]
USAGE_ERROR = 2


def run_script(script, *arguments, cwd=TESTS.parent):
    return subprocess.run([TESTS / script, *arguments], cwd=cwd, capture_output=True, text=True)


@pytest.mark.parametrize("command, culprit", [
    ("lint/run tests/missing.py", "tests/missing.py"),
    ("lint/run --bogus", "--bogus"),
    ("run -k", "-k"),
    ("run --only fuzz -k not", "-k"),
    ("run --only fuzz -k a.*b", "-k"),
    ("run --only fuzz -k a|", "-k"),
    ("run --stalls dsks --only skips", "--stalls"),
    ("install --dry-run nope", "nope"),
])
def test_a_wrong_argument_is_named_and_refused(command, culprit):
    done = run_script(*command.split())
    assert done.returncode == USAGE_ERROR and culprit in done.stderr.splitlines()[0], done


@pytest.mark.parametrize("script", ["lint/run", "run", "install"])
def test_help_succeeds(script):
    done = run_script(script, "--help")
    assert done.returncode == 0 and f"tests/{script} " in done.stdout, done


@pytest.mark.skipif(importlib.util.find_spec("flake8") is None, reason="flake8 is not installed")
def test_the_linter_finds_a_file_in_the_current_directory(tmp_path):
    (tmp_path / "unused.py").write_text("import os\n")
    done = run_script("lint/run", "unused.py", cwd=tmp_path)
    assert done.returncode == 1 and "F401" in done.stdout, done
