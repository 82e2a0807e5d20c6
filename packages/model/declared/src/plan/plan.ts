import { ExcludedProviders } from "../manifest/manifest.ts";
import { keepsLayers, type Profile } from "../profile/profile.ts";
import type { Content } from "../tree/content.ts";
import { sortPaths } from "../tree/path.ts";
import { EMPTY_TREE, type Layer, type LiveTrees, type Tree } from "../tree/tree.ts";
import { type Unit, unitsOf } from "../tree/units.ts";
import type { Ledger } from "./ledger.ts";
import { planDigest } from "./plan-digest.ts";

/**
 * What an apply would do to a unit.
 * - `added`, `changed`: write it
 * - `same`: nothing
 * - `removed`: delete it, because it is in the ledger but not declared
 * - `unmanaged`: never touch it, because it is live but neither declared nor in the ledger
 */
export type PlanStatus = "added" | "changed" | "same" | "removed" | "unmanaged";

/** The live and desired versions of one file. */
export interface PlannedFile {
  /** Ledger path. It has a `<layer>/` prefix if the profile keeps layers separate. */
  readonly path: string;
  /** Effective live copy. */
  readonly live?: Content;
  readonly desired?: Content;
}

/** A unit of the plan. */
export interface PlanEntry {
  /** Unit key. It has a `<layer>/` prefix if the profile keeps layers separate. */
  readonly key: string;
  readonly status: PlanStatus;
  /** Live layers that contain the unit. A `same` unit found only in core is inherited. */
  readonly liveIn: readonly Layer[];
  /** True if the apply would delete the unit or one of its files. */
  readonly destructive: boolean;
  /** In byte order of the paths. */
  readonly files: readonly PlannedFile[];
}

/** A live file that has changed since the `base` snapshot. */
export interface Drift {
  readonly path: string;
  /** Key of the plan entry that contains the file. */
  readonly key: string;
  /** True if an apply would overwrite or delete the file. */
  readonly overwritten: boolean;
}

/** A file to write. */
export interface PlannedPut {
  readonly layer: Layer;
  readonly path: string;
  readonly content: Content;
}

/** What applying would do. */
export interface Plan {
  /** In byte order of the keys. */
  readonly entries: readonly PlanEntry[];
  /** True if something would be written or deleted; unmanaged units do not count. */
  readonly hasChanges: boolean;
  readonly destructive: boolean;
  readonly puts: readonly PlannedPut[];
  /** Files to delete, as the ledger names them, in byte order. */
  readonly deletes: readonly string[];
  /** In byte order of the paths. Empty without a `base`. Not covered by `planSha256`. */
  readonly drift: readonly Drift[];
  /** Files that the ledger names after applying, in byte order. */
  readonly owned: readonly string[];
  readonly planSha256: string;
}

export interface PlanInput {
  readonly profile: Profile;
  /** Base and overlay if the profile keeps layers separate; otherwise all in `environment`. */
  readonly desired: LiveTrees;
  /** The live files in scope. */
  readonly live: LiveTrees;
  readonly ledger?: Pick<Ledger, "files">;
  /** Digests from an earlier snapshot, by ledger path. Used to detect drift. */
  readonly base?: ReadonlyMap<string, string>;
}

/** One layer to compare: its desired files, its live files, and the live files it inherits. */
interface Side {
  readonly prefix: string;
  readonly layer: Layer;
  readonly desired: Tree;
  readonly owned: Tree;
  readonly inherited: Tree;
}

/** Compares the declared and live configuration. Status, diff and apply all use this plan. */
export function plan(input: PlanInput): Plan {
  const inLedger = new Set(input.ledger?.files ?? []);
  const entries: PlanEntry[] = [];
  const puts: PlannedPut[] = [];
  const deletes: string[] = [];
  const owned: string[] = [];
  for (const side of sidesOf(input)) {
    const units = {
      desired: unitsOf(side.desired),
      owned: unitsOf(side.owned),
      inherited: unitsOf(side.inherited),
    };
    const keys = [...units.desired.keys(), ...units.owned.keys(), ...units.inherited.keys()];
    for (const key of sortPaths([...new Set(keys)])) {
      const found = {
        desired: units.desired.get(key),
        owned: units.owned.get(key),
        inherited: units.inherited.get(key),
      };
      const gone = deletesOf(found.owned, side, inLedger);
      const entry = entryOf(key, found, side, gone);
      entries.push(entry);
      for (const path of gone) deletes.push(path);
      collectWrites(entry, found, side, puts, owned);
    }
  }
  const hasChanges = entries.some(
    ({ status }) => status === "added" || status === "changed" || status === "removed",
  );
  const sortedDeletes = sortPaths(deletes);
  return {
    entries,
    hasChanges,
    destructive: entries.some((entry) => entry.destructive),
    puts,
    deletes: sortedDeletes,
    drift: input.base === undefined ? [] : driftOf(entries, input.base, new Set(deletes)),
    owned: sortPaths(owned),
    planSha256: planDigest(entries, sortedDeletes),
  };
}

