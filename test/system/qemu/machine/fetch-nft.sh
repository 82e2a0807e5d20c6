#!/bin/bash
# fetch-nft.sh SUITE FOLDER: puts a Debian release's nft into FOLDER, with the libraries that it needs.
set -euo pipefail
source "$(dirname "$0")/../../../../scripts/debian-packages.sh"

mkdir -p "$(dirname "$2")"
work=$(mktemp -d "$2.XXXXXX")
trap 'rm -rf "$work"' EXIT

open_debian_suite "$work/apt" "$1"
unpack_debian "$work/deb" nftables libnftables1 libnftnl11 libmnl0 libxtables12 libjansson4 libgmp10 \
  libedit2 libtinfo6 libbsd0 libmd0 libc6
mkdir -p "$work/kept/lib"
find "$work/deb" -regex '.*/lib/x86_64-linux-gnu/[^/]*\.so\.[^/]*' -exec cp -P -t "$work/kept/lib" {} +
cp "$work/deb/usr/sbin/nft" "$work/kept/lib"
cat >"$work/kept/nft" <<'END'
#!/tools/sh
exec "${0%/*}/lib/ld-linux-x86-64.so.2" --library-path "${0%/*}/lib" "${0%/*}/lib/nft" "$@"
END
chmod +x "$work/kept/nft"
mv -T "$work/kept" "$2"
