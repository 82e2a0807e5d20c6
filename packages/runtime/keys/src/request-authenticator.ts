import { type Request, readAuth, signedBytes } from "@ringwall/wire/node";
import { type AuthorScope, readScope, withScopedCommit } from "./author-scope.ts";
import { KeysError } from "./errors.ts";
import { type SignatureCheck, signatureCheck } from "./nkey.ts";
import { matches } from "./operations.ts";
import { type Claims, readToken } from "./token.ts";

/** Maximum age of a signed request, which is also the allowed clock skew. */
const MAX_REQUEST_AGE_MS = 60_000;
/** Maximum verified user JWTs in the cache. */
const MAX_CACHED_TOKENS = 1000;

/** The sender of a request that requires authorization. */
export interface Sender {
  /** The name and role from the sender's credentials. Empty if the sender is not authenticated. */
  readonly name: string;
  readonly role: string;
  /** The public key that signed the request. */
  readonly key: string;
  /** The subjects that the sender may publish to, as NATS permission patterns. */
  readonly publish: readonly string[];
  /** Set for an author with a scope. The service must keep its commits within it. */
  readonly scope?: AuthorScope;
  /** Why the request is refused. Absent if it is authorized. */
  readonly refused?: Refusal;
}

/** Why a request is refused, and how to fix it. */
export interface Refusal {
  readonly code: "unsigned" | "stale-request" | "denied";
  readonly message: string;
}

/** The signing keys and revocations in an account JWT. */
interface StoredAccount {
  readonly signing_keys?: readonly {
    readonly key: string;
    readonly role: string;
    readonly template: { readonly pub?: { readonly allow?: readonly string[] } };
  }[];
  readonly revocations?: Readonly<Record<string, number>>;
}

interface User {
  readonly claims: Claims;
  readonly signed: SignatureCheck;
}

const UNSIGNED: Refusal = {
  code: "unsigned",
  message: "the request is not signed; update the CLI, or sign the request",
};

/** Authenticates and authorizes signed requests from the users of one account. */
export class RequestAuthenticator {
  /** The account JWT that this instance was built from. */
  readonly token: string;
  readonly #account: Claims;
  readonly #accountClaims: StoredAccount;
  readonly #users = new Map<string, User>();

  /** Throws KeysError `invalid-token` if `token` is not an account JWT. */
  constructor(token: string, nowMs: number) {
    this.token = token;
    this.#account = readToken(token, nowMs);
    if (this.#account.nats.type !== "account") {
      throw new KeysError("invalid-token", "the token is not an account JWT");
    }
    this.#accountClaims = this.#account.nats;
  }

  /**
   * Verifies a request's `Rw-Auth` header and returns its sender. `request.atMs` must be the
   * current time. The caller must check `refused`. `verifier` names the caller in refusals.
   */
  authenticate(header: string, request: Request, verifier = "this service"): Sender {
    const auth = header === "" ? undefined : readAuth(header);
    if (auth === undefined) return unauthenticated(UNSIGNED);
    const known = this.#user(auth.token);
    const bytes = signedBytes({ ...request, atMs: auth.atMs });
    if (known?.signed(bytes, auth.signature) !== true) {
      return unauthenticated({
        code: "unsigned",
        message:
          "the request's signature does not match its credentials; ask an admin for new ones",
      });
    }
    const user = known.claims;
    const signer = this.#accountClaims.signing_keys?.find(({ key }) => key === user.iss);
    const publish = signer?.template.pub?.allow ?? [];
    const scope = readScope(user);
    const sender = {
      name: user.name,
      role: signer?.role ?? "",
      key: user.sub,
      ...(scope === undefined ? { publish } : { publish: withScopedCommit(publish), scope }),
    };
    const refused = this.#refusal(user, sender, request, auth.atMs, verifier);
    return refused === undefined ? sender : { ...sender, refused };
  }

  #refusal(
    user: Claims,
    { name, role, publish }: Sender,
    { subject, atMs }: Request,
    signedAtMs: number,
    verifier: string,
  ): Refusal | undefined {
    const again = "ask an admin for new ones (ringwall operator add)";
    const { revocations = {} } = this.#accountClaims;
    const revokedAt = Math.max(revocations[user.sub] ?? 0, revocations["*"] ?? 0);
    if (role === "" || user.iat <= revokedAt) {
      return { code: "denied", message: `the credentials of ${name} were revoked; ${again}` };
    }
    if (user.exp !== undefined && user.exp * 1000 <= atMs) {
      return { code: "denied", message: `the credentials of ${name} have expired; ${again}` };
    }
    const offMs = Math.abs(atMs - signedAtMs);
    if (offMs > MAX_REQUEST_AGE_MS) {
      const off = `${Math.round(offMs / 1000)} s ${signedAtMs < atMs ? "behind" : "ahead of"}`;
      const now = new Date(atMs).toISOString();
      return {
        code: "stale-request",
        message: `the request's timestamp is ${off} ${verifier}'s clock (${now}); the limit is ${MAX_REQUEST_AGE_MS / 1000} s; synchronize the clocks (NTP)`,
      };
    }
    return publish.some((pattern) => matches(pattern, subject))
      ? undefined
      : {
          code: "denied",
          message: `${name} has the role ${role}, which does not permit this; ask an admin for access`,
        };
  }

  /**
   * Parses and caches a user JWT that claims to belong to this account. Does not check its expiry,
   * or that the account trusts its issuer: `#refusal` does both.
   */
  #user(token: string): User | undefined {
    const known = this.#users.get(token);
    if (known !== undefined) return known;
    try {
      const claims = readToken(token, 0);
      const { type, issuer_account: account } = claims.nats;
      if (type !== "user" || account !== this.#account.sub) return undefined;
      if (this.#users.size >= MAX_CACHED_TOKENS) this.#users.clear();
      const user = { claims, signed: signatureCheck(claims.sub) };
      this.#users.set(token, user);
      return user;
    } catch (error) {
      if (error instanceof KeysError) return undefined;
      throw error;
    }
  }
}

function unauthenticated(refused: Refusal): Sender {
  return { name: "", role: "", key: "", publish: [], refused };
}
