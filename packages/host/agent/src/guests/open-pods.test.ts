import { create } from "@bufbuild/protobuf";
import { MemoryGuestBackend } from "@ringwall/guest-tables";
import { markerIds } from "@ringwall/rendered";
import { Protocol, WorkloadPolicySchema } from "@ringwall/wire";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import type { LocalGuest } from "./bindings.ts";
import { TableEnforcer } from "./enforcer.ts";
import { body, stateWith } from "./testing/pushes.ts";

const LIST = stateWith(1n, { shop_db: body(80, []) });
const clock = {
  after(delayMs: number, call: () => void) {
    const timer = setTimeout(call, delayMs);
    return () => clearTimeout(timer);
  },
};

let backend: MemoryGuestBackend;

beforeEach(() => {
  vi.useFakeTimers();
  backend = new MemoryGuestBackend();
});
afterEach(() => vi.useRealTimers());

function opening(...namespaces: string[]) {
  const ids = markerIds({ enforcesPods: true, openNamespaces: new Set(namespaces) });
  const inboundRules = ids.map((id) => ({ ruleId: `${id}/tcp`, protocol: Protocol.TCP }));
  return create(WorkloadPolicySchema, { inboundRules });
}

function pod(namespace: string, host: number): LocalGuest {
  const workload = `${namespace}_${host}`;
  const identity = { key: workload, workload, instance: `uid-${workload}`, namespace };
  return { ...identity, addresses: [`10.244.0.${host}`], isExempt: false };
}

async function start(hasSession: boolean, pods: LocalGuest[], list = LIST): Promise<TableEnforcer> {
  const found = await backend.current();
  const enforcer = new TableEnforcer({
    backend,
    found,
    clock,
    source: "local",
    kind: "pods",
  });
  enforcer.replace(pods);
  enforcer.followHost({ policy: opening("hook"), hasSession });
  await enforcer.apply(list);
  return enforcer;
}

async function after(seconds: number): Promise<string[]> {
  await vi.advanceTimersByTimeAsync(seconds * 1000);
  return [...(backend.table?.bindings.values() ?? [])].map(({ rules }) =>
    typeof rules === "string" ? rules : "bound",
  );
}

it("keeps a new pod closed during a session until its policy is overdue", async () => {
  const enforcer = await start(true, [pod("hook", 2), pod("shop", 3)]);
  expect(await after(29)).toEqual(["closed", "closed"]);
  enforcer.add(pod("hook", 4));
  expect(await after(1)).toEqual(["open", "closed", "closed"]);
  await enforcer.apply(stateWith(2n, { hook_2: body(80, []) }));
  expect(await after(0)).toEqual(["bound", "closed", "closed"]);
});

it("starts pods open during an outage, but not during a reconnect or afterwards", async () => {
  const enforcer = await start(false, [pod("hook", 2)]);
  expect(await after(9)).toEqual(["closed"]);
  expect(await after(1)).toEqual(["open"]);
  enforcer.add(pod("hook", 3));
  enforcer.followHost({ policy: opening("hook"), hasSession: true });
  enforcer.add(pod("hook", 4));
  expect(await after(0)).toEqual(["open", "open", "closed"]);
});

it.each([
  ["a newer decision omits its namespace", opening("other")],
  ["the policy has no decision", body(22, [])],
  ["the policy is unknown", undefined],
])("closes a running pod when %s", async (_name, policy) => {
  const enforcer = await start(false, [pod("hook", 2)]);
  expect(await after(10)).toEqual(["open"]);
  enforcer.followHost({ policy, hasSession: true });
  expect(await after(0)).toEqual(["closed"]);
});

it("keeps an open pod open through a restart, while one that started meanwhile waits", async () => {
  const first = await start(false, [pod("hook", 2)]);
  await after(10);
  await first.stop();
  await start(false, [pod("hook", 2), pod("hook", 3)]);
  expect(await after(0)).toEqual(["open", "closed"]);
});

it("closes new pods on a node without an enforced pod while the cluster enforces pods", async () => {
  const enforcer = await start(true, [pod("shop", 2)], stateWith(1n, {}));
  expect(await after(60)).toEqual(["closed"]);
  enforcer.followHost({ policy: body(22, []), hasSession: true });
  expect(await after(0)).toEqual(["open"]);
});

it("does not wait for lost policies after a restart on a node without pods", async () => {
  const stored = { ...stateWith(1n, {}), isRestored: true };
  await (await start(true, [], stored)).stop();
  const enforcer = await start(true, [], stored);
  expect([enforcer.outdatedReason, backend.table?.closesUnbound]).toEqual(["", true]);
});
