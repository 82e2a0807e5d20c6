/**
 * Measures changes that comparable systems also support, on hosts that each run the real agent with
 * real nftables in a network namespace. Needs root.
 *
 * - `noop`: a commit that changes no policy
 * - `peer20`, `peer1000`: a peer joins a set that 20 or 1,000 workloads allow
 * - `move`: a workload moves to another application
 * - `all`: a rule changes for all workloads
 *
 * Each round prints the milliseconds until the change is stored (`commit`), until the last host is
 * sent it (`pushed`) and until the last host has acknowledged it (`hv`), and the CPU time of each
 * process. For `noop`, `hv` is the time until the control plane reports the commit as converged.
 *
 * PEER_N sets the number of guests (default 1,000) and PEER_HOSTS that of hosts (default 10). Each
 * case in PEER_CHANGES runs PEER_ROUNDS times. RINGWALL_BENCH_SYNCED=1 makes NATS sync every write,
 * and RINGWALL_BENCH_PROFILE names a directory for CPU profiles.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { inNetns, Netlab } from "@ringwall/devenv";
import { reportMachine } from "./harness.ts";
import { Ring } from "./peer/estate.ts";
import { addHosts, HOSTS, SIZE } from "./peer/network.ts";

/** Builds the network, and runs the rounds in the namespace of its switch. */
export async function bench(): Promise<void> {
  reportMachine("peer");
  await using lab = await Netlab.open();
  const namespaces = await addHosts(lab, new Ring(SIZE, HOSTS));
  const rounds = [process.execPath, join(import.meta.dirname, "peer", "rounds.ts"), ...namespaces];
  const [command = "ip", ...args] = inNetns(lab.switchNetns, rounds);
  const [code] = await once(spawn(command, args, { stdio: "inherit" }), "exit");
  if (code !== 0) throw new Error("the benchmark failed");
}
