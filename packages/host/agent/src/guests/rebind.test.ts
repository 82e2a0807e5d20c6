import { deepStrictEqual } from "node:assert";
import { guestBody, MemoryGuestBackend } from "@ringwall/guest-tables";
import { EnforcementMode } from "@ringwall/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type BindingInputs, type Bindings, bindGuests } from "./bindings.ts";
import { TableEnforcer } from "./enforcer.ts";
import { rebind } from "./rebind.ts";
import { body, stateWith } from "./testing/pushes.ts";

const IDS = ["a", "b", "c"];
const ADDRESSES = [1, 2, 3, 4, 5, 6].map((n) => `10.244.0.${n}`);
const BODIES = [1, 2, 3, 4, 5].map((port) =>
  guestBody(body(port, [], port < 4 ? EnforcementMode.ENFORCED : EnforcementMode.VISIBILITY)),
);

const rarely = <T>(usual: T, other: fc.Arbitrary<T>) =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 4 }, other);
const setOf = <T>(items: T[]) => rarely([], fc.subarray(items)).map((some) => new Set(some));
const anyBody = fc.constantFrom(...BODIES);
const identity = {
  workload: fc.constantFrom(...IDS),
  instance: rarely("", fc.constant("uid")),
  addresses: fc.subarray(ADDRESSES, { maxLength: 2 }),
};
const anyGuest = fc.record({ ...identity, body: anyBody });
const anyLocal = fc.record({ ...identity, key: fc.constantFrom(...IDS), isExempt: fc.boolean() });
const networks = fc.subarray(["10.244.0.0/24", "10.9.0.0/24"]);
const SETTING = {
  running: fc.option(fc.uniqueArray(anyLocal, { selector: ({ key }) => key, maxLength: 3 }), {
    nil: undefined,
  }),
  refused: setOf(BODIES.map(({ digest }) => digest)),
  lost: setOf(ADDRESSES).map((some) => new Map([...some].map((each) => [each, "c"]))),
  found: fc.constantFrom(undefined, { isEnforcing: true, holders: new Map([["10.244.0.1", "a"]]) }),
  open: setOf(IDS),
  alwaysCloses: fc.boolean(),
  networks,
};
const LIST = { networks, hasEnforced: fc.boolean(), closedForeign: setOf(IDS) };

/** Returns an object with a new value for one of the fields, or more often for none. */
const oneField = (fields: Record<string, fc.Arbitrary<unknown>>) =>
  rarely(
    {},
    fc.oneof(...Object.entries(fields).map(([name, value]) => fc.record({ [name]: value }))),
  );

const anyEdit = fc.record({
  guest: anyGuest,
  fields: oneField({ instance: identity.instance, addresses: identity.addresses }),
  gone: rarely("", identity.workload),
  setting: oneField(SETTING),
  list: oneField(LIST),
});

it("rebinding gives the same result as binding from scratch", async () => {
  let exchanges = 0;
  const first = fc.array(fc.tuple(anyGuest, rarely(false, fc.boolean())));
  const property = fc.property(
    fc.record(SETTING),
    first,
    fc.array(anyEdit),
    (setting, all, edits) => {
      let inputs: BindingInputs = {
        ...setting,
        list: { guests: new Map(all.map(([guest]) => [guest.workload, guest])), networks: [] },
        restored: new WeakSet(all.flatMap(([guest, isRestored]) => (isRestored ? guest : []))),
        previous: new Map(),
      };
      let before = rebind(undefined, inputs);
      for (const { guest, fields, gone, ...edit } of edits) {
        const guests = new Map(inputs.list.guests);
        guests.set(guest.workload, {
          ...guest,
          ...guests.get(guest.workload),
          ...fields,
          body: guest.body,
        });
        guests.delete(gone);
        const previous: Bindings["bodies"] = inputs.running ? before.bodies : new Map();
        inputs = {
          ...inputs,
          ...edit.setting,
          previous,
          list: { ...inputs.list, ...edit.list, guests },
        };
        const next = rebind(before, inputs);
        deepStrictEqual(next, { ...bindGuests(inputs), inputs: next.inputs });
        if (next.bound === before.bound && next.table !== before.table) exchanges += 1;
        before = next;
      }
    },
  );
  await fc.assert(property, { numRuns: 3_000 });
  expect(exchanges).toBeGreaterThan(300);
}, 120_000);

describe.each([100, 400])("an enforcer with %i guests", (count) => {
  const ids = Array.from({ length: count }, (_, n) => `g${n}`);
  const first = stateWith(1n, Object.fromEntries(ids.map((id, n) => [id, body(n + 1, [])])));
  const pods = ids.map((workload, n) => ({
    key: workload,
    workload,
    instance: `uid-${workload}`,
    addresses: [`10.244.${n >> 8}.${n & 255}`],
    isExempt: false,
  }));

  it("replaces only the bindings that change", async () => {
    const enforcer = new TableEnforcer({ backend: new MemoryGuestBackend(), source: "local" });
    enforcer.replace(pods);
    await enforcer.apply(first);
    const [bound, status] = [enforcer.bound(), enforcer.status()];
    const known = new Set(enforcer.table?.bindings.values());
    const replaced = () =>
      [...(enforcer.table?.bindings.values() ?? [])].filter((each) => !known.has(each));
    const wider = body(1, ["10.0.0.1/32"]);
    await enforcer.apply(stateWith(2n, { g0: wider, g1: wider }, first));
    expect(replaced()).toHaveLength(2);
    expect(enforcer.bound()).toBe(bound);
    expect(enforcer.status()).toBe(status);
    enforcer.delete("g0");
    await enforcer.settled();
    expect(replaced()).toHaveLength(1);
  });
});
