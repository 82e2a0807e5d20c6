#!/bin/bash
# build-initramfs.sh KERNEL FOLDER [PAYLOAD NODE]: writes FOLDER/initramfs, with this machine's network
# tools and the modules that fetch-kernel.sh put into KERNEL. The folder PAYLOAD becomes /payload.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
root=$2/root

cp -r "$1/root" "$root"
mkdir -p "$root"/{tools,busybox,proc,sys,dev,tmp,run,var/run}
install "$(dirname "$0")/init.sh" "$root/init"
# Scripts get this machine's sh, because that of busybox prefers its own, smaller `ip`.
for name in busybox sh nft ip bridge ipvsadm conntrack perl nice; do
  program=$(command -v "$name") || { echo "$name is not installed" >&2; exit 1; }
  cp "$program" "$root/tools"
  { ldd "$program" | grep -o '/[^ ]*' || true; } | xargs -r cp -u --parents -t "$root"
done
if [ $# -gt 2 ]; then
  cp -a "$3" "$root/payload"
  # Node keeps its path, because it may find its libraries relative to that.
  { echo "$4"; ldd "$4" | grep -o '/[^ ]*'; } | xargs realpath -s | xargs cp -u --parents -t "$root"
  ln -s "$4" "$root/tools/node"
fi
for name in $(busybox --list); do ln -s /tools/busybox "$root/busybox/$name"; done
cp -r --parents /usr/lib/x86_64-linux-gnu/perl-base /etc/protocols "$root"
(cd "$root" && find . | cpio --quiet -o -H newc -R 0:0) >"$2/initramfs"
