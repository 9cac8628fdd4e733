#!/busybox sh
# Uses the node's control groups as machined and the kubelet do. It reboots after its first boot, and later shuts down.
set -e
cd /sys/fs/cgroup
echo "node: starts in $(/busybox cat /proc/1/cgroup)"
/busybox mkdir init kubepods
echo 1 >init/cgroup.procs
echo +cpu +cpuset +memory +pids >cgroup.subtree_control
echo "node: pods have $(/busybox cat kubepods/cgroup.controllers)"

[ ! -e /var/booted ] || exec /busybox poweroff -f
: >/var/booted
exec /busybox reboot -f
