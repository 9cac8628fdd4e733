#!/bin/bash
# The power supply of one machine: boots it, and boots it again when it reboots.
# While the file "hold" is there, the next boot waits.
set -u

note() { echo "$(date -u +%FT%T.%3NZ) $*"; }

# reboot(2) inside a PID namespace ends its first process by a signal that says
# what was asked for, and with it every other process of the namespace.
REBOOT=$((128 + 1)) # SIGHUP
HALT=$((128 + 2))   # SIGINT

while :; do
  if [ -e "$MACHINE_DIR/hold" ]; then
    note "boot held back"
    while [ -e "$MACHINE_DIR/hold" ]; do sleep 0.1; done
  fi

  cat /proc/sys/kernel/random/uuid >"$MACHINE_DIR/boot_id.new"
  mv "$MACHINE_DIR/boot_id.new" "$MACHINE_DIR/boot_id"
  mkdir -p "$MACHINE_DIR/volumes/var/lib/kubelet"
  cp "$MACHINE_DIR/boot_id" "$MACHINE_DIR/volumes/var/lib/kubelet/boot_id"
  note "boot $(cat "$MACHINE_DIR/boot_id")"

  if [ -n "$HIDE_STATE" ]; then
    state=$MACHINE_DIR/volumes/state
    # A config that was written just before the power went is newer than the hidden one.
    [ ! -e "$state/hidden.yaml" ] || [ -e "$state/config.yaml" ] || mv "$state/hidden.yaml" "$state/config.yaml"
    touch -c -a -d @0 "$state/config.yaml"
    bash "$RIG_DIR/hide-state.sh" "$state" &
    hider=$!
  fi

  isolate=(--cgroup)
  if [ -n "${V2_GROUP:-}" ]; then
    # A v2 group either has processes or delegates its controllers. So each boot gets a new one, which only its first
    # process enters. Removing the cluster removes any earlier group that is still busy now.
    find "$V2_GROUP" -type d -path "$V2_GROUP/boot-*" -delete
    group=$V2_GROUP/boot-$(cat "$MACHINE_DIR/boot_id")
    mkdir "$group"
    isolate=(env "CGROUPS=$group" bash "$RIG_DIR/enter.sh" unshare --cgroup)
  fi

  # In the background, because bash comments on signals in the foreground.
  nsenter --net="$MACHINE_NETNS" \
    unshare --mount --uts --ipc --pid --fork --propagation private "${isolate[@]}" \
    bash "$RIG_DIR/init.sh" >>"$MACHINE_DIR/console.log" 2>&1 &
  wait $!
  code=$?
  [ -z "$HIDE_STATE" ] || kill "$hider"

  case $code in
    "$REBOOT") note "reboots" ;;
    "$HALT") note "halted"; exit ;;
    *) note "stopped with exit code $code"; exit 1 ;;
  esac
done
