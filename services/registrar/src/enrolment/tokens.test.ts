import { create, toBinary } from "@bufbuild/protobuf";
import { TokenRecordSchema, tokenState, usesOf } from "@ringwall/wire";
import { expect, it } from "vitest";
import { findExpiringTokens } from "./expiring-tokens.ts";
import { withUse } from "./token-rules.ts";

const DAY_MS = 86_400_000;

const token = (key: string, days: number, more = {}) =>
  create(TokenRecordSchema, {
    key,
    ids: ["web-*"],
    uses: 10,
    expiresUnixMs: BigInt(days * DAY_MS),
    ...more,
  });

const expiringAt = (day: number, ...tokens: ReturnType<typeof token>[]) =>
  findExpiringTokens(tokens, day * DAY_MS)?.tokens.map(({ key }) => key) ?? [];

it("a shared token is expiring in its last week, or the last quarter of a shorter life", () => {
  expect([82, 84, 91].map((day) => expiringAt(day, token("A", 90)))).toEqual([[], ["A"], []]);
  expect([2.9, 3.1].map((day) => expiringAt(day, token("A", 4)))).toEqual([[], ["A"]]);
});

it("a token is not expiring if nobody needs it", () => {
  const unneeded = [{ uses: 1 }, { revoked: true }, { earlierUses: 10 }];
  expect(expiringAt(89, ...unneeded.map((more) => token("A", 90, more)))).toEqual([]);
  expect(expiringAt(89, token("A", 90), token("B", 170))).toEqual([]);
  expect(expiringAt(89, token("A", 90), token("B", 170, { ids: ["db-*"] }))).toEqual(["A"]);
});

it("a disposable token counts its uses without growing", () => {
  let used = token("A", 90, { uses: 2000, disposable: true });
  const sizes = [1000, 1000].map((count) => {
    for (let at = 0; at < count; at += 1) used = withUse(used, "U".repeat(56));
    return toBinary(TokenRecordSchema, used).length;
  });
  expect(sizes[1]).toBe(sizes[0]);
  expect([usesOf(used), tokenState(used, 0)]).toEqual([2000, "used up"]);
});
