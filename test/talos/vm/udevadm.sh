#!/usr/bin/busybox sh
# Debian's udev writes its hardware database to another place than Talos's. The VM needs none.
[ "$1" = hwdb ] || exec /usr/libexec/udevadm "$@"
