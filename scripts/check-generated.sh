#!/usr/bin/env sh
# Regenerates the protobuf code in a temporary folder and compares it with the committed code.
set -eu
fresh=$(mktemp -d)
trap 'rm -rf "$fresh"' EXIT
sed "s#packages/wire/src/gen#$fresh#" buf.gen.yaml > "$fresh/../buf.gen.$$.yaml"
buf generate --template "$fresh/../buf.gen.$$.yaml"
rm -f "$fresh/../buf.gen.$$.yaml"
diff -r "$fresh" packages/wire/src/gen || {
  echo "The generated code does not match proto/: run 'pnpm generate' and commit it."
  exit 1
}
echo "generated code is up to date"
