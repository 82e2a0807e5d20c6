import type { Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { compareBytes, sortBytes } from "@ringwall/byte-order";
import { type AdmissionResult, validateProposedChange } from "@ringwall/config-tree";
import {
  type Configuration,
  editUnit,
  type InventorySpec,
  newUnit,
  ownUnitName,
  pathOf,
  readDocument,
  type UnitEdit,
} from "@ringwall/policy";
import {
  encodeChange,
  type FileEntry,
  keyOf,
  type LiveTree,
  merge,
  type RevertPlan,
  type TreeChange,
} from "@ringwall/streams";
import { Layer } from "@ringwall/wire";
import { fileName } from "../commit-responses.ts";
import type { QuarantineDeps } from "./head-documents.ts";

/** A change that the keeper itself writes or adjusts. Its tasks throw ApiFailure and EffectFailed. */
export class TreeDraft {
  readonly #deps: QuarantineDeps;
  readonly #tree: LiveTree;
  /** The files to write, by key. Undefined deletes a file. */
  readonly #files = new Map<string, FileEntry | undefined>();
  readonly #left: Set<string>;

  constructor(
    deps: QuarantineDeps,
    { change, left }: Pick<RevertPlan, "change" | "left">,
    tree = deps.context.config.log.tree,
  ) {
    this.#deps = deps;
    this.#tree = tree;
    for (const file of change.puts) this.#files.set(file.key, file);
    for (const key of change.deletes) this.#files.set(key, undefined);
    this.#left = new Set(left);
  }

  get change(): TreeChange {
    const files = [...this.#files]
      .filter(([key, file]) => file?.sha256 !== this.#tree.get(key)?.sha256)
      .sort(([a], [b]) => compareBytes(a, b));
    return {
      puts: files.flatMap(([, file]) => file ?? []),
      deletes: files.filter(([, file]) => file === undefined).map(([key]) => key),
    };
  }

  /** The files of the tree after the change. */
  get files(): readonly FileEntry[] {
    return merge(this.#tree.sorted(), this.change);
  }

  /** Keys of the files that stay as later commits wrote them. */
  get left(): readonly string[] {
    return sortBytes([...this.#left]);
  }

  /** Restores a file, or deletes it if `file` is undefined. */
  restore(key: string, file: FileEntry | undefined): void {
    this.#files.set(key, file);
    this.#left.delete(key);
  }

  /** Takes both layers' copies of a document out of the rollback. */
  leave(path: string): void {
    for (const key of keysOf(path)) if (this.#files.delete(key)) this.#left.add(key);
  }

  /** Replaces the whole change. Of several entries with one key, the last counts. */
  reset(files: Iterable<readonly [key: string, file: FileEntry | undefined]>): void {
    this.#files.clear();
    for (const [key, file] of files) this.#files.set(key, file);
  }

  /** Deletes both layers' copies of a document. */
  remove(path: string): void {
    for (const key of keysOf(path)) this.#files.set(key, undefined);
  }

  /** Writes a document over the copy that is in force, or else into the environment's layer. */
  *write(path: string, text: string): Task<void> {
    const bytes = new TextEncoder().encode(text);
    const sha256 = yield* this.#deps.blobs.write(bytes);
    const layer = this.#find(path)?.layer ?? Layer.ENVIRONMENT;
    const key = keyOf(layer, path);
    this.#files.set(key, { key, layer, path, sha256, size: bytes.length });
  }

  /** Validates the tree after the change. */
  *admit(): Task<Exclude<AdmissionResult, { readonly kind: "unreadable" }>> {
    const { admission, head } = this.#deps;
    const result = yield* admission.check(this.files, [], head.configuration);
    if (result.kind !== "unreadable") return result;
    throw new ApiFailure("unavailable", `the tree can't be read: ${result.detail}`);
  }

  /** Returns the configuration after the change, or undefined if it is invalid. */
  *configuration(): Task<Configuration | undefined> {
    const result = yield* this.admit();
    return result.kind === "admitted" ? result.configuration : undefined;
  }

  /** True if the tree after the change is valid and within its limits. */
  *isValid(): Task<boolean> {
    const { puts, deletes } = encodeChange(this.change);
    try {
      validateProposedChange(puts, deletes, this.#tree, true, true);
    } catch (error) {
      if (error instanceof ApiFailure && error.code === "too_large") return false;
      throw error;
    }
    return (yield* this.admit()).kind === "admitted";
  }

  /** Parses an inventory file. */
  *readUnit(file: FileEntry | undefined): Task<InventorySpec | undefined> {
    if (file === undefined) return undefined;
    const { document } = readDocument(yield* this.#text(file), file.path);
    return document?.kind === "Inventory" ? document.spec : undefined;
  }

  /** Edits the unit that names a workload in `restored`, or creates one that begins with `header`. */
  *editOwnUnit(restored: Configuration, workload: string, edit: UnitEdit, header = ""): Task<void> {
    const name = ownUnitName(restored, workload);
    const path = pathOf({ kind: "Inventory", spec: { name } });
    const file = this.#find(path);
    const text = file === undefined ? header + newUnit(name, workload) : yield* this.#text(file);
    yield* this.write(path, editUnit(text, edit));
  }

  #find(path: string): FileEntry | undefined {
    return keysOf(path)
      .map((key) => (this.#files.has(key) ? this.#files.get(key) : this.#tree.get(key)))
      .find((copy) => copy !== undefined);
  }

  *#text(file: FileEntry): Task<string> {
    const reading = yield* this.#deps.blobs.read(file.sha256);
    if (reading.ok) return new TextDecoder().decode(reading.bytes);
    throw new ApiFailure("unavailable", `the blob of ${fileName(file)} ${reading.problem}`);
  }
}

/** Returns the keys of a document's copies, starting with the one that takes precedence. */
export function keysOf(path: string): string[] {
  return [keyOf(Layer.ENVIRONMENT, path), keyOf(Layer.CORE, path)];
}
