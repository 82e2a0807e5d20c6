import { fromBinary } from "@bufbuild/protobuf";
import { bodyDigest } from "@ringwall/rendered";
import { toHex, UpSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import type { GuestList } from "../guests/guest.ts";
import { body, stateWith } from "../guests/testing/pushes.ts";
import { GUEST_TIMERS, TIMERS } from "../session/contract.ts";
import { ENV } from "../session/testing/session-bench.ts";
import { restoreGuests } from "../store/guest-store.ts";
import { createAgentActor } from "./agent-actor.ts";

it("an agent actor restores its guests, and claims their digests only once they are installed", () => {
  const policy = body(80, ["10.0.0.1/32"]);
  const lists: GuestList[] = [];
  const actor = createAgentActor(ENV, {
    boot: () => ({ record: undefined, outcome: { kind: "applied" }, faults: [] }),
    apply: () => ({ kind: "applied" }),
    drift: () => 0,
    guests: {
      load: () => restoreGuests(stateWith(1n, { a: policy })),
      apply: (list) => {
        if (lists.push(list) === 1) throw new Error("no memory");
        return new Map();
      },
      save: () => {},
      isRunning: () => false,
      status: () => ({ unbound: [], problem: "" }),
    },
  });
  const claimedDigests = (message: Parameters<typeof actor.step>[0]) =>
    actor.step(message, { wallMs: 0, monotonicMs: 0, random: () => 0.5 }).flatMap((effect) => {
      const up = effect.kind === "publish" ? fromBinary(UpSchema, effect.payload).body : undefined;
      const claims = up?.case === "hello" ? (up.value.guests?.claims ?? []) : [];
      return claims.map(({ claim }) => claim && toHex(claim.digest));
    });

  expect(claimedDigests({ kind: "start" })).toEqual([""]);
  expect(claimedDigests({ kind: "timer", id: GUEST_TIMERS.drift })).toEqual([]);
  expect(claimedDigests({ kind: "timer", id: TIMERS.hello })).toEqual([bodyDigest(policy)]);
  expect(lists.map(({ guests }) => guests.get("a")?.addresses)).toEqual([[], []]);
});
