import { MemoryGuestBackend } from "@ringwall/guest-tables";
import { expect, it } from "vitest";
import { TableEnforcer } from "../guests/enforcer.ts";
import { body, stateWith } from "../guests/testing/pushes.ts";
import { restoreGuests } from "../store/guest-store.ts";
import { GuestBench } from "./testing/guest-bench.ts";

it.each([100, 400])("an idle minute reads none of an agent's %i guests", async (count) => {
  let reads = 0;
  const watch = <T extends object>(guest: T): T =>
    new Proxy(guest, {
      get: (target, field) => {
        reads += 1;
        return Reflect.get(target, field);
      },
    });
  const ids = Array.from({ length: count }, (_, n) => `g${n}`);
  const stored = restoreGuests(
    stateWith(1n, Object.fromEntries(ids.map((id) => [id, body(80, [])]))),
  );
  const guests = new Map([...stored.latest.guests].map(([id, guest]) => [id, watch(guest)]));
  const backend = new MemoryGuestBackend();
  const enforcer = new TableEnforcer({ backend, source: "local" });
  enforcer.replace(
    [...guests.values()].map(({ workload, instance }, n) => {
      const addresses = [`10.244.${n >> 8}.${n & 255}`];
      return watch({ key: workload, workload, instance, addresses, isExempt: false });
    }),
  );
  const node = new GuestBench();
  node.store.loads = { ...stored, latest: { guests, networks: [] } };
  await node.restart(() => enforcer);
  expect(reads).toBeGreaterThan(count);

  node.agent?.reconnected();
  await node.advance(500);
  await node.accept(10_000);
  node.ups.length = 0;
  const before = { reads, installs: backend.installs };
  for (let second = 0; second < 60; second += 1) {
    await node.advance(1_000);
    await node.send({ body: { case: "pulse", value: {} } });
  }
  expect({ reads, installs: backend.installs }).toEqual(before);
  expect(new Set(node.ups.map((up) => up.body.case))).toEqual(new Set(["heartbeat"]));
});
