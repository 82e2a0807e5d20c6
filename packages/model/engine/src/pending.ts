import type { Configuration, WorkloadSpec } from "@ringwall/policy";
import type { SourceChange } from "./body-source.ts";

/** Changes queued for the next flush, in order. Only the latest configuration is kept. */
export class PendingChanges {
  /** Each item is a workload's new spec, or the id of a removed workload. */
  readonly workloads: (WorkloadSpec | string)[] = [];
  configuration: Configuration | undefined;

  add(change: SourceChange): void {
    if (change.kind === "configuration") {
      this.configuration = change.configuration;
    } else {
      this.workloads.push(change.kind === "removal" ? change.id : change.workload);
    }
  }
}
