import { names } from "@ringwall/streams";
import { Presence } from "@ringwall/wire";
import { expect, it } from "vitest";
import { Registry } from "../registry/registry.ts";
import { storedRecord } from "../testing/stored.ts";
import { GuestReconciler } from "./guest-reconciler.ts";
import { hostDirectory } from "./host-directory.ts";

it("sweeps a large fleet in steps, and runs one sweep at a time", () => {
  const registry = new Registry(names());
  // Their host is not registered, so all of these guests must expire.
  for (let index = 1; index <= 2500; index += 1) {
    const guest = { id: `vm-${index}`, host: "hv-1", presence: Presence.LIVE };
    registry.apply(storedRecord(names(), index, guest));
  }
  let submitted = 0;
  const reconciler = new GuestReconciler({
    registry,
    hosts: hostDirectory(registry, () => false),
    isServing: () => true,
    submit: () => {
      submitted += 1;
    },
  });

  const sweep = reconciler.sweep();
  expect(sweep.next().done).toBe(false);
  expect(submitted).toBeLessThanOrEqual(1000);
  expect(reconciler.sweep().next().done).toBe(true);
  while (sweep.next().done !== true);
  expect(submitted).toBe(2500);
  expect(reconciler.sweep().next().done).toBe(false);
});
