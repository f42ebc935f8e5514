# shellcheck shell=bash
# What every tour in this folder stands on: its namespaces and their network, the daemons, the clients that measure, the words
# on the screen, and removing all of it on every way out. A tour is a script that sources this file:
#
#   nodes=(a b c)                        the nodes, by the names of nodes/NAME.yaml in the tour's own folder
#   hosts=(web1)                         further hosts on the same network, if any, besides the client
#   rootless=1                           it also works in a user namespace, and so without root
#   . "$(dirname "$0")/../tour.sh"
#   build                                packages are installed, vipd and vipctl are built
#   network; daemons                     node number N of the list is 10.0.0.N and fd00::N
#   title "..."; tell "..."; show a vip list
#   leave_running                        with --keep; without, everything is removed at the end
#
# What a tour makes besides has a line in $folder/undo beforehand: the command, in plain words, that takes it away.
#
# Nothing is touched outside of the namespaces but a folder below /tmp, and packages that are missing are installed. What the
# tour started is known by its process id and the time of its start, and nothing else is ever ended.

here=$(cd "$(dirname "$0")" && pwd)
top=$(cd "$here/../.." && pwd)
example=${here##*/}
completion=$top/src/cli/vipctl.bash
[ -e "$completion" ] || completion=/usr/share/bash-completion/completions/vipctl
hosts=("${hosts[@]}")
state_glob=/tmp/vipd-$example.
ping_every=0.01
enough=30 # answers that a client gets before, and once more after, what it is to miss
patience_s=${TOUR_PATIENCE_S:-60}

keep=
case ${1:-} in
    '') ;;
    --keep) keep=1 ;;
    --clean) ;;
    *) sed -n '2,/^$/s/^# \{0,1\}//p' "$0"; [ "$1" = --help ] || [ "$1" = -h ] || exit 2; exit 0 ;;
esac
[ "$(id -u)" -eq 0 ] || [ -n "${rootless:-}" ] || { echo "$example: this example requires root; run: sudo $0 $*" >&2; exit 1; }
PATH=$PATH:/usr/sbin:/sbin

mountpoint -q / || {
    echo "$example: ip netns exec requires / to be a mount point; in a chroot, run mount --bind DIR DIR before chroot DIR" >&2
    exit 1
}

if [ -t 1 ]; then bold=$'\e[1m' dim=$'\e[2m' off=$'\e[0m'; else bold='' dim='' off=''; fi
step=0
title() { step=$((step + 1)); printf '\n%s%d. %s%s\n' "$bold" "$step" "$*" "$off"; }
tell() { printf '%s\n' "$*" | fold -s -w 80 | sed 's/ *$//'; }
result() { printf '%s%s%s\n' "$bold" "$(tell "$*")" "$off"; }
fail() { printf '%s: %s\n' "$example" "$*" >&2; exit 1; }

# -- processes --

# The time of a process's start, in the kernel's ticks: with the process id it names one process for ever. Nothing of one that has ended and
# that nobody waits for, as in a container whose first process does not.
started() { sed -n '/) Z /!s/.*) //p' "/proc/$1/stat" 2>/dev/null | cut -d ' ' -f 20; }
export -f started

# start PLACE NAME COMMAND...: runs it in the namespace of a place, in a process group of its own, until it is stopped.
start() {
    local place=$1 name=$2 file=$folder/pids/$1/$2 since
    shift 2
    rm -f "$file"
    # The process records its id as well, because a signal may end this shell first. Both append, so neither erases the other's line.
    # shellcheck disable=SC2016
    setsid bash -c 'echo "$$ $(started $$)" >>"$0" && exec "$@"' "$file" ip netns exec "$tag-$place" "$@" </dev/null >>"$folder/$place/$name.log" 2>&1 &
    since=$(started $!)
    [ -z "$since" ] || echo "$! $since" >>"$file"
}

# end_process FILE SIGNAL: sends it to what the file tells of, if that still is the same process, and waits for its end.
end_process() {
    local pid since deadline=$((SECONDS + patience_s))
    read -r pid since <"$1" || return 0
    if [ -n "$since" ] && [ "$(started "$pid")" = "$since" ]; then
        kill -s "$2" -- "-$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || while [ "$(started "$pid")" = "$since" ] && [ "$SECONDS" -lt "$deadline" ]; do sleep 0.05; done
    fi
    rm -f "$1"
}

# stop PLACE NAME [SIGNAL]
stop() { end_process "$folder/pids/$1/$2" "${3:-TERM}"; }
runs() { local pid since; read -r pid since 2>/dev/null <"$folder/pids/$1/$2" && [ "$(started "$pid")" = "$since" ]; }

