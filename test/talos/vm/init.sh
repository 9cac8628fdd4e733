#!/busybox sh
# Loads the modules that Talos's own kernel has built in, then starts Talos's init.
for module in /modules/*.ko; do /busybox insmod "$module"; done

/busybox mount -t proc proc /proc
echo "boot ID $(/busybox cat /proc/sys/kernel/random/boot_id)"
/busybox umount /proc

exec /talos-init
