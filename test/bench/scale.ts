/**
 * Runs the whole control plane for large Kubernetes clusters, with 100 pods on each node and steady
 * churn. The services, NATS and the agents' sessions are real. The API server is a fake, and the
 * agents keep their rules in memory. scale/estate.ts describes the cluster.
 *
 * - RINGWALL_BENCH_SIZES: the numbers of pods, each a multiple of 2,000.
 * - RINGWALL_BENCH_CHURN: pods replaced per second, for RINGWALL_BENCH_SECONDS.
 * - RINGWALL_BENCH_PROFILE: a directory for CPU profiles of each service and step.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connectBus } from "@ringwall/bus";
import { ClusterServer, startNats } from "@ringwall/testkit";
import { Estate } from "./scale/estate.ts";
import { Nodes } from "./scale/nodes.ts";
import { Plane } from "./scale/plane.ts";
import { type Figures, Scenario } from "./scale/scenario.ts";

const SIZES = (process.env.RINGWALL_BENCH_SIZES ?? "10000,100000").split(",").map(Number);

/** The JetStream settings of deploy/nats/nats.conf. */
const JETSTREAM = "sync_interval: always\nmax_memory_store: 256MB\nmax_file_store: 8GB";

const LABEL_COLUMNS = 36;
const VALUE_COLUMNS = 10;

export async function bench(): Promise<void> {
  process.setMaxListeners(0);
  const estates = SIZES.map((pods) => new Estate(pods));
  const results: Figures[] = [];
  for (const estate of estates) {
    const logs = await mkdtemp(join(tmpdir(), "ringwall-scale-"));
    try {
      results.push(await measure(estate, logs));
    } catch (cause) {
      throw new Error(`the run with ${estate.pods} pods failed; see the logs in ${logs}`, {
        cause,
      });
    }
    await rm(logs, { recursive: true });
  }
  printRow("pods", SIZES);
  for (const [section, rows] of results[0] ?? []) {
    process.stdout.write(`\n${section}\n`);
    for (const row of rows.keys()) {
      printRow(
        `  ${row}`,
        results.map((figures) => figures.get(section)?.get(row) ?? Number.NaN),
      );
    }
  }
  process.stdout.write("\nEvery pod ended with the expected rules, and no lease lapsed.\n");
}

async function measure(estate: Estate, logs: string): Promise<Figures> {
  await using stack = new AsyncDisposableStack();
  const cluster = new ClusterServer();
  cluster.forbidden.clear();
  for (const object of estate.objects()) cluster.put(object);
  const kubeconfig = await cluster.start();
  stack.defer(() => cluster.stop());
  const nats = stack.adopt(await startNats({ jetstream: JETSTREAM }), (each) => each.stop());
  const bus = await connectBus({ ...nats.access, name: "scale" });
  stack.defer(() => bus.close());
  const plane = stack.use(await Plane.create(nats, kubeconfig, logs));
  const nodes = stack.use(new Nodes(estate));
  await nodes.start(nats.url);
  return await new Scenario({ estate, cluster, nats, bus, plane, nodes }).run();
}

/** Prints a value for each size, and the ratio of the last to the first. */
function printRow(label: string, values: readonly number[]): void {
  const ratio = (values.at(-1) ?? 0) / (values[0] ?? 0);
  const cells = [
    ...values.map((value) =>
      value.toLocaleString("en-US", { maximumFractionDigits: value < 100 ? 1 : 0 }),
    ),
    ...(values.length > 1 ? [`x ${ratio.toFixed(1)}`] : []),
  ];
  const line = cells.map((cell) => cell.padStart(VALUE_COLUMNS)).join("");
  process.stdout.write(`${label.padEnd(LABEL_COLUMNS)}${line}\n`);
}
