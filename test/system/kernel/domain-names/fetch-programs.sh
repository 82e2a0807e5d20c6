#!/bin/bash
# fetch-programs.sh FOLDER SUITE PACKAGE...: unpacks the programs and libraries of packages into FOLDER. SUITE is a
# Debian release, or `own` for this machine's. Installing them would start servers, and change the machine's own DNS.
set -euo pipefail
source "$(dirname "$0")/../../../../scripts/debian-packages.sh"

mkdir -p "$(dirname "$1")"
work=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf "$work"' EXIT

if [ "$2" = own ]; then open_debian_suite "$work/apt"; else open_debian_suite "$work/apt" "$2"; fi
unpack_debian "$work/deb" "${@:3}"
mkdir "$work/kept"
# A hook script below lib can have the name of a program, so the programs come last.
for folder in lib 's?bin'; do
  find "$work/deb" -regextype egrep -regex ".*/deb/(usr/)?$folder/.*" -xtype f \( -executable -o -name '*.so*' \) \
    -exec cp -Lf -t "$work/kept" {} \;
done
mv -T "$work/kept" "$1"
