#!/busybox sh
# The first process of a guest with only cgroup v2. It borrows the host's programs and the checkout, read-only.
set -e
for module in /modules/*.ko; do /busybox insmod "$module"; done

# A node cannot pivot away from an initramfs.
/busybox mkdir /new
/busybox mount -t tmpfs root /new
cd /new
/busybox mkdir -p proc sys dev usr checkout node run/netns
/busybox cp -a /rootfs /tools .
/busybox ln -s usr/bin usr/lib usr/lib64 .
for share in usr checkout node; do /busybox mount -t 9p -o ro,trans=virtio,cache=loose $share $share; done
/busybox mount -t proc proc proc
/busybox mount -t sysfs sysfs sys
/busybox mount -t devtmpfs dev dev
# These are systemd's options.
/busybox mount -t cgroup2 -o nsdelegate,memory_recursiveprot cgroup2 sys/fs/cgroup

export PATH=/usr/bin ICHOR_TOOLS=/tools ICHOR_CACHE=/cache
exec /busybox switch_root . /bin/bash -c '/node/node /checkout/test/talos/cgroup-v2/power-cycles.ts; /rootfs/busybox poweroff -f'
