import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { formatCredentials } from "./credentials.ts";
import { createUser, formatJoinToken, KeyPair, parseCredentials, parseJoinToken } from "./index.ts";
import { issueToken, readToken } from "./token.ts";

const NOW = Date.UTC(2030, 0, 1);
const issuer = KeyPair.create("account");
const parts = { sub: "U", name: "web", nowMs: NOW, nats: { type: "user" } };

describe("a token", () => {
  it("returns its signed claims until it expires", () => {
    const token = issueToken(issuer, { ...parts, endsMs: NOW + 5000 });
    expect(readToken(token, NOW)).toMatchObject({ sub: "U", name: "web", iss: issuer.publicKey });
    expect(() => readToken(token, NOW + 5000)).toThrow("expired at 2030-01-01T00:00:05.000Z");
  });

  it("is refused after its payload is altered", () => {
    const [header, payload = "", signature] = issueToken(issuer, parts).split(".");
    const text = Buffer.from(payload, "base64url").toString().replace("web", "db1");
    const changed = Buffer.from(text).toString("base64url");
    expect(() => readToken(`${header}.${changed}.${signature}`, NOW)).toThrow("not signed");
  });

  it("is refused with a KeysError for any malformed text", async () => {
    const text = fc.oneof(
      fc.string(),
      fc
        .array(fc.json(), { minLength: 3, maxLength: 3 })
        .map((each) => each.map((part) => Buffer.from(part).toString("base64url")).join(".")),
    );
    await fc.assert(
      fc.property(text, (each) => {
        expect(() => readToken(each, NOW)).toThrow(expect.objectContaining({ name: "KeysError" }));
      }),
    );
  });
});

describe("credentials files and join tokens", () => {
  const user = createUser(issuer.publicKey, issuer, { name: "web", nowMs: NOW });

  it("round-trip through formatting and parsing", () => {
    expect(parseCredentials(formatCredentials(user))).toMatchObject({ token: user.token });
    const login = { ...user, authority: "-----BEGIN CERTIFICATE-----" };
    const line = formatJoinToken({ url: "nats://a,nats://b", prefix: "rw", login });
    expect(line).toMatch(/^rwj1\.[\w-]+$/);
    const read = parseJoinToken(`  ${line}\n`);
    expect(read).toMatchObject({ url: "nats://a,nats://b", prefix: "rw" });
    expect(read.login.key.publicKey).toBe(user.key.publicKey);
  });

  it("are refused with a format error when damaged", () => {
    const damaged = formatCredentials(user).replace("SEED", "SEAD");
    expect(() => parseCredentials(damaged)).toThrow("lack a NATS user JWT");
    for (const text of ["", "rwj1.", "rwj1.W10", `rwj2.${user.token}`]) {
      expect(() => parseJoinToken(text)).toThrow("a join token begins with rwj1.");
    }
  });
});
