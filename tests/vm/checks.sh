# shellcheck shell=bash
# What the tests of tests/vm/platforms share: the folder `work`, which is removed at the end, and check().

top=$(cd "$(dirname "$0")/../.." && pwd)
mkdir -p "$top/build"
work=$(mktemp -d "$top/build/platform.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# check WHAT COMMAND...: ends the test if the command fails. The command's output is in $work/said afterwards.
check() {
    local what=$1
    shift
    if ! "$@" >"$work/saying" 2>&1; then
        tail -n 60 "$work/saying" | sed 's/^/    /'
        echo "FAILED: $what: $*"
        exit 1
    fi
    mv "$work/saying" "$work/said"
    echo "ok  $what"
}

fails() { ! "$@"; }
