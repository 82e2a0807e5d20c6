// Runs a control plane with a fake cluster and one host with guests, and saves what they store.
// Usage: make-golden.ts FILE. Never rewrite a golden file; add one for each new format.
import { globSync, readFileSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { systemClock } from "@ringwall/actor";
import { GuestFlowRecorder } from "@ringwall/agent";
import { connectBus, recordStore } from "@ringwall/bus";
import { readFlowRecord } from "@ringwall/streams";
import { AGENT_KEY, eventually } from "@ringwall/testkit";
import { NO_KERNEL } from "../../../../packages/host/flow-recorder/src/guests/guest-flow-source.ts";
import { GuestJournalFile } from "../../../../packages/host/flow-recorder/src/guests/guest-journal-file.ts";
import { addressKey } from "../../../../packages/host/flow-recorder/src/guests/parse-guest-table.ts";
import { formatFlowKey } from "../../../../packages/host/flow-recorder/src/tables/parse-flow-table.ts";
import { sinceName } from "../../../../packages/host/flow-recorder/src/tables/recording-layout.ts";
import { startCluster } from "../../../support/plane/cluster.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { GuestHost } from "../../../support/plane/guest-host.ts";
import { encodeBytes, type Golden } from "./golden-file.ts";

const DEADLINE_MS = 120_000;
const [POD, VM] = ["10.4.0.1", "10.88.0.2"];

const OBJECTS = [
  { kind: "Namespace", metadata: { name: "shop" } },
  { kind: "Node", metadata: { name: "node-1" }, spec: { podCIDRs: ["10.4.0.0/24"] } },
  {
    kind: "Pod",
    metadata: { namespace: "shop", name: "db", uid: "uid-1", labels: { app: "db" } },
    spec: { nodeName: "node-1" },
    status: { phase: "Running", podIP: POD },
  },
  {
    kind: "NetworkPolicy",
    metadata: { namespace: "shop", name: "db" },
    spec: {
      podSelector: { matchLabels: { app: "db" } },
      ingress: [{ from: [{ ipBlock: { cidr: "10.88.0.0/24" } }], ports: [{ port: 5432 }] }],
    },
  },
];

const DOCUMENTS = `kind: KubernetesPolicies
name: cluster
scope: kubernetes.io/namespace=shop
---
kind: Ruleset
name: web
scope: app=web|node
rules: [{ peers: [{ workloads: app=db }], entries: [tcp/80] }]
---
kind: Inventory
name: all
selector: app=db|web|node
mode: enforced
`;

/** Records one flow from the pod to the virtual machine, from a fake kernel. */
function recordFlows(host: GuestHost, directory: string): GuestFlowRecorder {
  const table = sinceName(Math.floor(Date.now() / 1_000), "a");
  const key = { source: POD, length: 32, protocol: 6, port: 80 };
  let packets = 0;
  const read = async (nowS: () => number) => {
    packets += 1;
    const entries = new Map([[formatFlowKey(key), { ...key, packets, idleS: 0 }]]);
    const flows = { direction: "inbound" as const, address: VM, entries, answered: new Map() };
    const addresses = new Map([[addressKey("inbound", VM), flows]]);
    return { reading: { table, addresses, lost: 0, lostAnswers: 0, excess: [] }, atS: nowS() };
  };
  if (host.link === undefined) throw new Error("the host takes no guests");
  return new GuestFlowRecorder({
    workload: host.id,
    clock: systemClock,
    log: () => undefined,
    count: () => undefined,
    source: {
      kernel: { ...NO_KERNEL.kernel, read, listOpenFlows: async () => [] },
      file: new GuestJournalFile(host.id, directory),
      boot: "boot-1",
      readMs: 1_000,
    },
    enforcer: host.guests.enforcer,
    link: host.link,
  });
}

async function writeState(): Promise<Golden> {
  await using cluster = await startCluster();
  cluster.server.forbidden.clear();
  for (const object of OBJECTS) cluster.server.put(object);
  const environment = { ...cluster.environment, RINGWALL_AUTHOR: "fixture" };
  await using plane = await ControlPlane.start({ environment });
  const bus = await connectBus({ ...plane.nats.access, name: "fixture" });
  await using _connection = { [Symbol.asyncDispose]: () => bus.close() };
  await using host = new GuestHost("node-1", plane.nats.url, plane.directory);
  const directory = join(plane.directory, host.id);
  await plane.must(["workload", "admit", host.id, "app=node", "--node", "--key", AGENT_KEY]);
  await plane.must(["workload", "admit", "vm-1", "app=web", "--host", host.id]);
  await host.start();
  await host.connect();
  await host.setGuest("vm-1", VM);
  const listed = () => plane.must(["get", "workloads"]);
  const isComplete = (text: string) => text.includes(POD) && text.includes(VM);
  await eventually("the addresses", listed, isComplete, DEADLINE_MS);
  await plane.must(["apply", "-f", "-", "--env", "prod"], DOCUMENTS);
  await eventually("the policies", () => host.held.length === 2, Boolean, DEADLINE_MS);
  const scan = (stream: "REGISTRY" | "FLOWS", filter: string) =>
    recordStore(bus, stream).scan(filter, AbortSignal.timeout(DEADLINE_MS));
  const recorder = recordFlows(host, directory);
  const flows = await eventually(
    "a page with a flow",
    () => scan("FLOWS", bus.names.flows),
    (found) => found.some((record) => readFlowRecord(record)?.page?.flows.length === 1),
    DEADLINE_MS,
  ).finally(() => recorder.stop());
  const registry = await scan("REGISTRY", bus.names.registryAll);
  const files = globSync(["policy*", "guests/**", "flows-guests"], { cwd: directory })
    .filter((name) => statSync(join(directory, name)).isFile())
    .sort()
    .map((name) => [name, encodeBytes(readFileSync(join(directory, name)))]);
  const encodeAll = (records: typeof flows) =>
    records.map((record) => ({ ...record, payload: encodeBytes(record.payload) }));
  return {
    files: Object.fromEntries(files),
    registry: encodeAll(registry.filter(({ subject }) => !subject.endsWith(".OWNER"))),
    flows: encodeAll(flows),
  };
}

const [file] = process.argv.slice(2);
if (file === undefined) {
  process.stderr.write("usage: make-golden.ts FILE\n");
  process.exitCode = 2;
} else {
  await writeFile(file, `${JSON.stringify(await writeState(), null, 2)}\n`, { flag: "wx" });
}
