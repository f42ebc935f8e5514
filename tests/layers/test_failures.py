"""Tests the failure summary at the end of tests/run: for each kind of stage, it must name the failed
tests and their reasons."""

import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import failures  # noqa: E402

CTEST = """\
    Start 1: test_value
    Start 2: test_store
1/6 Test #1: test_value .......................***Failed    0.56 sec
[ RUN      ] large_numbers
[  ERROR   ] --- 0x1 != 0x2
[   LINE   ] --- /src/tests/unit/wire/test_value.c:11: error: Failure!
[  FAILED  ] large_numbers
    Start 3: sim_seeds_1
2/6 Test #2: test_store .......................***Failed    1.62 sec
[ RUN      ] a_full_disk
==26676==ERROR: AddressSanitizer: heap-use-after-free on address 0x602000000011
    #0 0x557b79d9c3da in store_open /src/io/store/store.c:14
SUMMARY: AddressSanitizer: heap-use-after-free /src/io/store/store.c:14 in store_open
==26676==ABORTING
3/6 Test #4: test_addr ........................   Passed    0.10 sec
4/6 Test #3: sim_seeds_1 ......................***Failed    0.05 sec
seed 7, luck 0: BUG: two nodes hold v1
  at 25.2459 s, hash d2a3d00058ec87b0, 0 faults planned
5/6 Test #5: test_slots .......................Subprocess aborted***Exception:   0.18 sec
test_slots: /src/test_slots.c:15: even: Assertion `n == 1' failed.
6/6 Test #6: test_wait ........................***Timeout   300.11 sec
[ RUN      ] it_waits

17% tests passed, 5 tests failed out of 6

The following tests FAILED:
\t  1 - test_value (Failed)
"""

FUZZ = """\
address            20000 runs     9000 a second  cov: 100    ok
value                712 runs      300 a second  cov: 812    FINDING
/src/tests/fuzz/target_value.c:31: does not hold: n == m
SUMMARY: libFuzzer: deadly signal
log                  900 runs      300 a second  cov: 512    FINDING
SUMMARY: libFuzzer: timeout
tests/fuzz/run: there are findings, see above
"""

LINT = """\
/src/base/addr.c:12:5: warning: Value stored to 'n' is never read [clang-analyzer-deadcode.DeadStores]
tests/run:3:1: warning: x is unused [SC2034]
tests/e2e/a.py:1:80: E501 line too long
lint: 3 C files, 1 shell scripts, 1 Python files: see above
"""

PYTEST = """\
E   assert 1 == 2
FAILED tests/e2e/cluster/test_moves.py::test_a - assert 1 == 2
ERROR tests/e2e/cluster/test_moves.py::test_b - cluster.Timeout: after 120 s still not: held
1 failed, 1 error in 3.0s
"""

END_TO_END = """\
    tests/e2e/test_x.py::test_a[two words] failed: tests/e2e/test_x.py:11: AssertionError: assert 'held' == 'active'
    tests/e2e/test_x.py::test_a failed: tests/e2e/test_x.py:20: cluster.Timeout: after 120 s still not: held
FAILED tests/e2e/test_x.py::test_a[two words] - Assertion...
FAILED tests/e2e/test_x.py::test_a
"""


@pytest.mark.parametrize(
    "text, wanted",
    [
        (CTEST, [
            ["test_value: Failed 0.56 sec", "  0x1 != 0x2", "  /src/tests/unit/wire/test_value.c:11: error: Failure!"],
            ["test_store: Failed 1.62 sec", "  SUMMARY: AddressSanitizer: heap-use-after-free /src/io/store/store.c:14 in store_open"],
            ["sim_seeds_1: Failed 0.05 sec", "  seed 7, luck 0: BUG: two nodes hold v1"],
            ["test_slots: Subprocess aborted Exception: 0.18 sec", "  test_slots: /src/test_slots.c:15: even: Assertion `n == 1' failed."],
            ["test_wait: Timeout 300.11 sec", "  [ RUN      ] it_waits"],
        ]),
        (FUZZ, [
            [FUZZ.splitlines()[1], "  /src/tests/fuzz/target_value.c:31: does not hold: n == m", "  SUMMARY: libFuzzer: deadly signal"],
            [FUZZ.splitlines()[4], "  SUMMARY: libFuzzer: timeout"],
        ]),
        (LINT, [[line] for line in LINT.splitlines()[:3]]),
        (PYTEST, [[line] for line in PYTEST.splitlines()[1:3]]),
        (END_TO_END, [
            [END_TO_END.splitlines()[2], "  tests/e2e/test_x.py:11: AssertionError: assert 'held' == 'active'"],
            [END_TO_END.splitlines()[3], "  tests/e2e/test_x.py:20: cluster.Timeout: after 120 s still not: held"],
        ]),
        ("a.c:1:2: warning: unused\na.c:3:4: error: no such thing\n", [["a.c:3:4: error: no such thing"]]),
        ("it begins\n\nno room left\n", [["it begins"], ["no room left"]]),
    ],
    ids=["ctest", "fuzz", "lint", "pytest", "end-to-end", "build", "unknown"],
)  # fmt: skip
def test_each_failure_has_its_reason(text, wanted):
    assert failures.failures(text) == wanted
