/** Who may return without a join token: a disposable host that was removed while it could not be heard. */
import { type AgentSigners, readOrigin } from "@ringwall/keys";
import type { JoinRequest, TokenRecord } from "@ringwall/wire";
import type { JoinRefusal } from "./token-rules.ts";

/** A connected host renews its credential about every 30 days. An older one is from a discarded disk. */
const MAX_CREDENTIAL_DAYS = 60;
const DAY_MS = 86_400_000;

const HOW = "run `ringwall agent join` with a new token";

/** Returns the origin that the request's credential proves, or else the refusal. */
export function proveOrigin(
  signers: AgentSigners,
  { credential, key, workloads }: JoinRequest,
  nowMs: number,
): NonNullable<ReturnType<typeof readOrigin>> | JoinRefusal {
  const claims = signers.verifyHost(credential, nowMs);
  const origin = claims && readOrigin(claims);
  if (claims?.sub !== key || origin === undefined || workloads.join() !== claims.name)
    return { code: "denied", message: `this host did not join as that disposable host; ${HOW}` };
  if (nowMs - claims.iat * 1000 <= MAX_CREDENTIAL_DAYS * DAY_MS) return origin;
  return {
    code: "key-expired",
    message: `this host's key is over ${MAX_CREDENTIAL_DAYS} days old; ${HOW}`,
  };
}

/** A token that has expired or is used up still lets its hosts return. */
export function checkOriginToken(token: TokenRecord | undefined): JoinRefusal | undefined {
  if (token === undefined)
    return { code: "token-unknown", message: `this host's join token is unknown; ${HOW}` };
  return token.revoked
    ? { code: "token-revoked", message: `this host's join token was revoked; ${HOW}` }
    : undefined;
}
