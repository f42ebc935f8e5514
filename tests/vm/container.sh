#!/bin/bash
# tests/vm/run --here, --readme, --upgrade: boots a host's root in namespaces, on this machine's kernel. What the host writes goes with them.
#
#   container.sh ROOT LOG [NAME]   with a terminal as standard input, which becomes the console, in namespaces of its own
set -euo pipefail
root=$1 log=$2

mount -t tmpfs tmpfs /mnt
mkdir /mnt/upper /mnt/work /mnt/root
mount -t overlay -o "lowerdir=$root,upperdir=/mnt/upper,workdir=/mnt/work" overlay /mnt/root
console=$(tty)
cd /mnt/root
mount -t proc proc proc
mount --bind proc/sys proc/sys # The test host must not change this machine's sysctls.
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,ro proc/sys
[ ! -e proc/sysrq-trigger ] || mount --bind /dev/null proc/sysrq-trigger
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do
    touch "dev/$device"
    mount --bind "/dev/$device" "dev/$device"
done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
touch dev/console test.log
mount --bind "$console" dev/console
mount --bind "$log" test.log
mount -t tmpfs -o mode=755 tmpfs run
if [ $# -gt 2 ]; then
    echo "$3" >etc/hostname
    echo "127.0.1.1 $3" >>etc/hosts
    rm -f etc/systemd/system/multi-user.target.wants/vm-test.service
else
    sed -i -e 's|^StandardOutput=.*|StandardOutput=append:/test.log|' -e '/^TTYPath=/d' etc/systemd/system/vm-test.service
fi
mkdir old
pivot_root . old
exec /usr/bin/setpriv --bounding-set=-sys_module,-sys_time,-sys_rawio,-sys_boot,-syslog --inh-caps=-sys_module,-sys_time,-sys_rawio,-sys_boot,-syslog \
    /usr/bin/env -i container=vipd-test PATH=/usr/sbin:/usr/bin:/sbin:/bin sh -c 'umount -l /old; rmdir /old; exec /usr/lib/systemd/systemd </dev/console >/dev/console 2>&1'
