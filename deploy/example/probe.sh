#!/bin/bash
# Tries a TCP connection from an example host. Prints open, refused (the packet arrived, but nothing
# listens) or dropped (no answer in 3 s).
if [[ $# != 2 || ! $2 =~ ^[1-9][0-9]{0,4}$ ]] || (($2 > 65535)); then
  echo "usage: probe HOST PORT" >&2
  exit 2
fi
# Resolve the name first, so that a slow lookup is not taken for a dropped packet.
read -r address _ < <(getent ahostsv4 "$1") || { echo "probe: unknown host $1" >&2; exit 2; }
error=$(LC_ALL=C timeout 3 bash -c ': <"/dev/tcp/$0/$1"' "$address" "$2" 2>&1)
case $?:$error in
  0:*) echo open ;;
  124:*) echo dropped ;;
  *refused*) echo refused ;;
  *) echo "$error" >&2; exit 1 ;;
esac
