import { KeysError } from "./errors.ts";
import type { Login } from "./login.ts";
import { KeyPair } from "./nkey.ts";

/** Everything a host needs to join, encoded as one line that you paste on the host. */
export interface JoinToken {
  /** Comma-separated URLs of the NATS servers that agents use. */
  readonly url: string;
  /** Prefix of the control plane. */
  readonly prefix: string;
  /** The join token's credentials, which permit only join requests. */
  readonly login: Login;
}

const TOKEN_PREFIX = "rwj1.";
const TEXT_LIMIT = 16 * 1024;

/** Encodes the join text as one line. The line is a secret: anyone who has it can join. */
export function formatJoinToken({ url, prefix, login }: JoinToken): string {
  const { token, key, authority } = login;
  const parts = [url, prefix, token, key.seed, authority];
  return `${TOKEN_PREFIX}${Buffer.from(JSON.stringify(parts)).toString("base64url")}`;
}

/** Parses a join text. Throws KeysError `invalid-token`, which never quotes the secret input. */
export function parseJoinToken(text: string): JoinToken {
  const line = text.trim();
  try {
    if (!line.startsWith(TOKEN_PREFIX) || line.length > TEXT_LIMIT)
      throw new Error("wrong prefix or length");
    const parts: unknown = JSON.parse(
      Buffer.from(line.slice(TOKEN_PREFIX.length), "base64url").toString(),
    );
    const texts = Array.isArray(parts) ? parts.filter((part) => typeof part === "string") : [];
    const [url = "", prefix = "", token = "", seed = "", authority = ""] = texts;
    return { url, prefix, login: { token, key: KeyPair.fromSeed(seed), authority } };
  } catch {
    throw new KeysError("invalid-token", "invalid join token; a join token begins with rwj1.");
  }
}