end_all() { local file; for file in "$1"/pids/*/*; do [ ! -f "$file" ] || end_process "$file" KILL; done; }

# Ends the processes of a tour and removes its namespaces and its folder.
remove() {
    local folder=$1 name deadline undo
    end_all "$folder"
    if [ -f "$folder/undo" ]; then
        while read -r -a undo; do "${undo[@]}" >/dev/null 2>&1 </dev/null || true; done < <(tac "$folder/undo")
    fi
    while read -r name; do
        # their children end a moment later (somebody's shell in a cluster that was kept does not)
        deadline=$((SECONDS + 3))
        while [ -n "$(ip netns pids "$name" 2>/dev/null)" ] && [ "$SECONDS" -lt "$deadline" ]; do
            end_all "$folder" # one may have been about to start
            sleep 0.05
        done
        ip netns del "$name" 2>/dev/null || true
    done <"$folder/namespaces"
    rm -rf "$folder"
}

if [ "${1:-}" = --clean ]; then
    count=0
    named=${2:-}
    for left in "$state_glob${named#"vipd-$example-"}"*/kept; do
        # everybody can write to /tmp, and what is found there is done as root
        [[ -f $left && -O ${left%/kept} && ! -L ${left%/kept} ]] || continue
        remove "${left%/kept}"
        count=$((count + 1))
    done
    echo "$example: removed $count cluster(s)"
    exit 0
fi

# try_network [OPTION]...: does what a tour's network needs, in namespaces that end at once. The options are those of unshare.
try_network() {
    unshare "$@" --net --mount sh -ec '
        mount -t tmpfs none /run
        command -v ip >/dev/null || exit 0 # It may not be installed yet.
        ip link add type bridge
        ip netns add probe
        ip netns exec probe ip link add type veth' 2>&1
}

# A tour that may not create network namespaces starts again as the root of a user namespace, if it can.
if ! refusal=$(try_network); then
    remedy='in a container, start the container with --privileged'
    [ "$(id -u)" -eq 0 ] || remedy="run: sudo $0 $*"
    if [ -z "${rootless:-}" ] || [ -n "${TOUR_IN_USER_NAMESPACE:-}" ]; then
        fail "cannot create a network of namespaces ($refusal); $remedy"
    fi
    refusal=$(try_network --map-root-user) || fail "cannot create a network of namespaces, even in a user namespace ($refusal); $remedy"
    # Neither sudo nor the host's network is available in there.
    [ -n "${VIPD_BIN:-}" ] || [ ! -e "$top/CMakeLists.txt" ] || "$top/tests/install" build
    # shellcheck disable=SC2016
    TOUR_IN_USER_NAMESPACE=1 exec unshare --map-root-user --net --mount sh -ec 'mount -t tmpfs none /run; exec bash "$0" "$@"' "$0" "$@"
fi

# After sudo, the owner of the checkout must still be able to build in it.
return_build_folder() {
    [ "${SUDO_UID:-}" = "$(stat -c %u "$top")" ] || return 0
    # A tour that has not built anything lacks these.
    chown -hf --from=0 --reference="$top" "$top/build" "$top/build/.examples.lock" || true
    chown -hfR --from=0 --reference="$top" "$top/build/release" || true
}

folder=$(mktemp -d "${state_glob}XXXXXX")
tag=vipd-$example-${folder##*.}
: >"$folder/namespaces"
places=("${nodes[@]}" "${hosts[@]}" client)
for place in "${places[@]}"; do mkdir -p "$folder/$place" "$folder/pids/$place"; done

# Removes everything when the tour ends without having done so: it was killed with SIGKILL, or hit by a signal where bash leaves
# without its EXIT trap.
(
    trap '' HUP INT PIPE TERM
    tail --pid=$$ -s 0.1 -f /dev/null
    [ -f "$folder/kept" ] || remove "$folder"
) </dev/null >/dev/null 2>&1 &
keeper=$!
disown "$keeper" # its end is no news
# shellcheck disable=SC2317
leave() {
    local status=$? file
    # a subshell that a signal hits before it is set up has these traps, too
    [ "$BASHPID" = "$$" ] || return
    trap '' HUP INT PIPE TERM
    return_build_folder
    if [ -f "$folder/kept" ]; then return; fi
    if [ "$status" -ne 0 ] && [ "$status" -lt 128 ]; then
        for file in "$folder"/*/*.log; do
            if [ -s "$file" ]; then printf -- '--- the last lines of %s\n%s\n' "$file" "$(tail -n 15 "$file")" >&2; fi
        done
    fi
    remove "$folder"
    kill -KILL "$keeper"
    [ "$status" -ne 0 ] || tell 'Everything that the example created has been removed.'
}
trap leave EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 141' PIPE
trap 'exit 143' TERM

# -- waiting and asking --

# until_true WHAT COMMAND...: polls the command until it succeeds. Between two looks it rests for as long as the last one took, as others
# need the processor for what is awaited.
until_true() {
    local what=$1 deadline=$((SECONDS + patience_s)) begun took
    shift
    while begun=${EPOCHREALTIME/[.,]/}; ! "$@"; do
        [ "$SECONDS" -lt "$deadline" ] || fail "timed out after $patience_s s while waiting for $what"
        took=$((${EPOCHREALTIME/[.,]/} - begun))
        sleep "$((took > 100000 ? took : 100000))e-6"
    done
}

# at NODE ARGUMENTS...: runs vipctl at a node, quietly.
at() { local node=$1; shift; "$folder/bin/vipctl" -s "$folder/$node/control.sock" "$@"; }
# The command as the user of that node would type it.
prompt() { local node=$1; shift; printf '%s%s$%s %s%s%s\n' "$dim" "$node" "$off" "$bold" "$*" "$off"; }
# Indents a command's output. The command writes to a pipe and cannot fit its lines to the terminal, so long ones are wrapped here.
indent() { fold -s -w 96 | sed 's/ *$//; s/^/   /'; }
# show NODE ARGUMENTS...: vipctl at a node, with the command and its answer shown. The tour's own folder is where it runs.
show() { local node=$1; shift; prompt "$node" "vipctl $*"; (cd "$here" && at "$node" "$@" 2>&1) | indent; }
# show_in PLACE COMMAND...: the same for any command.
show_in() { local place=$1; shift; prompt "$place" "$*"; inside "$place" "$@" 2>&1 | indent; }
inside() { local place=$1; shift; ip netns exec "$tag-$place" "$@"; }

# row NODE LISTING NAME FIELD: one field of one row of a listing.
row() {
    at "$1" "$2" list -o jsonl 2>/dev/null |
        sed -n "/\"name\": \"$3\"/s/.*\"$4\": \"\{0,1\}\([^\",}]*\).*/\1/p"
}
is() { [ "$(row "$1" "$2" "$3" "$4")" = "$5" ]; }
owner() { row "$1" vip "$2" owner; }
leader() { at "$1" node list -o jsonl 2>/dev/null | sed -n '/"leader": true/s/.*"name": "\([^"]*\)".*/\1/p'; }
held_by() { is "$1" vip "$2" state held && [ "$(owner "$1" "$2")" = "$3" ]; }
owner_is_not() { is "$1" vip "$2" state held && [ "$(owner "$1" "$2")" != "$3" ]; }
# The first node of the list that is not one of those named.
other() { local node; for node in "${nodes[@]}"; do case " $* " in *" $node "*) ;; *) echo "$node"; return ;; esac; done; }

