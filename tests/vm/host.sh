#!/bin/bash
# Runs as root on the booted host (tests/vm/run), which is node a; b and c are namespaces of it. Each line that it prints is the result of a
# check, FAILED or ok; the console has what systemd says.
set -u
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
vip=10.99.0.50
patience_s=120

check() { # WHAT COMMAND...
    local what=$1
    shift
    if "$@" >/tmp/said 2>&1; then echo "ok  $what ($SECONDS s)"; else
        echo "FAILED  $what: $*"
        sed 's/^/    /' /tmp/said
        journalctl -q --no-pager -n 8 -u vipd -o cat | sed 's/^/    /'
    fi
}
# The same within patience_s.
soon() { # WHAT COMMAND...
    local what=$1 until=$((SECONDS + patience_s))
    shift
    until "$@" >/tmp/said 2>&1 || [ "$SECONDS" -ge "$until" ]; do sleep 0.5; done
    check "$what" "$@"
}
not() { ! "$@"; }
says() { grep "$1" "$2" || { cat "$2"; false; }; } # TEXT FILE
here() { ip -br addr show dev br0 | grep -q "$vip/"; }
there() { vipctl -s /run/vipd-b/control.sock vip list | grep -q ' [bc] *held '; }
owned_by() { vipctl vip list | grep -q " $1 *held "; }
is_up() { vipctl node list | grep -Eq "^$1 +up "; }
all_up() { [ "$(vipctl node list | grep -Ec '^[abc] +up ')" = 3 ]; }
main_pid() { systemctl show -P MainPID vipd; }
runs_anew() { [ "$(main_pid)" -ne 0 ] && [ "$(main_pid)" -ne "$1" ] && systemctl -q is-active vipd; }
holds_only() { # the capabilities of the running daemon: net_admin (12), net_raw (13), bpf (39)
    [ "$(awk '/^CapBnd/ {print $2}' "/proc/$(main_pid)/status")" = 0000008000003000 ]
}
never_swapped() { [ "$(cat /sys/fs/cgroup/system.slice/vipd.service/memory.swap.max)" = 0 ]; }
exposure() { systemd-analyze security vipd --no-pager | awk '/Overall exposure/ {print $(NF-2)}'; }

ip link add br0 type bridge
ip link set br0 up
ip addr add 10.99.0.1/24 dev br0
number=1
for node in b c; do
    number=$((number + 1))
    ip netns add "$node"
    ip link add "p-$node" type veth peer name eth0 netns "$node"
    ip link set "p-$node" master br0 up
    ip -n "$node" link set lo up
    ip -n "$node" link set eth0 up
    ip -n "$node" addr add "10.99.0.$number/24" dev eth0
done

check 'nothing runs before there is a configuration' not systemctl -q is-active vipd
check 'vipctl init' vipctl init --cluster vm --address 10.99.0.1
check 'starts the unit, which says when it is ready' systemctl -q is-active vipd
install -m 0600 /dev/null /run/token
others_join() {
    local node
    for node in b c; do
        mkdir -p "/etc/vipd-$node" "/run/vipd-$node"
        vipctl invite >/run/token
        check "vipctl join, on $node" ip netns exec "$node" vipctl -s "/run/vipd-$node/control.sock" join /run/token --name "$node" \
            --config "/etc/vipd-$node/vipd.yaml" --data "/var/lib/vipd-$node"
        systemd-run -q --unit "other-$node" ip netns exec "$node" vipd -c "/etc/vipd-$node/vipd.yaml"
    done
}
others_join
check 'no token in the journal' not grep -q vipd1: <(journalctl --no-pager)

cat >/etc/systemd/system/svc.service <<'EOF'
[Service]
ExecStart=/bin/sleep infinity
EOF
mkdir -p /etc/systemd/system/svc.service.d
printf '[Unit]\nBefore=vipd.service\n' >/etc/systemd/system/svc.service.d/order.conf
systemctl daemon-reload
systemctl start svc

