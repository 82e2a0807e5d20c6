/**
 * Lists 250,000 tracked connections, and ends 10,000, in turns with the previous release. It needs root and
 * the program `conntrack`.
 */
import { rm } from "node:fs/promises";
import { inNetns, Netlab } from "@ringwall/devenv";
import { Conntrack, listConnections, listEntriesOf } from "@ringwall/nftables";
import { packagePath } from "../../scripts/workspace.ts";
import {
  PREVIOUS_COMMIT,
  unpackRelease,
} from "../release/compatibility/released-agent/unpack-release.ts";
import { addEntries, type EntryRange, runConntrack } from "../support/kernel/conntrack-entries.ts";
import { percentiles } from "../support/timing.ts";
import { report, reportMachine, threadCpu } from "./harness.ts";

const ROUNDS = 3;
const [LISTED, ENDED] = [250_000, 10_000];
const [SERVER, GUEST] = ["10.9.0.1", "10.9.0.2"];

interface Build {
  readonly name: string;
  /** Lists the distinct connections, as the release of a quarantine does. */
  list(): Promise<readonly unknown[]>;
  /** Ends the connections of one address, as for its next holder. */
  endAddress(address: string): Promise<void>;
  /** Lists the connections to one callee, and ends them caller by caller. */
  endCallers(callee: string): Promise<void>;
}

interface Timing {
  readonly ms: number;
  /** The longest time between two ticks of a timer that is due every millisecond. */
  readonly pauseMs: number;
  /** The most CPU time that the main thread has used between two ticks. Other processes do not affect it. */
  readonly pauseCpuMs: number;
}

export async function bench(): Promise<void> {
  reportMachine("conntrack");
  await using lab = await Netlab.open("ct");
  const { netns } = await lab.addHost("host", []);
  const root = await unpackRelease(PREVIOUS_COMMIT);
  const builds = [current(netns), await baseline(root, netns)];
  await rm(root, { recursive: true });
  const countEntries = async () => Number(await runConntrack(netns, ["-C"]));

  async function measure(
    label: string,
    work: (build: Build) => Promise<unknown>,
    ended: readonly EntryRange[] = [],
  ): Promise<void> {
    const results = new Map(builds.map((build) => [build, [] as Timing[]]));
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const [build, timings] of results) {
        const before = await countEntries();
        await addEntries(netns, ...ended);
        timings.push(await time(() => work(build)));
        if ((await countEntries()) !== before) throw new Error(`${build.name} has left entries`);
      }
    }
    for (const [{ name }, timings] of results) {
      const longest = (key: keyof Timing) =>
        Math.round(Math.max(...timings.map((each) => each[key])));
      report({
        bench: "conntrack",
        case: label,
        build: name,
        unit: "ms",
        p50: Math.round(percentiles(timings.map(({ ms }) => ms)).p50),
        longestPause: longest("pauseMs"),
        longestPauseCpu: longest("pauseCpuMs"),
      });
    }
  }

  const ofGuest = callers(GUEST, 100, ENDED);
  await measure("end 10,000 of one address", (build) => build.endAddress(GUEST), ofGuest);
  await measure("end 10,000 of 100 callers", (build) => build.endCallers(GUEST), ofGuest);
  await addEntries(netns, ...callers(SERVER, 1000, LISTED - ENDED));
  await measure("end 10,000 among 250,000", (build) => build.endAddress(GUEST), ofGuest);
  await addEntries(netns, ...ofGuest);
  await measure("list 250,000", (build) => build.list());
}

async function time(work: () => Promise<unknown>): Promise<Timing> {
  const startMs = performance.now();
  let [lastMs, lastCpu, pauseMs, pauseCpuMs] = [startMs, threadCpu(), 0, 0];
  const tick = (): void => {
    const [nowMs, cpu] = [performance.now(), threadCpu()];
    pauseMs = Math.max(pauseMs, nowMs - lastMs);
    pauseCpuMs = Math.max(pauseCpuMs, (cpu - lastCpu) / 1000);
    [lastMs, lastCpu] = [nowMs, cpu];
  };
  const timer = setInterval(tick, 1);
  await work().finally(() => clearInterval(timer));
  tick();
  return { ms: lastMs - startMs, pauseMs, pauseCpuMs };
}

function callers(to: string, addresses: number, total: number): EntryRange[] {
  return Array.from({ length: addresses }, (_, at) => ({
    from: `10.10.${at >> 8}.${at & 0xff}`,
    to,
    count: total / addresses,
  }));
}

function current(netns: string): Build {
  const conntrack = new Conntrack(inNetns(netns, ["nft"]));
  return {
    name: "current",
    list: () => listConnections(conntrack),
    async endAddress(address) {
      await conntrack.delete(
        await conntrack.list(
          {},
          ({ original, reply }) => original.source === address || reply.source === address,
        ),
      );
    },
    async endCallers(callee) {
      const found = (await listConnections(conntrack)).filter((each) => each.callee === callee);
      await conntrack.delete(await listEntriesOf(conntrack, found));
    },
  };
}

async function baseline(root: string, netns: string): Promise<Build> {
  const old = await import(packagePath(root, "nftables/src/index.ts"));
  const command = inNetns(netns, ["conntrack"]);
  const list = async (): Promise<{ callee: string }[]> =>
    old.readConnections(await old.listFlows(command));
  return {
    name: "baseline",
    list,
    endAddress: (address) => old.forgetAddress(command, address),
    async endCallers(callee) {
      for (const each of await list())
        if (each.callee === callee) await old.forgetConnections(command, each);
    },
  };
}
