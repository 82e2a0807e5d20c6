import { createHash } from "node:crypto";
import { create, toBinary } from "@bufbuild/protobuf";
import { peerSet, WireWriter } from "@ringwall/rendered";
import { PeerSetSchema, toHex } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { StringInterner } from "./string-interner.ts";
import { StringSets } from "./string-sets.ts";

const peers = fc.uniqueArray(
  fc.oneof(
    fc.integer({ min: 0, max: 40 }).map((each) => `10.0.0.${each}/32`),
    fc.integer({ min: 0, max: 20 }).map((each) => `2001:db8:1:2:3:4:5:${each.toString(16)}/128`),
    fc.integer({ min: 126, max: 129 }).map((length) => "1".repeat(length)),
  ),
  { maxLength: 40 },
);

function bytesOf(texts: readonly string[]): Uint8Array {
  return toBinary(PeerSetSchema, create(PeerSetSchema, { cidrs: [...peerSet(texts)] }));
}

function digestOf(texts: readonly string[]): string {
  return createHash("sha256").update(Uint8Array.of(1)).update(bytesOf(texts)).digest("hex");
}

describe("StringSets", () => {
  it.each([0, 990])(
    "tracks toggles, replacements and the previous state, among %i other members",
    async (others) => {
      const fixed = Array.from({ length: others }, (_, n) => `11.0.${n >> 8}.${n & 255}/32`);
      await fc.assert(
        fc.property(fc.array(fc.tuple(peers, fc.boolean()), { minLength: 1 }), (states) => {
          const table = new StringInterner();
          const sets = new StringSets({ type: 1, texts: table, writer: new WireWriter() });
          let before: readonly string[] = [];
          sets.digest(0);
          for (const [own, isWhole] of states) {
            const now = [...own, ...fixed];
            const [inNow, inBefore] = [new Set(now), new Set(before)];
            const hold = (texts: readonly string[]) => texts.map((each) => table.hold(each));
            const moved = [...now, ...before].filter(
              (each) => inNow.has(each) !== inBefore.has(each),
            );
            if (isWhole) {
              expect(sets.fill(0, hold(peerSet(now)))).toBe(moved.length > 0);
            } else if (moved.length > 0) {
              sets.toggle(0, hold(moved));
            }
            expect(sets.size(0)).toBe(now.length);
            expect(sets.bytes(0)).toBe(bytesOf(now).length);
            expect(sets.digest(0)).toBe(digestOf(now));
            expect(toHex(sets.encode(0))).toBe(toHex(bytesOf(now)));
            expect(sets.digest(0, "before")).toBe(digestOf(before));
            expect(toHex(sets.encode(0, "before"))).toBe(toHex(bytesOf(before)));
            const digests = new Set([digestOf(now), digestOf(before)]);
            const found = Array.from(sets.find(digests), ({ encode }) => toHex(encode()));
            expect(found).toEqual(
              (moved.length > 0 ? [before, now] : [now]).map(bytesOf).map(toHex),
            );
            sets.discardPrevious();
            before = now;
          }
          sets.drop(0);
          expect([...sets.find(new Set([digestOf(before)]))]).toEqual([]);
        }),
        { numRuns: others === 0 ? 100 : 30 },
      );
    },
  );
});
