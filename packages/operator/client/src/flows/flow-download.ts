import { FlowTable, type Span } from "@ringwall/analysis";
import type { MissingEvidence } from "@ringwall/wire";
import { addRecordedLabels, type RecordedLabels } from "../filter/flow-filter.ts";
import type { Operator } from "../operator.ts";
import { type FlowQuery, listFlowPage, type RecordedFlows } from "./flows.ts";

/** Returns the table of one direction's records. */
export function flowTableOf(outbound: boolean, records: RecordedFlows["records"] = []): FlowTable {
  const table = new FlowTable(outbound ? "outbound" : "inbound");
  for (const record of records) table.put(record);
  return table;
}

/** The flows to fetch. */
export interface FlowSelection extends Partial<Omit<FlowQuery, "sinceMs">> {
  /** Length of the window that ends now. */
  readonly windowMs: number;
}

/** The flows fetched so far. While pages arrive, the same object grows. */
export interface LoadedFlows {
  readonly table: FlowTable;
  readonly span: Span;
  /** The workloads whose records have all arrived, in byte order. */
  readonly workloads: readonly string[];
  readonly labels: RecordedLabels;
  readonly missing: readonly MissingEvidence[];
  /** False until the last page has arrived. Until then, an absent flow proves nothing. */
  readonly isComplete: boolean;
}

/** One pass over the pages of a selection. */
export class FlowDownload implements LoadedFlows {
  readonly table: FlowTable;
  readonly span: Span;
  readonly workloads: string[] = [];
  readonly labels: RecordedLabels = new Map();
  readonly missing: MissingEvidence[] = [];
  readonly startedMs: number;
  isComplete = false;
  readonly #query: FlowQuery;
  #cursor = "";
  /** The latest workload. Its records may continue on the next page. */
  #current: string | undefined;

  constructor({ windowMs, selector = "", ...rest }: FlowSelection, nowMs: number) {
    this.startedMs = nowMs;
    // The service reads 0 as "24 hours ago".
    const sinceMs = Math.max(1, this.startedMs - windowMs);
    this.#query = { ...rest, selector, sinceMs, sinceInstallation: true };
    this.table = flowTableOf(rest.outbound === true);
    this.span = { sinceS: Math.floor(sinceMs / 1_000), untilS: Math.ceil(this.startedMs / 1_000) };
  }

  async fetchPage(operator: Operator): Promise<void> {
    const { records, missing, next } = await listFlowPage(operator, this.#query, this.#cursor);
    for (const record of records) {
      this.table.put(record);
      addRecordedLabels(this.labels, record);
      this.#advanceTo(record.workload);
    }
    for (const gap of missing) this.missing.push(gap);
    this.#cursor = next;
    this.isComplete = next === "";
    if (this.isComplete) this.#advanceTo(undefined);
  }

  #advanceTo(workload: string | undefined): void {
    if (this.#current !== undefined && this.#current !== workload)
      this.workloads.push(this.#current);
    this.#current = workload;
  }
}
