#!/bin/sh
# Commits the example's rules and routes. An existing configuration is left as it is.
set -eu
cd "$(dirname "$0")"
. ./retry.sh

# Any arguments are a wrapper for the request.
exit_if_committed() {
  history=$("$@" ringwall history --limit 1) || exit
  case $history in
    "no commit yet"*) ;;
    *) echo "keeping the existing configuration"; exit 0 ;;
  esac
}

# Each attempt checks first, because an attempt that timed out, or a user, may have committed.
commit() {
  exit_if_committed
  applied=0
  { notes=$(ringwall apply -f rules.yaml routes.yaml --message "Example of docker compose" \
    --override "the example denies bastion-1 on purpose" --wait=60 2>&1 >&3) || applied=$?; } 3>&1
  # Hosts that have just started have no week of flows, and bastion-1 may have called already.
  echo "$notes" | sed '/^warning\[flow-/d' >&2
  return "$applied"
}

exit_if_committed retry "list the commits"

# If a host never reports its addresses, `apply` warns of the rules that match no workload.
echo "waiting for the five hosts to report their addresses"
deadline=$(($(date +%s) + 60))
while [ "$(date +%s)" -lt "$deadline" ]; do
  workloads=$(retry "list the hosts" ringwall get workloads)
  [ "$(echo "$workloads" | grep -cE ' ([0-9]+\.){3}[0-9]+')" -lt 5 ] || break
  sleep 1
done

status=0
retry "commit the example" commit || status=$?
case $status in
  # Refused, perhaps only because another commit came first.
  6) exit_if_committed retry "list the commits" ;;
  # The rules are committed, but a host does not enforce them. The console starts, and shows why.
  7) echo "Some hosts enforce nothing. See the console, or: docker compose logs web-1"; exit 0 ;;
esac
exit "$status"
