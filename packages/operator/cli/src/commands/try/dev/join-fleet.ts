import { existsSync } from "node:fs";
import { OperatorError } from "@ringwall/basics";
import { BusError, joinHost } from "@ringwall/bus/client";
import type { Operator } from "@ringwall/client";
import { credentialsFile, keysIn, type Login, parseJoinToken, writeLogin } from "@ringwall/keys";
import type { StartUpRetry } from "../../../connection/start-up-retry.ts";
import { createToken, type JoinEndpoint } from "../../operate/create-token.ts";

const TOKEN_LIFETIME_MS = 600_000;

/**
 * Joins the local agents with a join token, unless they have credentials already, and returns the
 * public key that they share. Always rewrites the stored NATS URL, which can change between runs.
 */
export async function joinFleet(
  operator: Operator,
  place: JoinEndpoint,
  folder: string,
  ids: readonly string[],
  retry: StartUpRetry,
  signal: AbortSignal,
): Promise<string> {
  const login = existsSync(credentialsFile(folder, "agents"))
    ? keysIn(folder, "agents")()
    : await retry("the agents to join", () => join(operator, place, ids, signal));
  await writeLogin(folder, "agents", login, place.url);
  return login.key.publicKey;
}

/** Idempotent, because a token that names the workloads can take them over from an earlier key. */
async function join(
  operator: Operator,
  place: JoinEndpoint,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<Login> {
  const expiresUnixMs = BigInt(Date.now() + TOKEN_LIFETIME_MS);
  const spec = { ids: [...ids], uses: 1, expiresUnixMs };
  const text = parseJoinToken(await createToken(operator, spec, place));
  try {
    return await joinHost({ text, workloads: ids, signal });
  } catch (error) {
    const isTimeout = error instanceof BusError && error.code === "timeout";
    throw isTimeout ? new OperatorError("transport", error.message) : error;
  }
}
