# Functions for the steps that run while the control plane starts.
ringwall() { node /opt/ringwall/entrypoint.mjs ringwall "$@"; }

# retry WHAT COMMAND…: repeats COMMAND while it exits with 4, which means that the control plane did
# not answer. There is no deadline, because a busy machine can take any time. Any other code is
# final. A request that timed out may have taken effect, so COMMAND must be idempotent.
retry() {
  what=$1
  shift
  until "$@"; do
    code=$?
    [ "$code" = 4 ] || return "$code"
    echo "waiting for the control plane to $what; trying again" >&2
    sleep 1
  done
}
