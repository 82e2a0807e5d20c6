#!/usr/bin/env bash
# Plans a pull request against the latest fleet snapshot, without credentials, and posts the result.
source "$GITHUB_ACTION_PATH/common.sh"

api=repos/$GITHUB_REPOSITORY
artifact=estate-$RINGWALL_ENVIRONMENT
default_ref=refs/remotes/origin/$DEFAULT_BRANCH
comment=$work/comment.md

post_comment() {
  if [[ ! -s $comment ]]; then
    echo "**ringwall plan failed for $RINGWALL_ENVIRONMENT. Nothing was checked.** See the job's log." >"$comment"
  fi
  tee -a "$GITHUB_STEP_SUMMARY" <"$comment"
  # A merge queue's run has no pull request.
  [[ -n $PULL_REQUEST ]] || return 0
  # The token of a fork's pull request is read-only.
  gh api --silent "$api/issues/$PULL_REQUEST/comments" -F "body=@$comment" ||
    echo "::warning::The comment could not be posted. Read it in the job's summary."
}
trap post_comment EXIT

# Any run can upload an artifact of this name, and a fork's branch or a tag can have the default
# branch's name. So trust only a push, a manual or a scheduled run of a commit on the default branch.
gh api --paginate "$api/actions/artifacts?name=$artifact&per_page=100" --jq '
  .artifacts[] | select(.expired | not) | .created_at as $time | .workflow_run
  | select(.head_repository_id == .repository_id and .head_branch == env.DEFAULT_BRANCH)
  | "\($time) \(.id) \(.head_sha)"' | sort -r >"$work/artifacts"
while read -r time run commit; do
  git merge-base --is-ancestor "$commit" "$default_ref" 2>/dev/null || continue
  event=$(gh api "$api/actions/runs/$run" --jq .event)
  [[ $event == push || $event == workflow_dispatch || $event == schedule ]] || continue

  gh run download "$run" --repo "$GITHUB_REPOSITORY" --name "$artifact" --dir "$work"
  status=0
  ringwall plan --estate "$work/estate.json" --markdown "${arguments[@]}" >"$comment" || status=$?
  if [[ -s $comment ]]; then printf '\nThe fleet snapshot is from %s.\n' "$time" >>"$comment"; fi
  exit "$status"
done <"$work/artifacts"

# A snapshot can exist only once the default branch has both this environment and this action.
status=0
reason="The first apply creates the fleet snapshot that these checks need."
target=$(git ls-tree "$default_ref" "targets/$RINGWALL_ENVIRONMENT.yaml")
if [[ -n $target ]] && git grep -q deploy/github-action "$default_ref" -- .github/workflows; then
  status=1
  reason="This job fails, because the fleet snapshot is missing or has expired."
  reason+=" A manual run of the workflow renews it, in a public repository only with \`public-snapshot\`."
fi
ringwall lint repo >"$work/lint" 2>&1 || status=$?
echo "::warning::Only the files were checked. $reason"
cat >"$comment" <<COMMENT
### ringwall: no plan for $RINGWALL_ENVIRONMENT

**Not checked:** which connections open or close, \`--fail-on\`, the connection tests, drift, and what would stop the apply.
$reason

**Checked:** whether the files are valid.

$(sed -n '1,100s/^/    /p' "$work/lint")
COMMENT
exit "$status"
