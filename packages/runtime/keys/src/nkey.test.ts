import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { isPublicKey, isSignedBy, type KeyKind, KeyPair } from "./index.ts";

const KINDS: readonly KeyKind[] = ["operator", "account", "user"];
const bytes = Buffer.from("what is signed");

describe("a key pair", () => {
  it.each(KINDS)("of kind %s is restored from its seed and signs validly", (kind) => {
    const key = KeyPair.create(kind);
    const again = KeyPair.fromSeed(key.seed);
    expect(again).toMatchObject({ kind, publicKey: key.publicKey });
    expect(isSignedBy(key.publicKey, bytes, again.sign(bytes))).toBe(true);
    expect(KINDS.filter((each) => isPublicKey(each, key.publicKey))).toEqual([kind]);
  });

  it("encodes its seed and public key in the NATS nkey format", () => {
    const key = KeyPair.create("user", new Uint8Array(32));
    expect(key.seed).toMatch(/^SUAAAAAAAA/);
    expect(key.publicKey).toMatch(/^U[A-Z2-7]{55}$/);
  });

  it("does not expose its seed when logged or serialized", () => {
    const key = KeyPair.create("user");
    expect(JSON.stringify({ key })).toBe(JSON.stringify({ key: key.publicKey }));
    expect(String(Object.entries(key))).not.toContain(key.seed);
  });

  it("refuses an invalid seed without quoting it in the error", () => {
    const { seed, publicKey } = KeyPair.create("account");
    const changed = `${seed.slice(0, 20)}${seed[20] === "A" ? "B" : "A"}${seed.slice(21)}`;
    for (const text of ["", "SU", publicKey, changed, seed.toLowerCase(), `${seed}A`]) {
      expect(() => KeyPair.fromSeed(text)).toThrow(
        "not a valid NATS operator, account or user seed",
      );
      expect(() => KeyPair.fromSeed(text)).not.toThrow(changed);
    }
  });

  it("rejects arbitrary keys and signatures without throwing", async () => {
    await fc.assert(
      fc.property(fc.string(), fc.uint8Array(), (text, signature) => {
        expect(isSignedBy(text, bytes, signature)).toBe(false);
        expect(isPublicKey("user", text)).toBe(false);
      }),
    );
  });
});
