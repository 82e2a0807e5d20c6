import { create, toBinary } from "@bufbuild/protobuf";
import { EffectFailed, sampledTrace, type Task } from "@ringwall/actor";
import type { HeadTree, ProposedChange } from "@ringwall/config-tree";
import type { Configuration } from "@ringwall/policy";
import {
  append,
  type CommitEntry,
  encodeChange,
  encodeChangeList,
  PART_BYTES,
} from "@ringwall/streams";
import {
  type CommitRequest,
  type ConfigCommit,
  ConfigCommitSchema,
  ConfigRecordSchema,
  fromHex,
  type Inputs,
  InputsSchema,
  toHex,
} from "@ringwall/wire";
import type { KeeperLogs } from "../context.ts";
import { highestOf } from "../highest.ts";
import type { BlobStore } from "./blob-store.ts";
import { treeDigest } from "./tree-digest.ts";

interface WriterDeps {
  readonly context: KeeperLogs;
  readonly blobs: BlobStore;
  readonly head: HeadTree;
}

/** The trace context and start time of a request. */
export interface Origin {
  readonly trace: string | undefined;
  readonly sinceUnixMs: number;
}

/** The CONFIG state that a commit is based on. */
export interface Base {
  readonly head: CommitEntry | undefined;
  readonly sequence: number;
  readonly generation: bigint;
}

/** Builds the record of a commit, without its id. Throws EffectFailed. */
export function* buildCommit(
  { context, blobs }: WriterDeps,
  request: CommitRequest,
  proposed: ProposedChange,
  ledger: string,
  base: Base,
  isUrgent: boolean,
): Task<ConfigCommit> {
  const { wallMs } = context.moment();
  const treeSha256 = yield* treeDigest(proposed.files);
  const commit = create(ConfigCommitSchema, {
    parent: fromHex(base.head?.id ?? ""),
    author: request.author,
    message: request.message,
    timeUnixMs: BigInt(Math.trunc(wallMs)),
    treeSha256,
    ledgerSha256: fromHex(ledger),
    ...encodeChange(proposed.change),
    weakens: request.weakens,
    revision: request.revision,
    confirmWithinMs: request.confirmWithinMs,
    confirms: request.confirms,
    repo: request.repo,
    formerRepo: request.formerRepo,
    gitRoot: request.gitRoot,
    appliesFiles: request.appliesFiles,
    restores: request.restores,
    requestId: request.requestId,
  });
  if (base.head === undefined) {
    commit.generation = highestOf([BigInt(Math.trunc(wallMs)), base.generation]);
    commit.environment = context.environment;
  }
  if (toBinary(ConfigCommitSchema, commit).length > PART_BYTES - 1_024) {
    const list = encodeChangeList({ puts: commit.puts, deletes: commit.deletes });
    commit.changesBlob = fromHex(yield* blobs.write(list, isUrgent));
    commit.puts = [];
    commit.deletes = [];
  }
  return commit;
}

/** Appends a commit to CONFIG, and returns its inputs. Throws EffectFailed. */
export function* storeCommit(
  { context, head }: WriterDeps,
  commit: ConfigCommit,
  base: Base,
  admitted: Configuration,
  origin: Origin,
  isUrgent: boolean,
): Task<Inputs> {
  const { config } = context;
  const own = sampledTrace(origin.trace, context.traceRatio, context.moment().random);
  const record = create(ConfigRecordSchema, { record: { case: "commit", value: commit } });
  head.propose(toHex(commit.id), admitted);
  const sequence = yield* append({
    stream: "CONFIG",
    subject: context.names.configCommit,
    payload: toBinary(ConfigRecordSchema, record),
    headers: { "Rw-Type": "ConfigRecord" },
    fence: { sequence: base.sequence, write: context.nextWrite() },
    trace: own,
    isUrgent,
  });
  // If the log was rolled back and grew again, the fence can match by coincidence. Read the
  // record back to verify that it follows the head.
  yield* config.waitForSequence(sequence);
  if (config.log.idAt(sequence) !== toHex(commit.id)) {
    const detail = `CONFIG was rolled back: its record ${sequence} does not follow the head`;
    throw new EffectFailed("append", "fence-lost", detail);
  }
  if (own !== undefined) recordSpan(context, commit, sequence, origin, own);
  context.outbox.count("ringwall_commits_total");
  context.outbox.log(
    "info",
    "stored a configuration commit",
    { sequence, author: commit.author },
    own,
  );
  return create(InputsSchema, {
    generation: highestOf([commit.generation, base.generation]),
    configSequence: BigInt(sequence),
    commitId: commit.id,
  });
}

function recordSpan(
  { tasks }: KeeperLogs,
  commit: ConfigCommit,
  sequence: number,
  origin: Origin,
  trace: string,
): void {
  const work = { trace, parent: origin.trace, sinceUnixMs: origin.sinceUnixMs };
  tasks.span("commit", work, {
    "ringwall.commit": toHex(commit.id),
    "ringwall.config_sequence": sequence,
    "ringwall.puts": commit.puts.length,
    "ringwall.deletes": commit.deletes.length,
  });
}
