import { create } from "@bufbuild/protobuf";
import { canonical } from "@ringwall/rendered";
import {
  EnforcementMode,
  Protocol,
  RuleAction,
  RuleDirection,
  RuleTier,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import * as fc from "fast-check";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { type GuestState, NO_GUESTS } from "../guests/guest-record.ts";
import { body, stateWith } from "../guests/testing/pushes.ts";
import { GuestFileStore } from "./guest-file-store.ts";
import { restoreGuests } from "./guest-store.ts";
import { disk } from "./testing/crash-disk.ts";

vi.mock("node:fs/promises", async () => (await import("./testing/crash-disk.ts")).disk.fs);
beforeEach(() => disk.reset());

const open = () => new GuestFileStore("node-1", "/state");
const journalBytes = () => disk.afterKill().get("/state/guests/journal")?.length ?? 0;
const peers = (count: number, network = 10) =>
  Array.from({ length: count }, (_, n) => `${network}.0.${n >> 8}.${n & 255}/32`);

/** Builds a body with one rule for each set, and a route if there are endpoints. */
function policyOf(port: number, sets: string[][], isOrdered: boolean, endpoints: string[] = []) {
  const rules = sets.map((peerCidrs, at) => ({
    ruleId: `cluster:k8s.shop.policy-${at}/tcp`,
    protocol: Protocol.TCP,
    ports: [{ start: port, end: port }],
    peerCidrs,
  }));
  const ordering = {
    direction: RuleDirection.OUTBOUND,
    action: RuleAction.ALLOW,
    tier: RuleTier.ORDINARY,
  };
  const route = { outbound: "db", route: "db", splits: [{ key: "all", weight: 1, endpoints }] };
  return canonical(
    create(WorkloadPolicySchema, {
      mode: port === 1 ? EnforcementMode.VISIBILITY : EnforcementMode.ENFORCED,
      inboundRules: isOrdered ? [] : rules,
      orderedRules: isOrdered ? rules.map((match, order) => ({ ...ordering, match, order })) : [],
      outboundRoutes: endpoints.length > 0 ? [route] : [],
    }),
  );
}

describe.each([100, 400])("one peer for 2 of %i guests", (count) => {
  it.each([
    { rules: 3, size: 20, isOrdered: false },
    { rules: 60, size: 20, isOrdered: true },
    { rules: 3, size: 20_000, isOrdered: true },
  ])("costs one sync and under 2 KB with %o", async ({ rules, size, isOrdered }) => {
    const pair = (length: number) => {
      const changing = peers(length);
      const sets = Array.from({ length: rules }, (_, at) => (at % 2 ? peers(at, 11) : changing));
      return { g0: policyOf(80, sets, isOrdered), g1: policyOf(81, sets, isOrdered) };
    };
    const others = peers(count, 12).map((peer, n) => [`g${n}`, policyOf(80, [[peer]], isOrdered)]);
    let state = stateWith(1n, { ...Object.fromEntries(others), ...pair(size) });
    const store = open();
    await store.save(state);
    for (const [round, length] of [size + 1, size + 2, size + 1].entries()) {
      state = stateWith(BigInt(round + 2), pair(length), state);
      disk.reset(disk.afterKill());
      await store.prepare(state);
      await store.save(state);
      expect(disk.counts.syncs).toBe(1);
      expect(disk.counts.bytes).toBeLessThan(2_000);
    }
    const { saved } = await open().load();
    expect(saved.guests.get("g1")?.body.digest).toBe(state.guests.get("g1")?.body.digest);
  });
});

describe("the guests' journal", { timeout: 120_000 }, () => {
  it.each([
    ["small", 1_100, 1, 250_000],
    ["large", 40, 4_000, 1_200_000],
  ])("stays bounded under %s changes that are never installed", async (_, rounds, size, limit) => {
    const store = open();
    const first = stateWith(1n, { a: body(80, peers(1)) });
    await store.save(first);
    for (let n = 2; n <= rounds; n += 1) {
      await store.prepare(stateWith(BigInt(n), { a: body(80, peers(size, n % 200)) }, first));
      expect(journalBytes()).toBeLessThan(limit);
    }
    const { saved, latest } = await open().load();
    expect(saved).toEqual(restoreGuests(first).saved);
    expect(latest.guests.get("a")?.version).toBe(BigInt(rounds));
  });

  it("replays to the guests in memory", async () => {
    const id = fc.constantFrom("a", "b", "c");
    const sets = fc.array(fc.subarray(peers(5), { minLength: 3 }), { maxLength: 3 });
    const endpoints = fc.subarray(["10.0.0.1:80", "10.0.0.2:80", "10.0.0.3:80"]);
    const policy = fc.tuple(fc.constantFrom(1, 80), sets, fc.boolean(), endpoints);
    const update = fc.record({
      bodies: fc.array(fc.tuple(fc.array(id, { maxLength: 2 }), policy), { maxLength: 2 }),
      gone: fc.array(id, { maxLength: 1 }),
      networks: fc.subarray(["10.244.0.0/24"]),
      end: fc.constantFrom("saved", "saved", "saved", "refused", "restarted"),
    });
    const property = fc.property(fc.array(update), async (updates) => {
      disk.reset();
      let store = open();
      let state: GuestState = NO_GUESTS;
      for (const [at, { bodies, gone, networks, end }] of updates.entries()) {
        const pushed = Object.fromEntries(
          bodies.flatMap(([ids, shape]) => ids.map((each) => [each, policyOf(...shape)])),
        );
        const guests = new Map(stateWith(BigInt(at + 1), pushed, state).guests);
        for (const each in pushed) expect(guests.get(each)?.body.policy).toEqual(pushed[each]);
        for (const each of gone) guests.delete(each);
        await store.prepare({ guests, networks });
        if (end !== "refused") state = { guests, networks };
        await store.save(state);
        const next = open();
        const loaded = await next.load();
        expect(loaded).toEqual(restoreGuests(state));
        if (end === "restarted") [store, state] = [next, loaded.latest];
      }
    });
    await fc.assert(property);
  });
});
