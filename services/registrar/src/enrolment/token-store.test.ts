import { create, toBinary } from "@bufbuild/protobuf";
import { names } from "@ringwall/streams";
import { TokenRecordSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { RevocationList } from "../revocations/revocation-list.ts";
import { TokenUses } from "../revocations/token-uses.ts";
import { takeEffects, testContext } from "../testing/test-context.ts";
import { TokenStore } from "./token-store.ts";

const DAY_MS = 24 * 3_600_000;

it("TokenUses still knows a use after a clock that was days ahead is corrected", () => {
  let wallMs = 0;
  const context = testContext(names("t"), () => ({ wallMs, monotonicMs: 0, random: () => 0 }));
  const uses = new TokenUses(context, undefined);
  const restored = create(TokenRecordSchema, { key: "T", expiresUnixMs: BigInt(DAY_MS) });
  uses.record({ ...restored, usedBy: ["host"] });
  wallMs = 7 * DAY_MS;
  uses.sweep();
  expect(uses.of(restored).usedBy).toEqual(["host"]);
  wallMs = 32 * DAY_MS;
  uses.sweep();
  expect(uses.of(restored).usedBy).toEqual([]);
});

it("TokenStore forgets a token 30 days after it expired, as the stream does", () => {
  const moment = () => ({ wallMs: 32 * DAY_MS, monotonicMs: 0, random: () => 0 });
  const context = testContext(names("t"), moment);
  const store = new TokenStore(
    context,
    new RevocationList(context, undefined),
    new TokenUses(context, undefined),
  );
  store.follow(() => undefined);
  const effects = takeEffects(context);
  const reader = effects.find((effect) => effect.kind === "follow")?.reader ?? "";
  for (const day of [1, 3]) {
    const key = `day-${day}`;
    const token = create(TokenRecordSchema, { key, expiresUnixMs: BigInt(day * DAY_MS) });
    const [subject, payload] = [context.names.token(key), toBinary(TokenRecordSchema, token)];
    const record = { subject, payload, sequence: day, headers: {}, timeUnixMs: 0 };
    context.tasks.handleMessage({ kind: "record", reader, record });
  }
  expect(store.all).toHaveLength(2);
  for (const effect of effects) {
    if (effect.kind === "timer") context.tasks.handleMessage({ kind: "timer", id: effect.id });
  }
  expect(store.all.map(({ key }) => key)).toEqual(["day-3"]);
});
