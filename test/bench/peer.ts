/**
 * Makes the same changes in Ringwall and in OVN. Each Ringwall host runs the real agent with real
 * nftables in a network namespace. Needs root, and Debian for the download of OVN.
 *
 * - `noop`: a commit that changes no policy
 * - `peer20`, `peer1000`: a peer joins or leaves a set that 20 or 1,000 workloads allow
 * - `move`: a workload moves to another application
 * - `all`: a rule changes for all workloads
 * - `idle`: a minute without changes
 * - `minute`: twelve `peer20` changes a minute
 * - `deny`: a peer joins or leaves a set that all workloads deny
 * - `outbound`: an outbound rule for all workloads gets another port
 *
 * The rules of `deny` and `outbound` are added together, after the other cases are measured.
 *
 * Each change is first made PEER_WARM_UP times (default 30). Then, in each of
 * PEER_ROUNDS rounds (default 15), the systems take turns to make a batch of PEER_BATCH changes, 0.3 s apart.
 * The default is 2, such as a peer that joins and one that leaves. A longer batch of `peer1000` also
 * measures the renderer's pause.
 *
 * PEER_STARTS repeats all of that with newly started systems (default 1). A cold run measures only the first
 * change of each kind after a start: PEER_WARM_UP=0 PEER_ROUNDS=1 PEER_BATCH=1 PEER_STARTS=7.
 *
 * `wall` runs from a request to the last host's acknowledgement. `cpu` is all that a system uses from the start
 * of its own batch until 1 s after the last acknowledgement. Nothing is subtracted, so it includes that time's
 * share of `idle`. Both are per change, as the median of the rounds, with the lowest and the highest.
 * `idle` and `minute` are means, which include periodic work. `minute` takes PEER_MINUTES minutes (default 5,
 * because an agent lists a changing table once in five minutes).
 *
 * `centralCpu` is that of the control plane with its store, and `hostsCpu` that of all hosts. Lines with
 * `ratio` divide one system's figures by another's within each round. A table at the end summarizes the
 * rounds of all starts.
 *
 * RINGWALL_BENCH_BASELINE is `93a5d54f` for the previous release, or the path of another checkout with its
 * dependencies installed. It takes part in the same rounds, with its own control plane and hosts. Both
 * builds run as bundles.
 *
 * PEER_N sets the number of guests (default 1,000, at least 200), PEER_HOSTS that of hosts (default 10, at most
 * 20), and PEER_CHANGES the cases. PEER_OVN=0 leaves out OVN. RINGWALL_BENCH_SYNCED=1 makes NATS
 * sync every write, and RINGWALL_BENCH_PROFILE names a directory for profiles of all that follows the
 * first warm-up, whose figures then include the profiler.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { inNetns, Netlab } from "@ringwall/devenv";
import { Ring } from "../support/ring.ts";
import { reportMachine } from "./harness.ts";
import { type Build, bundleBuilds } from "./peer/builds.ts";
import { addHosts, HOSTS, IS_WITH_OVN, SIZE } from "./peer/network.ts";
import { fetchOvn } from "./peer/ovn/programs.ts";
import { type Measurement, pool } from "./peer/summary.ts";
import { formatTable } from "./peer/table.ts";

const STARTS = Number(process.env.PEER_STARTS ?? 1);

export async function bench(): Promise<void> {
  reportMachine("peer");
  if (IS_WITH_OVN) fetchOvn();
  await using cleanup = new AsyncDisposableStack();
  const builds = await bundleBuilds(cleanup);
  const measurements: Measurement[] = [];
  for (let start = 0; start < STARTS; start += 1) measurements.push(...(await runRounds(builds)));
  process.stdout.write(formatTable(pool(measurements)));
}

/** Builds a new network, and runs the rounds in the namespace of its switch. */
async function runRounds(builds: readonly Build[]): Promise<readonly Measurement[]> {
  await using lab = await Netlab.open();
  const namespaces = await addHosts(lab, new Ring(SIZE, HOSTS), builds.length);
  const main = join(import.meta.dirname, "peer", "rounds.ts");
  const rounds = [process.execPath, main, JSON.stringify(builds), ...namespaces];
  const [command = "ip", ...args] = inNetns(lab.switchNetns, rounds);
  const child = spawn(command, args, { stdio: ["inherit", "inherit", "inherit", "ipc"] });
  const measurements: Measurement[] = [];
  child.on("message", (measurement: Measurement) => measurements.push(measurement));
  const [code] = await once(child, "close");
  if (code !== 0) throw new Error("the benchmark failed");
  return measurements;
}
