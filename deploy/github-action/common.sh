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

# Exports the fleet snapshot, which action.yml uploads if it exists. A scheduled run's event may lack
# the repository, so this asks the API.
export_snapshot() {
  if [[ $PUBLIC_SNAPSHOT == true || $(gh api "repos/$GITHUB_REPOSITORY" --jq .private) == true ]]; then
    ringwall get workloads --export "$work/estate.json"
  else
    echo "::warning::The fleet snapshot was not uploaded, because this repository is public or its visibility is unknown." \
      "Plans need it. Make the repository private, or set public-snapshot: true to show everybody all addresses and documents."
  fi
}
