import { create } from "@bufbuild/protobuf";
import { canonical, knownDifference } from "@ringwall/rendered";
import { type GuestPush, SetKind, WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { type GuestState, NO_GUESTS } from "./guest-record.ts";
import { acceptWhole, body, stateWith, wholePush } from "./testing/pushes.ts";

const OLD = body(80, ["10.0.0.1/32", "10.0.0.2/32"]);
const NEW = body(80, ["10.0.0.1/32"]);
const OTHER = body(443, ["10.0.0.9/32"]);

function first<T>(items: readonly T[]): T {
  if (items[0] === undefined) throw new Error("the list is empty");
  return items[0];
}

const peersOf = (state: GuestState, workload: string) =>
  state.guests.get(workload)?.body.policy.inboundRules[0]?.peerCidrs ?? [];

describe("acceptPush", () => {
  it.each<[string, (push: GuestPush) => unknown, RegExp]>([
    ["an older version", (push) => Object.assign(first(push.heads), { version: 1n }), /version 1/],
    ["an older epoch", (push) => Object.assign(first(push.heads), { epoch: 0n }), /epoch 0/],
    [
      "another body for the same version",
      (push) => Object.assign(first(push.heads), { version: 2n }),
      /different digest/,
    ],
    [
      "missing inputs, even in a newer epoch",
      (push) => Object.assign(first(push.heads), { epoch: 9n, inputsIndex: 7 }),
      /inputs none/,
    ],
    [
      "a short digest",
      (push) => Object.assign(first(push.heads), { digest: new Uint8Array(3) }),
      /expected 000000$/,
    ],
    ["a missing body", (push) => push.bodies.shift(), /body "\w+" is missing/],
    [
      "an altered body",
      (push) => Object.assign(first(push.bodies), { mode: 1 }),
      /body has digest/,
    ],
    ["a missing rule", (push) => push.rules.shift(), /rule "\w+" is missing/],
    ["a rule of no known kind", (push) => Object.assign(first(push.rules), { rule: {} }), /kind/],
    ["a rule without a set", (push) => first(push.rules).sets.pop(), /names no set/],
    ["a missing set", (push) => push.sets.shift(), /set "\w+" is missing/],
    ["an altered set", (push) => first(push.sets).added.push("10.6.6.6/32"), /set has digest/],
    [
      "a change to a set that the agent lacks",
      (push) => Object.assign(first(push.sets), { from: new Uint8Array(32) }),
      /set 0{64} is missing/,
    ],
    [
      "a set of the wrong type",
      (push) => Object.assign(first(push.sets), { kind: SetKind.ENDPOINTS }),
      /set has digest/,
    ],
    ["a set of no known type", (push) => Object.assign(first(push.sets), { kind: 9 }), /kind/],
  ])("rejects a head with %s, and accepts the others", (_title, damage, reason) => {
    const before = stateWith(2n, { a: OLD });
    const push = wholePush(3n, { a: NEW, b: OTHER });
    damage(push);
    const { state, rejected } = acceptWhole(before, push);
    expect([...rejected]).toEqual([["a", expect.stringMatching(reason)]]);
    expect(state.guests.get("a")).toBe(before.guests.get("a"));
    expect(state.guests.get("b")?.body.policy).toEqual(OTHER);
  });

  it("rejects a head that was rendered from an older registry", () => {
    const before = stateWith(2n, { a: OLD });
    const { rejected } = acceptWhole(before, wholePush(3n, { a: NEW }, 4n));
    expect(rejected.get("a")).toBe("push has inputs 1/1/4, the agent has 1/1/5");
  });

  it("resolves a push against the sets of guests that it withdraws", () => {
    const before = stateWith(2n, { a: OLD });
    const push = { ...wholePush(1n, { b: OLD }), gone: ["a"] };
    Object.assign(first(push.sets), { from: first(push.sets).to, added: [] });
    const { state } = acceptWhole(before, push);
    expect(peersOf(state, "b")).toBe(peersOf(before, "a"));
    expect(state.guests.get("a")).toMatchObject({ isDeparted: true, addresses: [] });
  });

  it("assembles a body with routes from its endpoint sets", () => {
    const splits = [{ key: "all", weight: 1, endpoints: ["10.0.0.1:80"] }];
    const outboundRoutes = [{ outbound: "shop/db", splits }];
    const routed = canonical(create(WorkloadPolicySchema, { mode: 1, outboundRoutes }));
    const push = wholePush(1n, { a: routed });
    const { body: held } = first([...acceptWhole(NO_GUESTS, push).state.guests.values()]);
    expect(held.policy).toEqual(routed);
  });

  it("assembles a changed set of 60,000 peers once for 110 guests", () => {
    const peers = Array.from({ length: 60_000 }, (_, n) => `10.1.${n >> 8}.${n & 255}/32`);
    const guestsWith = (texts: string[]) => {
      const set = first(body(1, texts).inboundRules).peerCidrs;
      return Object.fromEntries(Array.from({ length: 110 }, (_, n) => [`g${n}`, body(n + 1, set)]));
    };
    const initial = wholePush(1n, guestsWith(peers));
    const before = acceptWhole(NO_GUESTS, initial).state;
    const push = wholePush(2n, guestsWith([...peers, "10.2.0.1/32"]));
    Object.assign(first(push.sets), { from: first(initial.sets).to, added: ["10.2.0.1/32"] });

    const { state, rejected } = acceptWhole(before, push);
    expect(rejected.size).toBe(0);
    const sets = new Set([...state.guests.keys()].map((id) => peersOf(state, id)));
    expect([...sets].map((set) => set.length)).toEqual([60_001]);
    expect(knownDifference(peersOf(before, "g0"), peersOf(state, "g109"))).toEqual({
      added: ["10.2.0.1/32"],
      removed: [],
    });
  });
});

describe("a guest with a wide set", () => {
  /** A push of version 2 at a registry revision. */
  function widePush(members: typeof OLD, revision: bigint): GuestPush {
    const push = wholePush(2n, { a: members }, revision);
    first(push.inputs).wideSets = new Uint8Array(32);
    return push;
  }
  const before = acceptWhole(NO_GUESTS, widePush(OLD, 5n)).state;

  it("gets newer members under the same version", () => {
    const { state } = acceptWhole(before, widePush(NEW, 6n));
    expect(state.guests.get("a")).toMatchObject({ version: 2n, body: { policy: NEW } });
  });

  it.each<[string, GuestPush, RegExp]>([
    ["other members from the same registry", widePush(NEW, 5n), /different digest/],
    ["members from an older registry", widePush(NEW, 4n), /different digest|inputs/],
  ])("is rejected with %s", (_title, push, reason) => {
    const { state, rejected } = acceptWhole(before, push);
    expect(rejected.get("a")).toMatch(reason);
    expect(state.guests.get("a")).toBe(before.guests.get("a"));
  });
});
