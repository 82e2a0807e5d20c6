# shellcheck shell=bash
# Shared by the action's scripts.
set -euo pipefail

# Files stay out of the workspace, where they would mark the applied revision as dirty.
work=$RUNNER_TEMP/ringwall
cli=$RUNNER_TEMP/ringwall-cli
mkdir -p "$work"
PATH=$cli/bin:$PATH

fail() {
  echo "::error::$1"
  exit 1
}

# xargs splits at spaces and respects quotes. Unlike eval, it expands and runs nothing.
xargs -r printf '%s\0' <<<"${ARGUMENTS:-}" >"$work/arguments"
# shellcheck disable=SC2034 # used by the other scripts
mapfile -d '' arguments <"$work/arguments"

# Unpacks $KEYS for the CLI. action.yml removes the folder, however the step ends.
unpack_keys() {
  export RINGWALL_CONTEXT=$work/keys
  mkdir -m 700 "$RINGWALL_CONTEXT"
  base64 -d <<<"$KEYS" | tar -xz --no-overwrite-dir -C "$RINGWALL_CONTEXT" ||
    fail "The input keys is not a tar.gz file in base64. Store the secret again."
  unset KEYS
}
