import { OperatorError } from "@ringwall/basics";
import { type ParsedTree, PolicyTree } from "@ringwall/policy";
import { toHex } from "@ringwall/wire";
import type { Operator } from "../operator.ts";
import { textOf } from "../text/bytes.ts";
import { getBlob, mapParallel } from "./blobs.ts";
import type { LiveFile } from "./live-file.ts";
import { readParsedDocuments } from "./parsed-documents.ts";

/** The parsed files of one commit. */
export interface ParsedFiles extends ParsedTree {
  /** The files that were left out, because the blob store has lost them, as `<layer>/<path>`. */
  readonly lost: readonly string[];
}

/** Options of `TreeReader.read`. */
export interface TreeReadOptions {
  /** Puts a file into `documents` if its content is at hand, and says whether it was. */
  readonly putLocal?: ((documents: PolicyTree, file: LiveFile) => boolean) | undefined;
  /** If true, a lost file is no error, so that it can still be replaced. */
  readonly skipsLost?: boolean;
  /** Awaited after each file that was parsed, so that the caller can do other work. */
  readonly pause?: () => Promise<void>;
}

/** Fetches only the files that differ from those of its previous read. */
export class TreeReader {
  readonly #documents = new PolicyTree();
  readonly #held = new Map<string, LiveFile>();
  #previous: Promise<unknown> = Promise.resolve();

  /** Returns the configuration that these files make up. Throws OperatorError. */
  read(
    operator: Operator,
    files: readonly LiveFile[],
    options: TreeReadOptions = {},
  ): Promise<ParsedFiles> {
    const reading = this.#previous.then(() => this.#read(operator, files, options));
    this.#previous = reading.catch(() => undefined);
    return reading;
  }

  async #read(
    operator: Operator,
    files: readonly LiveFile[],
    { putLocal, skipsLost = false, pause }: TreeReadOptions,
  ): Promise<ParsedFiles> {
    const wanted = new Map(files.map((file) => [nameOf(file), file]));
    for (const [name, { layer, path, sha256 }] of this.#held) {
      if (wanted.get(name)?.sha256.every((byte, at) => byte === sha256[at])) continue;
      this.#documents.remove(layer, path);
      this.#held.delete(name);
    }
    const missing: LiveFile[] = [];
    for (const [name, file] of wanted) {
      if (this.#held.has(name)) continue;
      if (putLocal?.(this.#documents, file)) this.#held.set(name, file);
      else missing.push(file);
    }
    const parsed = await readParsedDocuments(operator, missing.length, files.length);
    const remote: LiveFile[] = [];
    for (const file of missing) {
      const serialized = parsed(file);
      if (serialized === undefined) remote.push(file);
      else {
        this.#documents.putSerialized(file.layer, file.path, serialized);
        this.#held.set(nameOf(file), file);
      }
    }
    const texts = await downloadTexts(operator, remote, skipsLost);
    for (const file of remote) {
      const text = texts.get(toHex(file.sha256));
      if (text === undefined) continue;
      this.#documents.put(file.layer, file.path, text);
      this.#held.set(nameOf(file), file);
      if (pause !== undefined) await pause();
    }
    const lost = remote.map(nameOf).filter((name) => !this.#held.has(name));
    return { ...this.#documents.effective(), lost };
  }
}

const readers = new WeakMap<Operator, TreeReader>();

/** Parses a commit's files with the connection's reader, so that a command reads each file once. */
export function readParsedFiles(
  operator: Operator,
  files: readonly LiveFile[],
  options?: TreeReadOptions,
): Promise<ParsedFiles> {
  const reader = readers.get(operator) ?? new TreeReader();
  readers.set(operator, reader);
  return reader.read(operator, files, options);
}

/** Downloads each distinct content once, and returns the texts by their digests in hex. */
export async function downloadTexts(
  operator: Operator,
  files: readonly LiveFile[],
  skipsLost = false,
): Promise<ReadonlyMap<string, string>> {
  const digests = new Map(files.map((file) => [toHex(file.sha256), file.sha256]));
  const texts = new Map<string, string>();
  await mapParallel([...digests], async ([name, digest]) => {
    try {
      texts.set(name, textOf(await getBlob(operator, digest)));
    } catch (error) {
      // A missing blob is the only refusal of `config.get-blob`.
      if (!(skipsLost && error instanceof OperatorError && error.code === "refused")) throw error;
    }
  });
  return texts;
}

function nameOf({ layer, path }: LiveFile): string {
  return `${layer}/${path}`;
}
