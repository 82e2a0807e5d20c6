/** Runs the estate's agents: real sessions, with rules and state in memory. Takes the NATS URL and the size. */
import {
  AgentRuntime,
  inventoryReport,
  MemoryGuestBackend,
  natsTransport,
  TableEnforcer,
} from "@ringwall/agent";
import { MemoryBackend, MemoryGuestStore, MemoryStore } from "@ringwall/agent/testing";
import { connectBus } from "@ringwall/bus";
import { names } from "@ringwall/streams";
import { AGENT_KEY, accessTo } from "@ringwall/testkit";
import type { Reported } from "../../support/plane/operator.ts";
import { Estate } from "./estate.ts";

const HOSTS_PER_CONNECTION = 40;

process.setMaxListeners(0);
process.on("disconnect", () => process.exit(0));

const [url = "", size] = process.argv.slice(2);
const byHost = Map.groupBy(new Estate(Number(size)).workloads, ({ host }) => host);
const hosts = byHost.get(undefined) ?? [];
const runtime = new AgentRuntime({
  agentVersion: "bench",
  subjects: (workload) => names().agent(AGENT_KEY, workload),
});
for (const { id } of hosts) await addAgent(id, byHost.get(id) ?? []);
const access = await accessTo(url, "agents");
const buses = await Promise.all(
  Array.from({ length: Math.ceil(hosts.length / HOSTS_PER_CONNECTION) }, (_, at) =>
    connectBus({ ...access, name: `agents-${at}` }),
  ),
);
runtime.open(buses.map(({ nc }) => natsTransport(nc)));

async function addAgent(workload: string, guests: readonly Reported[]): Promise<void> {
  const enforcer = new TableEnforcer({ backend: new MemoryGuestBackend(), source: "local" });
  const agent = await runtime.add({
    workload,
    store: new MemoryStore(),
    backend: new MemoryBackend(),
    ...(guests.length > 0 && { guests: { enforcer, store: new MemoryGuestStore() } }),
  });
  if (guests.length === 0) return;
  enforcer.replace(
    guests.map(({ id, addresses }) => ({
      key: id,
      workload: id,
      instance: "",
      addresses,
      isExempt: false,
    })),
  );
  for (const { id, addresses } of guests) agent.reportGuest(id, inventoryReport({ addresses }));
}