# even_out NODE: VIPs that went to other nodes stay there, as each move costs their clients a moment; one command spreads them. The tour says
# in spread_evenly when they are.
even_out() { show "$1" rebalance --wait; until_true 'the VIPs to be spread evenly' evened "$1"; }
# A machine that stands still for half a second costs leases, and what moves for that stays where it went: it is asked for again.
evened() {
    spread_evenly "$1" && return
    at "$1" rebalance --wait >/dev/null 2>&1
    spread_evenly "$1"
}

# -- making the cluster --

# Whether build/release was configured for this checkout. One that was copied or moved with it is of no use to cmake.
is_of_here() { grep -qsxF "CMAKE_HOME_DIRECTORY:INTERNAL=$top" "$top/build/release/CMakeCache.txt"; }

# take FOLDER: the programs of a build. `vipctl web` looks for its own beside it.
take() { cp "$1/vipd" "$1/vipctl" "$1/vipd-web" "$1/vipd-notify" "$1/vipd-https" "$1/vipd-units" "$folder/bin/"; }

# Brings build/release up to date.
build_programs() {
    cd "$top" || return
    is_of_here || rm -rf build/release
    cmake --preset release && cmake --build build/release -j "$(nproc)" --target vipd vipctl && take build/release
}

# require_packages LIST...: fails unless the packages of these lists of tests/install are installed. The package vipd-examples does not
# contain tests/install.
require_packages() {
    local list package packages
    for list in "$@"; do
        case $list in
            bgp) packages=(bird2 frr) ;;
            from-keepalived) packages=(keepalived haproxy curl) ;;
            monitoring) packages=(prometheus prometheus-alertmanager openssl) ;;
            patroni) packages=(postgresql patroni python3-etcd etcd-server curl) ;;
            routers) packages=(nftables conntrackd conntrack dnsmasq-base radvd busybox procps python3) ;;
            unit) packages=(systemd systemd-container busybox curl procps) ;;
            *) packages=("$list") ;;
        esac
        for package in "${packages[@]}"; do
            dpkg -s "$package" >/dev/null 2>&1 || fail "this example needs the package $package; run: sudo apt install ${packages[*]}"
        done
    done
}

