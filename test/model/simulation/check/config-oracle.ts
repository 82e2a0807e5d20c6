import { fromBinary } from "@bufbuild/protobuf";
import type { StoredRecord } from "@ringwall/actor";
import {
  admitTree,
  type Configuration,
  hasErrors,
  readTree,
  type TreeFile,
} from "@ringwall/policy";
import type { CommitPosition } from "@ringwall/streams";
import {
  type ConfigCommit,
  type ConfigRecord,
  ConfigRecordSchema,
  type Inputs,
  Layer,
} from "@ringwall/wire";
import { hex, short } from "./hex.ts";
import { Violation } from "./violation.ts";

/** The configuration tree at one commit. */
export interface TreeState {
  readonly id: string;
  readonly files: ReadonlyMap<string, TreeFile>;
  readonly configuration: Configuration;
  /** The commit's time, by which its rules have ended. */
  readonly timeMs: number;
  /** For each workload, the latest commit up to this one that took it out of enforced mode. */
  readonly weakened: ReadonlyMap<string, CommitPosition>;
}

/**
 * Reference model of CONFIG: every commit it ever stored, in the order in which the commits became
 * the head. Commits that the stream loses are kept here, because an operator did declare them.
 */
export class ConfigOracle {
  readonly #blobs = new Map<string, string>();
  readonly #trees = new Map<string, TreeState>();
  /** Index in `#declared` of each tree, keyed by generation and commit id. */
  readonly #order = new Map<string, number>();
  readonly #declared: TreeState[] = [];
  /** For each workload, the indexes in `#declared` of commits that took it out of enforced mode. */
  readonly #weakened = new Map<string, number[]>();
  #head = "";
  #generation = 0n;
  #commits = 0;
  /** Number of times CONFIG was recreated or rolled back. */
  #lives = 0;

  /** Id of the head commit; empty if there is none. */
  get head(): string {
    return this.#head;
  }

  get generation(): bigint {
    return this.#generation;
  }

  /** Number of commits currently in CONFIG. */
  get commits(): number {
    return this.#commits;
  }

  tree(id: string): TreeState | undefined {
    return this.#trees.get(id);
  }

  /** Returns the trees at or after index `place` in declaration order. */
  declaredFrom(place: number): readonly TreeState[] {
    return this.#declared.slice(Math.max(0, place));
  }

  /**
   * Returns the index, in declaration order, of the tree that the inputs name, or -1 if unknown.
   */
  placeOf({ generation, commitId }: Inputs): number {
    return this.#order.get(`${generation} ${hex(commitId)}`) ?? -1;
  }

  /** True if a commit after index `place` took the workload out of enforced mode. */
  hasWeakened(workload: string, place: number): boolean {
    return (this.#weakened.get(workload) ?? []).some((each) => each > place);
  }

  takeBlob(record: StoredRecord): void {
    const [, , sha256 = ""] = record.subject.split(".");
    this.#blobs.set(sha256, new TextDecoder().decode(record.payload));
  }

  /** Applies a newly stored record. Throws a Violation if a commit's parent is not the head. */
  take(record: StoredRecord): void {
    const content = fromBinary(ConfigRecordSchema, record.payload);
    const change = content.record;
    // After the stream was recreated or rolled back, a retried write can pass the fence because the
    // sequence matches by coincidence. All readers ignore such a commit.
    if (change.case === "commit" && this.#lives === 0 && !this.#follows(change.value)) {
      const parent = hex(change.value.parent);
      const words = `CONFIG ${record.sequence} follows ${short(parent)}, the head is ${short(this.#head)}`;
      throw new Violation("I10", words);
    }
    this.#fold(content, record.sequence);
  }

  /** Rebuilds the head from the remaining records after CONFIG was recreated or rolled back. */
  regressed(records: Iterable<StoredRecord>): void {
    this.#lives += 1;
    this.#head = "";
    this.#generation = 0n;
    this.#commits = 0;
    for (const record of records) {
      this.#fold(fromBinary(ConfigRecordSchema, record.payload), record.sequence);
    }
  }

  #follows({ parent }: ConfigCommit): boolean {
    return hex(parent) === this.#head;
  }

  #fold({ record: content }: ConfigRecord, sequence: number): void {
    switch (content.case) {
      case "commit":
        if (!this.#follows(content.value)) return;
        this.#raise(content.value.generation);
        this.#commits += 1;
        this.#head = hex(content.value.id);
        this.#addTree(content.value, sequence);
        break;
      case "acceptState":
        this.#raise(content.value.generation);
        break;
      default:
        return;
    }
    const tree = this.#trees.get(this.#head);
    const key = `${this.#generation} ${this.#head}`;
    if (tree !== undefined && !this.#order.has(key)) {
      this.#order.set(key, this.#declared.length);
      for (const workload of content.case === "commit" ? content.value.weakens : []) {
        const places = this.#weakened.get(workload) ?? [];
        this.#weakened.set(workload, [...places, this.#declared.length]);
      }
      this.#declared.push(tree);
    }
  }

  #raise(generation: bigint): void {
    if (generation > this.#generation) this.#generation = generation;
  }

  #addTree(commit: ConfigCommit, sequence: number): void {
    const id = hex(commit.id);
    if (this.#trees.has(id)) return;
    const files = new Map(this.#trees.get(hex(commit.parent))?.files);
    for (const { layer, path } of commit.deletes) files.delete(`${layer} ${path}`);
    for (const { layer, path, sha256 } of commit.puts) {
      const text = this.#blobs.get(hex(sha256));
      if (text === undefined) {
        throw new Violation(
          "I10",
          `commit ${short(id)} names a blob of ${path} that nobody stored`,
        );
      }
      const name = layer === Layer.CORE ? "core" : "environment";
      files.set(`${layer} ${path}`, { layer: name, path, text });
    }
    const reading = readTree(files.values());
    const findings = admitTree(reading);
    if (hasErrors(findings)) {
      const words = findings.map(({ file, message }) => `${file}: ${message}`).join("; ");
      throw new Violation("I4", `commit ${short(id)} holds what admission refuses: ${words}`);
    }
    const weakened = new Map(this.#trees.get(hex(commit.parent))?.weakened);
    const place = { generation: this.#generation, configSequence: BigInt(sequence) };
    for (const workload of commit.weakens) weakened.set(workload, place);
    this.#trees.set(id, {
      id,
      files,
      configuration: reading.configuration,
      timeMs: Number(commit.timeUnixMs),
      weakened,
    });
  }
}
