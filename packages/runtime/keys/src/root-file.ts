import type { Account } from "./account.ts";
import { KeysError } from "./errors.ts";
import { KeyPair } from "./nkey.ts";
import type { Role } from "./roles.ts";
import type { Plane, Root } from "./root.ts";

const FORMAT = 1;

/** An account as stored in the root keys file. */
interface StoredAccount {
  readonly name: string;
  readonly seed: string;
  readonly storageBytes: number;
  readonly signers: readonly {
    readonly role: string;
    readonly seed: string;
    readonly publish: readonly string[];
    readonly subscribe: readonly string[];
    readonly limits?: Role["limits"];
  }[];
  readonly revoked: Readonly<Record<string, number>>;
}

/** The format of the root keys file. Later builds must be able to read it. */
interface StoredRoot {
  readonly format: number;
  readonly operator: string;
  readonly system: StoredAccount;
  readonly authority: Root["authority"];
  readonly planes: Readonly<Record<string, Readonly<Record<keyof Plane, StoredAccount>>>>;
}

/** Serializes the root keys. The result contains every signing secret. */
export function formatRoot(root: Root): string {
  const planes = [...root.planes].map(([prefix, { control, agents }]) => [
    prefix,
    { control: storeAccount(control), agents: storeAccount(agents) },
  ]);
  const stored: StoredRoot = {
    format: FORMAT,
    operator: root.operator.seed,
    system: storeAccount(root.system),
    authority: root.authority,
    planes: Object.fromEntries(planes),
  };
  return `${JSON.stringify(stored, null, 2)}\n`;
}

/**
 * Parses the root keys file. Throws KeysError `invalid-folder`, which never quotes the secret
 * input.
 */
export function parseRoot(text: string): Root {
  try {
    const stored: StoredRoot = JSON.parse(text);
    if (stored.format !== FORMAT) {
      throw new KeysError(
        "invalid-folder",
        `the root keys have format ${stored.format}, not ${FORMAT}`,
      );
    }
    const planes = Object.entries(stored.planes).map(
      ([prefix, { control, agents }]) =>
        [prefix, { control: readAccount(control), agents: readAccount(agents) }] as const,
    );
    return {
      operator: KeyPair.fromSeed(stored.operator),
      system: readAccount(stored.system),
      authority: stored.authority,
      planes: new Map(planes),
    };
  } catch (error) {
    if (error instanceof KeysError) throw error;
    // Drop the original error, because a parser's message may quote secrets.
    throw new KeysError("invalid-folder", "the root keys file is not valid");
  }
}

function storeAccount({ name, key, storageBytes, signers, revoked }: Account): StoredAccount {
  const stored = signers.map(({ role, key: signer, permissions }) => ({
    role,
    seed: signer.seed,
    ...permissions,
  }));
  return { name, seed: key.seed, storageBytes, signers: stored, revoked };
}

function readAccount({ name, seed, storageBytes, signers, revoked }: StoredAccount): Account {
  return {
    name,
    key: KeyPair.fromSeed(seed),
    storageBytes,
    revoked,
    signers: signers.map(({ role, seed: own, publish, subscribe, limits }) => ({
      role,
      key: KeyPair.fromSeed(own),
      permissions: { publish, subscribe, ...(limits && { limits }) },
    })),
  };
}