# shellcheck disable=SC2120
# build [LIST...]: installs what building needs and those lists of tests/install, and builds. VIPD_BIN, a folder with vipd and vipctl,
# is taken as it is; so is what is installed, where these examples are (package vipd-examples).
build() {
    local list foreign
    title 'Install the packages and build vipd'
    if [ ! -e "$top/CMakeLists.txt" ]; then
        require_packages "$@"
        mkdir "$folder/bin"
        cp "$(command -v vipd)" "$(command -v vipctl)" "$(dirname "$(command -v vipctl)")/../libexec/vipd/vipd-"{web,notify,https,units} "$folder/bin/"
        return
    fi
    [ -n "${VIPD_BIN:-}${TOUR_IN_USER_NAMESPACE:-}" ] || "$top/tests/install" build
    for list in "$@"; do "$top/tests/install" "$list"; done
    if [ -z "${VIPD_BIN:-}" ]; then
        foreign=$(find "$top"{,/build{,/release,/.examples.lock}} -maxdepth 0 ! -writable -print -quit 2>/dev/null || true)
        [ -z "$foreign" ] || fail "cannot build, because $foreign is not writable; run: sudo chown -R \$USER $foreign"
        mkdir -p "$top/build"
        is_of_here || tell 'The first build of vipd takes a minute or two.'
        mkdir "$folder/bin"
        (
            flock 9 # beside another tour
            build_programs >"$folder/build.log" 2>&1 || { tail -n 40 "$folder/build.log" >&2; exit 1; }
        ) 9>"$top/build/.examples.lock" || fail 'the build failed'
    else
        mkdir "$folder/bin"
        take "$VIPD_BIN"
    fi
    tell "The example uses the daemon vipd, which runs on each node, and the command vipctl. Version: $("$folder/bin/vipctl" version | head -n 1)"
}

# plug PLACE: a cable from its namespace to the bridge, and its addresses.
plug() {
    local name number=0
    for name in "${places[@]}"; do
        number=$((number + 1))
        [ "$name" != "$1" ] || break
    done
    ip -n "$tag-bridge" link add "p-$1" type veth peer name eth0 netns "$tag-$1"
    ip -n "$tag-bridge" link set "p-$1" master br0 up
    ip -n "$tag-$1" link set lo up
    ip -n "$tag-$1" link set eth0 up
    ip -n "$tag-$1" addr add "10.0.0.$number/24" dev eth0
    ip -n "$tag-$1" addr add "fd00::$number/64" dev eth0 nodad
}

# network: the hosts are namespaces at one bridge, which is a namespace, too.
network() {
    local name
    for name in bridge "${places[@]}"; do
        ip netns add "$tag-$name"
        echo "$tag-$name" >>"$folder/namespaces"
    done
    ip -n "$tag-bridge" link add br0 type bridge
    ip -n "$tag-bridge" link set br0 up
    for name in "${places[@]}"; do plug "$name"; done
    draw
    tell "Each host is a network namespace: $tag-a, $tag-b and so on."
    [ -z "${TOUR_IN_USER_NAMESPACE:-}" ] ||
        tell "They run in a user namespace, without root. vipd may not load eBPF programs there, so it uses nftables instead."
}

# The picture of the network.
draw() {
    local name number=0 head='' four='' six='' bar='' line=''
    for name in "${places[@]}"; do
        number=$((number + 1))
        case " ${nodes[*]} " in *" $name "*) head+=$(printf '%-12s' "node $name") ;; *) head+=$(printf '%-12s' "$name") ;; esac
        four+=$(printf '%-12s' "10.0.0.$number")
        six+=$(printf '%-12s' "fd00::$number")
        bar+='   |        '
        line+='---+--------'
    done
    printf '\n   %s\n   %s\n   %s\n   %s\n  -%s one bridge\n\n' "$head" "$four" "$six" "$bar" "$line" | sed 's/ *$//'
}

