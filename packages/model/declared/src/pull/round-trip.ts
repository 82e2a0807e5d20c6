import { firstDifference } from "../plan/difference.ts";
import { keepsLayers, type Profile } from "../profile/profile.ts";
import { isKeepFile } from "../render/collect.ts";
import type { Rendered } from "../render/render.ts";
import type { Content } from "../tree/content.ts";
import { keyAbove, type Unit, unitsOf } from "../tree/units.ts";

/** The live units, by layer, that a pull has not dropped. */
export interface KeptUnits {
  readonly core: ReadonlyMap<string, Unit>;
  readonly environment: ReadonlyMap<string, Unit>;
}

/** Explains why rendering the pulled files does not reproduce a live unit. */
export interface Mismatch {
  readonly detail: string;
  /** Suggested fix on the live system, if there is one. */
  readonly fix?: string;
}

/**
 * Returns the units whose rendered files differ from the live ones. If the profile keeps layers
 * separate, each layer is compared on its own. Otherwise the effective copy is used: the
 * environment's if it exists, or else core's.
 */
export function mismatches(
  profile: Profile,
  rendered: Rendered,
  kept: KeptUnits,
): Map<string, Mismatch> {
  const found = new Map<string, Mismatch>();
  if (keepsLayers(profile)) {
    compare(unitsOf(rendered.layers.core), kept.core, rendered, kept, found);
    compare(unitsOf(rendered.layers.environment), kept.environment, rendered, kept, found);
  } else {
    const effective = new Map([...kept.core, ...kept.environment]);
    compare(unitsOf(rendered.tree), effective, rendered, kept, found);
  }
  return found;
}

function compare(
  made: ReadonlyMap<string, Unit>,
  live: ReadonlyMap<string, Unit>,
  rendered: Rendered,
  kept: KeptUnits,
  found: Map<string, Mismatch>,
): void {
  for (const [key, unit] of live) {
    const rest = made.get(key)?.files ?? NO_FILES;
    const path = firstDifferent(rest, unit.files);
    if (path === undefined || found.has(key)) continue;
    found.set(key, explain(key, path, rest, unit.files, rendered, kept));
  }
  for (const key of made.keys()) {
    if (live.has(key)) continue;
    for (const owner of ownersOf(key, live)) {
      if (found.has(owner)) continue;
      found.set(owner, {
        detail: `applying it would create ${key}, which the live configuration lacks`,
      });
    }
  }
}

/** Returns the live unit that contains a rendered unit, or else the live units nested in it. */
function ownersOf(key: string, live: ReadonlyMap<string, Unit>): string[] {
  const above = keyAbove(key, live);
  if (above !== undefined) return [above];
  return [...live.keys()].filter((each) => each.startsWith(`${key}/`));
}

const NO_FILES: ReadonlyMap<string, Content> = new Map();

function firstDifferent(
  made: ReadonlyMap<string, Content>,
  live: ReadonlyMap<string, Content>,
): string | undefined {
  for (const [path, content] of live) {
    const other = made.get(path);
    if (other === undefined || !other.equals(content)) return path;
  }
  for (const path of made.keys()) if (!live.has(path)) return path;
  return undefined;
}

function explain(
  key: string,
  path: string,
  made: ReadonlyMap<string, Content>,
  live: ReadonlyMap<string, Content>,
  rendered: Rendered,
  kept: KeptUnits,
): Mismatch {
  const difference = `${path}: ${firstDifference(path, live.get(path), made.get(path))}`;
  if (rendered.uuidsMinted.includes(key) && path === `${key}/resource.json`) {
    return {
      detail: `its resource.json has no uuid, so one would be generated (${difference})`,
      fix: "give the live resource.json an attributes.uuid, then pull again",
    };
  }
  if (!made.has(path) && isKeepFile(path)) {
    return {
      detail: `contains a .gitkeep, which is not rendered (${difference})`,
      fix: `delete ${path} from the live configuration, then pull again`,
    };
  }
  const core = kept.core.get(key);
  if (kept.environment.has(key) && core !== undefined && !live.has(path)) {
    return {
      detail: `the environment's copy lacks a file that core has, and an overlay can't remove files (${difference})`,
      fix: `copy ${path} into the environment's copy, or remove it from core`,
    };
  }
  return { detail: `its rendered files differ from the live ones (${difference})` };
}
