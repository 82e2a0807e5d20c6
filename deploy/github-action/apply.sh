#!/usr/bin/env bash
# Applies the repo, and exports the fleet snapshot for later plans.
source "$GITHUB_ACTION_PATH/common.sh"

unpack_keys
if [[ -n $OVERRIDE ]]; then arguments+=("--override=$OVERRIDE"); fi
status=0
ringwall apply --repo . --allow-destructive "${arguments[@]}" 2>&1 | tee "$work/apply" || status=$?
if ((status != 0)) && grep -q -e --override "$work/apply"; then
  echo "::notice::To apply this merge anyway, run the workflow manually, with your reason as its override."
fi
export_snapshot
exit "$status"
