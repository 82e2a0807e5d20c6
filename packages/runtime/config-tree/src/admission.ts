import { Mutex, parallel, type Task, type Tasks, yieldToMailbox } from "@ringwall/actor";
import {
  type Configuration,
  diffLists,
  documentCostFinding,
  downgradeUnlessWritten,
  type Finding,
  findInUse,
  hasErrors,
  isDocumentPath,
  type ParsedTree,
  PolicyTree,
  TreeValidator,
} from "@ringwall/policy";
import { type FileEntry, layerName } from "@ringwall/streams";
import type { BlobSource } from "./blob-source.ts";

/** Batch size: the number of files held in memory before they are parsed. */
const READ_BATCH_SIZE = 256;

/** Maximum number of concurrent blob reads. */
const MAX_CONCURRENT_READS = 32;

/**
 * The most recent instances in this process. Services that share a process read the same documents,
 * so they reuse each other's parse results.
 */
const RECENT_INSTANCES: WeakRef<Admission>[] = [];
const MAX_RECENT_INSTANCES = 4;

/** Result of validating a tree. */
export type AdmissionResult =
  | (Pick<ParsedTree, "configuration" | "sources"> & {
      readonly kind: "admitted";
      readonly warnings: readonly Finding[];
    })
  | { readonly kind: "refused"; readonly findings: readonly Finding[] }
  /** A file's blob could not be read. */
  | { readonly kind: "unreadable"; readonly detail: string };

/**
 * Validates whole configuration trees. Caches the previous tree's parsed documents, so only changed
 * files are read and checked again. The cache never affects the result.
 */
export class Admission {
  readonly #blobs: BlobSource;
  readonly #tasks: Tasks;
  readonly #mutex: Mutex;
  readonly #tree = new PolicyTree();
  readonly #loaded = new Map<string, FileEntry>();
  /** The files in `#loaded`, as they were last given. Undefined after an incomplete load. */
  #files: readonly FileEntry[] | undefined;
  readonly #validator = new TreeValidator();
  readonly #notText = new Map<string, Finding>();

  constructor(tasks: Tasks, blobs: BlobSource) {
    this.#blobs = blobs;
    this.#tasks = tasks;
    this.#mutex = new Mutex(tasks);
    RECENT_INSTANCES.unshift(new WeakRef(this));
    RECENT_INSTANCES.length = Math.min(RECENT_INSTANCES.length, MAX_RECENT_INSTANCES);
  }

  /**
   * Validates a tree. `files` are in tree order, and `written` are the new ones among them. Given
   * the previous configuration in `before`, it also reports removed names that are still in use.
   * Throws EffectFailed if NATS does not respond.
   */
  check(
    files: readonly FileEntry[],
    written: readonly FileEntry[] = [],
    before?: Configuration,
  ): Task<AdmissionResult> {
    return this.#mutex.hold(() => this.#check(files, written, before));
  }

  /** Returns `PolicyTree.serialize` of a file. Undefined unless the last tree had these bytes at this path. */
  serialize(file: FileEntry): string | undefined {
    return this.#hasParsed(file) ? this.#tree.serialize(layerName(file), file.path) : undefined;
  }

  *#check(
    files: readonly FileEntry[],
    written: readonly FileEntry[],
    before?: Configuration,
  ): Task<AdmissionResult> {
    const failure = yield* this.#load(files, new Set(written.map(({ key }) => key)));
    if (failure !== undefined) return failure;
    yield* yieldToMailbox();
    const tree = this.#tree.effective();
    const { configuration, sources } = tree;
    const names = new Set(written.map((file) => `${layerName(file)}/${file.path}`));
    const findings = [
      ...this.#notText.values(),
      ...downgradeUnlessWritten(this.#validator.findings(tree), names),
      ...(before === undefined ? [] : findInUse(before, configuration)),
    ];
    return hasErrors(findings)
      ? { kind: "refused", findings }
      : { kind: "admitted", configuration, sources, warnings: findings };
  }

  /** Returns a result only if loading fails. `written` has the keys of the new files. */
  *#load(
    files: readonly FileEntry[],
    written: ReadonlySet<string>,
  ): Task<AdmissionResult | undefined> {
    const { removed, added } = diffLists(this.#files ?? [...this.#loaded.values()], files);
    this.#files = undefined;
    const missing = added.filter(({ key, sha256 }) => this.#loaded.get(key)?.sha256 !== sha256);
    for (let start = 0; start < missing.length; start += READ_BATCH_SIZE) {
      const some = missing.slice(start, start + READ_BATCH_SIZE);
      const failure = yield* this.#putAll(some, written);
      if (failure !== undefined) return failure;
    }
    const replaced = new Set(added.map(({ key }) => key));
    for (const file of removed.filter(({ key }) => !replaced.has(key))) {
      this.#tree.remove(layerName(file), file.path);
      this.#loaded.delete(file.key);
      this.#notText.delete(file.key);
    }
    this.#files = files;
    return undefined;
  }

  /** Reads a batch of files concurrently, then parses them one by one. */
  *#putAll(
    files: readonly FileEntry[],
    written: ReadonlySet<string>,
  ): Task<AdmissionResult | undefined> {
    const documents = files.filter(isDocument);
    const readings = yield* parallel(this.#tasks, documents, MAX_CONCURRENT_READS, ({ sha256 }) =>
      this.#blobs.read(sha256),
    );
    for (const [index, file] of documents.entries()) {
      const reading = readings[index];
      const name = `${layerName(file)}/${file.path}`;
      if (reading?.ok !== true) {
        const detail = `blob ${file.sha256} of ${name} ${reading?.problem ?? ""}`;
        return { kind: "unreadable", detail };
      }
      const text = decode(reading.bytes);
      const tooCostly = written.has(file.key) ? documentCostFinding(text ?? "", name) : undefined;
      if (tooCostly !== undefined) return { kind: "refused", findings: [tooCostly] };
      this.#put(file, text);
      yield* yieldToMailbox();
    }
    for (const file of files) {
      if (!isDocument(file)) this.#put(file, "");
    }
    return undefined;
  }

  #hasParsed({ key, sha256 }: FileEntry): boolean {
    return this.#loaded.get(key)?.sha256 === sha256 && !this.#notText.has(key);
  }

  #put(file: FileEntry, text: string | undefined): void {
    const layer = layerName(file);
    if (text === undefined) {
      const message = "the file is not UTF-8 text; save it as UTF-8";
      const name = `${layer}/${file.path}`;
      this.#notText.set(file.key, { file: name, line: 1, path: "", rule: "yaml", message });
      this.#tree.remove(layer, file.path);
    } else {
      this.#notText.delete(file.key);
      const other = RECENT_INSTANCES.flatMap((each) => each.deref() ?? []).find((each) =>
        each.#hasParsed(file),
      );
      if (other === undefined) {
        this.#tree.put(layer, file.path, text);
      } else {
        this.#tree.adopt(other.#tree, layer, file.path);
      }
    }
    this.#loaded.set(file.key, file);
  }
}

/** True for policy documents. Other files count as part of the tree but are never read. */
function isDocument(file: FileEntry): boolean {
  return isDocumentPath(file.path);
}

function decode(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return undefined;
  }
}
