import {
  type LiveConfiguration,
  type LiveFile,
  type Operator,
  readLiveTree,
  readTexts,
} from "@ringwall/client";
import { PolicyTree } from "@ringwall/policy";
import { toHex } from "@ringwall/wire";

/** Time slice for parsing documents. The worker yields between slices to serve other queries. */
const SLICE_MS = 30;

/** Reads the live configuration incrementally, fetching and parsing only changed files. */
export class ConfigurationReader {
  readonly #documents = new PolicyTree();
  readonly #digests = new Map<string, string>();
  #known: LiveConfiguration | undefined;

  async read(operator: Operator): Promise<LiveConfiguration> {
    const tree = await readLiveTree(operator);
    const changed = tree.files.filter(
      (file) => this.#digests.get(nameOf(file)) !== toHex(file.sha256),
    );
    const present = new Set(tree.files.map(nameOf));
    const gone = [...this.#digests.keys()].filter((name) => !present.has(name));
    if (this.#known !== undefined && changed.length === 0 && gone.length === 0) {
      this.#known = { ...this.#known, tree };
      return this.#known;
    }
    const texts = await readTexts(operator, changed);
    let began = performance.now();
    for (const { layer, path, text } of texts) {
      this.#documents.put(layer, path, text);
      if (performance.now() - began < SLICE_MS) continue;
      await new Promise((resolve) => setTimeout(resolve));
      began = performance.now();
    }
    for (const file of changed) this.#digests.set(nameOf(file), toHex(file.sha256));
    for (const name of gone) {
      const layer = name.startsWith("core/") ? "core" : "environment";
      this.#documents.remove(layer, name.slice(layer.length + 1));
      this.#digests.delete(name);
    }
    this.#known = { tree, ...this.#documents.effective() };
    return this.#known;
  }
}

function nameOf({ layer, path }: Pick<LiveFile, "layer" | "path">): string {
  return `${layer}/${path}`;
}
