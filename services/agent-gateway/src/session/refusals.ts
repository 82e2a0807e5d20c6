import { type Hello, toHex } from "@ringwall/wire";
import { MAX_PARKED_DIGESTS } from "../limits.ts";

/**
 * The retry state of a body that the host has refused, or may have refused.
 * - `once`: refused as a delta. It may be sent once more, as a snapshot.
 * - `parked`: not sent again.
 * - `unknown`: the push's outcome was lost. It may have been refused, so only a snapshot is sent.
 * - `tried`: that snapshot was sent. The agent's next report decides.
 */
type Refusal = "once" | "parked" | "unknown" | "tried";

/** An immutable map of retry states by body digest, oldest first. */
export type Refusals = ReadonlyMap<string, Refusal>;

/** The shared empty map, for hosts that have refused nothing. */
export const NO_REFUSALS: Refusals = new Map();

/** Records that the host refused a body. A refused delta gets one retry; a snapshot is parked. */
export function markRefused(refusals: Refusals, digest: string, asDelta: boolean): Refusals {
  return digest === "" || refusals.get(digest) === "parked"
    ? refusals
    : withRefusal(refusals, digest, asDelta ? "once" : "parked");
}

/** Records that the outcome of a body's push was lost. */
export function markUnanswered(refusals: Refusals, digest: string): Refusals {
  return refusals.has(digest) ? refusals : withRefusal(refusals, digest, "unknown");
}

/**
 * Records that a body is being sent as a snapshot. A previously refused body is parked before it is
 * sent, so it is not sent again even if the outcome is lost.
 */
export function markSnapshotSent(refusals: Refusals, digest: string): Refusals {
  switch (refusals.get(digest)) {
    case "once":
      return withRefusal(refusals, digest, "parked");
    case "unknown":
      return withRefusal(refusals, digest, "tried");
    default:
      return refusals;
  }
}

/** Allows another retry of a parked body, because the host failed instead of refusing it. */
export function markHostFailed(refusals: Refusals, digest: string): Refusals {
  return refusals.get(digest) === "parked" ? withRefusal(refusals, digest, "once") : refusals;
}

/** Clears the retry state of a body that the host has applied. */
export function markApplied(refusals: Refusals, digest: string): Refusals {
  if (!refusals.has(digest)) return refusals;
  const rest = new Map(refusals);
  rest.delete(digest);
  return rest.size === 0 ? NO_REFUSALS : rest;
}

/** Returns the digests of the parked bodies. */
export function parkedOf(refusals: Refusals): readonly string[] {
  return refusals.size === 0 ? NO_DIGESTS : digestsOf(refusals, "parked");
}

/** Parks the refused bodies that a Hello lists, and clears the state of the body in force. */
export function mergeHelloRefusals(known: Refusals, hello: Hello, inForce: string): Refusals {
  const digests = hello.refusedDigests.slice(-MAX_PARKED_DIGESTS);
  const named = digests.filter(({ length }) => length === 32).map(toHex);
  return markApplied(markParked(named, known), inForce);
}

/** Returns `known` with the given bodies parked. */
export function markParked(digests: readonly string[], known: Refusals = NO_REFUSALS): Refusals {
  return digests.reduce((refusals, digest) => withRefusal(refusals, digest, "parked"), known);
}

const NO_DIGESTS: readonly string[] = [];

/** Sets a body's state as the newest entry. Keeps at most `MAX_PARKED_DIGESTS` entries per state. */
function withRefusal(refusals: Refusals, digest: string, refusal: Refusal): Refusals {
  const all = new Map(refusals);
  all.delete(digest);
  all.set(digest, refusal);
  const alike = digestsOf(all, refusal);
  if (alike.length > MAX_PARKED_DIGESTS) all.delete(alike[0] ?? "");
  return all;
}

function digestsOf(refusals: Refusals, wanted: Refusal): readonly string[] {
  return [...refusals].flatMap(([digest, refusal]) => (refusal === wanted ? [digest] : []));
}
