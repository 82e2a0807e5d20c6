import { createHash as nodeHash } from "node:crypto";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { createHash, hash } from "./node-crypto.ts";

describe("the browser bundle's SHA-256", () => {
  it.each([
    ["", "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"],
    ["abc", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"],
    [
      "abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq",
      "248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1",
    ],
    ["a".repeat(1_000_000), "cdc76e5c9914fb9281a1c7e284d73e67f1809a48a497200e046d39ccc7112cd0"],
  ])("matches a published test vector", (text, digest) => {
    expect(hash("sha256", text)).toBe(digest);
  });

  it("agrees with node:crypto for any input, however it is split", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.uint8Array({ maxLength: 70 }), (a, b) => {
        const wanted = nodeHash("sha256").update(a).update(b).digest("hex");
        expect(createHash("sha256").update(a).update(b).digest("hex")).toBe(wanted);
      }),
    );
  });
});
