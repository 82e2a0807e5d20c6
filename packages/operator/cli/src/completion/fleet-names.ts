import { listWorkloads, type Operator, readLiveTree, readTexts } from "@ringwall/client";
import { readTree } from "@ringwall/policy";
import { connectOperator } from "../connection/bus-operator.ts";
import type { Globals } from "../globals.ts";
import { Out } from "../output/out.ts";
import type { CommandContext } from "../session.ts";

/** The workload ids and label sets that completion offers. */
export interface FleetNames {
  readonly ids: string[];
  readonly labels: Readonly<Record<string, string>>[];
}

/** How long a key press may wait for the control plane. */
const DEADLINE_MS = 1_500;
/** Each Inventory document costs one request, so a large tree is only sampled. */
const INVENTORY_DOCUMENTS_MAX = 200;

/**
 * Reads names from the control plane. Never prints or throws: after a failure or the deadline, it
 * returns whatever has arrived.
 */
export async function readFleetNames(
  context: CommandContext,
  globals: Globals,
  needsLabels: boolean,
): Promise<FleetNames> {
  const names: FleetNames = { ids: [], labels: [] };
  const sink = { write: () => true };
  const out = new Out({ stdout: sink, stderr: sink, json: false, colour: false, environment: {} });
  const signal = AbortSignal.any([context.interrupted, AbortSignal.timeout(DEADLINE_MS)]);
  const deadline = new Promise((resolve) => signal.addEventListener("abort", resolve));
  const connect = context.connect ?? connectOperator;
  const read = async () => {
    await using operator = await connect({ ...globals, retry: false }, out, signal);
    await Promise.race([collect(operator, names, needsLabels), deadline]);
  };
  await Promise.race([read().catch(() => undefined), deadline]);
  return names;
}

async function collect(operator: Operator, names: FleetNames, needsLabels: boolean): Promise<void> {
  for (const { id, labels } of (await listWorkloads(operator)).workloads) {
    names.ids.push(id);
    names.labels.push(labels);
  }
  if (!needsLabels) return;
  const { files } = await readLiveTree(operator);
  const inventory = files.filter(({ path }) => path.startsWith("policy/inventory/"));
  const stride = Math.ceil(inventory.length / INVENTORY_DOCUMENTS_MAX);
  const sample = inventory.filter((_file, index) => index % stride === 0);
  const { configuration } = readTree(await readTexts(operator, sample));
  for (const { labels = {} } of configuration.inventory) names.labels.push(labels);
}
