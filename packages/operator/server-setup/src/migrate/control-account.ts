import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { OperatorError, systemCode } from "@ringwall/basics";
import { readToken } from "@ringwall/keys";

const ACCOUNT_TOKEN = /^\s*A[A-Z2-7]{55}: "([^"]+)"/gm;

/**
 * Returns the public key of the NATS account that holds a control plane's streams. Reads the
 * server's `accounts.conf`, so the root keys can stay offline.
 */
export async function readControlAccount(keys: string, prefix: string): Promise<string> {
  for (const file of [join(keys, "nats", "accounts.conf"), join(keys, "accounts.conf")]) {
    const text = await readFile(file, "utf8").catch((error: unknown) => {
      if (systemCode(error) === "ENOENT" || systemCode(error) === "ENOTDIR") return undefined;
      throw error;
    });
    if (text === undefined) continue;
    for (const [, token = ""] of text.matchAll(ACCOUNT_TOKEN)) {
      const { name, sub } = readToken(token, Date.now());
      if (name === `${prefix}-control`) return sub;
    }
    throw new OperatorError("usage", `${file} has no account for the prefix "${prefix}"`, {
      hint: "pass the same --prefix that you created the keys with",
    });
  }
  throw new OperatorError("usage", `found no accounts.conf in ${keys} or its folder nats`, {
    hint: "create the keys first with `ringwall keys init`",
  });
}
