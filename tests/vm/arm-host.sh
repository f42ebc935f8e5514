#!/bin/busybox sh
# shellcheck shell=sh
# Process 1 of the guest of tests/vm/arm. A node, a server and a client are network namespaces on one bridge.
/bin/busybox mkdir /busybox
/bin/busybox --install -s /busybox
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/busybox
vip=10.1.0.50

# check WHAT COMMAND...: powers the guest off if the command fails.
check() {
    what=$1
    shift
    if ! "$@" >/tmp/said 2>&1; then
        cat /tmp/said /tmp/vipd.log
        echo "FAILED: $what: $*"
        poweroff -f
    fi
    echo "ok  $what"
}
# soon COMMAND...: repeats the command until it succeeds, at most 300 times.
soon() {
    for _ in $(seq 300); do
        "$@" && return 0
        sleep 0.1
    done
    return 1
}
on() {
    host=$1
    shift
    nsenter "-n/run/netns/$host" "$@"
}
answers() { on client busybox ping -c 1 -W 1 "$vip"; }
is_silent() { ! answers; }
is_served() { [ "$(on client timeout 5 busybox wget -q -O - "http://$vip/")" = served ]; }
has_kernel_fence() { vipctl status -o wide | grep 'packet fence: kernel'; }

mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev
mount -t cgroup2 cgroup2 /sys/fs/cgroup
for module in /modules/*; do insmod "$module"; done
echo 'root:x:0:0::/:/bin/sh' >/etc/passwd
hostname a
touch /tmp/vipd.log

# The shell of busybox prefers its own ip, which lacks namespaces.
ip=/usr/bin/ip
$ip link add br0 up type bridge
number=0
for host in node server client; do
    number=$((number + 1))
    $ip netns add "$host"
    $ip link add name "$host" up master br0 type veth peer name eth0 netns "$host"
    on "$host" $ip link set lo up
    on "$host" $ip link set eth0 up
    on "$host" $ip address add "10.1.0.$number/24" dev eth0
done
mkdir /tmp/site
echo served >/tmp/site/index.html
on server busybox httpd -p 8080 -h /tmp/site

check "a cluster is made on $(uname -m)" on node vipctl init --cluster arm
nsenter -n/run/netns/node vipd -c /etc/vipd/vipd.yaml >/tmp/vipd.log 2>&1 &
daemon=$!
check 'the daemon runs with the eBPF fence' soon has_kernel_fence
check 'a VIP is added' soon vipctl vip add "$vip/24" --name web --wait
check 'the VIP answers' answers
check 'a service is added' vipctl service add site --allow all --vip web --port 80 --to 10.1.0.2:8080
check 'a connection is served' soon is_served
check 'the next connection is served' is_served
check 'the revisions are listed' vipctl revisions
kill "$daemon"
check 'the VIP is released when the daemon ends' soon is_silent
echo 'guest: end'
poweroff -f
