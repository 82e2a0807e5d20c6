import { EffectFailed, type Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { CommitEntry, ConfigLog } from "@ringwall/streams";
import { type CommitRequest, type CommitResponse, toHex } from "@ringwall/wire";
import type { KeeperLogs } from "../context.ts";
import { accepted } from "./commit-responses.ts";
import { commitInputs, confirmBy } from "./summaries.ts";

const REQUEST_ID_BYTES = 16;

/**
 * Runs `commit`, and answers a repeated request with the commit that an earlier attempt has stored.
 * A repetition never stores a second one, because its expected parent is no longer the head. The
 * search comes last, since the earlier attempt may still be running. Throws ApiFailure and EffectFailed.
 */
export function* commitOnce(
  { config }: KeeperLogs,
  request: CommitRequest,
  author: string,
  commit: () => Task<CommitResponse>,
): Task<CommitResponse> {
  const { length } = request.requestId;
  if (length === 0 || request.dryRun) return yield* commit();
  if (length !== REQUEST_ID_BYTES) {
    throw new ApiFailure("invalid", `the request id has ${length} bytes, not ${REQUEST_ID_BYTES}`);
  }
  const id = toHex(request.requestId);
  const findStored = () => {
    const { log } = config;
    const stored = log.commits.findLast((each) => each.requestId === id && each.author === author);
    return stored && storedResponse(log, stored, request);
  };
  let response: CommitResponse;
  try {
    response = yield* commit();
  } catch (error) {
    const stored = (error instanceof ApiFailure || error instanceof EffectFailed) && findStored();
    if (stored) return stored;
    throw error;
  }
  const { result } = response;
  if (result.case === "accepted" && !result.value.unchanged) return response;
  if (result.case === "conflict") {
    const winner = successorOf(config.log, toHex(request.expectedParent));
    result.value.isOtherRequest =
      winner !== undefined && (winner.requestId !== "" || winner.author !== author);
  }
  return findStored() ?? response;
}

function successorOf({ commits }: ConfigLog, parent: string): CommitEntry | undefined {
  const index = commits.findLastIndex(({ id }) => id === parent);
  return index < 0 && parent !== "" ? undefined : commits[index + 1];
}

function storedResponse(
  log: ConfigLog,
  commit: CommitEntry,
  { confirmWithinMs }: CommitRequest,
): CommitResponse {
  const outcome = log.settlements.findLast(({ id }) => id === commit.id)?.outcome;
  if (outcome === "rolled-back") {
    const message = `commit ${commit.sequence} was stored, but has been rolled back since`;
    throw new ApiFailure("refused", message);
  }
  // A client takes a missing deadline for a keeper that has ignored it.
  const deadline =
    outcome === "confirmed" ? commit.timeUnixMs + confirmWithinMs : confirmBy(log, commit);
  return accepted(commitInputs(log, commit), false, [], deadline);
}
