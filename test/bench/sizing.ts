/**
 * Measures resource use for several fleet sizes: each process's memory and idle CPU once everything
 * is registered and rendered, and the size of the store.
 */
import { connectBus } from "@ringwall/bus";
import { startNats } from "@ringwall/testkit";
import { ControlPlane, DELIVERY_SERVICES } from "../support/plane/control-plane.ts";
import { cpuMs, statusKiB } from "../support/process-figures.ts";
import { reported, tree } from "./fanout/estate.ts";
import { Fleet } from "./fanout/fleet.ts";
import { report, reportMachine } from "./harness.ts";

const SIZES = (process.env.RINGWALL_BENCH_SIZES ?? "100,1000,10000").split(",").map(Number);
const IDLE_MS = 10_000;

/** Runs each size on a server of its own. */
export async function bench(): Promise<void> {
  process.setMaxListeners(0);
  reportMachine("sizing");
  for (const agents of SIZES) await measure(agents);
}

async function measure(agents: number): Promise<void> {
  const nats = await startNats();
  const plane = await ControlPlane.start({ nats, separate: DELIVERY_SERVICES });
  const bus = await connectBus({ ...nats.access, name: "sizing" });
  const fleet = new Fleet();
  try {
    await plane.operator.commit(tree(), "the tree");
    await plane.operator.reportAll(reported(agents));
    await plane.ready();
    const connections = Math.max(1, Math.ceil(agents / 40));
    await fleet.order({ kind: "start", url: nats.url, agents, connections });
    const { times } = await fleet.expect({ kind: "expect-acks", count: agents });
    await fleet.order({ kind: "open" });
    await times;
    const pids: [string, number][] = DELIVERY_SERVICES.flatMap((service) => {
      const { pid } = plane.process(service);
      return pid === undefined ? [] : [[service, pid] satisfies [string, number]];
    });
    if (nats.pid !== undefined) pids.push(["nats-server", nats.pid]);
    const before = pids.map(([, pid]) => cpuMs(pid));
    await new Promise((resolve) => setTimeout(resolve, IDLE_MS));
    for (const [index, [name, pid]] of pids.entries()) {
      report({
        bench: "sizing",
        case: name,
        agents,
        rssMiB: Math.round(statusKiB(pid, "VmRSS") / 1024),
        peakMiB: Math.round(statusKiB(pid, "VmHWM") / 1024),
        idleCpuPercent: percent((cpuMs(pid) - (before[index] ?? 0)) / IDLE_MS),
      });
    }
    let bytes = 0;
    for await (const { state } of bus.jsm.streams.list()) bytes += state.bytes;
    report({ bench: "sizing", case: "store", agents, MiB: Number((bytes / 2 ** 20).toFixed(1)) });
  } finally {
    fleet.stop();
    await bus.close();
    await plane.close();
    await nats.stop();
  }
}

function percent(share: number): number {
  return Number((share * 100).toFixed(1));
}
