import { containsCidr } from "@ringwall/addresses";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { subtractPrefixes } from "./except.ts";

describe("subtractPrefixes", () => {
  it("keeps exactly the addresses that are in a prefix and in no exception", async () => {
    const prefix = fc.oneof(
      fc.tuple(fc.nat(15), fc.integer({ min: 28, max: 32 })).map(([n, l]) => `10.0.0.${n}/${l}`),
      fc.tuple(fc.nat(9), fc.integer({ min: 124, max: 128 })).map(([n, l]) => `fd00::${n}/${l}`),
    );
    const hosts = Array.from({ length: 17 }, (_, n) => [`10.0.0.${n}`, `fd00::${n.toString(16)}`]);
    await fc.assert(
      fc.property(
        fc.array(prefix, { maxLength: 3 }),
        fc.array(prefix, { maxLength: 4 }),
        (prefixes, except) => {
          const remaining = subtractPrefixes(prefixes, except);
          for (const host of hosts.flat()) {
            const isIn = (list: string[]) => list.some((each) => containsCidr(each, host));
            expect(isIn(remaining)).toBe(isIn(prefixes) && !isIn(except));
          }
        },
      ),
    );
  });

  it.each([
    [["10.9.0.0/22"], ["10.9.1.0/24"], ["10.9.0.0/24", "10.9.2.0/23"]],
    [["0.0.0.0/0", "::/0"], ["128.0.0.0/1"], ["0.0.0.0/1", "::/0"]],
    [["10.0.0.0/31"], ["::ffff:10.0.0.1/128"], ["10.0.0.0/32"]],
    [["::fffe:0:0/95"], ["::fffe:0:0/96"], []],
    [["10.0.0.0/8"], ["typo"], []],
  ])("%j without %j is %j", (prefixes, except, expected) => {
    expect(subtractPrefixes(prefixes, except)).toEqual(expected);
  });
});
