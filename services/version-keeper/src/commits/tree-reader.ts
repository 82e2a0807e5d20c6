import { type Task, yieldToMailbox } from "@ringwall/actor";
import { firstIndex } from "@ringwall/basics";
import { ApiFailure } from "@ringwall/bus";
import { compareBytes } from "@ringwall/byte-order";
import type { Admission, BlobSource } from "@ringwall/config-tree";
import type { WrittenOwner } from "@ringwall/declared/ledger";
import { PARSER_RELEASE } from "@ringwall/policy";
import {
  type CommitEntry,
  type ConfigLog,
  encodeFilePut,
  type FileEntry,
  keyOf,
  LiveTree,
  PART_BYTES,
} from "@ringwall/streams";
import {
  type CallRequest,
  type CallResponseInit,
  type FilePut,
  fromHex,
  Layer,
  type OwnerQuery,
  toHex,
} from "@ringwall/wire";
import type { KeeperLogs } from "../context.ts";
import { findLastChanges } from "./last-change.ts";
import { findLastApplies } from "./repo-applies.ts";
import { commitSummary } from "./summaries.ts";
import { findWrittenOwners } from "./written-owners.ts";

const MAX_AUTHORS = 500;
const MAX_COUNTED_PREFIXES = 16;
const DEFAULT_FILES = 2_000;
const DEFAULT_COMMITS = 50;
const MAX_COMMITS = 1_000;

/** Estimated bytes per file entry excluding its path: digest, size and protobuf tags. */
const FILE_BYTES = 64;

/** Changes replayed per step when rebuilding an older tree. */
const CHANGES_PER_STEP = 10_000;

/** Returns why the unconfirmed commit is not rolled back. */
type DescribeWait = () => { readonly problem: string; readonly suspended?: boolean };

/** Reads the live tree at the head or at an earlier commit. */
export class TreeReader {
  readonly #context: KeeperLogs;
  readonly #blobs: BlobSource;
  readonly #admission: Admission;
  /** Caches the last older tree, because a client requests its pages in succession. */
  #older: { readonly commit: CommitEntry; readonly files: readonly FileEntry[] } | undefined;

  readonly #describeWait: DescribeWait;

  constructor(
    context: KeeperLogs,
    blobs: BlobSource,
    admission: Admission,
    describeWait: DescribeWait,
  ) {
    this.#context = context;
    this.#blobs = blobs;
    this.#admission = admission;
    this.#describeWait = describeWait;
  }

