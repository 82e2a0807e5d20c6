#!/usr/bin/env bash
# GitHub does not enforce required inputs, and passes a missing secret as an empty string.
source "$GITHUB_ACTION_PATH/common.sh"

[[ -n $RINGWALL_ENVIRONMENT ]] || fail "The input environment is empty. Name a file in targets/, such as prod."
[[ $PUBLIC_SNAPSHOT =~ ^(true|false|)$ ]] || fail "The input public-snapshot must be true or false."
case $GITHUB_EVENT_NAME in
  pull_request | merge_group)
    [[ $HAS_KEYS == false ]] || fail "A pull request must not get keys. Remove the input keys from this job."
    ;;
  push | workflow_dispatch | schedule)
    [[ $HAS_KEYS == true ]] || fail "The input keys is empty. Store the secret in this job's GitHub environment."
    ;;
  *) fail "This action runs on pull_request, merge_group, push, workflow_dispatch and schedule, not on $GITHUB_EVENT_NAME." ;;
esac
if [[ $GITHUB_EVENT_NAME == workflow_dispatch ]]; then
  [[ $GITHUB_REF == "refs/heads/$DEFAULT_BRANCH" ]] || fail "A manual run applies its branch, so start it on $DEFAULT_BRANCH."
elif [[ -n $OVERRIDE ]]; then
  fail "Only a manual run may have the input override, because it would otherwise hold for every merge."
fi
