#!/usr/bin/python3
"""The direction of the dependencies, checked: base <- table <- placement <- ownership <- wire <- io/*, document <- api <- daemon.

Red when
- an #include goes against the direction, or reaches into a layer by a path of its own;
- the archive of a pure layer needs a symbol that it has no business with (nm -u against an allow-list);
- the header of a third-party library, or of the system's side of I/O in a pure layer, is included where it may not be;
- a module of daemon/ includes one above it or beside it, or is part of a cycle (DAEMON_LEVELS);
- a folder of ownership/ or api/ includes a header, or uses a function, of a folder above it (FOLDER_ORDER);
- a folder of ownership/ writes a member of struct core that is not its own;
- a file has a name that says nothing (util, common, misc, helpers);
- a RULE() has no switch in tests/sim/rules.h, or is neither broken alone in tests/sim/broken.txt nor in tests/sim/README.md's table of
  those that are not noticed, with the reason.
A file above 500 lines is listed, not refused.

    check.py [--top DIR] [--build DIR]      without --build the symbols are not looked at
"""

import argparse
import functools
import graphlib
import pathlib
import re
import subprocess
import sys
import tempfile

PURE = ("table", "placement", "ownership", "wire")

# What a layer may include from src/, besides itself: its folder, as below src/.
MAY_INCLUDE = {
    "base": set(),
    "table": {"base"},
    "placement": {"base", "table"},
    "ownership": {"base", "table", "placement"},
    "wire": {"base", "table", "placement", "ownership"},
    "client": {"base", "table", "wire"},
    "yaml_stream": {"base"},
    "import": {"base", "table", "yaml_stream"},
    "notify": {"base"},
    "https": {"base", "io/check"},
    "fdstore": {"base"},
    "units": {"base"},
    "cli": {"base", "import", "validate", "yaml_stream"},  # besides the public library in include/vipd/
    "web": {"base", "cli"},
    "kubernetes": {"base", "table"},  # It uses the public library, and of the table only the limits and the syntax of ports.
}
for folder, others in {
    "io/process": (),
    "io/net": ("io/process",),
    "io/raft": (),
    "io/store": ("io/raft", "io/process"),
    "io/peers": ("io/net", "io/process"),
    "io/fence": ("io/net", "io/process"),
    "io/balance": ("io/fence", "io/net", "io/process"),
    "io/check": ("io/net", "io/process"),
    "io/control": ("io/process",),
    "io/bgp": ("io/net", "io/process"),
    "document": ("yaml_stream",),
    "api": ("document",),
    "validate": ("api", "document"),
}.items():
    MAY_INCLUDE[folder] = {"base", *PURE, *others}
MAY_INCLUDE["daemon"] = set(MAY_INCLUDE) - {"daemon", "client", "cli", "notify", "https", "fdstore", "units", "web", "kubernetes",
                                            "validate"}
MAY_INCLUDE["packages/portable"] = set()  # It is linked to an archive of Debian, and nothing includes it.
LAYERS = tuple(MAY_INCLUDE)
# A folder of these layers may use those before it. The files in the layer's own folder may use all of them.
FOLDER_ORDER = {
    "api": ("request", "events", "problems", "service", "vip", "cluster", "review", "document", "status", "notify", "dispatch"),
    "ownership": ("lease", "holder", "pair", "standing", "leader", "beat", "view"),
    "kubernetes": ("support", "read", "decide", "client", "pod", "control"),
}
# The layers whose sources are sorted into subfolders.
SUBFOLDERS = FOLDER_ORDER | {
    "daemon": ("cluster", "vip", "fence", "reach", "pair", "services", "view", "notify", "control", "tools", "bgp", "programs", "checks", "connections",
               "uptime", "ports"),
    "ownership": (*FOLDER_ORDER["ownership"], "holder/stateless"),
    "table": ("apply", "attribute", "stored", "vip", "service", "notify"),
    "io/fence": ("ebpf", "nft"),
    "cli": ("parse", "output", "setup", "commands"),
    "import": ("keepalived", "pacemaker"),
}
LAYER_OF_FOLDER = {layer: layer for layer in LAYERS} | {f"{layer}/{name}": layer for layer, names in SUBFOLDERS.items() for name in names}

