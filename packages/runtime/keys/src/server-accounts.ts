import { accountToken, operatorToken } from "./account.ts";
import { KeysError } from "./errors.ts";
import { accountsOf, type Root } from "./root.ts";
import { readToken, readUnverifiedClaims } from "./token.ts";

/** An issue time further ahead than this came from a wrong clock, and is not continued. */
const MAX_AHEAD_MS = 300_000;

/**
 * Returns the part of a server's configuration that lists the trusted operator and accounts. The
 * operator token in `previous`, the text being replaced, is kept: nats-server refuses a whole
 * reload, new certificates included, if that token differs
 * (https://github.com/nats-io/nats-operator/issues/240).
 */
export function serverAccounts(root: Root, nowMs: number, previous = ""): string {
  const accounts = accountsOf(root).map(
    (account) =>
      `  ${account.key.publicKey}: "${accountToken(root.operator, account, root.system.key.publicKey, nowMs)}"`,
  );
  return [
    `operator: "${stableOperatorToken(root, nowMs, previous)}"`,
    `system_account: ${root.system.key.publicKey}`,
    "resolver_preload {",
    ...accounts,
    "}",
    "",
  ].join("\n");
}

function stableOperatorToken({ operator, system }: Root, nowMs: number, previous: string): string {
  const token = /^operator: "(.+)"$/m.exec(previous)?.[1] ?? "";
  try {
    // Signatures are deterministic, so a token of these keys is reproduced exactly.
    if (operatorToken(operator, system, readToken(token, nowMs).iat * 1000) === token) return token;
  } catch (error) {
    if (!(error instanceof KeysError)) throw error;
  }
  return operatorToken(operator, system, nowMs);
}

/**
 * Returns the issue time for the accounts that replace `previous`. Of two versions of an account, a
 * server that starts or syncs takes the one issued later, in whole seconds, so the time must always grow.
 * See `saveIfNewer` in https://github.com/nats-io/nats-server/blob/v2.15.1/server/dirstore.go
 */
export function nextIssueTime(nowMs: number, previous = ""): number {
  const times = [...preloadedAccounts(previous).values()].map(
    (token) => ((readUnverifiedClaims(token)?.iat ?? 0) + 1) * 1000,
  );
  return Math.max(nowMs, ...times.filter((timeMs) => timeMs <= nowMs + MAX_AHEAD_MS));
}

/**
 * Returns the keys that the text of `serverAccounts` revokes but the servers' JWT of an account does
 * not. Returns undefined if the text does not have that account.
 */
export function missingRevocations(text: string, accountJwt: string): string[] | undefined {
  const served = readUnverifiedClaims(accountJwt);
  const written = preloadedAccounts(text).get(served?.sub ?? "");
  if (served === undefined || written === undefined) return undefined;
  const revoked = Object.keys(Object(readUnverifiedClaims(written)?.nats.revocations));
  return revoked.filter((key) => !(key in Object(served.nats.revocations)));
}

/** Returns the account JWTs in the text of `serverAccounts`, by public key. */
export function preloadedAccounts(text: string): Map<string, string> {
  const lines = text.matchAll(/^ {2}(A\w+): "(.+)"$/gm);
  return new Map([...lines].map(([, key = "", token = ""]) => [key, token]));
}
