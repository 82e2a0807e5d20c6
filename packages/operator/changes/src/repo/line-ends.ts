import { type Content, type Layer, layeredRender, withDigest } from "@ringwall/declared";
import type { Digests } from "../owners/file-keys.ts";
import type { DeclaredRepo } from "./declared-repo.ts";

/**
 * Gives each declared file the line ends of a stored version from which it differs in nothing else,
 * so that they are no change. The first of `stored` that has such a version counts.
 */
export function withStoredLineEnds(
  repo: DeclaredRepo,
  ...stored: readonly Digests[]
): DeclaredRepo {
  let isChanged = false;
  const matched = (layer: Layer): Map<string, Content> => {
    const files = new Map(repo.rendered.layers[layer]);
    for (const [path, content] of files) {
      const forms = stored.map((digests) => withDigest(content, digests.get(`${layer}/${path}`)));
      const form = forms.find((each) => each !== undefined) ?? content;
      isChanged ||= form !== content;
      files.set(path, form);
    }
    return files;
  };
  const layers = { core: matched("core"), environment: matched("environment") };
  return isChanged ? { ...repo, rendered: { ...repo.rendered, ...layeredRender(layers) } } : repo;
}
