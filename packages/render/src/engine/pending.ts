import type { ConfigurationEdits, SourceChange } from "../body-source.ts";
import type { Configuration, WorkloadSpec } from "../model.ts";

/** Changes that wait for the next flush, in their order. Only the last configuration counts. */
export class Pending {
  /** Each as it is now, or the id of one that is removed. */
  readonly workloads: (WorkloadSpec | string)[] = [];
  configuration: Configuration | undefined;
  /** What it edits in the one before; undefined where several followed each other. */
  edits: ConfigurationEdits | undefined;

  add(change: SourceChange): void {
    if (change.kind === "configuration") {
      this.edits = this.configuration === undefined ? change.edits : undefined;
      this.configuration = change.configuration;
    } else {
      this.workloads.push(change.kind === "removal" ? change.id : change.workload);
    }
  }
}
