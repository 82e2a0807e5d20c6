import { existsSync } from "node:fs";
import { joinHost } from "@ringwall/bus/client";
import type { Operator } from "@ringwall/client";
import { credentialsFile, keysIn, type Login, parseJoinText, writeLogin } from "@ringwall/keys";
import { createToken, type JoinPlace } from "../create-token.ts";
import { patiently } from "./patience.ts";

const TOKEN_MS = 600_000;

/**
 * Joins the local agents with a join token, unless they have credentials already, and returns the
 * public key that they share. Always rewrites the stored NATS URL, which can change between runs.
 */
export async function joinEstate(
  operator: Operator,
  place: JoinPlace,
  folder: string,
  ids: readonly string[],
): Promise<string> {
  const login = existsSync(credentialsFile(folder, "agents"))
    ? keysIn(folder, "agents")()
    : await join(operator, place, ids);
  await writeLogin(folder, "agents", login, place.url);
  return login.key.publicKey;
}

async function join(operator: Operator, place: JoinPlace, ids: readonly string[]): Promise<Login> {
  const expiresUnixMs = BigInt(Date.now() + TOKEN_MS);
  const spec = { ids: [...ids], uses: 1, expiresUnixMs };
  const text = parseJoinText(await patiently(() => createToken(operator, spec, place)));
  return joinHost({ text, workloads: ids });
}