# configure NODE: the node's file, with the paths that a real machine would have replaced by some below the tour's folder.
configure() {
    mkdir -p "$folder/$1/data" "$folder/$1/checks.d"
    {
        sed -e "s|/var/lib/vipd|$folder/$1/data|" -e "s|/etc/vipd/cluster.key|$folder/cluster.key|" \
            -e "${TOUR_TIMING:+/^timing:/d}" "$here/nodes/$1.yaml"
        echo "control: $folder/$1/control.sock"
        echo "checks-dir: $folder/$1/checks.d"
        # A test sets TOUR_TIMING where no VIP may move because the machine is busy.
        [ -z "${TOUR_TIMING:-}" ] || echo "timing: $TOUR_TIMING"
    } >"$folder/$1/vipd.yaml"
    write_shell "$1"
}

# write_shell NODE: what makes a shell one of that node.
write_shell() {
    cat >"$folder/$1/shell" <<END
PATH=$folder/bin:\$PATH
PS1='$1# '
export VIPD_SOCKET=$folder/$1/control.sock
. $completion
cd $here
END
}

start_daemon() { start "$1" vipd "$folder/bin/vipd" -c "$folder/$1/vipd.yaml"; }

# daemons: makes the cluster's key, gives every node its file, shows the first one and starts them all.
daemons() {
    local node first=${nodes[0]}
    "$folder/bin/vipctl" keygen "$folder/cluster.key" >/dev/null
    for node in "${nodes[@]}"; do configure "$node"; done
    tell "Each node has a small configuration file. This is nodes/$first.yaml, the file of node $first. The example changes its paths to point into $folder."
    grep -v '^#' "$here/nodes/$first.yaml" | sed 's/^/   /'
    for node in "${nodes[@]}"; do start_daemon "$node"; done
    for node in "${nodes[@]}"; do until_true "node $node to be up" is "$first" node "$node" status up; done
    tell 'The nodes have connected to each other and elected a leader. You can run vipctl on any node:'
    show "$first" node list
}

# -- what happens to nodes --

cable() { ip -n "$tag-bridge" link set "p-$1" "$2"; }

# power_off NODE: its cable is dead and whatever runs on it is killed with SIGKILL, at the same moment.
power_off() {
    local file
    cable "$1" down
    for file in "$folder/pids/$1"/*; do [ -f "$file" ] && end_process "$file" KILL; done
    return 0
}
power_on() { cable "$1" up; start_daemon "$1"; }

# cut_off NODE | connect NODE: the switch drops all that the node sends and that is sent to it; the cable stays alive.
cut_off() { ip netns exec "$tag-bridge" bridge link set dev "p-$1" state 0; }
connect() { ip netns exec "$tag-bridge" bridge link set dev "p-$1" state 3; }

# -- the client that measures --

# start_client NAME COMMAND...: a command in the client's namespace that writes "[UNIX TIME] ... bytes from ..." for each answer.
start_client() {
    local name=$1
    shift
    : >"$folder/client/$name.log" # there before anyone counts its lines
    start client "$name" "$@"
    until_true "answers for $name" answered "$name" "$enough"
}
start_ping() { start_client "$1" ping -n -D -i "$ping_every" "$2"; }
answers() { grep -c 'bytes from' "$folder/client/$1.log" || true; }
answered() { [ "$(answers "$1")" -ge "$2" ]; }
# stop_client NAME: once it is answered again; gap_ms becomes the longest time between two answers.
gap_ms=
stop_client() {
    until_true "$1 to be answered again" answered "$1" $(($(answers "$1") + enough))
    stop client "$1"
    # shellcheck disable=SC2034
    gap_ms=$(awk '/bytes from/ { t = substr($1, 2) + 0; if (last && t - last > gap) gap = t - last; last = t }
         END { printf "%.0f", gap * 1000 }' "$folder/client/$1.log")
}

# leave_running LINE...: what --keep leaves, and how to get at it; without --keep nothing.
leave_running() {
    local node=${nodes[0]} line enter=sudo clean="sudo $0"
    [ -n "$keep" ] || { echo; return 0; }
    if [ -n "${TOUR_IN_USER_NAMESPACE:-}" ]; then
        # A user namespace has no name, so it is entered through a process.
        start client entrance sleep infinity
        enter="nsenter -t $! -U -m --preserve-credentials"
        clean=$0
    fi
    : >"$folder/kept"
    title 'The cluster is still running'
    cat <<END
   enter a node:       $enter ip netns exec $tag-$node bash --rcfile $folder/$node/shell
   run on the node:    vipctl status;  vipctl vip list;  ip addr
   enter the client:   $enter ip netns exec $tag-client bash
   logs:               $folder/$node/vipd.log
END
    for line in "$@"; do printf '   %s\n' "$line"; done
    printf '   remove it all:      %s --clean %s\n' "$clean" "$tag"
}
