/**
 * What a route costs and how fast it reacts. Needs root, and installs Debian's haproxy, wrk, iperf3,
 * patroni, etcd and postgresql. RINGWALL_BENCH_PARTS selects some of `datapath`, `failures`, `promotion` and
 * `heartbeats`.
 */
import { reportMachine } from "./harness.ts";
import { measureDatapath } from "./routes/datapath.ts";
import { measureFailures } from "./routes/failures.ts";
import { measureHeartbeats } from "./routes/heartbeats.ts";
import { measurePromotion } from "./routes/promotion.ts";

const PARTS = {
  datapath: measureDatapath,
  failures: measureFailures,
  promotion: measurePromotion,
  heartbeats: measureHeartbeats,
};

export async function bench(): Promise<void> {
  reportMachine("routes");
  const wanted = process.env.RINGWALL_BENCH_PARTS?.split(",") ?? Object.keys(PARTS);
  for (const [name, measure] of Object.entries(PARTS)) if (wanted.includes(name)) await measure();
}
