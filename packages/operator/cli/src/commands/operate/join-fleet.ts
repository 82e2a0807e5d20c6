import { existsSync } from "node:fs";
import { OperatorError } from "@ringwall/basics";
import { BusError, joinHost } from "@ringwall/bus/client";
import type { Operator } from "@ringwall/client";
import { credentialsFile, keysIn, type Login, parseJoinToken, writeLogin } from "@ringwall/keys";
import type { StartUpRetry } from "../../connection/start-up-retry.ts";
import { createToken, type JoinEndpoint } from "./create-token.ts";

const TOKEN_LIFETIME_MS = 600_000;

/** The workloads of this machine's agents, and the labels that they get. */
interface JoiningHosts {
  readonly ids: readonly string[];
  readonly labels?: Readonly<Record<string, string>>;
}

/**
 * Joins the local agents with a join token, unless they have credentials already, and returns the
 * public key that they share. Always rewrites the stored NATS URL, which can change between runs.
 */
export async function joinFleet(
  operator: Operator,
  place: JoinEndpoint,
  folder: string,
  hosts: JoiningHosts,
  retry: StartUpRetry,
  signal: AbortSignal,
): Promise<string> {
  const login = existsSync(credentialsFile(folder, "agents"))
    ? keysIn(folder, "agents")()
    : await retry("the agents to join", () => join(operator, place, hosts, signal));
  await writeLogin(folder, "agents", login, place.url);
  return login.key.publicKey;
}

/** Idempotent, because a token that names the workloads can take them over from an earlier key. */
async function join(
  operator: Operator,
  place: JoinEndpoint,
  { ids, labels = {} }: JoiningHosts,
  signal: AbortSignal,
): Promise<Login> {
  const expiresUnixMs = BigInt(Date.now() + TOKEN_LIFETIME_MS);
  const spec = { ids: [...ids], labels, uses: 1, expiresUnixMs };
  const text = parseJoinToken(await createToken(operator, spec, place));
  try {
    return await joinHost({ text, workloads: ids, signal });
  } catch (error) {
    const isTimeout = error instanceof BusError && error.code === "timeout";
    throw isTimeout ? new OperatorError("transport", error.message) : error;
  }
}
