import type { Clock } from "@ringwall/actor";
import type { FoundTable, GuestBackend } from "@ringwall/guest-tables";
import type { AgentLog } from "../runtime/agent-log.ts";
import type { CountDrops } from "./drop-report.ts";

/** What a host's source lists. A host with VMs can have containers too. */
export type GuestKind = "pods" | "vms" | "containers";

export interface TableEnforcerOptions {
  readonly backend: GuestBackend;
  /** Where addresses come from: the registry, or calls of `replace`, `add` and `delete`. */
  readonly source: "registry" | "local";
  /** Without it, nothing that is particular to one kind applies. */
  readonly kind?: GuestKind;
  /** The table that an earlier process left in the kernel. Default: none. */
  readonly found?: FoundTable | undefined;
  /** The prefixes from which guests get their addresses. Default: those in the registry. */
  readonly networks?: readonly string[];
  /** Closes guests without a policy even if no guest is enforced. Default: false. */
  readonly alwaysCloses?: boolean;
  /** Times the retries of deferred operations, and the waits for lost policies and for those of new pods. */
  readonly clock?: Pick<Clock, "after">;
  readonly log?: AgentLog;
  readonly countDrops?: CountDrops;
}
