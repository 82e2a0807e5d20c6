#!/bin/bash
# fetch-engines.sh FOLDER: unpacks Docker and Podman of Debian unstable into FOLDER, with their libraries, unless
# FOLDER exists. The machine's own nft and iptables stay in use, so that one version reads and writes its ruleset.
set -euo pipefail
source "$(dirname "$0")/../../../scripts/debian-packages.sh"

mkdir -p "$(dirname "$1")"
# Several test files may start at once.
exec 9>"$1.lock"
flock 9
[ ! -d "$1" ] || exit 0
work=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf "$work"' EXIT

open_debian_suite "$work/apt" sid
packages=$(with_debian_libraries docker.io docker-cli docker-compose docker-buildx containerd runc \
  podman podman-compose netavark aardvark-dns conmon golang-github-containers-common)
unpack_debian "$work/deb" $packages
mv -T "$work/deb" "$1"
