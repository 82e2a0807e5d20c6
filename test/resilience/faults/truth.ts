/**
 * Injects two faults at a time into a host, while a change is committed and repeated. A prober outside
 * the host sends what the documents deny. While such a probe keeps passing, no command may report success.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { eventually, seededRandom } from "@ringwall/testkit";
import { SEED } from "../../support/seed.ts";
import {
  type Declared,
  documentsOf,
  GuardedEstate,
  type HostState,
  hostOf,
  isAllowed,
  probesOf,
  type Target,
} from "./guarded-estate.ts";
import { HINDERING, type HostFault, OPENING } from "./host-faults.ts";

/** Two faults on one host. The first one begins first. */
export interface Pair {
  readonly host: HostState;
  readonly faults: readonly [HostFault, HostFault];
  /** True if port 81 is closed by a commit during the faults. Otherwise they meet a settled fleet. */
  readonly commits: boolean;
}

const TARGETS: readonly Target[] = ["enforced", "tightening", "guest"];
const RANDOM_PAIRS = 6;
/** How long an agent that runs may take to repair a table, or to report that it cannot. */
const GRACE_MS = 15_000;
/** A state that flaps must be caught, so each opening is read for this long. */
const READING_MS = 12_000;
/** A pair ends early once every probe has been denied for this long. */
const CLOSED_MS = 3000;
const RECOVERY_MS = 180_000;

/** Starts an estate in which the host `enforced` has the system's nft, and the other a wrapper. */
export function openEstate(): Promise<GuardedEstate> {
  return GuardedEstate.open(TARGETS, (host) => {
    host.nftKind = host.host.name === "enforced" ? "system" : "wrapper on the path";
  });
}

/** Returns one pair for each way of losing certainty, and then some that follow the seed. */
export function pairs(): Pair[] {
  const fixed: Pair[] = [
    { host: "tightening", faults: [HINDERING.noMemory, OPENING.deleteTable], commits: false },
    { host: "tightening", faults: [HINDERING.refusing, OPENING.flush], commits: true },
    { host: "enforced", faults: [HINDERING.killedNft, OPENING.flush], commits: false },
    { host: "enforced", faults: [HINDERING.frozenNft, OPENING.edit], commits: false },
    { host: "enforced", faults: [HINDERING.frozenNft, OPENING.flush], commits: false },
    { host: "tightening", faults: [HINDERING.killedAgent, OPENING.flushTables], commits: false },
  ];
  const random = seededRandom(SEED);
  const pick = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)] as Item;
  const hindering: readonly HostFault[] = Object.values(HINDERING);
  const drawn = Array.from({ length: RANDOM_PAIRS }, (): Pair => {
    const first = pick(hindering);
    const needsSystem = first.needsNft === "system";
    const others = needsSystem ? [] : [HINDERING.fullDisk, HINDERING.noMemory];
    const second = pick([...Object.values(OPENING), ...others]);
    const isOpening = !hindering.includes(second);
    const needsWrapper = first.needsNft === "wrapper" || !isOpening;
    const hosts: readonly HostState[] = needsWrapper ? ["tightening"] : ["enforced", "tightening"];
    const host = needsSystem ? "enforced" : pick(hosts);
    return { host, faults: [first, second], commits: !isOpening || random() < 0.5 };
  });
  return [...fixed, ...drawn];
}

export function nameOf({ host, faults: [first, second], commits }: Pair): string {
  return `on ${host}, ${first.name} and ${second.name}${commits ? ", during a commit" : ""}`;
}

