import { FleetModel } from "@ringwall/analysis";
import {
  type Configuration,
  type ParsedTree,
  type WorkloadSpec,
  workloadSpec,
} from "@ringwall/policy";
import { toHex, type WorkloadRecord, type WorkloadStatus } from "@ringwall/wire";
import { listWorkloads } from "../fleet/registry.ts";
import { tryListStatus } from "../fleet/status.ts";
import type { Operator } from "../operator.ts";
import { textOf } from "../text/bytes.ts";
import { sha256 } from "../tree/blobs.ts";
import { analysisMerger, type KnownWorkloads } from "../tree/cluster-policies.ts";
import type { LiveFile } from "../tree/live-file.ts";
import { readParsedFiles, type TreeReadOptions } from "../tree/tree-reader.ts";
import type { Change } from "./change.ts";

/** The configuration before and after a change. */
export interface Configurations {
  readonly before: Configuration;
  readonly after: Configuration;
  /** The parsed documents after the change, with their source locations. */
  readonly tree: ParsedTree;
  /** Live files whose contents the blob store has lost. Both configurations omit them. */
  readonly lost: readonly string[];
}

/** The configuration before and after a change, with the current workloads. */
export interface BeforeAfter extends Configurations {
  readonly workloads: readonly WorkloadSpec[];
  /** For an edit of a cluster's policies, the ids of the pods whose rules it changes. */
  readonly edited?: readonly string[];
  /** Absent if the agents' statuses were not read. */
  readonly model?: FleetModel;
}

/** The edits of a change, and the files that it was drafted from. */
export interface ComparedChange extends Pick<Change, "puts" | "removals"> {
  readonly base: { readonly files: readonly LiveFile[] };
}

/** What a command has read already while it drafted its change. */
export interface AlreadyRead extends Pick<TreeReadOptions, "putLocal"> {
  readonly records?: readonly WorkloadRecord[];
  readonly statuses?: readonly WorkloadStatus[];
}

/**
 * Loads the two sides of one change for all its checks and previews. Each part is read at most once,
 * and only when it is needed, because many commits need neither a registrar nor a gateway. The methods
 * throw OperatorError.
 */
export class Comparison {
  readonly operator: Operator;
  readonly change: ComparedChange;
  readonly #known: AlreadyRead;
  #documents: Promise<Configurations> | undefined;
  #records: Promise<readonly WorkloadRecord[]> | undefined;
  #statuses: Promise<readonly WorkloadStatus[] | undefined> | undefined;
  #withWorkloads: Promise<BeforeAfter> | undefined;
  #withModel: Promise<BeforeAfter> | undefined;

  constructor(operator: Operator, change: ComparedChange, known: AlreadyRead = {}) {
    this.operator = operator;
    this.change = change;
    this.#known = known;
  }

  /** Both sides as the documents declare them, without a cluster's policies. */
  documents(): Promise<Configurations> {
    this.#documents ??= this.#readDocuments();
    return this.#documents;
  }

  records(): Promise<readonly WorkloadRecord[]> {
    const { records } = this.#known;
    this.#records ??= records
      ? Promise.resolve(records)
      : listWorkloads(this.operator).then(({ workloads }) => workloads);
    return this.#records;
  }

  /** Undefined if no gateway answers. */
  statuses(): Promise<readonly WorkloadStatus[] | undefined> {
    const { statuses } = this.#known;
    this.#statuses ??= statuses ? Promise.resolve(statuses) : tryListStatus(this.operator);
    return this.#statuses;
  }

  /** Both sides as they apply now, with a cluster's policies, and the workloads. */
  withWorkloads(): Promise<BeforeAfter> {
    this.#withWorkloads ??= Promise.all([this.documents(), this.records()]).then(
      async ([sides, records]) => ({
        ...(await mergeBeforeAfter(this.operator, sides, { workloads: records })),
        workloads: records.map(workloadSpec),
      }),
    );
    return this.#withWorkloads;
  }

  /** Like `withWorkloads`, and with what the agents report. */
  withModel(): Promise<BeforeAfter> {
    this.#withModel ??= Promise.all([this.withWorkloads(), this.records(), this.statuses()]).then(
      ([sides, records, statuses]) => ({ ...sides, model: new FleetModel(records, statuses) }),
    );
    return this.#withModel;
  }

  async #readDocuments(): Promise<Configurations> {
    const { operator, change } = this;
    const contents = new Map<string, Uint8Array>();
    const files = new Map(change.base.files.map((file) => [`${file.layer}/${file.path}`, file]));
    for (const { layer, path } of change.removals) files.delete(`${layer}/${path}`);
    for (const { layer, path, bytes } of change.puts) {
      const digest = sha256(bytes);
      contents.set(toHex(digest), bytes);
      files.set(`${layer}/${path}`, { layer, path, sha256: digest, size: bytes.length });
    }
    const { putLocal } = this.#known;
    const { configuration: before, lost } = await readParsedFiles(operator, change.base.files, {
      putLocal,
      skipsLost: true,
    });
    const tree = await readParsedFiles(operator, [...files.values()], {
      putLocal: (documents, file) => {
        if (putLocal?.(documents, file)) return true;
        const bytes = contents.get(toHex(file.sha256));
        if (bytes !== undefined) documents.put(file.layer, file.path, textOf(bytes));
        return bytes !== undefined;
      },
      skipsLost: true,
    });
    return { before, after: tree.configuration, tree, lost };
  }
}

/** Returns both sides as they apply at one time, by default now, with the Kubernetes policies that each follows. */
export async function mergeBeforeAfter(
  operator: Operator,
  sides: Configurations,
  workloads?: KnownWorkloads,
  unixMs?: number,
): Promise<Configurations> {
  const merge = await analysisMerger(operator, [sides.before, sides.after], workloads);
  const after = merge(sides.after, unixMs);
  const tree = { ...sides.tree, configuration: after };
  return { before: merge(sides.before, unixMs), after, tree, lost: sides.lost };
}
