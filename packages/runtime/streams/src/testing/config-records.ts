import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { type AcceptState, ConfigCommitSchema, ConfigRecordSchema, fromHex } from "@ringwall/wire";
import { ConfigLog, commitId } from "../index.ts";

/** Returns a `ConfigLog` with this many empty commits, in the environment "prod". */
export function configWith(commits: number, generation = 1_000n): ConfigLog {
  const log = new ConfigLog("commits");
  for (let n = 1; n <= commits; n += 1) {
    const commit = create(ConfigCommitSchema, {
      parent: fromHex(log.head?.id ?? ""),
      author: "a",
      generation: n === 1 ? generation : 0n,
      environment: n === 1 ? "prod" : "",
    });
    commit.id = commitId(commit);
    takeConfigRecord(log, n, { case: "commit", value: commit });
  }
  return log;
}

/** Applies a record to a `ConfigLog` at the given sequence. */
export function takeConfigRecord(
  log: ConfigLog,
  sequence: number,
  record: NonNullable<MessageInitShape<typeof ConfigRecordSchema>["record"]>,
): void {
  const payload = toBinary(ConfigRecordSchema, create(ConfigRecordSchema, { record }));
  log.fold({ subject: "rw.config.commit", sequence, payload, headers: {}, timeUnixMs: 0 });
}

/** Applies an AcceptState record to a `ConfigLog`. */
export function takeAcceptance(
  log: ConfigLog,
  sequence: number,
  value: Partial<AcceptState>,
): void {
  takeConfigRecord(log, sequence, {
    case: "acceptState",
    value: {
      $typeName: "ringwall.v1.AcceptState",
      generation: 0n,
      overruled: [],
      author: "op",
      claimedAuthor: "",
      timeUnixMs: 0n,
      ...value,
    },
  });
}
