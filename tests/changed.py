#!/usr/bin/python3
"""Prints the end-to-end tests that are new or changed since a commit, as arguments for pytest. Uncommitted work counts too.

    changed.py [BASE]      The default is the commit at which this branch left its upstream, or HEAD.
    changed.py --base [BASE]
                           Prints the short id of that commit instead.
    changed.py --model [BASE]
                           Prints the changed files that concern the model in tests/model instead.
    changed.py --unit [BASE]
                           Prints the names of the new and changed unit tests instead.

A change outside of the test functions, such as one of a fixture or a table, selects the whole file. A change of the harness selects
nothing, because it concerns most tests: run `tests/run --all` for it.
"""

import ast
import pathlib
import re
import subprocess
import sys

TEST_FILES = ":(glob)tests/e2e/**/test_*.py"
UNIT_TEST_FILES = ":(glob)tests/unit/**/test_*.c"
MODEL_FILES = ["tests/model", "docs/design/returning-nodes.md", "src/table/branch.c", "src/daemon/cluster/admission*.c",
               "src/daemon/cluster/branches.c", "src/daemon/cluster/yield.c", "src/ownership/holder/roll_call.c",
               "src/ownership/holder/rival.c"]
HUNK = re.compile(r"^@@ -\S+ \+(\d+)(?:,(\d+))? @@", re.MULTILINE)


def run_git(*arguments):
    """Returns the output of git, or None if it fails. The tests run as root, also in another user's clone."""
    done = subprocess.run(["git", "-c", f"safe.directory={pathlib.Path.cwd()}", *arguments], capture_output=True, text=True)
    return done.stdout if done.returncode == 0 else None


def list_untracked_files(pattern):
    return run_git("ls-files", "--others", "--exclude-standard", "--", pattern).splitlines()


def list_changed_files(base, pattern):
    """Deleted files are left out."""
    return run_git("diff", "--name-only", "--no-renames", "--diff-filter=d", base, "--", pattern).splitlines()


def list_changed_lines(base, path):
    """Returns the numbers of the new and changed lines. A deletion counts as a change of the line before it."""
    numbers = set()
    for first, count in HUNK.findall(run_git("diff", "--unified=0", base, "--", path)):
        numbers.update(range(int(first), int(first) + max(1, int(count or 1))))
    return numbers


def get_lines_of(statement):
    first = min(node.lineno for node in [statement, *getattr(statement, "decorator_list", [])])
    return set(range(first, statement.end_lineno + 1))


def select_tests(path, changed_lines):
    tests = []
    for statement in ast.parse(pathlib.Path(path).read_text(), path).body:
        if isinstance(statement, (ast.Import, ast.ImportFrom)) or not changed_lines & get_lines_of(statement):
            continue
        if not isinstance(statement, ast.FunctionDef) or not statement.name.startswith("test_"):
            return [path]
        tests.append(f"{path}::{statement.name}")
    return tests


def main():
    default = run_git("merge-base", "HEAD", "@{upstream}") or "HEAD"
    arguments = [argument for argument in sys.argv[1:] if argument not in ("--base", "--model", "--unit")]
    base = arguments[0] if arguments else default.strip()
    commit = run_git("rev-parse", "--verify", "--short", "--end-of-options", f"{base}^{{commit}}")
    if commit is None:
        sys.exit(f"changed.py: '{base}' is not a commit of this repository")
    if "--base" in sys.argv:
        print(commit, end="")
        return
    if "--model" in sys.argv:
        print(run_git("ls-files", "--others", "--exclude-standard", "--", *MODEL_FILES), end="")
        print(run_git("diff", "--name-only", base, "--", *MODEL_FILES), end="")
        return
    if "--unit" in sys.argv:
        for path in list_untracked_files(UNIT_TEST_FILES) + list_changed_files(base, UNIT_TEST_FILES):
            print(pathlib.Path(path).stem)
        return
    for path in list_untracked_files(TEST_FILES):
        print(path)
    for path in list_changed_files(base, TEST_FILES):
        for test in select_tests(path, list_changed_lines(base, path)):
            print(test)


if __name__ == "__main__":
    main()
