import { isSignedBy } from "@ringwall/keys";
import { nodeWorkloadId } from "@ringwall/kubernetes";
import {
  type JoinRequest,
  type ReviewPodResponse,
  type SignedJoin,
  type TokenRecord,
  usesOf,
} from "@ringwall/wire";

/** Why a join request was refused, and how to fix it. */
export interface JoinRefusal {
  readonly code: string;
  readonly message: string;
}

/** A disposable token lists this many keys, so that a host which repeats its request counts once. */
const DISPOSABLE_USES_KEPT = 256;

/** Maximum clock skew between a joining host and this service. */
const SKEW_MS = 10 * 60_000;

/**
 * Checks that a join request is recent and signed by both the token's key and the host's key.
 * Returns the refusal, or undefined if it is valid.
 */
export function checkJoinSignature(
  signed: SignedJoin,
  { token, key, timeUnixMs }: JoinRequest,
  wallMs: number,
): JoinRefusal | undefined {
  const { request, tokenSignature, keySignature } = signed;
  if (!isSignedBy(token, request, tokenSignature) || !isSignedBy(key, request, keySignature)) {
    return { code: "unsigned", message: "the request is not signed by the keys that it names" };
  }
  if (Math.abs(Number(timeUnixMs) - wallMs) <= SKEW_MS) return undefined;
  const message = `the host's clock is more than 10 minutes from the registrar's (${new Date(wallMs).toISOString()}); correct the wrong clock`;
  return { code: "stale-request", message };
}

/** Returns why the token does not admit this host, or undefined if it does. */
export function checkJoinToken(
  token: TokenRecord | undefined,
  { key, workloads }: JoinRequest,
  wallMs: number,
): JoinRefusal | undefined {
  const again = "ask an admin for a new one";
  if (token === undefined) {
    return { code: "token-unknown", message: `the join token is unknown; ${again}` };
  }
  if (token.revoked) {
    return { code: "token-revoked", message: `the join token was revoked; ${again}` };
  }
  const ended = Number(token.expiresUnixMs);
  if (ended <= wallMs) {
    const when = new Date(ended).toISOString();
    return { code: "token-expired", message: `the join token expired at ${when}; ${again}` };
  }
  const isCounted = token.serviceAccount === "" && !token.usedBy.includes(key);
  if (isCounted && usesOf(token) >= token.uses) {
    const uses = `${token.uses} ${token.uses === 1 ? "host" : "hosts"}`;
    return {
      code: "token-used-up",
      message: `the join token was already used by ${uses}; ${again}`,
    };
  }
  if (token.disposable && workloads.length > 1)
    return { code: "denied", message: "a disposable host joins for one workload only" };
  const foreign = workloads.find((id) => !allowsId(token, id));
  return foreign === undefined
    ? undefined
    : {
        code: "denied",
        message: `the join token is for ${token.ids.join(", ")}, not for ${foreign.slice(0, 80)}`,
      };
}

/** Returns the token after one more host has used it. */
export function withUse(token: TokenRecord, key: string): TokenRecord {
  const usedBy = [...token.usedBy, key];
  const dropped = token.disposable ? Math.max(0, usedBy.length - DISPOSABLE_USES_KEPT) : 0;
  return { ...token, usedBy: usedBy.slice(dropped), earlierUses: token.earlierUses + dropped };
}

/**
 * Checks a reviewed pod: it must use the token's service account and may join only as its own node.
 * Returns the refusal, or undefined if it may join.
 */
export function checkJoiningPod(
  token: TokenRecord,
  { error, serviceAccount, node }: ReviewPodResponse,
  workloads: readonly string[],
): JoinRefusal | undefined {
  if (error !== undefined) return error;
  if (serviceAccount !== token.serviceAccount) {
    const message = `the join token is for pods of ${token.serviceAccount}, not of ${serviceAccount}`;
    return { code: "denied", message };
  }
  const own = nodeWorkloadId(node);
  const foreign = workloads.find((id) => id !== own);
  return foreign === undefined
    ? undefined
    : {
        code: "denied",
        message: `the pod runs on node ${node}: it joins as ${own}, not as ${foreign.slice(0, 80)}`,
      };
}

/** Returns whether the token lists this exact id, rather than only a matching pattern. */
export function listsExactId(token: TokenRecord, id: string): boolean {
  return token.ids.includes(id);
}

function allowsId(token: TokenRecord, id: string): boolean {
  return token.ids.some((pattern) => matches(pattern.split("*"), id));
}

// Glob match. Searches for each part after the previous one without backtracking, so no pattern is
// slow.
function matches([first = "", ...rest]: readonly string[], id: string): boolean {
  const last = rest.pop();
  if (last === undefined) return id === first;
  if (!id.startsWith(first) || !id.endsWith(last) || id.length < first.length + last.length) {
    return false;
  }
  let at = first.length;
  for (const part of rest) {
    const found = id.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return at <= id.length - last.length;
}
