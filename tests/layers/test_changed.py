"""Tests which tests `tests/run --changed` selects."""

import pathlib
import subprocess

import pytest

CHANGED = pathlib.Path(__file__).resolve().parents[1] / "changed.py"
FILE = "tests/e2e/core/test_x.py"
SOURCE = """import os

LIMIT = 1


@mark
def test_first():
    first = 1
    assert first


def test_second():
    assert 2
"""


@pytest.fixture
def checkout(tmp_path):
    (tmp_path / FILE).parent.mkdir(parents=True)
    (tmp_path / FILE).write_text(SOURCE)
    for command in ("init -q", "add .", "-c user.name=test -c user.email=test@example.com commit -qm test"):
        subprocess.run(["git", *command.split()], cwd=tmp_path, check=True)
    return tmp_path


def select(checkout, *base):
    return subprocess.run([CHANGED, *base], cwd=checkout, capture_output=True, text=True)


@pytest.mark.parametrize("old, new, selected", [
    ("assert 2", "assert 3", [f"{FILE}::test_second"]),
    ("@mark", "@other", [f"{FILE}::test_first"]),
    ("    first = 1\n", "", [f"{FILE}::test_first"]),
    ("assert 2\n", "assert 2\n\n\ndef test_new():\n    pass\n", [f"{FILE}::test_new"]),
    ("LIMIT = 1", "LIMIT = 2", [FILE]),
    ("import os", "import sys", []),
])
def test_a_change_selects_the_tests_that_it_concerns(checkout, old, new, selected):
    (checkout / FILE).write_text(SOURCE.replace(old, new))
    assert select(checkout).stdout.split() == selected


def test_a_new_file_is_selected_and_a_deleted_one_is_not(checkout):
    (checkout / FILE).rename(checkout / "tests/e2e/core/test_y.py")
    assert select(checkout).stdout.split() == ["tests/e2e/core/test_y.py"]


def test_unit_tests_are_selected_by_their_names(checkout):
    folder = checkout / "tests/unit/io"
    folder.mkdir(parents=True)
    for name in ("test_new.c", "test_added.c", "helper.c"):
        (folder / name).write_text("int main(void);\n")
    subprocess.run(["git", "add", "test_added.c"], cwd=folder, check=True)
    assert sorted(select(checkout, "--unit").stdout.split()) == ["test_added", "test_new"]
    assert select(checkout).stdout == ""


def test_an_unknown_base_is_refused(checkout):
    done = select(checkout, "nowhere")
    assert done.returncode != 0 and "nowhere" in done.stderr
