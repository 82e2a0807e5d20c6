import { createHash } from "node:crypto";
import { base32nopad } from "@scure/base";
import { KeysError } from "./errors.ts";
import { isSignedBy, type KeyPair } from "./nkey.ts";

/** The claims of a version 2 NATS JWT. The caller interprets the type-specific `nats` claims. */
export interface Claims {
  /** The subject's public key. */
  readonly sub: string;
  /** The issuer's public key. */
  readonly iss: string;
  readonly name: string;
  /** Issue time in Unix seconds. */
  readonly iat: number;
  /** Expiry time in Unix seconds. Absent if the token never expires. */
  readonly exp?: number;
  readonly nats: Readonly<Record<string, unknown>>;
}

/** The inputs for issuing a JWT. */
export interface TokenOptions {
  readonly sub: string;
  readonly name: string;
  /** Issue time in Unix milliseconds. */
  readonly nowMs: number;
  /** Expiry time in Unix milliseconds. Default: no expiry. */
  readonly endsMs?: number;
  readonly nats: Readonly<Record<string, unknown>>;
}

const HEADER = { typ: "JWT", alg: "ed25519-nkey" };
const VERSION = 2;
/**
 * Maximum JWT length. The server limits CONNECT to 4 KiB, but account JWTs arrive by another path
 * and may be larger.
 */
const TOKEN_LIMIT = 64 * 1024;

/** Issues a NATS JWT signed by `issuer`. */
export function issueToken(issuer: KeyPair, parts: TokenOptions): string {
  const { sub, name, nowMs, endsMs, nats } = parts;
  const base = {
    ...(endsMs === undefined ? {} : { exp: Math.floor(endsMs / 1000) }),
    iat: Math.floor(nowMs / 1000),
    iss: issuer.publicKey,
    name,
    sub,
  };
  const jti = base32nopad.encode(createHash("sha512-256").update(JSON.stringify(base)).digest());
  const signed = `${part(HEADER)}.${part({ jti, ...base, nats: { ...nats, version: VERSION } })}`;
  return `${signed}.${Buffer.from(issuer.sign(Buffer.from(signed))).toString("base64url")}`;
}

/**
 * Parses a JWT and verifies its signature against the issuer that it names. The caller must decide
 * whether to trust that issuer. Throws KeysError `invalid-token` or `expired`.
 */
export function readToken(token: string, nowMs: number): Claims {
  const [header = "", payload = "", signature = "", ...more] = token.split(".");
  if (token.length > TOKEN_LIMIT || more.length > 0 || signature === "") {
    throw new KeysError("invalid-token", "the token is not a three-part JWT");
  }
  const claims = parse(payload);
  const { alg } = Object(json(header));
  const bytes = Buffer.from(`${header}.${payload}`);
  if (alg !== HEADER.alg || !isSignedBy(claims.iss, bytes, Buffer.from(signature, "base64url"))) {
    throw new KeysError("invalid-token", "the token is not signed by its issuer");
  }
  if (claims.exp !== undefined && claims.exp * 1000 <= nowMs) {
    const expiry = new Date(claims.exp * 1000).toISOString();
    throw new KeysError("expired", `the token of "${claims.name}" expired at ${expiry}`);
  }
  return claims;
}

/** Returns the claims of a JWT of any size from a trusted source, or undefined if it is malformed. */
export function readUnverifiedClaims(token: string): Claims | undefined {
  try {
    return parse(token.split(".")[1] ?? "");
  } catch {
    return undefined;
  }
}

/** Returns the values of a user JWT's tags that have the form `name:value`. */
export function tagValues({ nats: { tags } }: Claims, name: string): string[] {
  const all: readonly string[] = Array.isArray(tags) ? tags.map(String) : [];
  return all.filter((tag) => tag.startsWith(`${name}:`)).map((tag) => tag.slice(name.length + 1));
}

function parse(payload: string): Claims {
  const value = Object(json(payload));
  const { sub, iss, iat, exp, name = "", nats } = value;
  const texts = [sub, iss, name].every((each) => typeof each === "string");
  const times = Number.isSafeInteger(iat) && (exp === undefined || Number.isSafeInteger(exp));
  if (!texts || !times || typeof nats !== "object" || nats === null || nats.version !== VERSION) {
    throw new KeysError("invalid-token", "the token does not have valid NATS JWT claims");
  }
  return { sub, iss, iat, name, nats, ...(exp === undefined ? {} : { exp }) };
}

function part(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString("base64url");
}

function json(part: string): unknown {
  try {
    return JSON.parse(Buffer.from(part, "base64url").toString("utf8"));
  } catch {
    return undefined;
  }
}
