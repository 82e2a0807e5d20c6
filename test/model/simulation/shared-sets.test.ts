// A change of a set that a host's guests share changes many bodies. The host must not load a copy of the
// set for each of them.
import { restoreGuests } from "@ringwall/agent";
import { createAgentActor } from "@ringwall/agent/testing";
import { AGENT_KEY, SimBus } from "@ringwall/testkit";
import { expect, it } from "vitest";
import { bindGuests } from "../../../packages/host/agent/src/guests/bindings.ts";
import type { GuestList } from "../../../packages/host/agent/src/guests/guest.ts";
import type { CompiledTable } from "../../../packages/host/guest-tables/src/table/compile-table.ts";
import { planTable } from "../../../packages/host/guest-tables/src/table/plan-table.ts";
import type { EstateFile } from "./schedule/estate.ts";
import { Operator, type Wish } from "./world/operator.ts";
import { createService } from "./world/services.ts";

const NODE = "node-1";
const PODS = 110;
const PEERS = 2000;
const CHANGES = 30;
const CHANGE_MS = 100;
const SERVICES = ["registrar", "renderer", "renderer", "keeper", "gateway"] as const;

/** Compiles each list of guests as the nftables backend does, and records what the updates cost. */
class CompilingHost {
  /** For each update: the large sets in the table, and the peers and rules that it writes. */
  readonly updates: { readonly copies: number; readonly size: number }[] = [];
  #table: CompiledTable | undefined;

  /** Returns the number of pods whose rules admit an address. */
  admitting(address: string): number {
    const bindings = [...(this.#table?.source.bindings.values() ?? [])];
    return bindings.filter(
      ({ rules }) =>
        typeof rules === "object" &&
        rules.policy.inboundRules.some(({ peerCidrs }) => peerCidrs.includes(`${address}/32`)),
    ).length;
  }

  apply(list: GuestList): ReadonlyMap<never, string> {
    const { table } = bindGuests({
      list,
      running: undefined,
      previous: new Map(),
      refused: new Set(),
      networks: [],
      alwaysCloses: false,
      found: undefined,
      restored: new WeakSet(),
    });
    const before = this.#table;
    const compiled = planTable(table, { uplinks: [], guestBridges: [] }, before);
    if (!compiled.ok) throw new Error([...compiled.refused.values()].join("; "));
    this.#table = compiled.table;
    const sets = [...compiled.table.sets.byKey.values()];
    const copies = sets.filter(({ peers }) => peers.length >= PEERS).length;
    if (before) this.updates.push({ copies, size: compiled.update?.size ?? Infinity });
    return new Map<never, string>();
  }
}

it("keeps one copy of a large shared set under steady change, and never loads it again", () => {
  const updates = [1, 2].flatMap(changeSteadily);
  expect(new Set(updates.map(({ copies }) => copies))).toEqual(new Set([1]));
  expect(updates.filter(({ size }) => size >= PEERS)).toEqual([]);
}, 240_000);

function changeSteadily(seed: number): CompilingHost["updates"] {
  const { bus, host, ask } = startFleet(seed);
  const awaitAllAdmit = (address: string) => {
    const limitMs = bus.nowMs + 120_000;
    while (host.admitting(address) < PODS && bus.nowMs < limitMs) bus.run(500);
    expect(host.admitting(address)).toBe(PODS);
  };
  ask(client("newcomer", ["10.9.0.0"]));
  awaitAllAdmit("10.9.0.0");
  bus.setFaults({ delay: 0.05, delayMs: 300 });
  host.updates.length = 0;
  for (let change = 1; change <= CHANGES; change += 1) {
    ask(client("newcomer", [`10.9.${change}.0`]));
    bus.run(CHANGE_MS);
  }
  awaitAllAdmit(`10.9.${CHANGES}.0`);
  return host.updates;
}

function startFleet(seed: number): { bus: SimBus; host: CompilingHost; ask: (wish: Wish) => void } {
  const bus = new SimBus({ seed });
  for (const [index, service] of SERVICES.entries()) {
    const name = `${service}-${index}`;
    bus.spawn(name, { create: () => createService(service, name, bus.names, { hurried: false }) });
  }
  const host = spawnAgent(bus);
  const ignore = () => undefined;
  const operator = new Operator(bus.names, {
    asked: ignore,
    committed: ignore,
    declared: ignore,
    deregistered: ignore,
    weakens: () => [],
    rejected: (findings) => expect.fail(findings.map(({ message }) => message).join("; ")),
  });
  const actor = bus.spawn("operator", { create: () => operator });
  const ask = (wish: Wish) => {
    operator.wish(wish);
    actor.deliver({ kind: "again", tag: "wish" });
  };
  ask({
    kind: "declare",
    declaration: { workload: NODE, labels: {}, addresses: [], services: [] },
  });
  ask({ kind: "node", workload: NODE });
  for (let index = 0; index < PODS; index += 1) {
    const pod = { workload: `pod-${index}`, host: NODE, instance: `uid-${index}` };
    const labels = { role: "web", app: `app-${index % 10}` };
    ask({ kind: "guest", guest: { ...pod, labels, addresses: [`10.244.0.${index + 1}`] } });
  }
  for (let index = 0; index < PEERS / 100; index += 1) {
    const addresses = Array.from({ length: 100 }, (_, at) => `10.1.${index}.${2 * at}`);
    ask(client(`client-${index}`, addresses));
  }
  // The pods have ten different bodies, which share the large set.
  const own = Array.from({ length: 10 }, (_, app) =>
    ruleset(`app-${app}`, `app=app-${app}`, { cidr: `192.0.2.${app}/32` }),
  );
  const shared = ruleset("web", "role=web", { workloads: "role=client" });
  ask({ kind: "files", files: [shared, ...own], whole: true });
  return { bus, host, ask };
}

function spawnAgent(bus: SimBus): CompilingHost {
  const host = new CompilingHost();
  const subjects = bus.names.agent(AGENT_KEY, NODE);
  bus.spawn("agent", {
    create: () =>
      createAgentActor(
        { workload: NODE, subjects, agentVersion: "sim", facts: {} },
        {
          boot: () => ({ record: undefined, outcome: { kind: "applied" }, faults: [] }),
          apply: () => ({ kind: "applied" }),
          drift: () => 0,
          guests: {
            load: () => restoreGuests(),
            apply: (list) => host.apply(list),
            save: () => undefined,
            isRunning: () => false,
            status: () => ({ unbound: [], problem: "" }),
          },
        },
      ),
  });
  return host;
}

function client(workload: string, addresses: readonly string[]): Wish {
  const labels = { role: "client" };
  return { kind: "declare", declaration: { workload, labels, addresses, services: [] } };
}

function ruleset(name: string, scope: string, peer: object): EstateFile {
  const rule = { name: "in", peers: [peer], entries: [{ protocol: "tcp", ports: ["443"] }] };
  const text = JSON.stringify({ kind: "Ruleset", name, scope, rules: [rule] });
  return { layer: "core", path: `policy/ruleset/${name}/ruleset.yaml`, text };
}