soon 'three nodes are up' all_up
three_vote() { [ "$(vipctl node list | grep -c ' voter ')" = 3 ]; }
soon 'and vote' three_vote
# This host may be so slow that a start takes longer than a lease of the default timing.
check 'the cluster gets a timing for slow hosts' vipctl settings set timing.suspect=2500ms timing.promise=3s timing.margin=20ms timing.election=2600ms
check 'it runs as user vipd' test "$(ps -o user= -p "$(main_pid)")" = vipd
check 'with three capabilities' holds_only
check 'behind the kernel fence' grep -q 'packet fence: kernel' <(vipctl status -o wide)
check "exposure $(exposure) of 10 at most 3" awk -v e="$(exposure)" 'BEGIN {exit !(e > 0 && e <= 3)}'
# a container may have no memory controller
if grep -q memory /sys/fs/cgroup/cgroup.controllers; then check 'none of it is ever swapped' never_swapped; fi
check 'doctor has nothing to say' not grep -Ev '^(ok| )' <(vipctl doctor) # A long finding continues on indented lines.

# docs/operate/web.md
answer_of() { exec 3<>/dev/tcp/127.0.0.1/7480 && printf 'GET %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' "$1" >&3 && cat <&3; }
web_says() { grep -q "$2" <(answer_of "$1" 2>/dev/null); }
check 'the web page is off by default' not systemctl -q is-enabled vipd-web
check 'and started' systemctl start vipd-web
soon 'it says that the node is well' web_says /healthz '^ok'
check 'has a user of its own' test "$(ps -o uid= -p "$(systemctl show -P MainPID vipd-web)")" -ge 61184 # systemd's dynamic ones
check 'and the figures' web_says /metrics '^vipd_up 1'

# docs/operate/notifications.md: the program that sends them has the limits of the daemon's unit
# shellcheck disable=SC2016 # perl's
systemd-run -q --unit receiver perl -MIO::Socket::INET -e '
    my $socket = IO::Socket::INET->new(LocalAddr => "10.99.0.1:8099", Listen => 5, ReuseAddr => 1) or die;
    while (my $client = $socket->accept) {
        my ($bytes, $body) = (0, "");
        while (<$client>) { $bytes = $1 if /^content-length: (\d+)/i; last if /^\r?$/ }
        read $client, $body, $bytes;
        print $client "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
        close $client;
        print "received $body\n";
        STDOUT->flush;
    }'
received() { grep -q 'received {' <(journalctl --no-pager -u receiver); }
check 'a webhook is added' vipctl notify add hook --webhook http://10.99.0.1:8099/
check 'and a message sent to it' vipctl notify test hook
soon 'which arrives' received
check 'it is deleted' vipctl notify del hook

check 'a VIP is added' vipctl vip add "$vip/24" --name web --wait --timeout 60s
soon 'and held here' vipctl vip move web --to a --wait
check 'by the kernel' here

# The kernel judges the programs that forward, and with the unit's rights more strictly.
# They are tc filters or, since Linux 6.6, at a hook before these: BPF_PROG_QUERY says how many are there.
at_tcx() { perl -e 'my $q = pack "L8Q4", $ARGV[0], 46; print syscall(321, 16, $q, length $q) ? 0 : unpack "x24L", $q' "$(cat /sys/class/net/br0/ifindex)"; }
forwards() { tc filter show dev br0 ingress | grep -q vipd_balance || [ "$(at_tcx)" -eq 2 ]; }
check 'a service is added' vipctl service add relay --allow all --vip web --port 8098/tcp --to 10.99.0.2:8099
soon 'and this kernel forwards for it' forwards
check 'it is deleted' vipctl service del relay