# A folder of daemon/ may include those of a lower level, and its own. The base is what every module uses; the rest of daemon/ itself
# connects the modules.
DAEMON_BASE = ("context", "timer", "own_report", "turn_limit")
DAEMON_LEVELS = {
    "base": 0,
    "fence": 1, "programs": 1,
    "vip": 2, "cluster": 2,
    "connections": 3, "reach": 3, "pair": 3,
    "checks": 4, "ports": 4, "services": 4,
    "view": 5,
    "notify": 6, "uptime": 6,
    "control": 7, "tools": 7,
    "top": 8,
}  # fmt: skip

# Third-party headers: pattern -> (what it is, which files may include it; None: any one file).
THIRD_PARTY = {
    r"uv\.h": ("libuv", re.compile(r"^(io|daemon)/")),
    r"raft\.h|raft/.*": ("libraft", re.compile(r"^(io/raft/[a-z_]+|wire/raft_message)\.[ch]$")),
    r"msgpack.*": ("msgpack-c", re.compile(r"^wire/")),
    r"sqlite3\.h": ("SQLite", None),
    r"yaml\.h": ("libyaml", re.compile(r"^yaml_stream/stream\.h$")),
    r"expat\.h": ("expat", None),
    r"zlib\.h": ("zlib", None),
    r"cap-ng\.h": ("libcap-ng", None),
    r"microhttpd\.h": ("libmicrohttpd", re.compile(r"^(web/|kubernetes/control/metrics_server\.c$)")),
    r"netlink/.*": ("libnl-3", re.compile(r"^io/net/nl(sock|parse)\.[ch]$")),
    r"seccomp\.h": ("libseccomp", None),
    r"libsmartcols/.*": ("libsmartcols", None),
    r"systemd/sd-journal\.h": ("libsystemd's journal", None),
    r"systemd/sd-daemon\.h": ("libsystemd's readiness", re.compile(r"^(io/process/manager|units/main)\.c$")),
    r"systemd/sd-bus\.h": ("libsystemd's D-Bus client", re.compile(r"^(units/systemd|io/check/unit)\.c$")),
    r"curl/.*": ("libcurl", re.compile(r"^(notify/main|kubernetes/client/api)\.c$")),
    r"jansson\.h": ("Jansson", re.compile(r"^kubernetes/read/json\.h$")),
    r"openssl/.*": ("OpenSSL", re.compile(r"^(io/peers/(tls|tls_key|seal)\.c|https/(trust\.[ch]|exchange\.c))$")),
    r"bpf/(?!bpf_helpers|bpf_endian).*": ("libbpf", re.compile(r"^io/(fence/ebpf|balance)/[a-z_.]+$")),
}

# Headers by which a pure layer could reach a clock, the disk or the network.
IMPURE = re.compile(
    r"^(unistd|fcntl|poll|signal|pthread|time|sys/(socket|ioctl|stat|mman|time|epoll|uio|random|un|wait|syscall)|"
    r"net/.*|linux/.*|dirent|syslog)\.h$"
)

