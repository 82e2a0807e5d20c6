import type { GuestTable } from "@ringwall/guest-tables";
import { expect, it } from "vitest";
import { GuestBench } from "../runtime/testing/guest-bench.ts";
import { TableEnforcer } from "./enforcer.ts";
import { FaultyBackend } from "./testing/faulty-backend.ts";
import { body, wholePush } from "./testing/pushes.ts";

it("acknowledges an enforced guest only once its boot rules are on disk", async () => {
  let isFull = true;
  let stored: GuestTable | undefined;
  const backend = Object.assign(new FaultyBackend(), {
    persist: async (table: GuestTable | undefined) => {
      if (isFull && table !== undefined) throw new Error("disk full");
      stored = table;
    },
  });
  const node = new GuestBench();
  await node.restart((clock) => new TableEnforcer({ backend, clock, source: "registry" }));
  const push = wholePush(1n, { db: body(80, []) });
  for (const head of push.heads) head.instance = "";

  expect(await node.push(push)).toEqual({
    db: "out of step: FAILED: in force, but not stored: cannot store the guests' boot rules: disk full",
  });
  expect(node.acks.at(-1)?.problem).toContain("disk full");
  expect((await node.claims()).db?.digest).toBe("");

  isFull = false;
  await node.advance(30_000);
  expect([...(stored?.bindings ?? [])]).toEqual([
    ["10.244.0.2", { workload: "db", rules: "closed" }],
  ]);
  expect((await node.claims()).db?.digest).not.toBe("");
  expect(node.acks.at(-1)?.problem).toBe("");
});

it("acknowledges no policy while it keeps the table of an earlier process", async () => {
  const backend = new FaultyBackend();
  const enforcer = new TableEnforcer({ backend, source: "local", found: { isEnforcing: true } });
  const node = new GuestBench();
  await node.restart(() => enforcer);
  expect(await node.push(wholePush(1n, { db: body(80, []) }))).toEqual({
    db: "out of step: FAILED: waiting for the list of running guests",
  });
  expect((await node.store.load()).saved.guests.size).toBe(1);

  enforcer.replace([]);
  await node.advance(0);
  expect(backend.tables).not.toEqual([]);
  expect((await node.claims()).db?.digest).not.toBe("");
});
