import { documentText, readPath } from "@ringwall/policy/paths";

/** What text calls the layers. Flags and JSON keep the stored names. */
export const LAYER_WORDS = { core: "base", environment: "overlay" } as const;

const STORED = /^(core|environment)\/([a-z]+\/([a-z-]+)\/\S+?)(?:\/\3\.yaml)?$/;

/**
 * Names a live document by its key, such as `ruleset api` for `core/policy/ruleset/api`, with or
 * without the file's name. No user has that path. Returns any other text unchanged.
 */
export function fileText(key: string): string {
  const [, layer, folder, type] = STORED.exec(key) ?? [];
  const path = `${folder}/${type}.yaml`;
  if (readPath(path) === undefined) return key;
  return `${documentText(path)}${layer === "core" ? "" : ` (${LAYER_WORDS.environment})`}`;
}
