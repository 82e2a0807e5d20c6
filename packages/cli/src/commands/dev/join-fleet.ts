import { existsSync } from "node:fs";
import { joinHost } from "@ringwall/bus/client";
import type { Operator } from "@ringwall/client";
import { credentialsFile, keysIn, type Login, parseJoinToken, writeLogin } from "@ringwall/keys";
import { createToken, type JoinEndpoint } from "../create-token.ts";
import { withRetry } from "./retry.ts";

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
): Promise<string> {
  const login = existsSync(credentialsFile(folder, "agents"))
    ? keysIn(folder, "agents")()
    : await join(operator, place, ids);
  await writeLogin(folder, "agents", login, place.url);
  return login.key.publicKey;
}

async function join(
  operator: Operator,
  place: JoinEndpoint,
  ids: readonly string[],
): Promise<Login> {
  const expiresUnixMs = BigInt(Date.now() + TOKEN_LIFETIME_MS);
  const spec = { ids: [...ids], uses: 1, expiresUnixMs };
  const text = parseJoinToken(await withRetry(() => createToken(operator, spec, place)));
  return joinHost({ text, workloads: ids });
}
