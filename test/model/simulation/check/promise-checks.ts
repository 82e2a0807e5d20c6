import { modeChange, readTree } from "@ringwall/policy";
import type { Finding, Inputs } from "@ringwall/wire";
import type { Declaration, EstateFile } from "../schedule/estate.ts";
import type { OperatorWatcher, Wish } from "../world/operator.ts";
import type { ConfigOracle, TreeState } from "./config-oracle.ts";
import { hex, short } from "./hex.ts";
import { type RegistryOracle, specOf } from "./registry-oracle.ts";
import { Violation } from "./violation.ts";

/** Dependencies of `PromiseChecks`. */
export interface PromiseParts {
  readonly config: ConfigOracle;
  readonly registry: RegistryOracle;
  readonly nowMs: () => number;
}

/** How long readers may take to notice that a stream was rolled back. */
const GRACE_MS = 100;

/** Checks that every write the control plane acknowledged to an operator was stored. */
export class PromiseChecks implements OperatorWatcher {
  readonly #parts: PromiseParts;
  /** Position in the registry's history at this operator's latest request. */
  #place = 0;

  constructor(parts: PromiseParts) {
    this.#parts = parts;
  }

  asked(_wish: Wish): void {
    this.#place = this.#parts.registry.place;
  }

  weakens(files: readonly EstateFile[]): string[] {
    const { config, registry } = this.#parts;
    const now = config.tree(config.head);
    const after = new Map(now?.files);
    for (const { layer, path, text } of files) {
      const key = `${layer === "core" ? 1 : 2} ${path}`;
      if (text === undefined) {
        after.delete(key);
      } else {
        after.set(key, { layer, path, text });
      }
    }
    const before = now?.configuration ?? readTree([]).configuration;
    const workloads = [...registry.current.values()].map(specOf);
    return [...modeChange(before, readTree(after.values()).configuration, workloads).weakened];
  }

  committed(files: readonly EstateFile[], inputs: Inputs | undefined): void {
    const id = inputs === undefined ? "" : hex(inputs.commitId);
    const tree = this.#parts.config.tree(id);
    if (files.some((file) => !holds(tree, file))) {
      throw new Violation("I10", `commit ${short(id)} was accepted and does not hold its files`);
    }
  }

  rejected(findings: readonly Finding[]): void {
    const words = findings.map(({ file, message }) => `${file}: ${message}`).join("; ");
    throw new Violation("I10", `a good commit was refused: ${words}`);
  }

  declared({ workload, labels }: Declaration): void {
    const stored = this.#stored(workload);
    if (!stored.some((record) => record !== undefined && isSame(record.labels, labels))) {
      throw new Violation("I10", `the report of ${workload} was answered and never stored`);
    }
  }

  deregistered(workload: string): void {
    if (!this.#stored(workload).includes(undefined)) {
      throw new Violation("I10", `the removal of ${workload} was answered and never stored`);
    }
  }

  #stored(workload: string) {
    const { registry, nowMs } = this.#parts;
    return registry.since(workload, this.#place, nowMs(), GRACE_MS);
  }
}

function holds(tree: TreeState | undefined, { layer, path, text }: EstateFile): boolean {
  const number = layer === "core" ? 1 : 2;
  return tree?.files.get(`${number} ${path}`)?.text === text;
}

function isSame(a: Readonly<Record<string, string>>, b: Readonly<Record<string, string>>): boolean {
  // The registrar adds a label to nodes.
  const keys = Object.keys(a).filter((key) => !key.startsWith("kubernetes.io/"));
  return keys.length === Object.keys(b).length && keys.every((key) => a[key] === b[key]);
}
