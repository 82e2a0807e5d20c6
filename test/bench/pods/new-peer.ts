import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import {
  agentOf,
  apply,
  kubectl,
  namespace,
  networkPolicy,
  removeNamespaces,
} from "../../release/kubernetes/cluster/harness/kubectl.ts";
import { type Pod, startPods } from "../../release/kubernetes/cluster/harness/pods.ts";
import { converge } from "../../release/kubernetes/cluster/harness/ringwall.ts";
import { retry } from "../../release/kubernetes/cluster/harness/shell.ts";
import { percentiles } from "../../support/timing.ts";
import { report } from "../harness.ts";

const NAMESPACE = "bench-peer";
const APPLICATIONS = 11;
const REPLICAS = 10;
const NEW_PEERS = 7;
/** How long a round goes on after its first transaction, so that later ones are counted too. */
const SETTLE_MS = 3000;

interface Transaction {
  readonly atMs: number;
  readonly statements: number;
}

/**
 * Runs 110 pods with 11 different policies on one node, all of which admit `role=client`. Gives that
 * label to one more pod in each round, and counts the node's transactions on the guests' table. The
 * baseline is the time that `kubectl label` takes.
 */
export async function measureNewPeer([busy, other]: readonly [string, string]): Promise<void> {
  const apps = Array.from({ length: APPLICATIONS }, (_, index) => `app-${index}`);
  const from = [{ podSelector: { matchLabels: { role: "client" } } }];
  await apply([
    ...namespace(NAMESPACE),
    ...apps.map((app, index) =>
      networkPolicy(NAMESPACE, app, {
        podSelector: { matchLabels: { app } },
        ingress: [{ from, ports: [{ port: 8000 + index }] }],
      }),
    ),
  ]);
  const servers: Pod[] = [];
  for (const app of apps) servers.push(...(await startIdle(app, REPLICAS, busy)));
  const clients = await startIdle("client", NEW_PEERS + 1, other);
  const label = ({ name }: Pod) => kubectl("label", "pod", "-n", NAMESPACE, name, "role=client");
  const policies = apps.map((app) => `${NAMESPACE}.${app}`);
  await converge({ pods: [...servers, ...clients], policies });

  using monitor = await monitorGuestTable(busy);
  const rounds = [];
  for (const client of clients) {
    monitor.transactions.length = 0;
    const began = performance.now();
    await label(client);
    const labelMs = performance.now() - began;
    await retry(async () => {
      if (monitor.transactions.length === 0) throw new Error(`${busy} has changed no rules`);
    });
    await delay(SETTLE_MS);
    const { transactions } = monitor;
    rounds.push({
      labelMs,
      ms: (transactions.at(-1)?.atMs ?? began) - began,
      count: transactions.length,
      statements: transactions.reduce((sum, { statements }) => sum + statements, 0),
    });
  }
  // The first client creates the set.
  const measured = rounds.slice(1);
  report({
    bench: "pods",
    case: `one more peer for ${servers.length} pods on a node`,
    unit: "ms",
    p50: Math.round(percentiles(measured.map(({ ms }) => ms)).p50),
    samples: measured.length,
    baseline: Math.round(percentiles(measured.map(({ labelMs }) => labelMs)).p50),
    transactions: measured.map(({ count }) => count).join(" "),
    statements: measured.map(({ statements }) => statements).join(" "),
  });
  await removeNamespaces(NAMESPACE);
}

function startIdle(app: string, count: number, node: string): Promise<Pod[]> {
  const container = { command: ["sleep", "inf"] };
  return startPods(
    Array.from({ length: count }, (_, index) => {
      return { namespace: NAMESPACE, name: `${app}-${index}`, node, labels: { app }, container };
    }),
  );
}

/** Collects the transactions that change the guests' table on a node. */
async function monitorGuestTable(
  node: string,
): Promise<Disposable & { transactions: Transaction[] }> {
  const agent = (await agentOf(node)).metadata?.name ?? "";
  const script = "nft monitor & read -r line; kill $!";
  const child = spawn("kubectl", ["exec", "-i", "-n", "ringwall", agent, "--", "sh", "-c", script]);
  const transactions: Transaction[] = [];
  let statements = 0;
  createInterface({ input: child.stdout }).on("line", (line) => {
    if (line.includes(" inet ringwall_guests ")) statements += 1;
    if (!line.startsWith("# new generation") || statements === 0) return;
    transactions.push({ atMs: performance.now(), statements });
    statements = 0;
  });
  // nft prints nothing once it listens.
  await delay(SETTLE_MS);
  return { transactions, [Symbol.dispose]: () => void child.stdin.end() };
}
