#!/usr/bin/env bash
# Fails while the live configuration differs from the repo, and keeps one pull request with the drift.
source "$GITHUB_ACTION_PATH/common.sh"

api=repos/$GITHUB_REPOSITORY
branch=drift-$RINGWALL_ENVIRONMENT
title="Keep live changes in $RINGWALL_ENVIRONMENT"
author='github-actions[bot]'

# Prints the newest commit of the job's branch.
fetch_branch() {
  git fetch --quiet origin "refs/heads/$GITHUB_REF_NAME" && git rev-parse FETCH_HEAD
}

unpack_keys
export_snapshot

# The event's commit is old if the job has waited, and a merge can be applied during the check.
# Either would look like drift.
newest=$(fetch_branch)
for attempt in 1 2 3; do
  checked=$newest
  git switch --quiet --detach --discard-changes "$checked"
  git clean --quiet --force -d gateways
  status=0
  ringwall plan --check "${arguments[@]}" || status=$?
  ((status != 0)) || break
  pull_status=0
  ringwall pull --drift || pull_status=$?
  newest=$(fetch_branch)
  [[ $newest != "$checked" ]] || break
  ((attempt < 3)) || fail "The branch $GITHUB_REF_NAME changed during each check. Run this job again."
done
number=$(gh api "$api/pulls?state=open&head=$GITHUB_REPOSITORY_OWNER:$branch" --jq '.[0].number // empty')

if ((status == 0)); then
  # Merging it now would bring back a change that somebody has discarded.
  if [[ -n $number ]]; then gh api --silent -X PATCH "$api/pulls/$number" -f state=closed; fi
  exit 0
fi

body="These changes are live, but not in Git. Merge to keep them."
case $pull_status in
  0) ;;
  6) body+=" Other live changes conflict with Git and are missing here: see the nightly job's log." ;;
  *) exit "$pull_status" ;;
esac

git add gateways
if git diff --cached --quiet; then
  fail "The check failed, and there is no live change to propose. See the log above."
fi
git -c "user.name=$author" -c "user.email=$author@users.noreply.github.com" commit --quiet -m "$title"

if [[ -z $number ]]; then
  git push --force origin "HEAD:refs/heads/$branch"
  number=$(gh api "$api/pulls" -f "head=$branch" -f "base=$GITHUB_REF_NAME" -f "title=$title" -f "body=$body" --jq .number) ||
    fail "The drift is in the branch $branch. For a pull request, turn on 'Allow GitHub Actions to create and approve pull requests'."
else
  pushed=refs/remotes/origin/$branch
  committers=$(git log --format=%cn "HEAD..$pushed" | sort -u)
  if [[ -n $committers && $committers != "$author" ]]; then
    fail "There is drift. Pull request #$number was not updated, because somebody has added commits to it."
  fi
  # A needless push would dismiss the reviews.
  git diff --quiet HEAD "$pushed" || git push --force origin "HEAD:refs/heads/$branch"
  gh api --silent -X PATCH "$api/pulls/$number" -f "body=$body"
fi
fail "There is drift. Pull request #$number proposes to keep it."
