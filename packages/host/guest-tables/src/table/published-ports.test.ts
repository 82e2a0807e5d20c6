import { create } from "@bufbuild/protobuf";
import { EnforcementMode, Protocol, PublishedPortSchema, RuleAction } from "@ringwall/wire";
import { expect, it } from "vitest";
import type { GuestTable } from "../guest-backend.ts";
import { body, compile, guests, LINKS } from "../testing/tables.ts";
import { findExemptCalls } from "./exempt-calls.ts";
import { planTable } from "./plan-table.ts";

const WEB = "10.244.0.1";
const port = { protocol: Protocol.TCP, hostAddress: "0.0.0.0", hostPort: 8080, port: 80 };
const engine = {
  publishedPorts: [create(PublishedPortSchema, { ...port, addresses: [WEB] })],
  networks: [],
  closedBridges: [],
  closesNewBridges: false,
};
const inMode = (mode: EnforcementMode) => [body([[RuleAction.ALLOW, 80, ["10.0.0.1/32"]]], mode)];
const ENFORCED = guests(inMode(EnforcementMode.ENFORCED), { engine });
const SIMULATED = guests(inMode(EnforcementMode.SIMULATION), { engine });

/** Returns the positions of the transactions that change the set of published addresses, and the binding. */
function stepsOf(from: GuestTable, to: GuestTable): { published: number; bound: number } {
  const plan = planTable(to, LINKS, compile(from));
  const transactions = (plan.ok && plan.update?.transactions) || [];
  const changing = (set: string) =>
    transactions.findIndex((commands) =>
      commands.some((command) => (command.set ?? command.map) === set),
    );
  return { published: changing("published4"), bound: changing("inbound4") };
}

it.each([
  ["leaves enforcement", SIMULATED],
  ["is unbound as the engine goes", guests([], { closesUnbound: false })],
])("returns a published port to the host's rules before its guest %s", (_, next) => {
  const { published, bound } = stepsOf(ENFORCED, next);
  expect(published).toBeGreaterThanOrEqual(0);
  expect(published).toBeLessThan(bound);
});

it("leaves a published port to its guest only after that is enforced", () => {
  const { published, bound } = stepsOf(SIMULATED, ENFORCED);
  expect(bound).toBeGreaterThanOrEqual(0);
  expect(bound).toBeLessThan(published);
});

it("keeps only an enforced container's calls out of the host's flows", () => {
  const call = {
    protocol: 6,
    caller: "10.0.0.1",
    dialled: "10.0.0.2",
    dialledPort: 8080,
    callee: WEB,
    port: 80,
  };
  expect([ENFORCED, SIMULATED].map((table) => findExemptCalls(table)?.(call))).toEqual([
    true,
    false,
  ]);
});