/** Removes excluded providers, even if the reader returned them or an old ledger lists them. */
function withoutExcludedProviders(profile: Profile, tree: Tree): Tree {
  const excluded = new ExcludedProviders(profile, undefined);
  return new Map([...tree].filter(([path]) => !excluded.hasPath(profile, path)));
}

function sidesOf({ profile, ...input }: PlanInput): Side[] {
  const trees = ({ core, environment }: LiveTrees): LiveTrees => ({
    core: withoutExcludedProviders(profile, core),
    environment: withoutExcludedProviders(profile, environment),
  });
  const desired = trees(input.desired);
  const live = trees(input.live);
  if (!keepsLayers(profile)) {
    return [
      {
        prefix: "",
        layer: "environment",
        desired: desired.environment,
        owned: live.environment,
        inherited: live.core,
      },
    ];
  }
  return (["core", "environment"] as const).map((layer) => ({
    prefix: `${layer}/`,
    layer,
    desired: desired[layer],
    owned: live[layer],
    inherited: EMPTY_TREE,
  }));
}

interface UnitSides {
  readonly desired: Unit | undefined;
  readonly owned: Unit | undefined;
  readonly inherited: Unit | undefined;
}

function entryOf(key: string, found: UnitSides, side: Side, gone: readonly string[]): PlanEntry {
  const { desired, owned, inherited } = found;
  const files = filesOf((owned ?? inherited)?.files, desired?.files, side.prefix);
  const liveIn: Layer[] = [];
  if (inherited !== undefined) liveIn.push("core");
  if (owned !== undefined) liveIn.push(side.layer);
  const status = statusOf(found, files, gone);
  return {
    key: `${side.prefix}${key}`,
    status,
    liveIn,
    destructive: gone.length > 0,
    files,
  };
}

function statusOf(
  { desired, owned, inherited }: UnitSides,
  files: readonly PlannedFile[],
  gone: readonly string[],
): PlanStatus {
  if (desired === undefined) return gone.length > 0 ? "removed" : "unmanaged";
  if (owned === undefined && inherited === undefined) return "added";
  return files.every(isSame) ? "same" : "changed";
}

/** True if a file is on both sides with the same bytes. */
export function isSame({ live, desired }: PlannedFile): boolean {
  return live !== undefined && desired !== undefined && live.equals(desired);
}

const NO_FILES: ReadonlyMap<string, Content> = new Map();

function filesOf(
  live: ReadonlyMap<string, Content> = NO_FILES,
  desired: ReadonlyMap<string, Content> = NO_FILES,
  prefix: string,
): PlannedFile[] {
  const paths = new Set([...live.keys(), ...desired.keys()]);
  return sortPaths([...paths]).map((path) => {
    const held = live.get(path);
    const wanted = desired.get(path);
    return {
      path: `${prefix}${path}`,
      ...(held === undefined ? {} : { live: held }),
      ...(wanted === undefined ? {} : { desired: wanted }),
    };
  });
}

/** Returns the files of an owned unit that are in the ledger but not declared. */
function deletesOf(owned: Unit | undefined, side: Side, inLedger: ReadonlySet<string>): string[] {
  if (owned === undefined || inLedger.size === 0) return [];
  return [...owned.files.keys()]
    .filter((path) => inLedger.has(`${side.prefix}${path}`) && !side.desired.has(path))
    .map((path) => `${side.prefix}${path}`);
}

/** Writes a unit in full, because a copy in the owned layer shadows the inherited one entirely. */
function collectWrites(
  { status, liveIn }: PlanEntry,
  { desired }: UnitSides,
  side: Side,
  puts: PlannedPut[],
  owned: string[],
): void {
  if (desired === undefined) return;
  const inherited = status === "same" && !liveIn.includes(side.layer);
  if (inherited) return;
  for (const [path, content] of desired.files) {
    owned.push(`${side.prefix}${path}`);
    const held = side.owned.get(path);
    if (held === undefined || !held.equals(content))
      puts.push({ layer: side.layer, path, content });
  }
}

function driftOf(
  entries: readonly PlanEntry[],
  base: ReadonlyMap<string, string>,
  deletes: ReadonlySet<string>,
): Drift[] {
  const drift = new Map<string, Drift>();
  for (const { key, status, files } of entries) {
    for (const { path, live, desired } of files) {
      const before = base.get(path);
      if (live?.sha256 === before || live?.sha256 === desired?.sha256) continue;
      const overwritten =
        deletes.has(path) ||
        (status === "changed" && desired !== undefined) ||
        (status === "added" && desired !== undefined);
      drift.set(path, { path, key, overwritten });
    }
  }
  return sortPaths([...drift.keys()]).flatMap((path) => drift.get(path) ?? []);
}
