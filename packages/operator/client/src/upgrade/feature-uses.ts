/** Finds the documents that the previous release cannot read, in a change or in the live tree. */
import { OperatorError } from "@ringwall/basics";
import { readPath, type TreeFile } from "@ringwall/policy";
import { isMapping, readYamlValues } from "@ringwall/text-formats";
import { textOf } from "../bytes.ts";
import type { Put } from "../change.ts";
import type { LiveFile } from "../live-file.ts";
import type { Operator } from "../operator.ts";
import { listServicesWithRenderer } from "../services.ts";
import { readTexts } from "../tree.ts";
import { NEW_FEATURES, type NewFeature, PREVIOUS_RELEASE } from "./new-features.ts";

/** A new feature, and the documents that use it. */
export interface FeatureUse {
  readonly feature: NewFeature;
  /** Each as `<layer>/<path>`. Never empty. */
  readonly files: readonly string[];
}

/** Returns the new features that these files use, in the order of the list. */
export function findFeatureUses(files: readonly TreeFile[]): FeatureUse[] {
  const uses = new Map<NewFeature, string[]>(NEW_FEATURES.map((feature) => [feature, []]));
  for (const { layer, path, text } of files) {
    const [document] = readYamlValues(text).values;
    if (!isMapping(document)) continue;
    for (const feature of featuresFor(path)) {
      if (feature.documents?.isUsedBy(document)) uses.get(feature)?.push(`${layer}/${path}`);
    }
  }
  return [...uses]
    .map(([feature, files]) => ({ feature, files }))
    .filter(({ files }) => files.length > 0);
}

/** Returns the new features that live files use. A file that an overlay hides counts too. */
export async function readFeatureUses(
  operator: Operator,
  files: readonly LiveFile[],
): Promise<FeatureUse[]> {
  return findFeatureUses(await readTexts(operator, files.filter(mayUseFeature)));
}

/**
 * Throws OperatorError `refused` if a document uses a new feature while an older service may be
 * running. Such a service would stop at the commit, and deliver no later one.
 */
export async function refuseNewFeatures(operator: Operator, puts: readonly Put[]): Promise<void> {
  const files = puts.filter(mayUseFeature).map((put) => ({ ...put, text: textOf(put.bytes) }));
  const [use] = findFeatureUses(files);
  if (use === undefined) return;
  const services = await listServicesWithRenderer(operator);
  const old = services?.find(({ release }) => !isAfterPrevious(release));
  if (services !== undefined && old === undefined) return;
  const { name, remedy } = use.feature;
  const reason = old
    ? `${old.service} ${old.instance} is too old to read ${name}`
    : `no renderer has confirmed that it can read ${name}`;
  throw new OperatorError("refused", `${reason}; nothing was written`, {
    reason,
    lines: use.files,
    hint: `${old ? "finish the upgrade" : "start a renderer"}, or ${remedy}`,
  });
}

function featuresFor(path: string): NewFeature[] {
  const kind = readPath(path)?.kind;
  return NEW_FEATURES.filter(({ documents }) => kind && documents?.kinds.includes(kind));
}

function mayUseFeature({ path }: { readonly path: string }): boolean {
  return featuresFor(path).length > 0;
}

/** A service of 0.7.0 or older reports an empty release. */
function isAfterPrevious(release: string): boolean {
  return release.localeCompare(PREVIOUS_RELEASE, "en", { numeric: true }) > 0;
}