  /** Handles `config.tree`: returns one page of a commit's files. */
  *tree(request: CallRequest<"config.tree">): Task<CallResponseInit<"config.tree">> {
    const { countPrefixes } = request;
    if (countPrefixes.length > MAX_COUNTED_PREFIXES) {
      throw new ApiFailure(
        "invalid",
        `count_prefixes has ${countPrefixes.length} entries; at most ${MAX_COUNTED_PREFIXES} are allowed`,
      );
    }
    if (request.authorsOf.length > MAX_AUTHORS)
      throw new ApiFailure("invalid", `authors_of may have at most ${MAX_AUTHORS} entries`);
    const { config } = this.#context;
    yield* config.catchUp();
    const { log } = config;
    const environment = log.environment || this.#context.environment;
    const { windowMs, isStrict } = this.#context.options.guard;
    const guard = { guardMs: BigInt(windowMs), guardIsStrict: isStrict };
    const nowUnixMs = BigInt(Math.trunc(this.#context.moment().wallMs));
    const id = toHex(request.commitId);
    const commit = id === "" ? log.head : log.commits.findLast((each) => each.id === id);
    if (commit === undefined) {
      if (id === "") return { environment, nowUnixMs, ...guard };
      throw new ApiFailure("not_found", `CONFIG has no commit ${id}`);
    }
    const files = commit === log.head ? log.tree.sorted() : yield* this.#olderFiles(log, commit);
    const parsed = request.parsedForRelease === PARSER_RELEASE ? this.#admission : undefined;
    const page = pageOf(files, request.after, request.limit || DEFAULT_FILES, parsed);
    const applies = request.withApplies ? yield* findLastApplies(this.#blobs, log, commit) : [];
    const { lastChangeOf, authorsOf } = request;
    const paths = lastChangeOf === "" ? authorsOf : [lastChangeOf, ...authorsOf];
    const changes = yield* findLastChanges(log.commits, commit, paths);
    const changed = changes.get(lastChangeOf);
    const owners = request.owners && (yield* ownerPage(log, commit, request.owners));
    const waits = log.unconfirmed?.commit;
    return {
      ...page,
      ...owners,
      ...guard,
      applies: Array.from(applies, ([, apply]) => ({
        commit: commitSummary(log, apply),
        ledgerSha256: fromHex(apply.ledgerSha256),
      })),
      lastChange: changed && commitSummary(log, changed),
      authors: authorsOf.map((path) => {
        const { author = "", claimedAuthor = "" } = changes.get(path) ?? {};
        return { author, claimedAuthor };
      }),
      counts: countPrefixes.map((prefix) => countFiles(files, prefix)),
      commit: commitSummary(log, commit),
      environment,
      nowUnixMs,
      ledgerSha256: fromHex(commit.ledgerSha256),
      waiting: waits && { commit: commitSummary(log, waits), ...this.#describeWait() },
    };
  }

  /** Handles `config.commits`: returns one page of commits, newest first. */
  *commits(request: CallRequest<"config.commits">): Task<CallResponseInit<"config.commits">> {
    const { config } = this.#context;
    yield* config.catchUp();
    const { log } = config;
    const limit = Math.min(request.limit || DEFAULT_COMMITS, MAX_COMMITS);
    const before = Number(request.beforeSequence) || Number.POSITIVE_INFINITY;
    const end = log.commits.findLastIndex(({ sequence }) => sequence < before) + 1;
    const start = Math.max(0, end - limit);
    let bytes = 0;
    const commits = [];
    for (const commit of log.commits.slice(start, end).reverse()) {
      bytes +=
        3 * (commit.author.length + commit.claimedAuthor.length + commit.message.length) + 128;
      if (bytes > PART_BYTES && commits.length > 0) break;
      commits.push(commitSummary(log, commit));
    }
    return { commits, more: end - commits.length > 0 };
  }

  *#olderFiles(log: ConfigLog, commit: CommitEntry): Task<readonly FileEntry[]> {
    if (this.#older?.commit === commit) return this.#older.files;
    const tree = new LiveTree();
    let changes = 0;
    for (const earlier of log.commits) {
      tree.apply(earlier.change);
      if (earlier === commit) break;
      changes += earlier.change.puts.length + earlier.change.deletes.length + 1;
      if (changes >= CHANGES_PER_STEP) {
        changes = 0;
        yield* yieldToMailbox();
      }
    }
    const files = tree.sorted();
    this.#older = { commit, files };
    return files;
  }
}

/** Counts the files whose path has a prefix, by binary search in the sorted list. */
function countFiles(files: readonly FileEntry[], pathPrefix: string): number {
  let count = 0;
  for (const layer of [Layer.CORE, Layer.ENVIRONMENT]) {
    const prefix = keyOf(layer, pathPrefix);
    const start = firstIndex(files, ({ key }) => compareBytes(key, prefix) >= 0);
    const end = firstIndex(
      files,
      ({ key }) => compareBytes(key, prefix) > 0 && !key.startsWith(prefix),
    );
    count += end - start;
  }
  return count;
}

/** The owners take half a message at most, so a client that wants them asks for few files. */
function* ownerPage(
  { commits }: ConfigLog,
  commit: CommitEntry,
  { after, withDeleted }: OwnerQuery,
): Task<{ owners: WrittenOwner[]; moreOwners: boolean }> {
  const all = yield* findWrittenOwners(commits, commit, withDeleted);
  const rest = all.slice(firstIndex(all, ({ path }) => compareBytes(path, after) > 0));
  let bytes = 0;
  const owners = rest.filter(({ path, repo, scope }) => {
    bytes += FILE_BYTES + Buffer.byteLength(path + repo + scope);
    return bytes <= PART_BYTES / 2;
  });
  return { owners, moreOwners: owners.length < rest.length };
}

function pageOf(files: readonly FileEntry[], after: string, limit: number, parsed?: Admission) {
  let next = after === "" ? 0 : firstIndex(files, ({ key }) => compareBytes(key, after) > 0);
  const page: FilePut[] = [];
  const parsedDocuments: string[] = [];
  for (let bytes = 0; page.length < limit; next += 1) {
    const file = files[next];
    if (file === undefined) break;
    const whole = parsed?.serialize(file) ?? "";
    const document = Buffer.byteLength(whole) > PART_BYTES ? "" : whole;
    bytes += FILE_BYTES + Buffer.byteLength(file.path) + Buffer.byteLength(document);
    if (bytes > PART_BYTES && page.length > 0) break;
    page.push(encodeFilePut(file));
    if (parsed !== undefined) parsedDocuments.push(document);
  }
  return { files: page, parsedDocuments, more: next < files.length };
}
