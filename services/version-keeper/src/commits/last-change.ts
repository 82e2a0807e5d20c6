import { type Task, yieldToMailbox } from "@ringwall/actor";
import { type CommitEntry, keyOf } from "@ringwall/streams";
import { Layer } from "@ringwall/wire";

const CHANGES_PER_STEP = 50_000;

/**
 * Returns, for each path, the last of `commits` up to `until` that changed the content of its effective file.
 * The environment layer overrides the core layer.
 */
export function* findLastChanges<Commit extends Pick<CommitEntry, "change">>(
  commits: readonly Commit[],
  until: Commit,
  paths: readonly string[],
): Task<ReadonlyMap<string, Commit>> {
  const keysOf = (path: string) => [keyOf(Layer.ENVIRONMENT, path), keyOf(Layer.CORE, path)];
  const wanted = new Map(paths.flatMap((path) => keysOf(path).map((key) => [key, path] as const)));
  const digests = new Map<string, string>();
  const effective = new Map<string, string | undefined>();
  const last = new Map<string, Commit>();
  let changes = 0;
  for (const commit of paths.length === 0 ? [] : commits) {
    const puts = commit.change.puts.filter(({ key }) => wanted.has(key));
    const deletes = commit.change.deletes.filter((key) => wanted.has(key));
    for (const key of deletes) digests.delete(key);
    for (const { key, sha256 } of puts) digests.set(key, sha256);
    for (const key of [...deletes, ...puts.map((file) => file.key)]) {
      const path = wanted.get(key) ?? "";
      const [environment, core] = keysOf(path).map((each) => digests.get(each));
      if ((environment ?? core) !== effective.get(path)) last.set(path, commit);
      effective.set(path, environment ?? core);
    }
    if (commit === until) break;
    changes += 10 + commit.change.puts.length + commit.change.deletes.length;
    if (changes < CHANGES_PER_STEP) continue;
    changes = 0;
    yield* yieldToMailbox();
  }
  return last;
}
