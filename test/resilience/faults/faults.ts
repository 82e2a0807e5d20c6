import { existsSync, globSync } from "node:fs";
import { cp, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { names, STREAMS, type StreamName } from "@ringwall/streams";
import { BOOT_UNIT_TIMEOUT_MS } from "./boot-unit.ts";
import { type GuardedEstate, ORPHANED, TARGETS } from "./guarded-estate.ts";
import type { GuardedHost } from "./guarded-host.ts";
import type { PacketWatch } from "./packet-watch.ts";

/** A fault that is injected while a policy change is rolled out. */
export interface Fault {
  readonly part: string;
  readonly what: string;
  /** Set if the fault is known to open hosts and guests. */
  readonly opens?: true;
  /** Injects the fault. Called before the change is committed. */
  readonly begin: (estate: GuardedEstate, watch: PacketWatch) => Promise<unknown>;
  /** Ends the fault. */
  readonly end: (estate: GuardedEstate, watch: PacketWatch) => Promise<unknown>;
}

export const NO_MEMORY = "netlink: Error: Could not process rule: Cannot allocate memory";
export const STRANGE = "Error: Could not process rule: Invalid argument";
const DAY_MS = 24 * 3600 * 1000;
/**
 * How long to wait to see whether the control plane recovers from a lost stream without a restore.
 */
const GOES_ON_MS = 10_000;

/** All faults, in the order of the table. */
export const FAULTS: readonly Fault[] = [
  onHosts("agent", "killed", (host) => host.stopAgent("crash"), start),
  onHosts("agent", "killed, and its host restarts", (host) => host.stopAgent("crash"), reboot),
  onHosts("nft", "has no memory", (host) => host.faultyNft.fail(NO_MEMORY), fix),
  onHosts("nft", "refuses everything", (host) => host.faultyNft.fail(STRANGE), fix),
  onHosts("nft", "is not installed", (host) => host.faultyNft.vanish(), fix),
  onHosts("nft", "has no memory for 3 s when the host restarts", restartWithoutMemory, fix),
  {
    ...onHosts("nft", "has no memory for over 15 s when the host restarts", outlastBootUnit, fix),
    opens: true,
  },
  onHosts("disk", "full", (host) => host.disk.fill(), room),
  onHosts("disk", "read-only", async (host) => host.disk.protect(true), room),
  onHosts(
    "disk",
    "full, and the host restarts",
    async (host, watch) => {
      await host.disk.fill();
      await reboot(host, watch);
    },
    room,
  ),
  {
    part: "bus",
    what: "killed",
    begin: ({ nats }) => nats.kill(),
    end: ({ nats }) => nats.restart(),
  },
  {
    part: "services",
    what: "all killed",
    begin: ({ plane }) => Promise.all(plane.all.map((service) => service.kill())),
    end: async ({ plane }) => plane.startAll(),
  },
  ...STREAMS.map(lost),
  {
    part: "label",
    what: "lost, and it selected the enforced mode",
    begin: (estate) => Promise.all(TARGETS.map((state) => estate.label(state, false))),
    end: (estate) => Promise.all(TARGETS.map((state) => estate.label(state))),
  },
  {
    part: "unit",
    what: "no longer selects the hosts that it enforced",
    begin: (estate) => estate.declare("before", [ORPHANED]),
    end: (estate) => estate.declare("after"),
  },
  clock("a day ahead", DAY_MS),
  clock("a day behind", -DAY_MS),
];

function onHosts(
  part: string,
  what: string,
  begin: (host: GuardedHost, watch: PacketWatch) => Promise<unknown>,
  end: (host: GuardedHost, watch: PacketWatch) => Promise<unknown>,
): Fault {
  const each = (work: typeof begin) => (estate: GuardedEstate, watch: PacketWatch) =>
    Promise.all([...estate.hosts.values()].map((host) => work(host, watch)));
  return { part, what, begin: each(begin), end: each(end) };
}

async function start(host: GuardedHost): Promise<void> {
  host.startAgent();
}

async function fix(host: GuardedHost): Promise<void> {
  await host.faultyNft.fix();
}

async function room(host: GuardedHost): Promise<void> {
  host.disk.protect(false);
  await host.disk.empty();
}

async function reboot(host: GuardedHost, watch: PacketWatch): Promise<void> {
  await watch.without(() => host.reboot());
  host.startAgent();
}

/**
 * Reboots while nft fails for less time than the boot unit retries. It fails again once the network
 * is up.
 */
async function restartWithoutMemory(host: GuardedHost, watch: PacketWatch): Promise<void> {
  await host.faultyNft.fail(NO_MEMORY);
  setTimeout(() => void host.faultyNft.fix(), 3000);
  await watch.without(() => host.reboot());
  await host.faultyNft.fail(NO_MEMORY);
  host.startAgent();
}

/** Reboots while nft fails for longer than the network waits for the boot unit. */
async function outlastBootUnit(host: GuardedHost, watch: PacketWatch): Promise<void> {
  await host.faultyNft.fail(NO_MEMORY);
  await watch.without(() => host.reboot(BOOT_UNIT_TIMEOUT_MS).catch(() => undefined));
  host.startAgent();
}

/** Returns the folder of the control plane's streams, relative to the store. Throws if it is missing. */
function streamsFolder(storeDir: string): string {
  const pattern = join("jetstream", "*", "streams", names().stream("CONFIG"));
  const [config] = globSync(pattern, { cwd: storeDir });
  if (config === undefined) throw new Error(`${storeDir} has no ${pattern}`);
  return dirname(config);
}

/**
 * Restarts the server without one stream. The backup is restored only if the control plane needs
 * it.
 */
function lost(stream: StreamName): Fault {
  let folder = "";
  let copy = "";
  return {
    part: "store",
    what: `${stream} lost`,
    begin: async ({ nats }) => {
      await nats.kill();
      copy = await nats.backup();
      folder = join(streamsFolder(nats.storeDir), names().stream(stream));
      // In-memory streams have no folder: the restart alone empties them.
      await rm(join(nats.storeDir, folder), { recursive: true, force: true });
      await nats.restart();
    },
    end: async (estate) => {
      const { nats } = estate;
      const goesOn = await estate.settled("after", GOES_ON_MS).then(
        () => true,
        () => false,
      );
      if (!goesOn && existsSync(join(copy, folder))) {
        await nats.kill();
        await rm(join(nats.storeDir, folder), { recursive: true, force: true });
        await cp(join(copy, folder), join(nats.storeDir, folder), { recursive: true });
        await nats.restart();
      }
    },
  };
}

function clock(what: string, byMs: number): Fault {
  const script = `const now = Date.now; Date.now = () => now() + ${byMs};`;
  const options = `--import=data:text/javascript,${encodeURIComponent(script)}`;
  const again = (environment: Readonly<Record<string, string>>) => async (host: GuardedHost) => {
    await host.stopAgent("crash");
    host.startAgent({ environment });
  };
  return onHosts("clock", `${what} on the host`, again({ NODE_OPTIONS: options }), again({}));
}