# Clients that came before the backends changed: after a restart, only the tables that systemd keeps say where they belong.
ip -n b addr add 10.99.0.12/24 dev eth0
cat >/run/echo <<'EOF'
use IO::Socket::INET; use IO::Select;
my $server = IO::Socket::INET->new(LocalPort => 8100, Listen => 99, ReuseAddr => 1) or die;
my $all = IO::Select->new($server);
while (my @ready = $all->can_read) {
    for my $one (@ready) {
        if ($one == $server) { $all->add(scalar $server->accept) }
        elsif (sysread $one, my $said, 99) { syswrite $one, $said }
        else { $all->remove($one); close $one }
    }
}
EOF
cat >/run/clients <<'EOF'
use IO::Socket::INET; use IO::Select;
my @all = map { IO::Socket::INET->new(PeerAddr => "10.99.0.50:8100", Timeout => 20) or die "no connection: $@" } 1 .. 60;
for my $round ("before", "after") {
    my $good = 0;
    for (@all) { syswrite $_, "x"; $good++ if IO::Select->new($_)->can_read(20) && sysread $_, my $said, 1 }
    open my $file, ">", "/run/clients-$round"; print $file "$good\n"; close $file;
    sleep 1 until -e "/run/restarted" || $round eq "after";
}
EOF
all_open() { [ "$(cat "/run/clients-$1")" = 60 ]; }
systemd-run -q --unit echo ip netns exec b perl /run/echo
check 'a service with one backend' vipctl service add echo --allow all --vip web --port 8100 --to 10.99.0.2:8100 --wait
soon 'is reached' ip netns exec c perl -MIO::Socket::INET -e 'IO::Socket::INET->new(PeerAddr => "10.99.0.50:8100", Timeout => 5) or exit 1'
systemd-run -q --unit clients ip netns exec c perl /run/clients
soon 'by sixty clients' all_open before
check 'it gets another backend' vipctl service set echo --to 10.99.0.2:8100,10.99.0.12:8100 --wait
second_up() { grep -Eq '10.99.0.12:8100 .*up' <(vipctl service show echo); }
soon 'which is well' second_up

pid=$(main_pid) programs=$(at_tcx)
check 'systemctl restart' systemctl restart vipd
check 'begins a new run' runs_anew "$pid"
soon 'which the cluster admits' all_up
soon 'and whose programs replace the old ones' test "$(at_tcx)" = "$programs"
soon 'the VIP is here again' vipctl vip move web --to a --wait
touch /run/restarted
soon 'no client has lost its connection' all_open after
check 'the service is deleted' vipctl service del echo

moves() { vipctl history --vip web | grep -c ' move'; }
before=$(moves)
pid=$(main_pid)
check 'an upgrade of the package' apt-get -q -y install --no-install-recommends --reinstall vipd
check 'leaves the web page running' systemctl -q is-active vipd-web
check 'begins a new run, too' runs_anew "$pid"
soon 'which the cluster admits' all_up
check 'and moves no VIP' test "$(moves)" = "$before"
check 'systemctl reload' systemctl reload vipd

# docs/operate/upgrading.md: a version that would not read this cluster's data
dpkg-deb -R /packages/vipd_*.deb /run/next
sed -i 's/^first=.*/first=98 last=99/' /run/next/DEBIAN/preinst
dpkg-deb -b /run/next /run/next.deb >/dev/null
dpkg -i /run/next.deb >/run/refused 2>&1
check 'a package that cannot read the data is refused' says 'runs only in 98 to 99' /run/refused
check 'and the one that can stays' grep -q '^ii' <(dpkg -l vipd | tail -n 1)
soon 'its daemon runs' all_up
check 'and no VIP has moved' test "$(moves)" = "$before"
rm -r /run/next /run/next.deb

# docs/operate/monitoring.md: node_exporter's folder may be any user's, who may put a link there
figures=/var/lib/prometheus/node-exporter
mkdir -p "$figures"
ln -s /etc/hostname "$figures/vipd.prom.new"
chown -R nobody "$figures"
written() { grep -q '^vipd_vip_held' "$figures/vipd.prom"; }
check 'the timer for node_exporter is started' systemctl start vipd-metrics.timer
soon 'and the figures are there' written
check 'not as root' test "$(stat -c %U "$figures/vipd.prom")" = vipd
check 'and not where a link leads' grep -qx a /etc/hostname
check 'the timer is stopped' systemctl stop vipd-metrics.timer
soon 'and the figures go with it' not test -e "$figures/vipd.prom"
rm -r /var/lib/prometheus

pid=$(main_pid)
kill -KILL "$pid"
soon 'a killed daemon is started again' runs_anew "$pid"
soon 'and admitted' all_up

restarts() { systemctl show -P NRestarts vipd; }
failed() { [ "$(systemctl is-failed vipd)" = failed ]; }
keep_failing() { [ "$(restarts)" -ge 6 ]; } # systemd's own limit is 5
check 'it is stopped' systemctl stop vipd
flock -o /var/lib/vipd/lock sleep infinity &
systemctl --no-block start vipd
soon 'what hinders it does not make it give up' keep_failing
kill $!
soon 'it runs when that has passed' all_up
sed -i 's/^listen:/lisen:/' /etc/vipd/vipd.yaml
check 'with a slip in its file it does not start' not systemctl restart vipd
check 'and is not tried again' failed
sed -i 's/^lisen:/listen:/' /etc/vipd/vipd.yaml
check 'the slip is mended' systemctl start vipd
soon 'and the node is up' all_up

