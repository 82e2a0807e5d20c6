# Functions for the steps that run while the control plane starts.
ringwall() { node /opt/ringwall/entrypoint.mjs ringwall "$@"; }

# retry WHAT COMMAND…: repeats COMMAND while it exits with 4, which means that the control plane did
# not answer. There is no deadline, because a busy machine can take any time. Any other code is
# final. A request that timed out may have taken effect, so COMMAND must be idempotent.
# COMMAND runs in a subshell. Its error is printed as an error only if it is final.
retry() {
  what=$1
  shift
  while :; do
    code=0
    { errors=$("$@" 2>&1 >&3) || code=$?; } 3>&1
    [ "$code" = 4 ] || break
    echo "waiting for the control plane to $what: $(echo "$errors" | sed -n 's/^error: //p')" >&2
    sleep 1
  done
  [ -z "$errors" ] || echo "$errors" >&2
  return "$code"
}
