#!/bin/bash
# fetch.sh FOLDER: unpacks OVN from Debian 13, with its libraries. Installs nothing on the machine.
set -euo pipefail
source "$(dirname "$0")/../../../../scripts/debian-packages.sh"

[ ! -d "$1" ] || exit 0
mkdir -p "$(dirname "$1")"
work=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf "$work"' EXIT

open_debian_suite "$work/apt" trixie
mapfile -t packages < <(
  apt-get "${apt_options[@]}" --simulate --no-install-recommends install ovn-central ovn-host |
    awk '$1 == "Inst" && $2 ~ /^(lib|ovn|openvswitch)/ { print $2 }'
)
unpack_debian "$work/root" "${packages[@]}"
mv -T "$work/root" "$1"