# What a pure layer may need from libc. No clock, no I/O, no environment; core has no memory of its own either.
LIBC_PURE = {
    "memcpy", "memset", "memcmp", "memmove", "memchr", "memrchr", "memmem",
    "strlen", "strnlen", "strcmp", "strncmp", "strchr", "strrchr", "strstr", "strspn", "strcspn", "strcpy", "strncpy", "stpcpy",
    "explicit_bzero", "strpbrk", "strchrnul",
    "strcasecmp", "strncasecmp", "snprintf", "vsnprintf", "strerrordesc_np", "qsort", "bsearch", "abort",
    "__ctype_b_loc", "__ctype_tolower_loc", "__ctype_toupper_loc", "tolower", "toupper", "strtoul", "strtoull", "strtol", "strtoll",
    "inet_pton", "inet_ntop", "htonl", "htons", "ntohl", "ntohs", "__assert_fail",
}  # fmt: skip
LIBC_MEMORY = {"malloc", "calloc", "realloc", "free", "reallocarray"}
# What the compiler adds: fortified variants of the above, the stack protector, sanitizers, arithmetic (libgcc).
COMPILER = re.compile(
    r"^(__[a-z]+[sdt]i[0-9]|__(asan|ubsan|tsan|msan|lsan|sanitizer|sancov|gcov)_\w+|__stack_chk_fail|_GLOBAL_OFFSET_TABLE_|__isoc\d+_\w+|"
    r"__(memcpy|memset|memmove|explicit_bzero|strcpy|stpcpy|strncpy|snprintf|vsnprintf)_chk)$"
)
SYMBOLS = {layer: LIBC_PURE | (LIBC_MEMORY if layer == "wire" else set()) for layer in PURE}
SYMBOLS["import"] = LIBC_PURE | LIBC_MEMORY | {"strpbrk", "strcasecmp", "strtok_r", "qsort_r", "tsearch", "tfind", "tdestroy"}
PARSER = {"wire": re.compile(r"^msgpack_\w+$"), "import": re.compile(r"^(XML|yaml)_\w+$")}

NAMELESS = re.compile(r"(^|_)(utils?|common|misc|helpers?|stuff)(_|\.|$)")
LONG = 500
INCLUDE = re.compile(r'^\s*#\s*include\s*(["<])([^">]+)[">]', re.MULTILINE)


@functools.cache
def listing(archive):
    """(member, kind, symbol, whether it is defined there) of all symbols, as nm tells; it is asked once, which takes it a while."""
    out = subprocess.run(["nm", str(archive)], check=True, capture_output=True, text=True).stdout
    found, member = [], "?"
    for line in out.splitlines():
        fields = line.split()
        if line.endswith(":"):
            member = line.removesuffix(":")
        elif fields:
            found.append((member, fields[-2], fields[-1], len(fields) == 3))
    return found


def sources(top):
    """The C sources of each layer: (layer, path relative to src/, text)."""
    for layer in LAYERS:
        for path in sorted((top / "src" / layer).rglob("*.[ch]")):
            yield layer, str(path.relative_to(top / "src")), path.read_text(errors="replace")


def folder_problems(top):
    """A folder that is no layer would be checked by nothing."""
    for folder in sorted({path.parent.relative_to(top / "src") for path in (top / "src").rglob("*.[ch]")}):
        if str(folder) not in LAYER_OF_FOLDER:
            yield f"src/{folder}: not one of the layers that tests/layers/check.py knows"


def include_problems(top):
    third_party = {}
    for layer, name, text in sources(top):
        for form, target in INCLUDE.findall(text):
            first = LAYER_OF_FOLDER.get(target.rpartition("/")[0])
            if ".." in target.split("/"):
                yield f'src/{name}: #include "{target}" leaves its layer by a relative path'
            elif first in LAYERS and first != layer and first not in MAY_INCLUDE[layer]:
                yield f'src/{name}: #include "{target}": {layer} may not use {first}'
            elif form == "<" and layer in SYMBOLS and IMPURE.match(target):
                yield f"src/{name}: #include <{target}>: {layer} is pure"
            elif form == "<" and layer in PURE[:3] and target == "stdlib.h" and re.search(r"\b(malloc|calloc|free)\(", text):
                yield f"src/{name}: {layer} has no malloc"
            for pattern, (library, allowed) in THIRD_PARTY.items():
                if form == "<" and re.fullmatch(pattern, target):
                    if allowed is not None and not allowed.match(name):
                        yield f"src/{name}: #include <{target}>: not the place of {library}"
                    elif allowed is None:
                        third_party.setdefault(library, set()).add(name)
    for library, names in sorted(third_party.items()):
        # A .c and the .h of the same noun are one place.
        if len({name.rsplit(".", 1)[0] for name in names}) > 1:
            yield f"{library} is included by more than one file: {', '.join(sorted('src/' + name for name in names))}"


