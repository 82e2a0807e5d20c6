import { type Task, yieldToMailbox } from "@ringwall/actor";
import { firstIndex } from "@ringwall/basics";
import { compareBytes } from "@ringwall/byte-order";
import { type CommitEntry, keyOf, type TreeChange } from "@ringwall/streams";
import { Layer } from "@ringwall/wire";

const COMMITS_PER_STEP = 5_000;

/**
 * Returns the last of `commits`, up to `until`, that changed the content of the effective file at a
 * path. The environment layer overrides the core layer.
 */
export function* findLastChange<Commit extends Pick<CommitEntry, "change">>(
  commits: readonly Commit[],
  until: Commit,
  path: string,
): Task<Commit | undefined> {
  const [coreKey, environmentKey] = [keyOf(Layer.CORE, path), keyOf(Layer.ENVIRONMENT, path)];
  let core: string | undefined;
  let environment: string | undefined;
  let last: Commit | undefined;
  for (const [at, commit] of commits.entries()) {
    const before = environment ?? core;
    core = digestAfter(commit.change, coreKey, core);
    environment = digestAfter(commit.change, environmentKey, environment);
    if ((environment ?? core) !== before) last = commit;
    if (commit === until) break;
    if ((at + 1) % COMMITS_PER_STEP === 0) yield* yieldToMailbox();
  }
  return last;
}

function digestAfter(
  { puts, deletes }: TreeChange,
  key: string,
  before: string | undefined,
): string | undefined {
  const put = puts[firstIndex(puts, (file) => compareBytes(file.key, key) >= 0)];
  if (put?.key === key) return put.sha256;
  const deleted = deletes[firstIndex(deletes, (each) => compareBytes(each, key) >= 0)];
  return deleted === key ? undefined : before;
}
