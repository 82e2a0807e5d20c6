import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { messageOf, systemCode } from "@ringwall/basics";
import type { Labels } from "./engine-api.ts";
import { comparedLabels } from "./labels.ts";

/** Change the name when more labels are compared, or inherited ones would be taken for own. */
const FILE = "image-labels-1.json";
const MAX_IMAGES = 4096;

/**
 * Remembers the labels of images, because a rebuild can remove an image that containers still use. An
 * image's id is a digest of its content, so an entry never goes out of date.
 */
export class ImageMemory {
  readonly #directory: string | undefined;
  readonly #log: (line: string) => void;
  /** By the image's id, least recently used first. */
  #images = new Map<string, Labels>();

  /** Without a `directory`, nothing is stored. */
  constructor(directory: string | undefined, log: (line: string) => void) {
    this.#directory = directory;
    this.#log = log;
    if (directory === undefined) return;
    try {
      const stored: [string, Labels][] = JSON.parse(readFileSync(join(directory, FILE), "utf8"));
      this.#images = new Map(stored.map(([id, labels]) => [id, comparedLabels(labels)]));
    } catch (error) {
      if (systemCode(error) !== "ENOENT")
        log(`cannot read ${directory}/${FILE}: ${messageOf(error)}`);
    }
  }

  /** Returns an image's labels, and notes that the image is in use. */
  use(id: string): Labels | undefined {
    const labels = this.#images.get(id);
    if (labels !== undefined && this.#images.delete(id)) this.#images.set(id, labels);
    return labels;
  }

  add(id: string, labels: Labels): void {
    this.#images = new Map(
      [...this.#images, [id, comparedLabels(labels)] as const].slice(-MAX_IMAGES),
    );
    if (this.#directory === undefined) return;
    const path = join(this.#directory, FILE);
    try {
      mkdirSync(this.#directory, { recursive: true });
      writeFileSync(`${path}.tmp`, JSON.stringify([...this.#images]), { flush: true });
      renameSync(`${path}.tmp`, path);
    } catch (error) {
      this.#log(`cannot write ${path}: ${messageOf(error)}`);
    }
  }
}