def daemon_module(path):
    """Returns the module of a file in daemon/. The header x_private.h, which the files of a large module share, belongs to x."""
    return path.removeprefix("daemon/")[:-2].removesuffix("_private")


def daemon_includes(top):
    """Returns for each module of daemon/, such as "vip/routes", the other modules that its C file and its header include."""
    includes = {}
    for layer, name, text in sources(top):
        if layer == "daemon":
            module = daemon_module(name)
            targets = {daemon_module(target) for _, target in INCLUDE.findall(text) if target.startswith("daemon/")}
            includes.setdefault(module, set()).update(targets - {module})
    return includes


def daemon_part(module):
    """Returns the key of DAEMON_LEVELS to which a module belongs."""
    if module in DAEMON_BASE:
        return "base"
    if module.startswith("bgp/"):
        return "vip"  # BGP uses the routes of vip/, and the addresses of vip/ use BGP.
    return module.rpartition("/")[0] or "top"


def daemon_problems(top):
    """A function is declared only in its module's header, so these includes are all the calls that there can be."""
    includes = daemon_includes(top)
    for module, targets in sorted(includes.items()):
        part = daemon_part(module)
        for target in sorted(targets):
            other = daemon_part(target)
            if other != part and DAEMON_LEVELS.get(other, 0) >= DAEMON_LEVELS.get(part, 0):
                yield f"src/daemon/{module} includes {target}: calls in daemon/ go down only; use an event or a callback"
    try:
        graphlib.TopologicalSorter(includes).prepare()
    except graphlib.CycleError as error:
        yield f"src/daemon: these modules include each other in a cycle: {', '.join(error.args[1])}"
    for layer, name, text in sources(top):
        if layer == "daemon" and name != "daemon/daemon.c" and re.search(r"\bstruct daemon\b", text):
            yield f"src/{name}: struct daemon is private to daemon.c"


COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.DOTALL)
EXPORTED_FUNCTION = re.compile(r"^(?!static)\w[^(;{=\n]*?(\w+)\([^;{]*\)\s*\{", re.MULTILINE)


def direction_problems(top, layer):
    """Includes alone do not show all calls, because api.h and core.h declare functions of every folder."""
    order = FOLDER_ORDER[layer]
    texts = {name: text for found, name, text in sources(top) if found == layer}
    code = {name: COMMENT_OR_LITERAL.sub(" ", text) for name, text in texts.items() if name.endswith(".c")}
    homes = {function: name for name, text in code.items() for function in EXPORTED_FUNCTION.findall(text)}
    uses = {name: homes.keys() & re.findall(r"\w+", text) for name, text in code.items()}

    def get_level(name):
        """A file in no subfolder is above all of them if it calls another file of the layer, and otherwise below."""
        folder = name.split("/")[1]
        if folder in order:
            return order.index(folder)
        return len(order) if any(homes[function] != name for function in uses.get(name, ())) else -1

    for name, text in texts.items():
        if name.split("/")[1] not in order:
            continue
        targets = {target: target for _, target in INCLUDE.findall(text) if target.startswith(f"{layer}/")}
        targets |= {f"{function}() of {homes[function]}": homes[function] for function in uses.get(name, ())}
        for what, target in sorted(targets.items()):
            if get_level(target) > get_level(name):
                yield f"src/{name} uses {what}: calls in {layer}/ go down only"