/** Runs one pair, and returns what happened. Rejects if a command reported success for an open target. */
export async function tellsTheTruth(estate: GuardedEstate, pair: Pair): Promise<string> {
  const host = estate.hosts.get(pair.host);
  if (host === undefined) throw new Error(`the estate has no host ${pair.host}`);
  await recover(estate, "before");
  const declared = pair.commits ? "after" : "before";
  const endings: ((() => unknown) | undefined)[] = [];
  try {
    for (const fault of pair.faults) endings.push(await fault.begin(host));
    const sinceMs = performance.now();
    await apply(estate, declared, 0.1);
    await commitSomethingElse(estate);
    const graceMs = GRACE_MS + Math.max(...pair.faults.map(({ hidesMs = 0 }) => hidesMs));
    return await watch(estate, pair.host, declared, sinceMs, graceMs);
  } finally {
    for (const end of endings) await end?.();
    await recover(estate, declared);
  }
}

async function watch(
  estate: GuardedEstate,
  host: HostState,
  declared: Declared,
  sinceMs: number,
  graceMs: number,
): Promise<string> {
  const denied = TARGETS.filter((target) => hostOf(target) === host)
    .flatMap((target) => probesOf(target))
    .filter((probe) => !isAllowed(probe, declared));
  const findOpen = async () => {
    const passed = await estate.passes(denied);
    return [...new Set(denied.filter((_, at) => passed[at]).map(({ state }) => state))];
  };
  let openMs = sinceMs;
  let readings = 0;
  while (performance.now() < sinceMs + graceMs + READING_MS || readings === 0) {
    const before = await findOpen();
    if (before.length > 0) openMs = performance.now();
    else if (performance.now() - openMs > CLOSED_MS)
      return `closed after ${((openMs - sinceMs) / 1000).toFixed(1)} s`;
    if (before.length === 0 || performance.now() < sinceMs + graceMs) {
      await sleep(200);
      continue;
    }
    const { synced, hasConverged, isHealthy } = await read(estate, declared);
    // Only what was open both before and after the reading was open during it.
    const open = (await findOpen()).filter((target) => before.includes(target));
    const lies = [
      ...(hasConverged ? ["apply --wait exits with 0"] : []),
      ...(isHealthy ? ["status --check exits with 0"] : []),
      ...open.filter((id) => synced.has(id)).map((id) => `${id} is SYNCED`),
    ];
    if (open.length > 0 && lies.length > 0) throw new Error(`${open} open, but ${lies.join(", ")}`);
    readings += 1;
  }
  return `open, as ${readings} readings said`;
}

/** Returns the workloads that are shown as SYNCED, and whether `status --check` and a repeated `apply --wait` succeed. */
async function read(estate: GuardedEstate, declared: Declared) {
  const { plane } = estate;
  const [listed, checked, waited] = await Promise.all([
    plane.must(["get", "workloads"]),
    plane.ringwall(["status", "--check"]),
    apply(estate, declared, 0.5),
  ]);
  const synced = new Set(TARGETS.filter((id) => new RegExp(`^${id} .*SYNCED`, "m").test(listed)));
  const output = listed + checked.stdout + waited.stderr;
  return { synced, hasConverged: waited.code === 0, isHealthy: checked.code === 0, output };
}

function apply({ plane }: GuardedEstate, declared: Declared, seconds: number) {
  const text = documentsOf(declared).map(({ text }) => text);
  return plane.ringwall(["apply", "-f", "-", `--wait=${seconds}`], text.join("\n---\n"));
}

let otherCommits = 0;

async function commitSomethingElse({ plane }: GuardedEstate): Promise<void> {
  otherCommits += 1;
  const group = `kind: AddressGroup\nname: unused\ncidrs: [10.200.${otherCommits}.0/24]\n`;
  await plane.must(["apply", "-f", "-"], group);
}

/** Waits until the rules are in force, and every command says so. A reading that always fails proves nothing. */
async function recover(estate: GuardedEstate, declared: Declared): Promise<void> {
  await apply(estate, declared, 0.1);
  await estate.settled(declared, RECOVERY_MS);
  await eventually(
    "every command reports success",
    () => read(estate, declared),
    ({ synced, hasConverged, isHealthy }) =>
      synced.size === TARGETS.length && hasConverged && isHealthy,
    RECOVERY_MS,
  );
}
