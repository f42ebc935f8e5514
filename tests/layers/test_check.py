"""The layer check goes red on each kind of planted violation, and only then."""

import subprocess
import sys
import pathlib
import shutil

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parent))
import check  # noqa: E402


@pytest.fixture
def tree(tmp_path):
    def write(name, text):
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return tmp_path

    write("src/ownership/lease/lease.c", '#include "base/addr.h"\n#include "ownership/lease.h"\n#include <string.h>\n')
    write("src/io/store/store.c", "#include <sqlite3.h>\n")
    write("src/io/process/loop.c", '#include <uv.h>\n#include "wire/heartbeat.h"\n')
    return write


def test_a_tree_in_order_is_green(tree, tmp_path):
    assert check.problems(tmp_path) == []


@pytest.mark.parametrize(
    "name, text, word",
    [
        ("src/table/a.c", '#include "io/process/loop.h"\n', "table may not use io/process"),
        ("src/base/a.h", '# include "table/table.h"\n', "base may not use table"),
        ("src/wire/a.c", '#include "client/client.h"\n', "wire may not use client"),
        ("src/io/net/a.c", '#include "daemon/daemon.h"\n', "io/net may not use daemon"),
        ("src/cli/a.c", '#include "table/table.h"\n', "cli may not use table"),
        ("src/table/a.c", '#include "../io/loop.h"\n', "relative path"),
        ("src/table/a.c", "#include <time.h>\n", "table is pure"),
        ("src/wire/a.c", "#include <sys/socket.h>\n", "wire is pure"),
        ("src/table/a.c", "#include <stdlib.h>\nvoid *f(void);\nvoid *f(void)\n{\n    return malloc(1);\n}\n", "no malloc"),
        ("src/io/net/other.c", "#include <sqlite3.h>\n", "SQLite is included by more than one file"),
        ("src/table/a.c", "#include <uv.h>\n", "not the place of libuv"),
        ("src/daemon/a.c", "#include <raft.h>\n", "not the place of libraft"),
        ("src/io/net/a.c", "#include <msgpack.h>\n", "not the place of msgpack-c"),
        ("src/io/net/link_util.c", "\n", "says nothing"),
        ("src/base/common.h", "\n", "says nothing"),
        ("src/new/a.c", "\n", "not one of the layers"),
        ("src/placement/a.c", '#include "ownership/core.h"\n', "placement may not use ownership"),
        ("src/api/a.c", '#include "io/net/netlink.h"\n', "api may not use io/net"),
        ("src/api/vip/a.c", '#include "daemon/vip/links.h"\n', "api may not use daemon"),
        ("src/daemon/vip/a.c", '#include "daemon/services/flows.h"\n', "go down only"),
        ("src/daemon/vip/a.c", '#include "daemon/cluster/fsm.h"\n', "go down only"),
        ("src/daemon/timer.c", '#include "daemon/modules.h"\n', "go down only"),
        ("src/daemon/vip/a.c", "struct daemon *d;\n", "private to daemon.c"),
        ("src/ownership/leader/a.c", '#include "ownership/view/conditions.h"\n', "go down only"),
        ("src/api/request/a.h", '#include "api/vip/check.h"\n', "go down only"),
        ("tests/unit/helpers.c", "\n", "says nothing"),
    ],
)
def test_a_planted_violation_is_found(tree, tmp_path, name, text, word):
    tree(name, text)
    found = check.problems(tmp_path)
    assert len(found) == 1 and word in found[0], found


@pytest.fixture
def ruled(tree, tmp_path):
    """A tree with one rule that is noticed and one that is explained."""
    tree("src/ownership/lease/lease.c", "int f(void)\n{\n    return RULE(N1) && RULE(L6);\n}\n")
    tree("tests/sim/rules.h", '#define SIM_RULES(X) \\\n    X(N1, "no lease") \\\n    X(L6, "too early")\n')
    tree("tests/sim/broken.txt", "# a comment\nN1   16   1  safety  two holders\nL6,N1   16   1  safety  two holders\n")
    tree("tests/sim/README.md", "Not noticed, and why:\n\n| rule | |\n|---|---|\n| `L6` | N1 covers for it |\n\nMore.\n| `X9` | |\n")
    return tree


def test_rules_in_order_are_green(ruled, tmp_path):
    assert check.problems(tmp_path) == []


@pytest.mark.parametrize(
    "name, text, word",
    [
        ("src/table/other.c", "int g = RULE(N7);\n", "no switch"),
        ("tests/sim/broken.txt", "L6,N1   16   1  safety  two holders\n", "RULE(N1): the simulator has to notice"),
        ("tests/sim/README.md", "Not noticed, and why:\n\n| rule | |\n|---|---|\n\nMore about `L6`.\n",
         "RULE(L6): the simulator has to notice"),  # fmt: skip
        ("src/ownership/lease/lease.c", "int f = RULE(N1);\n", "L6: no RULE()"),
        ("tests/sim/broken.txt", "N1 16 1 safety two\nL6 16 1 safety two\n", "L6 is noticed"),
    ],
)
def test_a_rule_that_nothing_is_known_of_is_found(ruled, tmp_path, name, text, word):
    ruled(name, text)
    found = check.problems(tmp_path)
    assert len(found) == 1 and word in found[0], found


