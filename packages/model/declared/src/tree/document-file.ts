import { success } from "@ringwall/basics";
import { type Decoded, toUtf8 } from "@ringwall/text-formats";
import type { Profile } from "../profile/profile.ts";
import { Content } from "./content.ts";
import { typeOf } from "./mapping.ts";
import { lastOf, parentOf } from "./path.ts";

/** The extensions of document files, in any letter case. */
export const DOCUMENT_EXTENSION = /\.(?:ya?ml|json)$/i;

/** True if a collection path belongs to a type whose resources are YAML documents. */
export function isDocumentType(profile: Profile, path: string): boolean {
  return profile.types.get(typeOf(path) ?? "")?.document !== undefined;
}

/**
 * Returns the collection path under which a file is stored: `ruleset.yml`, `Ruleset.YAML` and
 * `ruleset.json` become `ruleset.yaml`. Other paths are returned unchanged.
 */
export function storedPath(profile: Profile, path: string): string {
  const file = profile.types.get(typeOf(path) ?? "")?.document?.file;
  const name = lastOf(path).toLowerCase().replace(DOCUMENT_EXTENSION, ".yaml");
  return name === file ? `${parentOf(path)}/${file}` : path;
}

/** Returns the content that is stored for a document: its own bytes, or else its text in UTF-8. */
export function storedContent(content: Content): Decoded<Content> {
  const bytes = toUtf8(content.bytes);
  if (!bytes.ok) return bytes;
  return success(bytes.value === content.bytes ? content : new Content(bytes.value));
}
