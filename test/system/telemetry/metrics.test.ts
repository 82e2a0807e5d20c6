import { create, toBinary } from "@bufbuild/protobuf";
import { api, type Bus, connectBus } from "@ringwall/bus/client";
import { partitionOf } from "@ringwall/streams";
import { metricsOf, PROCESSES, type ProcessName } from "@ringwall/telemetry";
import { AGENT_KEY, accessTo, eventually } from "@ringwall/testkit";
import { HelloSchema, UpSchema } from "@ringwall/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { settle, WORKLOADS } from "../../support/plane/estate.ts";
import { type Family, parsePage } from "./prometheus-page.ts";

const MANY = 5000;
const AT_ONCE = 64;

let plane: ControlPlane;
let bus: Bus;

beforeAll(async () => {
  plane = await ControlPlane.start({ separate: true, workloads: WORKLOADS });
  await settle(plane);
  bus = await connectBus({ ...plane.nats.access, name: "metrics-test", prefix: "rw" });
  // The duration histogram of flow checks has samples only after the first check.
  const calls = api(bus);
  const { commit } = await calls.call("config.tree", { limit: 1 });
  const draft = { expectedParent: commit?.inputs?.commitId ?? new Uint8Array() };
  expect((await calls.call("flow.check", { draft })).error).toBeUndefined();
}, 240_000);

afterAll(async () => {
  await bus?.close();
  await plane?.[Symbol.asyncDispose]();
}, 60_000);

async function page(name: ProcessName): Promise<Map<string, Family>> {
  return parsePage(await plane.process(name).page("/metrics"));
}

/** Returns the metric families, labels and label values that are not documented. */
function undescribed(name: ProcessName, families: ReadonlyMap<string, Family>): string[] {
  const known = new Map(metricsOf(name).map((metric) => [metric.name, metric]));
  return [...families.values()].flatMap((family) => {
    const metric = known.get(family.name);
    // The exporter adds this family to identify the process.
    if (family.name === "target_info") return [];
    if (metric === undefined || metric.kind !== family.type) return [family.name];
    return family.samples.flatMap(({ labels }) =>
      Object.entries(labels)
        .filter(([label, value]) => label !== "le" && !metric.labels[label]?.includes(value))
        .map(([label, value]) => `${family.name}{${label}="${value}"}`),
    );
  });
}

/** True for metrics that appear only after events that a small, healthy control plane never has. */
function isRare({ kind, labels }: ReturnType<typeof metricsOf>[number]): boolean {
  return kind === "counter" && Object.keys(labels).length > 1;
}

/** Only an agent that uses nftables has these; the kernel tests check them. */
const KERNEL_ONLY = [
  "ringwall_agent_conntrack_entries",
  "ringwall_agent_conntrack_entries_limit",
  "ringwall_agent_dns_failing",
  "ringwall_agent_dns_records",
];

/** Only a NATS cluster has these; e2e/server-health.test.ts checks them. */
const CLUSTER_ONLY = ["ringwall_quorum", "ringwall_server_problem"];

describe("the metrics pages", () => {
  it.each(PROCESSES)("of the %s show every documented metric and nothing else", async (name) => {
    const missing = async () => {
      const families = await page(name);
      return metricsOf(name)
        .filter((metric) => !isRare(metric) && !families.has(metric.name))
        .map((metric) => metric.name)
        .filter((metric) => ![...KERNEL_ONLY, ...CLUSTER_ONLY].includes(metric));
    };
    await eventually("every metric", missing, (names) => names.length === 0);
    expect(undescribed(name, await page(name))).toEqual([]);
  });

  it.each(PROCESSES)("of the %s have the documented help text for each metric", async (name) => {
    const families = await page(name);
    for (const { name: metric, help } of metricsOf(name)) {
      if (families.has(metric)) expect(families.get(metric)?.help).toBe(help);
    }
  });

  it("have about as many series with 5,000 workloads and sessions as with three", async () => {
    const series = async () => {
      const pages = await Promise.all(PROCESSES.map(page));
      const counts = pages.map((families) =>
        [...families.values()].reduce((sum, family) => sum + family.samples.length, 0),
      );
      return Object.fromEntries(PROCESSES.map((name, index) => [name, counts[index] ?? 0]));
    };
    const before = await series();
    const ids = Array.from({ length: MANY }, (_, index) => `many-${index}`);
    await admitAll(ids);
    const access = await accessTo(plane.nats.url, "agents");
    const agents = await connectBus({ ...access, name: "metrics-agents", prefix: "rw" });
    for (const id of ids) {
      const hello = create(HelloSchema, { nonce: 7n, schemaLevel: 1 });
      const up = create(UpSchema, { body: { case: "hello", value: hello } });
      agents.nc.publish(agents.names.agent(AGENT_KEY, id).hello, toBinary(UpSchema, up));
    }
    const sessions = async () => {
      const families = await page("agent-gateway");
      const samples = families.get("ringwall_agents")?.samples ?? [];
      return samples.reduce((sum, { value }) => sum + value, 0);
    };
    await eventually("the sessions", sessions, (count) => count >= MANY);
    await agents.close();
    const after = await series();
    process.stderr.write(
      `series with 3: ${JSON.stringify(before)}, with 5,003: ${JSON.stringify(after)}\n`,
    );
    for (const name of PROCESSES) {
      expect(undescribed(name, await page(name))).toEqual([]);
      // A histogram or state that had no samples before may add its fixed set of series.
      expect(after[name]).toBeLessThanOrEqual((before[name] ?? 0) + 40);
    }
  }, 120_000);
});

async function admitAll(ids: readonly string[]): Promise<void> {
  const operations = api(bus);
  const queue = [...ids];
  const work = async () => {
    for (let id = queue.pop(); id !== undefined; id = queue.pop()) {
      const admit = () =>
        operations.call(
          "workload.admit",
          {
            id,
            namespace: "shop",
            keys: [AGENT_KEY],
            labels: { app: "many", role: `r${ids.indexOf(id) % 50}` },
          },
          { partition: partitionOf(id), timeoutMs: 30_000 },
        );
      let answer = await admit();
      // An overloaded registrar refuses requests that waited too long, and expects a retry.
      while (answer.error?.code === "unavailable") answer = await admit();
      if (answer.error !== undefined) throw new Error(`${id}: ${answer.error.message}`);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
}