def archive(folder, layer, code):
    source = folder / f"{layer}_planted.c"
    source.write_text(code)
    member = source.with_suffix(".o")
    subprocess.run(["cc", "-O2", "-c", "-o", member, source], check=True)
    subprocess.run(["ar", "rc", folder / f"lib{layer}.a", member], check=True)


CLEAN = "#include <string.h>\nint clean_%s(const char *s) { return (int)strlen(s); }\n"


@pytest.fixture(scope="module")
def clean(tmp_path_factory):
    folder = tmp_path_factory.mktemp("clean")
    for layer in check.SYMBOLS:
        archive(folder, layer, CLEAN % layer)
    (folder / "CMakeCache.txt").write_text("VIPD_SANITIZE:BOOL=OFF\n")
    return folder


@pytest.fixture
def build(clean, tmp_path):
    return pathlib.Path(shutil.copytree(clean, tmp_path, dirs_exist_ok=True))


def test_clean_archives_are_green(build):
    assert check.problems(build, build) == []


@pytest.mark.parametrize(
    "layer, code, word",
    [
        ("table", "#include <time.h>\nlong f(void) { return (long)time(0); }\n", "needs time"),
        ("table", "#include <stdlib.h>\nvoid *f(void) { return malloc(7); }\n", "needs malloc"),
        ("table", "int clean_wire(const char *);\nint f(void) { return clean_wire(\"\"); }\n", "needs clean_wire"),
        ("table", "int counter; int f(void) { return counter++; }\n", "global variable counter"),
        ("wire", "#include <unistd.h>\nint f(void) { return getpid(); }\n", "needs getpid"),
        ("wire", "#include <stdio.h>\nint f(void) { return puts(\"x\"); }\n", "needs puts"),
        ("wire", "static int seen; int f(void) { return ++seen; }\n", "global variable seen"),
    ],
)
def test_a_planted_symbol_is_found(build, layer, code, word):
    archive(build, layer, code)
    found = check.problems(build, build)
    assert len(found) == 1 and word in found[0], found


def test_an_archive_that_was_not_built_is_not_passed_over(build):
    (build / "libtable.a").unlink()
    assert any("build first" in line for line in check.problems(build, build))


def test_constant_tables_are_no_globals(build):
    archive(build, "table", 'const char *const names[] = {"a", "b"};\nint clean_table(const char *s) { return *s; }\n')
    assert check.problems(build, build) == []


def test_long_files_are_only_listed(tree, tmp_path):
    tree("src/io/net/long.c", "\n" * (check.LONG + 1))
    assert check.problems(tmp_path) == [] and len(list(check.long_files(tmp_path))) == 1


def test_cycle_within_a_folder_of_the_daemon_is_reported(tree, tmp_path):
    tree("src/daemon/vip/links.c", '#include "daemon/vip/routes.h"\n#include "daemon/fence/map.h"\n')
    assert check.problems(tmp_path) == []
    tree("src/daemon/vip/routes.c", '#include "daemon/vip/links.h"\n')
    assert ["in a cycle" in problem for problem in check.problems(tmp_path)] == [True]


@pytest.mark.parametrize(
    "lower, upper",
    [
        ("ownership/lease", "ownership/holder"),
        ("ownership/leader", "ownership/view"),
        ("ownership/view", "ownership"),
        ("api/problems", "api/status"),
    ],
)
def test_upward_call_without_an_include_is_reported(tree, tmp_path, lower, upper):
    tree(f"src/{upper}/a.c", "int above(void)\n{\n    return below();\n}\n")
    tree(f"src/{lower}/b.c", "int below(void)\n{\n    return 0; /* for above() */\n}\n")
    assert check.problems(tmp_path) == []
    tree(f"src/{lower}/b.c", "int below(void)\n{\n    return above();\n}\n")
    assert ["uses above()" in problem for problem in check.problems(tmp_path)] == [True]


CORE_STATE = """#include <string.h>
struct core
{
    /* ---- Written by every folder */
    int due;
    /* ---- Written by holder/ */
    const char *name;
    struct /* agent.c */
    {
        int held, present[2];
    } agent;
};
"""


@pytest.mark.parametrize(
    "statement",
    ["core->agent.held++", "int *held = &core->agent.held; *held = 1", "memset(core->agent.present, 0, 4)", "core->name = 0"],
)
def test_write_to_the_state_of_another_folder_is_reported(tree, tmp_path, statement):
    source = '#include "ownership/core_state.h"\nvoid step(struct core *core) { %s; }\n'
    tree("src/ownership/core_state.h", CORE_STATE)
    tree("src/ownership/holder/agent.c", source % statement)
    tree("src/ownership/lease/lease.c", source % "core->due = core->agent.held")
    assert list(check.state_problems(tmp_path)) == []
    tree("src/ownership/lease/lease.c", source % statement)
    assert ["ownership/lease may write only" in problem for problem in check.state_problems(tmp_path)] == [True]
