import { create } from "@bufbuild/protobuf";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { ContainerNameSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { GuestHost } from "../../support/plane/guest-host.ts";
import { chained } from "../../support/vitest/chained.ts";

const DEADLINE_MS = 90_000;
const [DB, FIRST, SECOND] = ["10.88.1.2", "10.88.1.3", "10.88.1.4"];

const DOCUMENTS = `kind: Containers
name: shop
project: shop
hosts: role=docker
mode: enforced
---
kind: Ruleset
name: db
scope: compose/service=db
rules:
  - peers: [{ workloads: compose/service=backup }]
    entries: [tcp/5432]
`;

let plane: ControlPlane;
let host: GuestHost;

const idOf = (service: string): string => `shop_${service}_${host.id}`;

function run(service: string, address?: string): Promise<void> {
  const container = create(ContainerNameSchema, { project: "shop", service });
  return host.setGuest(idOf(service), address, { container });
}

/** Returns the addresses that the agent was told a guest has. */
function told(service: string): string | undefined {
  return host.guests.enforcer.installed?.inputs.list.guests.get(idOf(service))?.addresses.join();
}

function allowedByDb(): string {
  const rules = host.rulesOf(DB);
  return typeof rules === "object" ? rules.inboundRules.flatMap((r) => r.peerCidrs).join() : "?";
}

function until(read: () => string | undefined, wanted: string): Promise<unknown> {
  const isWanted = (found: string | undefined) => found === wanted;
  return eventually(`${read}: "${wanted}"`, async () => read(), isWanted, DEADLINE_MS);
}

beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true });
  host = new GuestHost("hv-1", plane.nats.url, plane.directory);
  await plane.must(["workload", "admit", host.id, "role=docker", "--key", AGENT_KEY]);
  await host.start({ facts: { containers: "followed" } });
  await host.connect();
  await run("db", DB);
  await run("backup", FIRST);
  await run("web");
  await plane.must(["apply", "-f", "-", "--wait=90"], DOCUMENTS);
  await until(allowedByDb, `${FIRST}/32`);
}, 240_000);

afterAll(async () => {
  for (const part of [host, plane]) await part?.[Symbol.asyncDispose]();
});

describe("an address that a container guest has given up", { timeout: 240_000 }, () => {
  chained();

  it("stays with it on its host while the renderer is frozen", async () => {
    plane.process("renderer").freeze();
    await run("backup", SECOND);
    await until(() => String(told("backup")?.includes(SECOND)), "true");
    const frozen = [told("backup"), allowedByDb()];
    plane.process("renderer").thaw();
    expect(frozen).toEqual([`${FIRST},${SECOND}`, `${FIRST}/32`]);
    await until(() => told("backup"), SECOND);
    expect(allowedByDb()).toBe(`${SECOND}/32`);
  });

  it("leaves it although no policy changes", async () => {
    await run("web", FIRST);
    await until(() => told("web"), FIRST);
    await run("web");
    await until(() => told("web"), "");
    await plane.synced(4);
  });

  it("leaves it after the gateway has restarted", async () => {
    await plane.process("renderer").stop();
    await run("backup", FIRST);
    await until(() => told("backup"), `${FIRST},${SECOND}`);
    await plane.process("agent-gateway").stop();
    const seen = new Set<string>();
    host.guests.enforcer.watch(() => seen.add(`${told("backup")} ${allowedByDb()}`));
    plane.process("agent-gateway").start();
    const isWaiting = ({ stdout }: { stdout: string }) => /shop_backup.*PENDING/.test(stdout);
    const list = () => plane.ringwall(["get", "workloads"]);
    await eventually("the new session", list, isWaiting, DEADLINE_MS);
    plane.process("renderer").start();
    await until(() => `${told("backup")} ${allowedByDb()}`, `${FIRST} ${FIRST}/32`);
    expect(seen).not.toContain(`${FIRST} ${SECOND}/32`);
    await plane.synced(4);
  });
});
