import { startNats } from "@ringwall/testkit";
import { startCluster } from "../support/plane/cluster.ts";
import { ControlPlane, type PlaneOptions } from "../support/plane/control-plane.ts";
import { Estate } from "./scale/estate.ts";
import { Nodes } from "./scale/nodes.ts";
import { type Figures, Scenario } from "./scale/scenario.ts";

const SIZES = (process.env.RINGWALL_BENCH_SIZES ?? "10000,100000").split(",").map(Number);

/** The JetStream settings of deploy/nats/nats.conf. */
const JETSTREAM = "sync_interval: always\nmax_memory_store: 256MB\nmax_file_store: 8GB";

/** The Node settings of docs/sizing.md. */
const SETTINGS = {
  registrar: { nodeArgs: ["--max-semi-space-size=8"] },
  renderer: {
    nodeArgs: ["--max-semi-space-size=4"],
    environment: { GLIBC_TUNABLES: "glibc.malloc.hugetlb=1" },
  },
  "version-keeper": { nodeArgs: ["--max-semi-space-size=8"] },
  "agent-gateway": { nodeArgs: ["--max-semi-space-size=8"] },
  "flow-keeper": { nodeArgs: ["--max-semi-space-size=16"] },
} satisfies PlaneOptions["settings"];

const LABEL_COLUMNS = 36;
const VALUE_COLUMNS = 10;

export async function bench(): Promise<void> {
  process.setMaxListeners(0);
  const estates = SIZES.map((pods) => new Estate(pods));
  const results: Figures[] = [];
  for (const estate of estates) results.push(await measure(estate));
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

async function measure(estate: Estate): Promise<Figures> {
  await using stack = new AsyncDisposableStack();
  const { server: cluster, environment } = stack.use(await startCluster());
  cluster.forbidden.clear();
  for (const object of estate.objects()) cluster.put(object);
  const nats = stack.adopt(await startNats({ jetstream: JETSTREAM }), (each) => each.stop());
  const plane = await ControlPlane.start({ nats, environment, separate: true, settings: SETTINGS });
  let keepLogs = false;
  stack.defer(() => plane.close(keepLogs));
  const nodes = stack.use(new Nodes(estate));
  await nodes.start(nats.url);
  try {
    return await new Scenario({ estate, cluster, nats, bus: plane.bus, plane, nodes }).run();
  } catch (cause) {
    keepLogs = true;
    throw new Error(`the run with ${estate.pods} pods failed; see the logs in ${plane.directory}`, {
      cause,
    });
  }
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
