import type { Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import { compareBytes, sortBytes } from "@ringwall/byte-order";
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
  type FileEntry,
  keyOf,
  type LiveTree,
  merge,
  type RevertPlan,
  type TreeChange,
} from "@ringwall/streams";
import { Layer } from "@ringwall/wire";
import { fileName } from "../config/commit-responses.ts";
import type { QuarantineDeps } from "./head-documents.ts";

/** The files of a rollback, while they are adjusted. Its tasks throw ApiFailure and EffectFailed. */
export class RollbackDraft {
  readonly #deps: QuarantineDeps;
  readonly #tree: LiveTree;
  /** The files to write, by key. Undefined deletes a file. */
  readonly #files = new Map<string, FileEntry | undefined>();
  readonly #left: Set<string>;

  constructor(deps: QuarantineDeps, { change, left }: RevertPlan) {
    this.#deps = deps;
    this.#tree = deps.context.config.log.tree;
    for (const file of change.puts) this.#files.set(file.key, file);
    for (const key of change.deletes) this.#files.set(key, undefined);
    this.#left = new Set(left);
  }

  get change(): TreeChange {
    const files = [...this.#files].sort(([a], [b]) => compareBytes(a, b));
    return {
      puts: files.flatMap(([, file]) => file ?? []),
      deletes: files.filter(([, file]) => file === undefined).map(([key]) => key),
    };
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

  /** Returns the configuration after the rollback, or undefined if it is invalid. */
  *configuration(): Task<Configuration | undefined> {
    const result = yield* this.#deps.admission.check(merge(this.#tree.sorted(), this.change));
    if (result.kind === "unreadable") {
      throw new ApiFailure("unavailable", `the tree can't be read: ${result.detail}`);
    }
    return result.kind === "admitted" ? result.configuration : undefined;
  }

  /** Parses an inventory file. */
  *readUnit(file: FileEntry | undefined): Task<InventorySpec | undefined> {
    if (file === undefined) return undefined;
    const { document } = readDocument(yield* this.#text(file), file.path);
    return document?.kind === "Inventory" ? document.spec : undefined;
  }

  /** Edits the unit that names a workload in `restored`, or creates one. */
  *editOwnUnit(restored: Configuration, workload: string, edit: UnitEdit): Task<void> {
    const name = ownUnitName(restored, workload);
    const path = pathOf({ kind: "Inventory", spec: { name } });
    const file = keysOf(path)
      .map((key) => (this.#files.has(key) ? this.#files.get(key) : this.#tree.get(key)))
      .find((copy) => copy !== undefined);
    const text = file === undefined ? newUnit(name, workload) : yield* this.#text(file);
    const bytes = new TextEncoder().encode(editUnit(text, edit));
    const sha256 = yield* this.#deps.blobs.write(bytes);
    const layer = file?.layer ?? Layer.ENVIRONMENT;
    const key = keyOf(layer, path);
    this.#files.set(key, { key, layer, path, sha256, size: bytes.length });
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
