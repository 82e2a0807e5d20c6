#!/bin/bash
# build-initramfs.sh KERNEL FOLDER: writes FOLDER/initramfs, with this machine's network tools and
# the modules that fetch-kernel.sh put into KERNEL.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
root=$2/root

cp -r "$1/root" "$root"
mkdir -p "$root"/{tools,busybox,proc,sys,dev,tmp,run,var/run}
install "$(dirname "$0")/init.sh" "$root/init"
# Scripts get this machine's sh, because that of busybox prefers its own, smaller `ip`.
for name in busybox sh nft ip bridge ipvsadm conntrack perl; do
  program=$(command -v "$name") || { echo "$name is not installed" >&2; exit 1; }
  cp "$program" "$root/tools"
  { ldd "$program" | grep -o '/[^ ]*' || true; } | xargs -r cp -u --parents -t "$root"
done
for name in $(busybox --list); do ln -s /tools/busybox "$root/busybox/$name"; done
cp -r --parents /usr/lib/x86_64-linux-gnu/perl-base /etc/protocols "$root"
(cd "$root" && find . | cpio --quiet -o -H newc -R 0:0) >"$2/initramfs"
