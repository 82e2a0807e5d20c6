import type { Profile } from "../profile/profile.ts";
import { isDocumentType, storedContent, storedPath } from "../tree/document-file.ts";
import { withDigest } from "../tree/line-ends.ts";
import { collectionPath } from "../tree/mapping.ts";
import { lastOf, parentOf } from "../tree/path.ts";
import { orderedTree, type Tree } from "../tree/tree.ts";

/**
 * Renames pulled documents to their file names in the repo, such as `ruleset.yml`, and
 * keeps the encoding and line ends of those that have not changed. A pull after an apply then changes no file.
 */
export function keepLocalForms(profile: Profile, pulled: Tree, local: Tree): Tree {
  const files = new Map(pulled);
  for (const [source, content] of local) {
    const path = collectionPath(profile, source);
    if (path === undefined || !isDocumentType(profile, path)) continue;
    const standard = `${parentOf(source)}/${lastOf(storedPath(profile, path))}`;
    const live = files.get(standard);
    if (live === undefined) continue;
    const stored = storedContent(content);
    const isSame = stored.ok && withDigest(stored.value, live.sha256) !== undefined;
    // The new content may be YAML, which does not belong in a JSON file.
    if (!isSame && /\.json$/i.test(source)) continue;
    files.delete(standard);
    files.set(source, isSame ? content : live);
  }
  return orderedTree(files);
}
