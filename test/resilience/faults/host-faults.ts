/** The faults that `truth.ts` combines. Each one acts on one host. */
import { NO_MEMORY, STRANGE } from "./faults.ts";
import { type GuardedHost, signalIfRunning } from "./guarded-host.ts";

export interface HostFault {
  readonly name: string;
  /** Set if it works only on a host with this kind of nft. */
  readonly needsNft?: "wrapper" | "system";
  /** How long it can keep the agent or the gateway from noticing anything. */
  readonly hidesMs?: number;
  /** Injects the fault, and returns the function that ends it, if it lasts. */
  readonly begin: (host: GuardedHost) => Promise<(() => unknown) | undefined>;
}

/** Three missed heartbeats. */
const SILENCE_MS = 40_000;
/** The next drift check, and the time for which it may run. */
const NEXT_CHECK_MS = 55_000;

const nft = (name: string, script: string): HostFault => ({
  name,
  begin: async (host) => {
    for (const command of script.split(";")) await host.nft(command).catch(() => undefined);
    return undefined;
  },
});

const failing = (name: string, words: string): HostFault => ({
  name,
  needsNft: "wrapper",
  begin: async (host) => {
    await host.faultyNft.fail(words);
    return () => host.faultyNft.fix();
  },
});

/** The faults that open a host or its guest. */
export const OPENING = {
  flush: nft("the ruleset is flushed", "flush ruleset"),
  deleteTable: nft("the host's table is deleted", "delete table inet ringwall"),
  flushTables: nft(
    "the tables are emptied",
    "flush table inet ringwall;flush table inet ringwall_guests",
  ),
  edit: nft(
    "rules that accept all are inserted",
    "insert rule inet ringwall input accept;insert rule inet ringwall_guests inbound accept",
  ),
} as const;

/** The faults that hinder a repair or an update. */
export const HINDERING = {
  noMemory: failing("nft has no memory", NO_MEMORY),
  refusing: failing("nft refuses everything", STRANGE),
  fullDisk: {
    name: "the disk is full",
    begin: async (host) => {
      await host.disk.fill();
      return () => host.disk.empty();
    },
  },
  killedAgent: {
    name: "the agent is killed",
    hidesMs: SILENCE_MS,
    begin: async (host) => {
      await host.stopAgent("crash");
      return () => host.startAgent();
    },
  },
  frozenAgent: {
    name: "the agent is frozen",
    hidesMs: SILENCE_MS,
    begin: async ({ agent }) => {
      agent.signal("SIGSTOP");
      return () => agent.signal("SIGCONT");
    },
  },
  killedNft: {
    name: "the agent's nft is killed",
    needsNft: "system",
    begin: async (host) => {
      await host.signalNft("SIGKILL");
      return undefined;
    },
  },
  frozenNft: {
    name: "the agent's nft is frozen",
    needsNft: "system",
    hidesMs: NEXT_CHECK_MS,
    begin: async (host) => {
      const frozen = await host.signalNft("SIGSTOP");
      return () => {
        for (const pid of frozen) signalIfRunning(pid, "SIGCONT");
      };
    },
  },
} as const satisfies Record<string, HostFault>;