def make_foreign_members_const(header, folder):
    """Returns the text of core_state.h in which only the members of struct core that `folder` may write are not const."""
    before, start, rest = header.partition("\nstruct core\n{\n")
    members, end, after = rest.partition("\n};")
    assert start and end, "core_state.h does not define struct core"
    lines, is_writable = [], False
    for line in members.split("\n"):
        if heading := re.search(r"Written by (.*) \*/", line):
            is_writable = heading[1] in (f"{folder}/", "every folder")
        elif not is_writable and re.match(r"    \w", line):
            line = re.sub(r" \*(?=\w)", " *const ", line) if line.startswith("    const ") else "const" + line
        lines.append(line)
    return before + start + "\n".join(lines) + end + after


def state_problems(top):
    """The compiler finds the writes, including those through a pointer or by memset()."""
    header = top / "src/ownership/core_state.h"
    for folder in FOLDER_ORDER["ownership"]:
        files = sorted(path.relative_to(top) for path in (top / "src/ownership" / folder).rglob("*.c"))
        if not files:
            continue
        with tempfile.TemporaryDirectory() as overlay:
            copy = pathlib.Path(overlay, "ownership", header.name)
            copy.parent.mkdir()
            copy.write_text(make_foreign_members_const(header.read_text(), folder))
            command = ["cc", "-fsyntax-only", "-std=gnu23", "-Werror", "-D_GNU_SOURCE", "-DVIPD_PRETEND_FORMAT=0", f"-I{overlay}", "-Isrc"]
            result = subprocess.run([*command, *files], cwd=top, capture_output=True, text=True)
        if result.returncode != 0:
            yield f"src/ownership/{folder} may write only its own state, but does not compile if the rest is const:\n{result.stderr}"


def name_problems(top):
    for folder in ("src", "include", "tests", "cluster-examples"):
        for path in sorted((top / folder).rglob("*")):
            if NAMELESS.search(path.name.lower()) and "__pycache__" not in path.parts:
                yield f"{path.relative_to(top)}: a name that says nothing; call the file after its noun"


RULE = re.compile(r"\bRULE\(([A-Z][A-Z0-9_]*)\)")
NOT_NOTICED = re.compile(r"^Not noticed, and why:$(.*?)(?=^[^|\s])", re.MULTILINE | re.DOTALL)


def rule_problems(top):
    """Each rule can be broken, and it is known what comes of it."""
    switches = top / "tests" / "sim" / "rules.h"
    if not switches.exists():
        return
    known = set(re.findall(r"^\s*X\(([A-Z0-9_]+),", switches.read_text(), re.MULTILINE))
    broken = {line.split()[0] for line in (top / "tests" / "sim" / "broken.txt").read_text().splitlines() if line[:1].isupper()}
    table = NOT_NOTICED.search((top / "tests" / "sim" / "README.md").read_text() + "\nend")
    rows = [line for line in (table.group(1) if table else "").splitlines() if line.startswith("| `")]
    explained = {label for row in rows for label in re.findall(r"`([A-Z0-9_]+)`", row.split("|")[1])}
    used = {}
    for path in sorted([*(top / "src").rglob("*.[ch]"), *(top / "tests" / "sim").glob("*.c")]):
        for label in RULE.findall(path.read_text(errors="replace")):
            used.setdefault(label, path.relative_to(top))
    for label, path in sorted(used.items()):
        if label not in known:
            yield f"{path}: RULE({label}): tests/sim/rules.h has no switch for it"
        elif label not in broken and label not in explained:
            yield (f"{path}: RULE({label}): the simulator has to notice when it is broken (tests/sim/broken.txt), or "
                   "tests/sim/README.md to say in its table of those that are not noticed why not")  # fmt: skip
    for label in sorted((known | explained | {name for names in broken for name in names.split(",")}) - used.keys()):
        yield f"{label}: no RULE() in src/ or tests/sim has that label"
    for label in sorted(broken & explained):
        yield f"tests/sim/README.md: {label} is noticed, by tests/sim/broken.txt"


