# shellcheck shell=sh
# Queries a running node for its cluster's data format, which the new version must be able to run in. src/packages/build puts these lines
# into each kind of package, where they run while the old version is still installed.
first=@FORMAT_FIRST_PEER@ last=@FORMAT_LAST@
# check_format PREFIX: exits unless the new version can join the running cluster. The old version is installed below PREFIX.
check_format() {
    [ -S /run/vipd/control.sock ] || return 0
    format=$("$1/bin/vipctl" --timeout 5s version -o json 2>/dev/null | sed -n 's/.*"format": *\([0-9][0-9]*\).*/\1/p' | head -n 1) || true
    if [ "${format:-0}" -ne 0 ] && { [ "$format" -lt "$first" ] || [ "$format" -gt "$last" ]; }; then
        echo "vipd: this node's cluster uses data format $format, and the new version runs only in $first to $last." >&2
        echo "Nothing was changed, and vipd keeps running." >&2
        [ "$format" -gt "$last" ] ||
            echo "Upgrade all nodes to vipd 0.$first first. Or stop vipd on all nodes, install the new version on each, and start them again." >&2
        exit 1
    fi
}
