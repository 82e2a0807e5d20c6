#!/usr/bin/env bash
# GitHub does not enforce required inputs, and passes a missing secret as an empty string.
source "$GITHUB_ACTION_PATH/common.sh"

[[ -n $RINGWALL_ENVIRONMENT ]] || fail "The input environment is empty. Name a file in targets/, such as prod."
case $GITHUB_EVENT_NAME in
  pull_request)
    [[ $HAS_KEYS == false ]] || fail "A pull request must not get keys. Remove the input keys from this job."
    ;;
  push | schedule)
    [[ $HAS_KEYS == true ]] || fail "The input keys is empty. Store the secret in this job's GitHub environment."
    ;;
  *) fail "This action runs on pull_request, push and schedule, not on $GITHUB_EVENT_NAME." ;;
esac
