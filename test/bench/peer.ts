/**
 * Makes the same changes in Ringwall and in OVN. Each Ringwall host runs the real agent with real
 * nftables in a network namespace. Needs root, and Debian for the download of OVN.
 *
 * - `noop`: a commit that changes no policy
 * - `peer20`, `peer1000`: a peer joins or leaves a set that 20 or 1,000 workloads allow
 * - `move`: a workload moves to another application
 * - `all`: a rule changes for all workloads
 * - `minute`: twelve `peer20` changes a minute
 *
 * It prints the idle CPU time, and then each change's median wall time and CPU time above idle: for
 * the first PEER_ROUNDS rounds (cold), and for as many after PEER_WARM_UP more (warm). For `minute` it
 * prints all CPU time per minute, with idle and periodic work. That is the mean of PEER_MINUTES
 * minutes (default 5, because an agent lists a changing table once in five minutes).
 *
 * `centralCpu` is that of the control plane with its store, and `hostsCpu` that of all hosts. Lines with
 * `ratio` divide one system's figures by another's. RINGWALL_BENCH_BASELINE names another checkout, which
 * then takes part in the same rounds, with its own control plane and hosts.
 *
 * PEER_N sets the number of guests (default 1,000, at least 200), PEER_HOSTS that of hosts (default 10, at most
 * 20), and PEER_CHANGES the changes. PEER_OVN=0 leaves out OVN. RINGWALL_BENCH_SYNCED=1 makes NATS
 * sync every write, and RINGWALL_BENCH_PROFILE names a directory for profiles of the warm rounds,
 * whose figures then include the profiler.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { inNetns, Netlab } from "@ringwall/devenv";
import { Ring } from "../support/ring.ts";
import { reportMachine } from "./harness.ts";
import { addHosts, HOSTS, IS_WITH_OVN, SIZE } from "./peer/network.ts";
import { fetchOvn } from "./peer/ovn/programs.ts";

/** Builds the network, and runs the rounds in the namespace of its switch. */
export async function bench(): Promise<void> {
  reportMachine("peer");
  if (IS_WITH_OVN) fetchOvn();
  await using lab = await Netlab.open();
  const namespaces = await addHosts(lab, new Ring(SIZE, HOSTS));
  const rounds = [process.execPath, join(import.meta.dirname, "peer", "rounds.ts"), ...namespaces];
  const [command = "ip", ...args] = inNetns(lab.switchNetns, rounds);
  const [code] = await once(spawn(command, args, { stdio: "inherit" }), "exit");
  if (code !== 0) throw new Error("the benchmark failed");
}