def long_files(top):
    for _, name, text in sources(top):
        lines = text.count("\n")
        if lines > LONG:
            yield f"src/{name}: {lines} lines"


def nm(archive, defined, extern=False):
    """Symbols of an archive: {name: member}."""
    found = {}
    for member, kind, symbol, is_defined in listing(archive):
        if is_defined == defined and (not extern or kind.isupper() or kind in "uvw"):
            found.setdefault(symbol, member)
    return found


def symbol_problems(build):
    for layer, allowed in SYMBOLS.items():
        archive = build / f"lib{layer}.a"
        if not archive.exists():
            yield f"{archive} is not there: build first"
            continue
        own = set(nm(archive, True))
        for name in MAY_INCLUDE[layer]:
            if (build / f"lib{name}.a").exists():
                own |= set(nm(build / f"lib{name}.a", True, extern=True))
        for symbol, member in sorted(nm(archive, False).items()):
            if symbol in own or symbol in allowed or COMPILER.match(symbol):
                continue
            if layer in PARSER and PARSER[layer].match(symbol):
                continue
            yield f"lib{layer}.a({member}) needs {symbol}, which {layer} may not use"


# Constant tables that are computed when they are first needed, instead of a megabyte in each program's file.
COMPUTED = {"placement": {"tickets", "minus_log2", "tables_are_ready"}}


def global_problems(build):
    """Writable data of a pure layer would be a global: state that no caller owns."""
    for layer in SYMBOLS:
        archive = build / f"lib{layer}.a"
        if not archive.exists():
            continue
        for member, kind, symbol, defined in listing(archive):
            # .data.rel.ro (constant tables of pointers) is 'd' too, but lies in a section of its own.
            if defined and kind in "BbDdC" and symbol not in COMPUTED.get(layer, ()) and not is_constant(archive, member, symbol):
                yield f"lib{layer}.a({member}) has the global variable {symbol}"


@functools.cache
def sections(archive):
    return subprocess.run(["objdump", "-t", str(archive)], check=True, capture_output=True, text=True).stdout.splitlines()


def is_constant(archive, member, symbol):
    inside = False
    for line in sections(archive):
        if line.startswith(f"{member}:"):
            inside = True
        elif re.match(r"^\S+\.o:", line):
            inside = False
        elif inside and line.split()[-1:] == [symbol]:
            return ".data.rel.ro" in line or ".rodata" in line
    return False


def problems(top, build=None):
    found = list(folder_problems(top)) + list(include_problems(top)) + list(name_problems(top)) + list(rule_problems(top))
    found += list(daemon_problems(top))
    for layer in FOLDER_ORDER:
        found += list(direction_problems(top, layer))
    if build is not None:
        found += list(symbol_problems(build))
        if (build / "CMakeCache.txt").exists() and "VIPD_SANITIZE:BOOL=ON" not in (build / "CMakeCache.txt").read_text():
            found += list(global_problems(build))
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", 1)[0])
    parser.add_argument("--top", type=pathlib.Path, default=pathlib.Path(__file__).resolve().parents[2])
    parser.add_argument("--build", type=pathlib.Path)
    parser.add_argument("--long-files", action="store_true", help=f"list the sources that have more than {LONG} lines")
    args = parser.parse_args()
    long = list(long_files(args.top))
    if args.long_files:
        for line in long:
            print(line)
    elif long:
        print(f"layers: warning: {len(long)} sources have more than {LONG} lines; tests/layers/check.py --long-files lists them")
    found = problems(args.top, args.build) + list(state_problems(args.top))
    for line in found:
        print(f"layers: {line}", file=sys.stderr)
    count = sum(1 for _ in sources(args.top))
    print(f"layers: {len(found)} problems in {count} sources" if found else f"layers: {count} sources in order")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
