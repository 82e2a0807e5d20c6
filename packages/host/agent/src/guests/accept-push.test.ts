import { create } from "@bufbuild/protobuf";
import { bodyDigest, canonical, knownDifference } from "@ringwall/rendered";
import { type GuestPush, SetKind, WideSetSchema, WorkloadPolicySchema } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import { acceptPush } from "./accept-push.ts";
import { type GuestState, NO_GUESTS } from "./guest-record.ts";
import { body, stateWith, wholePush } from "./testing/pushes.ts";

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
      /3 bytes/,
    ],
    ["a missing manifest", (push) => push.manifests.shift(), /does not have body/],
    [
      "an altered manifest",
      (push) => Object.assign(first(push.manifests), { mode: 1 }),
      /does not have body/,
    ],
    ["a missing set", (push) => push.sets.shift(), /does not have set/],
    ["an altered set", (push) => first(push.sets).added.push("10.6.6.6/32"), /set has digest/],
    [
      "a change to a set that the agent lacks",
      (push) => Object.assign(first(push.sets), { from: new Uint8Array(32) }),
      /does not have set 0{64}/,
    ],
    [
      "a set of the wrong type",
      (push) => Object.assign(first(push.sets), { kind: SetKind.ENDPOINTS }),
      /set has digest/,
    ],
    ["a set of no known type", (push) => Object.assign(first(push.sets), { kind: 9 }), /type/],
  ])("rejects a head with %s, and accepts the others", (_title, damage, reason) => {
    const before = stateWith(2n, { a: OLD });
    const push = wholePush(3n, { a: NEW, b: OTHER });
    damage(push);
    const { state, rejected } = acceptPush(before, before, push);
    expect([...rejected]).toEqual([["a", expect.stringMatching(reason)]]);
    expect(state.guests.get("a")).toBe(before.guests.get("a"));
    expect(state.guests.get("b")?.body.policy).toEqual(OTHER);
  });

  it("rejects a head that was rendered from an older registry", () => {
    const before = stateWith(2n, { a: OLD });
    const { rejected } = acceptPush(before, before, wholePush(3n, { a: NEW }, 4n));
    expect(rejected.get("a")).toBe("push has inputs 1/1/4, the agent has 1/1/5");
  });

  it("resolves a push against the objects of guests that it withdraws", () => {
    const before = stateWith(2n, { a: OLD });
    const push = { ...wholePush(1n, { b: OLD }), manifests: [], sets: [], gone: ["a"] };
    const { state } = acceptPush(before, before, push);
    expect(state.guests.get("b")?.body).toBe(before.guests.get("a")?.body);
    expect(state.guests.get("a")).toMatchObject({ isDeparted: true, addresses: [] });
  });

  it("assembles a body with routes from its endpoint sets", () => {
    const splits = [{ key: "all", weight: 1, endpoints: ["10.0.0.1:80"] }];
    const outboundRoutes = [{ outbound: "shop/db", splits }];
    const routed = canonical(create(WorkloadPolicySchema, { mode: 1, outboundRoutes }));
    const push = wholePush(1n, { a: routed });
    first(push.sets).kind = SetKind.ENDPOINTS;
    const { body: held } = first([...acceptPush(NO_GUESTS, NO_GUESTS, push).state.guests.values()]);
    expect(held.policy).toEqual(routed);
    expect([...held.sets.values()]).toEqual([["10.0.0.1:80"]]);
  });

  it("assembles a changed set of 60,000 peers once for 110 guests", () => {
    const peers = Array.from({ length: 60_000 }, (_, n) => `10.1.${n >> 8}.${n & 255}/32`);
    const guestsWith = (texts: string[]) => {
      const set = first(body(1, texts).inboundRules).peerCidrs;
      return Object.fromEntries(Array.from({ length: 110 }, (_, n) => [`g${n}`, body(n + 1, set)]));
    };
    const initial = wholePush(1n, guestsWith(peers));
    const before = acceptPush(NO_GUESTS, NO_GUESTS, initial).state;
    const push = wholePush(2n, guestsWith([...peers, "10.2.0.1/32"]));
    Object.assign(first(push.sets), { from: first(initial.sets).to, added: ["10.2.0.1/32"] });

    const { state, rejected } = acceptPush(before, before, push);
    expect(rejected.size).toBe(0);
    const sets = new Set([...state.guests.keys()].map((id) => peersOf(state, id)));
    expect([...sets].map((set) => set.length)).toEqual([60_001]);
    expect(knownDifference(peersOf(before, "g0"), peersOf(state, "g109"))).toEqual({
      added: ["10.2.0.1/32"],
      removed: [],
    });
  });
});

describe("a body that names a wide set", () => {
  const NAME = "set:0123";

  /** A push of version 2 at a registry revision, in which the set has the peers of `members`. */
  function widePush(members: typeof OLD, revision: bigint): GuestPush {
    const push = wholePush(2n, { a: body(80, [NAME]) }, revision);
    const set = first(wholePush(2n, { a: members }).sets);
    push.sets.push(set);
    push.wideSets.push(create(WideSetSchema, { name: NAME, peers: set.to }));
    first(push.inputs).wideSets = new Uint8Array(32);
    return push;
  }
  const before = acceptPush(NO_GUESTS, NO_GUESTS, widePush(OLD, 5n)).state;

  it("is kept with the members, and gets newer ones under the same version", () => {
    expect(before.guests.get("a")).toMatchObject({
      digest: bodyDigest(OLD),
      body: { policy: OLD },
    });
    const { state } = acceptPush(before, before, widePush(NEW, 6n));
    expect(state.guests.get("a")).toMatchObject({ version: 2n, body: { policy: NEW } });
  });

  it.each<[string, GuestPush, RegExp]>([
    ["other members from the same registry", widePush(NEW, 5n), /different digest/],
    ["members from an older registry", widePush(NEW, 4n), /different digest|inputs/],
    ["no members", { ...widePush(NEW, 6n), wideSets: [] }, /members of set:0123 are missing/],
    ["members that the agent lacks", { ...widePush(NEW, 6n), sets: [] }, /does not have set/],
  ])("is rejected with %s", (_title, push, reason) => {
    const { state, rejected } = acceptPush(before, before, push);
    expect(rejected.get("a")).toMatch(reason);
    expect(state.guests.get("a")).toBe(before.guests.get("a"));
  });
});
