import type { Credentials } from "./credentials.ts";
import { KeyPair } from "./nkey.ts";
import { ACCOUNT_LOOKUP, REPLICA_LOOKUP, type Role } from "./roles.ts";
import { issueToken } from "./token.ts";

/**
 * A scoped signing key for one role. The account JWT holds the permissions of the users it signs.
 */
export interface RoleSigner {
  readonly role: string;
  readonly key: KeyPair;
  readonly permissions: Pick<Role, "publish" | "subscribe" | "limits">;
}

/** A NATS account, with everything needed to issue its JWT. */
export interface Account {
  readonly name: string;
  readonly key: KeyPair;
  /** JetStream disk quota. 0 disables JetStream, and -1 means unlimited. */
  readonly storageBytes: number;
  readonly signers: readonly RoleSigner[];
  /** Revocation times in Unix milliseconds, by user public key. */
  readonly revoked: Readonly<Record<string, number>>;
}

const ANY = -1;

/** The system account's services that another account may call about itself. */
const LOOKUPS = [
  { name: "claims", verb: "CLAIMS.LOOKUP", local: ACCOUNT_LOOKUP, response: {} },
  // Every server answers, and by default NATS forwards only the first response.
  { name: "replicas", verb: "JSZ", local: REPLICA_LOOKUP, response: { response_type: "Stream" } },
] as const;

/** Issues the NATS operator JWT, which is the servers' root of trust. */
export function operatorToken(operator: KeyPair, system: Account, nowMs: number): string {
  const nats = { type: "operator", system_account: system.key.publicKey };
  return issueToken(operator, { sub: operator.publicKey, name: "ringwall", nowMs, nats });
}

/**
 * Issues an account JWT. Servers keep the newest one they receive. `system` is the public key of
 * the system account, in which the servers respond to ACCOUNT_LOOKUP.
 */
export function accountToken(
  operator: KeyPair,
  account: Account,
  system: string,
  nowMs: number,
): string {
  const { name, key, storageBytes, signers, revoked } = account;
  const shared =
    key.publicKey === system
      ? { exports: LOOKUPS.length, wildcards: true }
      : { imports: LOOKUPS.length };
  const limits = {
    subs: ANY,
    data: ANY,
    payload: ANY,
    conn: ANY,
    disallow_bearer: true,
    ...shared,
  };
  const storage = { disk_storage: storageBytes, mem_storage: ANY, streams: ANY, consumer: ANY };
  const revocations = Object.entries(revoked).map(([user, at]) => [user, Math.ceil(at / 1000)]);
  const nats = {
    type: "account",
    ...lookups(key.publicKey, system),
    limits: storageBytes === 0 ? limits : { ...limits, ...storage },
    signing_keys: signers.map(({ role, key: signer, permissions }) => ({
      kind: "user_scope",
      key: signer.publicKey,
      role,
      template: {
        pub: { allow: permissions.publish },
        sub: { allow: permissions.subscribe },
        ...permissions.limits,
        allowed_connection_types: ["STANDARD"],
      },
    })),
    ...(revocations.length === 0 ? {} : { revocations: Object.fromEntries(revocations) }),
  };
  return issueToken(operator, { sub: key.publicKey, name, nowMs, nats });
}

/** Returns the exports or imports that let an account ask about itself, but about no other account. */
function lookups(account: string, system: string): { exports: object[] } | { imports: object[] } {
  const service = (name: string, verb: string, whose: string) => ({
    name,
    type: "service",
    subject: `$SYS.REQ.ACCOUNT.${whose}.${verb}`,
  });
  return account === system
    ? {
        exports: LOOKUPS.map(({ name, verb, response }) => ({
          ...service(name, verb, "*"),
          ...response,
          account_token_position: 4,
        })),
      }
    : {
        imports: LOOKUPS.map(({ name, verb, local }) => ({
          ...service(name, verb, account),
          account: system,
          local_subject: local,
        })),
      };
}

/** Options for a new NATS user. */
export interface UserOptions {
  readonly name: string;
  readonly nowMs: number;
  /** Expiry time in Unix milliseconds. Default: no expiry. */
  readonly endsMs?: number;
  /** The JWT's tags, as `name:value`. */
  readonly tags?: readonly string[];
  /** Default: a newly generated key. */
  readonly key?: KeyPair;
}

/** Creates credentials in the account `accountKey`, with the permissions of the signer's role. */
export function createUser(accountKey: string, signer: KeyPair, parts: UserOptions): Credentials {
  const { key = KeyPair.create("user"), ...rest } = parts;
  return { key, token: userToken(accountKey, signer, key.publicKey, rest) };
}

/** Issues a user JWT for a public key. The private key stays with the user. */
export function userToken(
  accountKey: string,
  signer: KeyPair,
  userKey: string,
  { tags, ...parts }: Omit<UserOptions, "key">,
): string {
  // A user signed by the account's own key has no role template, so its JWT must carry the limits.
  const own =
    signer.publicKey === accountKey
      ? { subs: ANY, data: ANY, payload: ANY }
      : { issuer_account: accountKey };
  const nats = { type: "user", ...own, ...(tags && { tags }) };
  return issueToken(signer, { sub: userKey, ...parts, nats });
}
