# shellcheck shell=bash
# An apt with its own lists and no installed packages, which uses the same Debian archives and pins as this machine. Scripts source this file.

# private_apt_open FOLDER TYPE ARCHITECTURE: downloads the lists into FOLDER. TYPE is deb or deb-src.
private_apt_open() {
    local sources
    sources=$(apt-get indextargets --format "\$(ORIGIN)|$2 \$(REPO_URI) \$(RELEASE) main" 'Created-By: Packages' 'Component: main' |
        sed -n 's/^Debian\( Backports\)\?|//p' | sort -u)
    if [ -z "$sources" ]; then
        echo "${0##*/}: apt has no Debian package lists: run sudo apt update" >&2
        return 1
    fi
    private_apt_open_sources "$1" "$sources" "$3" 2>/dev/null && return 0
    # This machine's lists may still name backports that Debian has removed.
    private_apt_open_sources "$1" "$(grep -v -- '-backports main$' <<<"$sources")" "$3"
}

# private_apt_open_sources FOLDER SOURCES ARCHITECTURE: does the same for the given lines of a sources.list.
private_apt_open_sources() {
    private_apt=$1
    mkdir -p "$private_apt"/{lists,archives}/partial
    : >"$private_apt/status"
    printf '%s\n' "$2" >"$private_apt/sources.list"
    private_apt_options=(
        -o "Dir::Etc::sourcelist=$private_apt/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$private_apt/lists"
        -o "Dir::State::status=$private_apt/status" -o "Dir::State::extended_states=$private_apt/extended_states"
        -o "Dir::Cache=$private_apt" -o "Dir::Cache::archives=$private_apt/archives" -o Debug::NoLocking=1 -o Acquire::Retries=3
        -o "APT::Architecture=$3" -o "APT::Architectures=$3" -o Acquire::Languages=none
    )
    private_apt_get update
}

# private_apt_get ARGUMENT...: runs apt-get, and prints its output only if it fails.
private_apt_get() {
    if ! apt-get -q "${private_apt_options[@]}" "$@" >"$private_apt/log" 2>&1 </dev/null; then
        tail -n 20 "$private_apt/log" >&2
        return 1
    fi
}

# private_apt_has_version PACKAGE VERSION: succeeds if the lists have the package in that version or a later one.
private_apt_has_version() {
    local version
    for version in $(apt-cache "${private_apt_options[@]}" madison "$1" | cut -d '|' -f 2); do
        if dpkg --compare-versions "$version" ge "$2"; then return 0; fi
    done
    return 1
}
