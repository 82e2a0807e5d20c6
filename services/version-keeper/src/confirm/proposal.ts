import { create } from "@bufbuild/protobuf";
import type { Sender, Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { Configuration } from "@ringwall/policy";
import {
  type ConfigLog,
  encodeChange,
  layerName,
  planRevert,
  type UnconfirmedCommit,
} from "@ringwall/streams";
import { type CommitRequest, CommitRequestSchema, fromHex, Layer, toHex } from "@ringwall/wire";
import type { BlobStore } from "../config/blob-store.ts";
import { restoredLedger } from "./restored-ledger.ts";

/** Maximum confirmation timeout: 7 days. */
const MAX_CONFIRM_MS = 7 * 24 * 60 * 60 * 1_000;

/** Maximum files listed in a message. The rest are only counted. */
const MAX_LISTED = 5;

/** A proposed commit. */
export interface Proposal {
  readonly request: CommitRequest;
  /** The requester. Absent if the keeper itself makes the commit. */
  readonly sender?: Sender;
  /** The name that the sender gave with `--author`. */
  readonly claimedAuthor?: string;
  /** Set if this is the keeper's rollback of another commit. */
  readonly takesBack?: Rollback;
}

/** Rollback fields, which only the keeper may set on a commit. */
interface Rollback {
  readonly id: string;
  /** Returns the digest of the ledger after the rollback, or an empty string if there is none. */
  readonly ledger: () => Task<string>;
  /** Returns the hosts that the rollback takes out of enforced mode. */
  readonly releases: (before: Configuration, after: Configuration) => Task<readonly string[]>;
}

/** Builds the commit that rolls back the unconfirmed commit, on top of the current head. */
export function proposeRollback(
  log: ConfigLog,
  { commit, withinMs }: UnconfirmedCommit,
  blobs: BlobStore,
  releases: Rollback["releases"],
): Proposal {
  const restored = planRevert(log, commit);
  const { change, left } = restored;
  const why = `nobody confirmed it within ${durationText(withinMs)}`;
  const stays =
    left.length === 0
      ? ""
      : `; left as later commits wrote them: ${left.slice(0, MAX_LISTED).map(nameOfKey).join(", ")}`;
  const more = left.length > MAX_LISTED ? ` and ${left.length - MAX_LISTED} more` : "";
  const request = create(CommitRequestSchema, {
    expectedParent: fromHex(log.head?.id ?? ""),
    author: "ringwall",
    message: `take back commit ${commit.sequence} by ${commit.author}: ${why}${stays}${more}`,
    environment: log.environment,
    ...encodeChange(change),
  });
  const ledger = () => restoredLedger(blobs, restored);
  return { request, takesBack: { id: commit.id, ledger, releases } };
}

/** Validates a request's `confirms` and `confirmWithinMs` fields. Throws ApiFailure. */
export function checkConfirmFields(log: ConfigLog, request: CommitRequest): void {
  const waiting = log.unconfirmed?.commit;
  const confirms = toHex(request.confirms);
  if (confirms !== "" && confirms !== waiting?.id) {
    const other = waiting === undefined ? "no commit is" : `commit ${waiting.sequence} is`;
    const message = `commit ${confirms.slice(0, 12)} is not awaiting confirmation (${other}); see \`ringwall history\``;
    throw new ApiFailure("refused", message);
  }
  const isChange = request.puts.length + request.deletes.length + request.weakens.length > 0;
  if (confirms !== "" && (isChange || request.changesBlob.length > 0)) {
    throw new ApiFailure("invalid", "a confirmation can't include other changes");
  }
  const withinMs = Number(request.confirmWithinMs);
  if (withinMs > MAX_CONFIRM_MS) {
    const message = `the confirmation timeout is ${withinMs} ms, the limit is ${MAX_CONFIRM_MS}`;
    throw new ApiFailure("invalid", message);
  }
  if (withinMs > 0 && waiting !== undefined) {
    const message = `commit ${waiting.sequence} by ${waiting.author} is still awaiting confirmation; run \`ringwall confirm\` first, or wait for its rollback`;
    throw new ApiFailure("refused", message);
  }
}

function durationText(ms: number): string {
  return ms % 60_000 === 0 ? `${ms / 60_000} min` : `${Math.round(ms / 1_000)} s`;
}

function nameOfKey(key: string): string {
  const slash = key.indexOf("/");
  const layer = Number(key.slice(0, slash)) === Layer.CORE ? Layer.CORE : Layer.ENVIRONMENT;
  return `${layerName({ layer })}/${key.slice(slash + 1)}`;
}
