import { OperatorError } from "@ringwall/basics";
import { Engine } from "@ringwall/engine";
import { type Configuration, readTree, workloadSpec } from "@ringwall/policy";
import { toHex } from "@ringwall/wire";
import { listWorkloads, type Registry } from "../fleet/registry.ts";
import { renderAll } from "../fleet/render-all.ts";
import type { Operator } from "../operator.ts";
import { analysisMerger } from "../tree/cluster-policies.ts";
import { readConfigTree } from "../tree/config-tree.ts";
import type { LiveFile } from "../tree/live-file.ts";
import { readTexts } from "../tree/tree.ts";
import type { Laggard } from "./laggards.ts";

const NO_COMMIT = new Uint8Array();

/** The documents that a command names, as they were before it committed anything. */
export interface NamedDocuments {
  /** The files of the head that the command has read. */
  readonly files: readonly LiveFile[];
  /** True for the path of a named document, in either layer. It may be one that was deleted. */
  readonly isNamed: (path: string) => boolean;
}

/** A state of the named documents that some workloads may be left with. */
interface FormerState {
  readonly files: readonly LiveFile[];
  readonly workloads: string[];
}

/**
 * Returns the laggards that lack the named documents. A workload lacks them if its policy would differ
 * with the documents of its own commit, or without them if its rules may be missing. So it does not
 * matter which commit wrote them, and a workload that lags for another reason does not count.
 */
export async function findLacking(
  operator: Operator,
  laggards: readonly Laggard[],
  { files, isNamed }: NamedDocuments,
): Promise<ReadonlySet<string>> {
  const lacking = new Set<string>();
  const states = new Map<string, FormerState>();
  const add = (named: readonly LiveFile[], workload: string): void => {
    const key = contentKey(named);
    const state = states.get(key) ?? { files: named, workloads: [] };
    states.set(key, state);
    state.workloads.push(workload);
  };
  const byCommit = Map.groupBy(laggards, ({ inputs }) => toHex(inputs?.commitId ?? NO_COMMIT));
  for (const group of byCommit.values()) {
    const former = await readFilesAt(operator, group[0]?.inputs?.commitId ?? NO_COMMIT);
    const named = former?.filter(({ path }) => isNamed(path));
    for (const { workload, mayLackRules } of group) {
      if (named !== undefined) add(named, workload);
      if (named === undefined || mayLackRules) add([], workload);
    }
  }
  states.delete(contentKey(files.filter(({ path }) => isNamed(path))));
  if (states.size === 0) return lacking;
  const comparison = await Comparison.open(operator, files);
  const others = files.filter(({ path }) => !isNamed(path));
  for (const state of states.values()) {
    const differing = await comparison.differing([...others, ...state.files]);
    for (const workload of state.workloads) if (differing(workload)) lacking.add(workload);
  }
  return lacking;
}

/** Returns undefined if there is no such commit, as for one that a restore has lost. */
async function readFilesAt(
  operator: Operator,
  commitId: Uint8Array,
): Promise<readonly LiveFile[] | undefined> {
  if (commitId.length === 0) return undefined;
  try {
    return (await readConfigTree(operator, commitId)).files;
  } catch (error) {
    if (isRefusal(error)) return undefined;
    throw error;
  }
}

function isRefusal(error: unknown): boolean {
  return error instanceof OperatorError && !["transport", "interrupted"].includes(error.code);
}

/** Returns a text that is the same for the same files with the same contents. */
export function contentKey(files: readonly LiveFile[]): string {
  return files
    .map(({ layer, path, sha256 }) => `${layer}/${path} ${toHex(sha256)}`)
    .sort()
    .join("\n");
}

/** Compares the policies of today's workloads under one tree with those under others. */
class Comparison {
  readonly #operator: Operator;
  readonly #registry: Registry;
  readonly #engine = new Engine();
  /** A deadline that passes between two renders is no difference between their trees. */
  readonly #unixMs: number;
  /** Each workload's digest under the tree that the engine has last rendered. */
  readonly #digests = new Map<string, string | undefined>();
  /** Undefined if the first tree cannot be read. */
  #first: ReadonlyMap<string, string | undefined> | undefined;

  private constructor(operator: Operator, registry: Registry) {
    this.#operator = operator;
    this.#registry = registry;
    this.#unixMs = operator.nowMs();
    // A workload that is marked as enforced would stay so without the document that enforces it.
    const specs = registry.workloads.map((each) => ({ ...workloadSpec(each), enforced: false }));
    this.#engine.apply(specs.map((workload) => ({ kind: "workload", workload })));
  }

  static async open(operator: Operator, files: readonly LiveFile[]): Promise<Comparison> {
    const comparison = new Comparison(operator, await listWorkloads(operator));
    if (await comparison.#render(files)) comparison.#first = new Map(comparison.#digests);
    return comparison;
  }

  /** Returns a test for a workload whose policy differs under `files`, or may. Use it before the next call. */
  async differing(files: readonly LiveFile[]): Promise<(workload: string) => boolean> {
    const first = this.#first;
    if (first === undefined || !(await this.#render(files))) return () => true;
    return (workload) => {
      const digest = first.get(workload);
      return digest === undefined || digest !== this.#digests.get(workload);
    };
  }

  /** Returns false if the store has lost a file. */
  async #render(files: readonly LiveFile[]): Promise<boolean> {
    const configuration = await this.#read(files);
    if (configuration === undefined) return false;
    this.#engine.apply([{ kind: "configuration", configuration }]);
    for (const [workload, head] of renderAll(this.#engine))
      this.#digests.set(workload, head.kind === "body" ? head.digest : undefined);
    return true;
  }

  async #read(files: readonly LiveFile[]): Promise<Configuration | undefined> {
    try {
      const { configuration } = readTree(await readTexts(this.#operator, files));
      const merge = await analysisMerger(this.#operator, [configuration], this.#registry);
      return merge(configuration, this.#unixMs);
    } catch (error) {
      if (isRefusal(error)) return undefined;
      throw error;
    }
  }
}
