#!/bin/bash
# hide-state.sh DIRECTORY: keeps the config on STATE out of the API's sight, as an installed Talos does.
# It moves the file aside once machined has loaded it, and after every write. The supervisor puts it back for a boot.
set -u
shown=$1/config.yaml

# Nothing is ever written here, so that `read` sleeps without starting a process.
exec 3<> <(:)

# The supervisor resets the access time, and machined's read sets it.
while [ -N "$shown" ]; do read -rt 0.05 -u 3; done
while :; do
  [ ! -e "$shown" ] || mv "$shown" "$1/hidden.yaml"
  read -rt 0.05 -u 3
done
