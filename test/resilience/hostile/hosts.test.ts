import { create, toBinary } from "@bufbuild/protobuf";
import { api, type Bus, connectBus, joinHost } from "@ringwall/bus";
import { parseJoinToken } from "@ringwall/keys";
import { eventually } from "@ringwall/testkit";
import { UpSchema } from "@ringwall/wire";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { ControlPlane, type ProcessName } from "../../support/plane/control-plane.ts";

const FLOOD = 2000;

let plane: ControlPlane;
let looker: Bus;
let victim: Bus;
let host: Bus;
let before: Awaited<ReturnType<typeof recordOf>>;
/** The nonce of the last Hello. Each one starts a new session. */
let nonce = 0n;
beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true });
  looker = await connectBus({ ...plane.nats.access, name: "looker" });
  victim = await hostOf("victim", "--subnets", "10.9.0.0/24");
  host = await hostOf("mine", "--subnets", "10.9.1.0/24");
  hello(victim, "victim", { addresses: ["10.9.0.1"], services: ["shop/api"] });
  await eventually("its address", () => recordOf("victim"), isThere);
});
afterAll(async () => {
  for (const bus of [host, victim, looker]) await bus?.close();
  await plane?.[Symbol.asyncDispose]();
});

beforeEach(async () => {
  before = await recordOf("victim");
});

/** Joins a host in the shop namespace and connects with its new key. */
async function hostOf(id: string, ...options: string[]): Promise<Bus> {
  const terms = ["--services", "shop/*", "--namespace", "shop", ...options];
  const line = await plane.must(["token", "create", "--id", id, ...terms]);
  const text = parseJoinToken(line);
  const login = await joinHost({ text, workloads: [id] });
  return connectBus({ url: text.url, keys: () => login, name: id });
}

async function recordOf(id: string) {
  const filter = { ids: [id] };
  const { workloads } = await api(looker).call("workload.list", { filter });
  return workloads.map(({ keys, addresses, rows }) => ({ keys, addresses, rows }));
}

function isThere(found: Awaited<ReturnType<typeof recordOf>>): boolean {
  return found[0]?.addresses.length === 1;
}

function hello(bus: Bus, id: string, inventory: { addresses: string[]; services: string[] }): void {
  nonce += 1n;
  const body = { case: "hello", value: { nonce, schemaLevel: 1, inventory } } as const;
  const payload = toBinary(UpSchema, create(UpSchema, { body }));
  bus.nc.publish(bus.names.agent(ownKey(bus), id).hello, payload);
}

function ownKey(bus: Bus): string {
  return bus.inboxPrefix.slice("_INBOX.".length);
}

/** Runs `attempt` and waits until the service's refusal counter `metric` increases. */
async function refusal(name: ProcessName, metric: string, attempt: () => void): Promise<void> {
  const count = async () => {
    const lines = (await plane.process(name).page("/metrics")).split("\n");
    const series = lines.filter((line) => line.startsWith(metric));
    return series.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
  };
  const former = await count();
  attempt();
  await eventually(metric, count, (now) => now > former);
}

describe("a host that has joined", () => {
  it.each<readonly [string, ProcessName, string, () => void]>([
    [
      "speak for another's workload under its own key",
      "agent-gateway",
      "ringwall_foreign_keys_total",
      () => hello(host, "victim", { addresses: ["10.9.1.1"], services: [] }),
    ],
    [
      "have an address outside of its token's subnets",
      "registrar",
      'ringwall_rejected_rows_total{code="address_not_allowed"}',
      () => hello(host, "mine", { addresses: ["10.9.0.1"], services: [] }),
    ],
    [
      "serve what belongs to another namespace",
      "registrar",
      'ringwall_rejected_rows_total{code="service_not_allowed"}',
      () => hello(host, "mine", { addresses: ["10.9.1.1"], services: ["bank/api"] }),
    ],
    [
      "send what nobody can read",
      "agent-gateway",
      "ringwall_malformed_ups_total",
      () => host.nc.publish(host.names.agent(ownKey(host), "mine").hello, "\u0001garbage"),
    ],
    [
      "keep the gateway busy",
      "agent-gateway",
      "ringwall_dropped_ups_total",
      () => {
        for (let index = 0; index < FLOOD; index += 1) {
          hello(host, "mine", { addresses: [], services: [] });
        }
      },
    ],
    [
      "keep the registrar busy",
      "agent-gateway",
      'ringwall_joins_total{result="dropped"}',
      () => {
        const { ask } = host.names.enrol(ownKey(host));
        for (let index = 0; index < FLOOD; index += 1) host.nc.publish(ask, "");
      },
    ],
  ])("cannot %s", { tags: "core" }, async (_what, service, metric, attempt) => {
    await refusal(service, metric, attempt);
    expect(await recordOf("victim")).toEqual(before);
  });

  it("is ignored once it is revoked, while other hosts can still report", {
    tags: "core",
  }, async () => {
    await plane.must(["agent", "revoke", "mine"]);
    const report = () => hello(host, "mine", { addresses: ["10.9.1.2"], services: [] });
    await refusal("agent-gateway", "ringwall_foreign_keys_total", report);
    expect(await recordOf("mine")).toMatchObject([{ keys: [] }]);
    hello(victim, "victim", { addresses: ["10.9.0.2"], services: [] });
    const moved = () => recordOf("victim");
    await eventually("its word", moved, ([record]) => record?.addresses[0] === "10.9.0.2");
  });
});
