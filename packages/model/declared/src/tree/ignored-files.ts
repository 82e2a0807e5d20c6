import type { Profile } from "../profile/profile.ts";
import { DOCUMENT_EXTENSION } from "./document-file.ts";
import { collectionPath, typeOf } from "./mapping.ts";
import { lastOf } from "./path.ts";

/** The ending of `ruleset`, `ruleset.yam`, or `ruleset.yaml.txt` as Notepad saves it. */
const WRONG_ENDING = /(?:\.(?:y[a-z]{1,4}|json[a-z5]?)(?:\.txt)?)?[\s.]*$/i;

/** True for the name of an Emacs lock or a macOS metadata file, which ends like the real file's. */
export function isSidecarName(name: string): boolean {
  return name.startsWith(".#") || name.startsWith("._");
}

/**
 * True for a file below a gateway's folder that cannot be a document, such as a README, a backup or
 * a swap file. It is never read, rendered or deleted. Nothing is ignored in a profile without
 * documents, because its resources can have any files.
 */
export function isIgnoredFile(profile: Profile, path: string): boolean {
  if (![...profile.types.values()].some(({ document }) => document !== undefined)) return false;
  const name = lastOf(path);
  if (isSidecarName(name)) return true;
  if (DOCUMENT_EXTENSION.test(name)) return false;
  if (name.startsWith(".")) return true;
  const type = typeOf(collectionPath(profile, path) ?? "") ?? "";
  const rule = profile.types.get(type);
  if (rule === undefined) return !profile.denied.has(type);
  // A type of the manifest's `type_rules` can have any files.
  if (rule.document === undefined) return false;
  // Ignoring a misnamed document would silently leave out its rules.
  return `${name.replace(WRONG_ENDING, "").toLowerCase()}.yaml` !== rule.document.file;
}
