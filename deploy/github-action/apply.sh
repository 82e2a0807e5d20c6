#!/usr/bin/env bash
# Applies the repo, and exports the fleet snapshot for later plans.
source "$GITHUB_ACTION_PATH/common.sh"

unpack_keys
status=0
ringwall apply --repo . --allow-destructive --wait "${arguments[@]}" || status=$?
ringwall get workloads --export "$work/estate.json"
exit "$status"