# docs/recipes/servers.md: a service that asks for the release before it stops
cat >/etc/systemd/system/svc.service.d/drain.conf <<'EOF'
[Service]
ExecStop=
ExecStop=-/usr/bin/vipctl drain %H --wait --timeout 30s
ExecStop=/bin/kill -TERM $MAINPID
ExecStartPost=-/usr/bin/vipctl undrain %H
EOF
systemctl daemon-reload
soon 'the VIP is here again' vipctl vip move web --to a --wait
check 'the service behind it is stopped' systemctl stop svc
check 'and its VIP is elsewhere' not here
check 'since the node was drained' grep -Eq '^a +drained ' <(vipctl node list)
check 'it is started' systemctl start svc
soon 'and the node holds VIPs again' vipctl vip move web --to a --wait
rm /etc/systemd/system/svc.service.d/drain.conf
systemctl daemon-reload

useradd eva
usermod -aG vipd eva
check 'a member of the group may look' runuser -u eva -- vipctl status
check 'and not change' not runuser -u eva -- vipctl vip disable web

# docs/recipes/from-keepalived.md: a script that runs as a user of its own
cat >/run/keepalived.conf <<EOF
global_defs {
    script_user eva
}
vrrp_script own {
    script "/usr/local/bin/is-eva"
    interval 5
}
vrrp_instance web {
    virtual_ipaddress {
        $vip/24
    }
    track_script {
        own
    }
    notify_master /usr/local/bin/took
}
EOF
# shellcheck disable=SC2016 # it is for the script
printf '#!/bin/sh\n[ "$(id -un)" = eva ]\n' >/usr/local/bin/is-eva
printf '#!/bin/sh\nid -un >>/tmp/took\n' >/usr/local/bin/took
chmod +x /usr/local/bin/is-eva /usr/local/bin/took
converts() { vipctl import /run/keepalived.conf --nodes /run/new >/run/cluster.yaml; }
own() { vipctl check list -o json | grep -q "\"a\": \"$1\""; }
check 'vipctl import' converts
cp -r /run/new/checks.d /run/new/hooks.d /etc/vipd/
check 'its document is applied' vipctl apply -f /run/cluster.yaml
soon 'the script fails as the user vipd' own fails
cp /run/new/systemd.d/* /etc/systemd/system/
systemctl daemon-reload
check 'its units are enabled' systemctl -q enable --now vipd-check-own.socket vipd-hook-web-master.socket
soon 'and it passes as its own user' own passes
check 'the VIP needs it no longer' vipctl vip set web --require none
soon 'it moves' vipctl vip move web --to b --wait
soon 'and comes back' vipctl vip move web --to a --wait
soon 'of which the notify script is told, as that user' grep -qx eva /tmp/took
check 'that is taken away' vipctl vip set web --hook none
systemctl -q disable --now vipd-check-own.socket vipd-hook-web-master.socket
rm -r /etc/vipd/checks.d /etc/vipd/hooks.d /etc/systemd/system/vipd-{check,hook}-*

check 'systemctl stop' systemctl stop vipd
check 'leaves no address' not here
soon 'and the VIP with another node' there
check 'it starts again' systemctl start vipd
soon 'and holds the VIP' vipctl vip move web --to a --wait

# docs/operate/operations.md: a node is taken out, and its packages
ended_with() { ! failed && [ "$(systemctl show -P ExecMainStatus vipd)" = "$1" ]; }
left_behind() { # what has the name of vipd, but for what this test has made, and apt's and dpkg's own notes
    find / -xdev \( -path /proc -o -path /sys -o -path /packages -o -path /released -o -path /var/lib/apt -o -path /var/log -o -path '*/vipd-[bc]' \
        -o -path /etc/apt/sources.list.d \) -prune -o \( -name '*vipd*' -o -name '*vipctl*' \) -print
}
check 'the node is removed from its cluster' vipctl -s /run/vipd-b/control.sock node remove a --wait --force --timeout 120s
soon 'its daemon ends, and is not started again' ended_with 6
check 'with the data of that node it cannot join' not vipctl join /run/token
rm -r /etc/vipd/vipd.yaml /etc/vipd/cluster.key /var/lib/vipd/*
vipctl -s /run/vipd-b/control.sock invite >/run/token
check 'vipctl join, on a host that has only the package' vipctl join /run/token
check 'starts the unit there' systemctl -q is-active vipd
soon 'and it is a node like the others' all_up
vipctl export --state >/run/saved.yaml
check 'apt remove' apt-get -q -y remove vipd
check 'leaves its file and its data' test -e /etc/vipd/vipd.yaml -a -e /etc/vipd/cluster.key -a -d /var/lib/vipd
systemctl stop other-b other-c
check 'apt purge' apt-get -q -y purge vipd
left=$(left_behind)
check 'leaves nothing else' test -z "$left"
[ -z "$left" ] || echo "$left"
check 'but the user, for files that it may have elsewhere' getent passwd vipd
rm -rf /etc/vipd-? /var/lib/vipd-? /run/vipd-?

# docs/operate/backup.md
check 'the package again' apt-get -q -y install --no-install-recommends vipd
check 'vipctl init, of a new cluster' vipctl init --cluster vm --address 10.99.0.1
others_join
soon 'its nodes are up' all_up
check 'the backup is applied' vipctl apply -f /run/saved.yaml --prune --state --wait --timeout 60s
check 'the VIP is held' grep -q '^web .* held' <(vipctl vip list)
systemctl stop other-b other-c
apt-get -q -y purge vipd >/dev/null
rm -rf /etc/vipd-? /var/lib/vipd-? /run/vipd-?

# `cmake --install --prefix /opt/vipd`: systemd finds neither its unit nor its user by itself
cp -r /packages/opt/vipd /root/own
/root/own/bin/vipctl init --address 10.99.0.1 >/tmp/init 2>&1
check 'vipctl init, of an installation in a home folder, is refused' says 'has no access to home directories' /tmp/init
check 'and leaves nothing' test ! -e /etc/vipd
rm -r /root/own
cp -r /packages/opt/vipd /opt/
userdel vipd >/tmp/said 2>&1
check 'vipctl init, of an installation below /opt' /opt/vipd/bin/vipctl init --address 10.99.0.1
check 'starts the unit of that one' grep -q '^ExecStart=/opt/vipd/' <(systemctl cat vipd)
systemctl -q disable --now vipd
rm -r /etc/vipd /var/lib/vipd
for port in 74 75; do # the second time there are two reasons in the journal
    /opt/vipd/bin/vipctl init --address "10.99.0.1:$port" >/tmp/init 2>&1
    check "and says why vipd ends, at port $port" says "10.99.0.1:$port: Permission denied" /tmp/init
    systemctl -q disable --now vipd
    rm -r /etc/vipd /var/lib/vipd
done
rm -r /opt/vipd
systemctl daemon-reload

# The tarball and the .rpm each run a node, upgrade it and remove it. Only a portable build has them.
try_package() { # NAME INSTALL-COMMAND UPGRADE-COMMAND REMOVE-COMMAND
    local pid before
    userdel vipd >/tmp/said 2>&1
    check "$1 is installed" sh -c "$2"
    hash -r
    check 'vipctl init starts its unit' vipctl init --address 10.99.0.1
    soon 'its node is up' is_up a
    check 'a VIP is added' vipctl vip add "$vip/24" --name web --wait --timeout 60s
    pid=$(main_pid) before=$(moves)
    check "$1 is upgraded" sh -c "$3"
    soon 'the daemon is restarted' runs_anew "$pid"
    soon 'the VIP is held' owned_by a
    check 'the VIP has not moved' test "$(moves)" = "$before"
    check "$1 is removed" sh -c "$4"
    hash -r
    check 'the VIP is gone' not here
    rm -r /etc/vipd /var/lib/vipd
    check 'nothing else is left' not grep . <(left_behind)
}
if compgen -G '/packages/*.rpm' >/dev/null; then
    mkdir /packages/tarball
    tar -C /packages/tarball --strip-components=1 -xf /packages/vipd-*.tar.gz
    try_package 'the tarball' /packages/tarball/install /packages/tarball/install '/packages/tarball/install --uninstall'
    rm -r /packages/tarball
    try_package 'the .rpm' 'rpm --install --nodeps /packages/*.rpm' 'rpm --reinstall --nodeps /packages/*.rpm' 'rpm --erase vipd'
fi

# An upgrade from the last release, in a cluster that was founded by hand, while a client pings
check 'the package of the released version' apt-get -q -y install --no-install-recommends /released/vipd.deb
mkdir -p /etc/vipd /run/old
cp /usr/sbin/vipd /run/old/
vipctl keygen /etc/vipd/cluster.key >/dev/null
chown vipd: /etc/vipd/cluster.key
mkdir -p /etc/vipd/units.d
touch /etc/vipd/units.d/app.service
printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/app.service
systemctl daemon-reload
systemctl start vipd-units.socket
# Nodes b and c share this host's systemd, and would otherwise stop the unit of node a.
without_units=(-p InaccessiblePaths=/run/vipd-units.sock)
number=0
for node in a b c; do
    number=$((number + 1))
    folder=vipd-$node
    [ "$node" != a ] || folder=vipd
    mkdir -p "/etc/$folder" "/run/$folder"
    cat >"/etc/$folder/vipd.yaml" <<EOF
cluster: old
node: $node
listen: 10.99.0.$number:7400
data: /var/lib/$folder
key-file: /etc/$folder/cluster.key
control: /run/$folder/control.sock
peers: {a: "10.99.0.1:7400", b: "10.99.0.2:7400", c: "10.99.0.3:7400"}
timing: {interval: 100ms, suspect: 2500ms, promise: 3s, margin: 20ms, election: 2600ms}
EOF
    [ "$node" = a ] && continue
    install -m 0600 /etc/vipd/cluster.key "/etc/$folder/"
    mkdir -p "/var/lib/$folder"
    systemd-run -q --unit "old-$node" "${without_units[@]}" ip netns exec "$node" /run/old/vipd -c "/etc/$folder/vipd.yaml"
done
check 'which are started' systemctl start vipd
soon 'three nodes are up' all_up
check 'a VIP is added' vipctl vip add "$vip/24" --name web --wait --timeout 60s
soon 'and held here' vipctl vip move web --to a --wait
check 'a VIP with a unit is added' vipctl vip add 10.99.0.51/24 --name db --nodes a --unit app --wait --timeout 60s
app_run() { systemctl -q is-active app && systemctl show -P InvocationID app; }
soon 'and the unit runs' app_run
first_app_run=$(app_run)
is_app_untouched() { [ -n "$first_app_run" ] && [ "$(app_run)" = "$first_app_run" ]; }
before=$(moves)
pid=$(main_pid)
systemd-run -q --unit client -p StandardOutput=file:/run/pings ip netns exec b ping -n -D -i 0.05 "$vip"
pinged() { [ "$(grep -c 'bytes from' /run/pings)" -ge "$1" ]; }
soon 'a client pings it' pinged 20
check 'the upgrade' apt-get -q -y install --no-install-recommends vipd
check 'begins a new run' runs_anew "$pid"
check 'of the new version' grep -qF "$(vipd --version)" <(vipctl status)
soon 'which the cluster admits' all_up
check 'moves no VIP' test "$(moves)" = "$before"
check 'and stops no unit' is_app_untouched
answers=$(grep -c 'bytes from' /run/pings)
soon 'the client goes on' pinged $((answers + 20))
gap_ms=$(awk '/bytes from/ { t = substr($1, 2) + 0; if (last && t - last > gap) gap = t - last; last = t } END { printf "%d", gap * 1000 }' /run/pings)
check "and missed it for $gap_ms ms, less than the lease" test "$gap_ms" -lt 3000
systemctl stop client
for node in b c; do
    systemctl kill -s USR2 "old-$node"
    soon "the old daemon of $node ends" not systemctl -q is-active "old-$node"
    systemd-run -q --unit "other-$node" "${without_units[@]}" ip netns exec "$node" vipd -c "/etc/vipd-$node/vipd.yaml"
    soon 'and the new one is up' all_up
done
one_format() { grep -q format <(vipctl history); }
soon 'the cluster goes over to the new format' one_format
check 'with the VIP where it was' here
check 'which has never moved' test "$(moves)" = "$before"
check 'and with the unit that ran before' is_app_untouched

echo 'vm: end'
echo 'shutdown begins' >/dev/console
systemctl --no-block --job-mode=replace-irreversibly start poweroff.target # Otherwise the start of any unit would cancel it.
