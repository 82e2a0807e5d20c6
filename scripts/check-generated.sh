#!/usr/bin/env sh
# Regenerates the protobuf code in a temporary folder and compares it with the committed code.
set -eu
fresh=$(mktemp -d)
trap 'rm -rf "$fresh"' EXIT

# check TEMPLATE FOLDER
check() {
  sed "s#$2#$fresh/gen#" "$1" > "$fresh/buf.gen.yaml"
  buf generate --template "$fresh/buf.gen.yaml"
  diff -r "$fresh/gen" "$2" || {
    echo "The code in $2 does not match its .proto files: run 'npm run generate' and commit it."
    exit 1
  }
}

check buf.gen.yaml packages/wire/src/gen
check services/agent/buf.gen.yaml services/agent/src/nri/gen
echo "generated code is up to date"
