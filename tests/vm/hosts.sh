# shellcheck shell=bash
# Boots the hosts a, b and c (10.1.0.1 to 10.1.0.3) in namespaces, on this machine's kernel. The namespace $net has their bridge, and is their
# client. The script that sources this file defines `die`, and calls `end_hosts` when it exits.
net=vipd-$$
patience_s=120
declare -A init # the pid of each host's process 1

group=$(findmnt -n -t cgroup2 -o TARGET | head -n 1)/vipd-hosts.$$
mkdir "$group" || { echo "$0: SKIPPED: control groups of version 2 are needed, and the right to make one"; exit 77; }
said=$(mktemp)

end_hosts() {
    # This script started every process that is left in the cgroup. When a host's process 1 ends, its other processes end too.
    find "$group" -name cgroup.procs -exec cat {} + | while read -r pid; do kill -KILL "$pid" 2>/dev/null || true; done
    until [ -z "$(find "$group" -name cgroup.procs -exec cat {} +)" ]; do sleep 0.1; done
    find "$group" -depth -type d -exec rmdir {} \;
    ip netns list | awk -v n="$net" '$1 == n || index($1, n "-") == 1 {print $1}' | while read -r name; do ip netns del "$name"; done
    rm -f "$said"
}

check() { # WHAT COMMAND...
    local what=$1
    shift
    if "$@" >"$said" 2>&1; then echo "ok  $what ($SECONDS s)"; else
        sed 's/^/    /' "$said"
        die "$what: $*"
    fi
}

soon() { # WHAT COMMAND...: retries the check for up to patience_s seconds.
    local what=$1 until=$((SECONDS + patience_s))
    shift
    until "$@" >"$said" 2>&1 || [ "$SECONDS" -ge "$until" ]; do sleep 0.2; done
    check "$what" "$@"
}

as_root() { nsenter -t "${init[$1]}" -m -u -i -p -n -- "${@:2}"; } # HOST COMMAND...

# in_background NAME NETNS COMMAND...: runs the command in a control group of that name, so that end_hosts ends it.
in_background() {
    mkdir "$group/$1"
    (
        echo "$BASHPID" >"$group/$1/cgroup.procs"
        exec ip netns exec "${@:2}" </dev/null
    ) &
    disown # The shell should not report how this job ends.
}

first_of() { # Prints the pid of the host's process 1.
    find "$group/$1" -name cgroup.procs -exec cat {} + | while read -r pid; do
        awk -v pid="$pid" '/^NSpid:/ && NF > 2 && $NF == 1 {print pid}' "/proc/$pid/status" 2>/dev/null || true
    done | head -n 1
}

has_booted() {
    init[$1]=$(first_of "$1")
    [ -n "${init[$1]}" ] && grep -Eq 'running|degraded' <(as_root "$1" systemctl is-system-running)
}

boot_hosts() { # ROOT FOLDER: the folder gets the hosts' logs.
    local node number=0 container
    container=$(dirname "${BASH_SOURCE[0]}")/container.sh
    touch "$2/hosts.log"
    ip netns add "$net"
    ip -n "$net" link add br0 type bridge
    ip -n "$net" link set br0 up
    ip -n "$net" addr add 10.1.0.9/24 dev br0
    for node in a b c; do
        number=$((number + 1))
        ip netns add "$net-$node"
        ip -n "$net" link add name "$node" type veth peer name eth0 netns "$net-$node"
        ip -n "$net" link set dev "$node" master br0 up
        ip -n "$net-$node" link set lo up
        ip -n "$net-$node" link set eth0 up
        ip -n "$net-$node" addr add "10.1.0.$number/24" dev eth0
        in_background "$node" "$net-$node" script -qfe -c "exec unshare --mount --pid --uts --ipc --cgroup --fork --kill-child \
            --propagation private '$container' '$1' '$2/hosts.log' $node" "$2/console-$node.log" >/dev/null
    done
    for node in a b c; do soon "host $node has booted" has_booted "$node"; done
}
