"""Tests which stages and builds tests/run selects, in a checkout whose builds do nothing."""

import os
import pathlib
import re
import shutil
import subprocess

import pytest

TESTS = pathlib.Path(__file__).resolve().parents[1]
FILES = {
    "bin/cmake": '#!/bin/sh\necho "$*" >>cmake-calls\n',
    "tests/machine": "#!/bin/sh\n",
    "build/dev/CTestTestfile.cmake": "add_test(test_parser /bin/true)\nset_tests_properties(test_parser PROPERTIES LABELS unit)\n",
    "build/dev/tests/fuzz/CTestTestfile.cmake": "add_test(replay /bin/true)\n",
    "build/dev/tests/scenario/CTestTestfile.cmake": "",
    "build/dev/tests/sim/CTestTestfile.cmake": "",
    "build/release/tests/scenario/CTestTestfile.cmake": "add_test(scenario_lease /bin/true)\n",
    "build/release/tests/sim/CTestTestfile.cmake": (
        "add_test(sim_few /bin/true)\nset_tests_properties(sim_few PROPERTIES LABELS sample)\nadd_test(sim_many /bin/false)\n"
    ),
    "tests/layers/check.py": "",
    "tests/layers/test_rules.py": "def test_rule():\n    pass\n",
    "tests/e2e/cli/test_help.py": "def test_usage():\n    pass\n",
    "tests/e2e/core/test_moves.py": (
        "def test_failover(request):\n"
        "    assert request.config.workerinput['workercount'] == 1\n"
    ),
}
CONFTEST = """\
def pytest_addoption(parser):
    parser.addoption("--without-daemons", action="store_true")

def pytest_collection_modifyitems(config, items):
    if config.getoption("without_daemons"):
        items[:] = [item for item in items if item.name == "test_usage"]
"""
NAMED_TEST = """\
import pathlib, pytest

@pytest.fixture(params={cases})
def case():
    pass

def {function}(case):
    pathlib.Path(__file__).with_suffix(".ran").touch()

def test_for_ci_only():
    assert False
"""


@pytest.fixture
def checkout(tmp_path):
    for name, text in FILES.items():
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)
    for script in ("run", "skips.py", "failures.py", "allowed-skips"):
        shutil.copy(TESTS / script, tmp_path / "tests")
    return tmp_path


@pytest.fixture
def named_tests(checkout):
    """Adds the end-to-end tests that the default tier names, and returns their files. Each file also has a test that fails."""
    (checkout / "tests/e2e/conftest.py").write_text(CONFTEST)
    (checkout / "tests/e2e/core/test_moves.py").write_text("def test_failover():\n    pass\n")
    paths = []
    for file, function, case in re.findall(r"(tests/e2e/[\w/]+\.py)::(\w+)(?:\[([\w-]+)\])?", (TESTS / "run").read_text()):
        path = checkout / file
        path.parent.mkdir(exist_ok=True)
        path.write_text(NAMED_TEST.format(function=function, cases=[case] if case else None))
        paths.append(path)
    return paths


def run_tests(checkout, *arguments):
    environment = {name: value for name, value in os.environ.items() if name not in ("VIPD_BUILD", "E2E_WORKERS", "STALLS")}
    environment["E2E_WORKERS"] = "2"
    environment["PATH"] = f"{checkout / 'bin'}:{os.environ['PATH']}"
    return subprocess.run([checkout / "tests/run", "--no-install", *arguments], env=environment, capture_output=True, text=True)


def list_sanitized_builds(checkout):
    """Returns the targets of each build with sanitizers. An empty list stands for all targets."""
    calls = (checkout / "cmake-calls").read_text().splitlines()
    return [call.partition("--target")[2].split() for call in calls if call.startswith("--build --preset dev")]


def list_passed_stages(done):
    return {line.split(" s  ")[-1].removesuffix(" ok") for line in done.stdout.splitlines() if line.endswith(" ok")}


@pytest.mark.parametrize("pattern, stages, builds", [
    ("failover", {"e2e"}, []),
    ("usage", {"build dev", "e2e (sanitized)"}, [[]]),
    ("replay|missing[1]", {"build dev", "fuzz"}, [[]]),
    ("rule or parser", {"layers", "build dev", "unit (computing)"}, [["test_parser"]]),
])
def test_a_pattern_runs_and_builds_only_what_its_tests_need(checkout, pattern, stages, builds):
    done = run_tests(checkout, "-k", pattern)
    assert done.returncode == 0, done
    assert list_passed_stages(done) - {"build release", "pattern", "skips"} == stages, done
    assert list_sanitized_builds(checkout) == builds


@pytest.mark.parametrize("arguments", ["--only fuzz -k re.lay", "--only unit -k replay", "--only model -k replay"])
def test_a_pattern_without_a_match_fails_before_the_sanitized_build(checkout, arguments):
    done = run_tests(checkout, *arguments.split())
    assert done.returncode == 1 and f"matches -k {arguments.split()[-1]}" in done.stdout, done
    assert list_sanitized_builds(checkout) == []


def test_a_file_that_cannot_be_collected_fails_a_run_with_a_pattern(checkout):
    (checkout / "tests/e2e/core/test_broken.py").write_text("import missing_module\n")
    done = run_tests(checkout, "--only", "fuzz", "--only", "e2e", "-k", "replay")
    assert done.returncode == 1 and "missing_module" in done.stdout, done


def test_the_default_tier_builds_once(checkout, named_tests):
    done = run_tests(checkout)
    assert done.returncode == 0, done
    assert "--preset dev" not in (checkout / "cmake-calls").read_text()
    stages = {"build release", "layers", "e2e (without daemons)", "e2e", "scenario (release)", "sim (release)", "skips"}
    assert list_passed_stages(done) == stages, done
    assert [path.with_suffix(".ran").exists() for path in named_tests] == [True, True]


def test_ci_fails_if_a_test_of_the_default_tier_is_renamed(checkout, named_tests):
    named_tests[-1].write_text("def test_with_another_name():\n    pass\n")
    done = run_tests(checkout, "--only", "e2e")
    assert done.returncode == 1 and "names in the default tier FAILED" in done.stdout, done


def test_the_summary_names_the_seed_of_the_stalls(checkout):
    done = run_tests(checkout, "--only", "fuzz", "--stalls", "4711")
    assert done.returncode == 0 and "--stalls 4711" in done.stdout, done
