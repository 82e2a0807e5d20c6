#!/bin/bash
# fetch-kernel.sh SUITE FOLDER: puts a Debian release's kernel and its network modules into FOLDER.
set -euo pipefail
source "$(dirname "$0")/../../../../scripts/debian-packages.sh"
PATH=$PATH:/usr/sbin:/sbin

mkdir -p "$(dirname "$2")"
work=$(mktemp -d "$2.XXXXXX")
trap 'rm -rf "$work"' EXIT

open_debian_suite "$work/apt" "$1"
# The cloud flavour is a third of the size, because it has few hardware drivers.
package=$(apt-cache "${apt_options[@]}" depends linux-image-cloud-amd64 | awk '/Depends: linux-image/ { print $2 }')
release=${package#linux-image-}
unpack_debian "$work/deb" "$package"

modules=$work/kept/root/lib/modules/$release
mkdir -p "$modules"
cp "$work/deb/boot/vmlinuz-$release" "$work/kept/vmlinuz"
cd "$(find "$work/deb" -type d -path "*/lib/modules/$release")"
shopt -s nullglob
cp -r --parents modules.* kernel/net/{netfilter,ipv4,ipv6,bridge,llc,802} kernel/{lib,crypto}/*crc32* \
  kernel/drivers/net/{veth,dummy,vxlan,virtio_net,net_failover}* kernel/net/core/failover* \
  kernel/drivers/virtio/virtio* "$modules"
# Emulation is slow, so the modules are decompressed here.
find "$modules" -name '*.xz' -exec xz -d {} +
depmod -b "$work/kept/root" "$release"
mv -T "$work/kept" "$2"
