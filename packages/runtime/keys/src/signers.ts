import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type UserOptions, userToken } from "./account.ts";
import { KeysError } from "./errors.ts";
import { KeyPair } from "./nkey.ts";
import { type Plane, signerOf } from "./root.ts";
import { writeSecret } from "./secret-file.ts";
import { type Claims, readToken } from "./token.ts";

const FILE = "signers.json";

/** The roles for which a running service may issue credentials: joined hosts and join tokens. */
export type SignedRole = "agent" | "join";

interface Signers {
  readonly account: string;
  readonly keys: Readonly<Record<SignedRole, KeyPair>>;
  /** The public keys of all signers of hosts that the account accepts. */
  readonly hostIssuers: readonly string[];
}

/**
 * Issues user JWTs in the agents' account. Loads the signing keys for each use, so rotating them
 * needs no restart.
 */
export class AgentSigners {
  readonly #read: () => Signers;

  constructor(read: () => Signers) {
    this.#read = read;
  }

  /** Issues a JWT for the public key `key`. The private key stays with its holder. */
  sign(role: SignedRole, key: string, parts: Omit<UserOptions, "key">): string {
    const { account, keys } = this.#read();
    return userToken(account, keys[role], key, parts);
  }

  /** Returns the claims of a host's JWT, or undefined unless a current or former signer has issued it. */
  verifyHost(token: string, nowMs: number): Claims | undefined {
    try {
      const claims = readToken(token, nowMs);
      const { keys, hostIssuers } = this.#read();
      return [keys.agent.publicKey, ...hostIssuers].includes(claims.iss) ? claims : undefined;
    } catch (error) {
      if (error instanceof KeysError) return undefined;
      throw error;
    }
  }
}

/** Writes the signing keys for hosts and join tokens into the registrar's keys folder. */
export async function writeSigners(folder: string, { agents }: Plane): Promise<void> {
  const stored = {
    account: agents.key.publicKey,
    agent: signerOf(agents, "agent").seed,
    join: signerOf(agents, "join").seed,
    hostIssuers: agents.signers.flatMap(({ role, key }) => (role === "agent" ? key.publicKey : [])),
  };
  await writeSecret(join(folder, FILE), `${JSON.stringify(stored, null, 2)}\n`);
}

/**
 * Returns signers that re-read their keys from `folder` for each signature. Throws KeysError
 * `invalid-folder` if the keys are missing now. If a later read fails, the last keys are used.
 */
export function readSigners(folder: string): AgentSigners {
  const file = join(folder, FILE);
  const first = readFile(file);
  if (first === undefined) {
    throw new KeysError("invalid-folder", `${file} has no valid signing keys for agents`);
  }
  let last = first;
  return new AgentSigners(() => {
    last = readFile(file) ?? last;
    return last;
  });
}

/** Returns undefined on any error. The error is dropped because it may quote a secret. */
function readFile(file: string): Signers | undefined {
  try {
    const stored = JSON.parse(readFileSync(file, "utf8"));
    const { account, agent, join: token, hostIssuers = [] } = stored;
    const keys = { agent: KeyPair.fromSeed(String(agent)), join: KeyPair.fromSeed(String(token)) };
    return { account: String(account), keys, hostIssuers: Array.from(hostIssuers, String) };
  } catch {
    return undefined;
  }
}
