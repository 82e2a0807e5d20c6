#!/bin/bash
# fetch-alertmanager.sh FOLDER: unpacks Debian's Alertmanager into FOLDER. Installing it would start a service.
set -euo pipefail
source "$(dirname "$0")/../../../../scripts/debian-packages.sh"

mkdir -p "$(dirname "$1")"
work=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf "$work"' EXIT

open_debian_suite "$work/apt" trixie
unpack_debian "$work/deb" prometheus-alertmanager
mv -T "$work/deb" "$1"
