#!/bin/sh
# boot.sh ROOT HOST: runs systemd in ROOT until SIGTERM, as a host on the bridge `lan`. Run it in a mount namespace of its
# own. The process id of that systemd is written to ROOT.pid.
set -eu
root=$1 host=$2 name=isthmus-$$
echo "$host" >"$root/etc/hostname"
mount -t tmpfs run /run
# systemd gets an empty cgroup, also on a machine that has the older hierarchies.
mount -t tmpfs cgroup /sys/fs/cgroup
mount -t cgroup2 cgroup /sys/fs/cgroup
cgroup=/sys/fs/cgroup/$name
mkdir $cgroup
libraries=$root/usr/lib/$(uname -m)-linux-gnu
# Without the system call bpf, systemd would silently ignore IPAddressDeny.
sh -c 'echo $$ >$0/cgroup.procs && exec "$@"' $cgroup \
  "$libraries"/ld-linux-*.so.? --library-path "$libraries:$libraries/systemd" "$root/usr/bin/systemd-nspawn" \
  --boot --directory="$root" --machine=$name --network-bridge=lan --register=no --keep-unit \
  --system-call-filter=bpf --console=pipe --link-journal=no --resolv-conf=off --kill-signal=SIGKILL </dev/null &
nspawn=$!
trap 'trap "" TERM; kill $nspawn 2>/dev/null && wait $nspawn || true; find $cgroup -depth -type d -delete' EXIT
trap exit TERM INT HUP
until cat $cgroup/payload/init.scope/cgroup.procs 2>/dev/null | head -n 1 | grep . >"$root.pid"; do
  kill -0 $nspawn
  sleep 0.1
done
echo "$host runs systemd"
wait $nspawn
