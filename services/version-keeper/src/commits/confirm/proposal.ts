import { create } from "@bufbuild/protobuf";
import type { Sender, Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { Configuration } from "@ringwall/policy";
import { type ConfigLog, encodeChange, layerName, type UnconfirmedCommit } from "@ringwall/streams";
import {
  type CommitRequest,
  CommitRequestSchema,
  type Ending,
  fromHex,
  Layer,
  OWN_AUTHOR,
  toHex,
} from "@ringwall/wire";
import { abbreviate } from "../abbreviate.ts";
import type { QuarantineDeps } from "../quarantine/head-documents.ts";
import { planRollback, readRollbackBase } from "../quarantine/plan-rollback.ts";

/** Maximum confirmation timeout: 7 days. */
const MAX_CONFIRM_MS = 7 * 24 * 60 * 60 * 1_000;

/** A proposed commit. */
export interface Proposal {
  readonly request: CommitRequest;
  /** The requester. Absent if the keeper itself makes the commit. */
  readonly sender?: Sender;
  /** The name that the sender gave with `--author`. */
  readonly claimedAuthor?: string;
  /** Set if this is the keeper's rollback of another commit. */
  readonly takesBack?: Rollback;
  /** The id of the unconfirmed commit, if this commit decides about its deadline after a restore. */
  readonly suspends?: string;
  readonly keepsDeadline?: string;
  /** True if this commit repeats the quarantines that a restore has lost. */
  readonly repeatsQuarantines?: boolean;
  /** The disposable host whose documents this commit removes. */
  readonly forgetsMachine?: string;
  /** The rules and grants whose deadlines have passed. */
  readonly endings?: Ending[];
  /** True if the commit is part of accepting a state, so that it is made while that is held. */
  readonly ignoresHold?: boolean;
}

/** Rollback fields, which only the keeper may set on a commit. */
interface Rollback {
  readonly id: string;
  /** Returns the hosts that the rollback takes out of enforced mode. */
  readonly releases: (before: Configuration, after: Configuration) => Task<readonly string[]>;
}

/** Builds a commit of the keeper's own that follows the head and changes no file. */
export function ownProposal({ head, environment }: ConfigLog, message: string): Proposal {
  const expectedParent = fromHex(head?.id ?? "");
  const author = OWN_AUTHOR;
  return { request: create(CommitRequestSchema, { expectedParent, author, message, environment }) };
}

/**
 * Builds the commit that rolls back the unconfirmed commit, on top of the current head. `rejection`
 * is a person's request to do so. Throws ApiFailure and EffectFailed.
 */
export function* proposeRollback(
  deps: QuarantineDeps,
  { commit, withinMs }: UnconfirmedCommit,
  rejection?: CommitRequest,
): Task<Proposal> {
  const { context, fleet } = deps;
  // Read before planning, so that a commit which arrives meanwhile causes a conflict.
  const base = ownProposal(context.config.log, "").request;
  const plan = yield* planRollback(deps, commit, yield* readRollbackBase(deps));
  const { change, left, needed, recreated, endedGrants, keptEnforced } = plan;
  const note = (text: string, names: readonly string[]) =>
    names.length === 0 ? [] : [`${text}: ${abbreviate(names)}`];
  const notes = [
    rejection
      ? rejection.message || "rejected"
      : `nobody confirmed it within ${durationText(withinMs)}`,
    ...note("left as later commits wrote them", left.map(nameOfKey)),
    ...note("left because later commits need them", needed.map(nameOfKey)),
    ...note("brought back because restored files need them", recreated.map(nameOfKey)),
    ...note("not brought back, because they are grants", endedGrants),
    ...note("enforced until released from quarantine", keptEnforced),
  ];
  const request = {
    ...base,
    author: rejection?.author ?? base.author,
    message: `take back commit ${commit.sequence} by ${commit.author}: ${notes.join("; ")}`,
    ...encodeChange(change),
  };
  function* releases(before: Configuration, after: Configuration): Task<readonly string[]> {
    // The registry may have changed since the plan was made.
    return plan.releases(before, after, yield* fleet.members());
  }
  return { request, takesBack: { id: commit.id, releases } };
}

/** Validates a request's `confirms`, `rejects` and `confirmWithinMs` fields. Throws ApiFailure. */
export function checkConfirmFields(log: ConfigLog, request: CommitRequest): void {
  const waiting = log.unconfirmed?.commit;
  const confirms = toHex(request.confirms) || toHex(request.rejects);
  if (confirms !== "" && confirms !== waiting?.id) {
    const other = waiting === undefined ? "no commit is" : `commit ${waiting.sequence} is`;
    const message = `commit ${confirms.slice(0, 12)} is not awaiting confirmation (${other}); see \`ringwall history\``;
    throw new ApiFailure("refused", message);
  }
  const isChange = request.puts.length + request.deletes.length + request.weakens.length > 0;
  if (confirms !== "" && (isChange || request.changesBlob.length > 0)) {
    throw new ApiFailure("invalid", "a confirmation can't include other changes");
  }
  const isCombined = request.confirms.length + request.ledgerSha256.length > 0;
  if (
    request.rejects.length > 0 &&
    (isCombined || request.dryRun || request.confirmWithinMs > 0n)
  ) {
    throw new ApiFailure("invalid", "a rejection can't be combined with another request");
  }
  const withinMs = Number(request.confirmWithinMs);
  if (withinMs > MAX_CONFIRM_MS) {
    const message = `the confirmation timeout is ${withinMs} ms, the limit is ${MAX_CONFIRM_MS}`;
    throw new ApiFailure("invalid", message);
  }
  if (withinMs > 0 && waiting !== undefined) {
    const otherwise = log.unconfirmed?.isSuspended ? "add --reject to it" : "wait for its rollback";
    const message = `commit ${waiting.sequence} by ${waiting.author} is still awaiting confirmation; run \`ringwall confirm\` first, or ${otherwise}`;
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
