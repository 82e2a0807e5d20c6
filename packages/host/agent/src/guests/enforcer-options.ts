import type { Clock } from "@ringwall/actor";
import type { FoundTable, GuestBackend } from "@ringwall/guest-tables";
import type { AgentLog } from "../runtime/agent-log.ts";
import type { CountDrops } from "./drop-report.ts";

export interface TableEnforcerOptions {
  readonly backend: GuestBackend;
  /** Where addresses come from at first: the registry, or calls of `replace`, `add` and `delete`. */
  readonly source: "registry" | "local";
  /** The table that an earlier process left in the kernel. Default: none. */
  readonly found?: FoundTable | undefined;
  /** The prefixes from which guests get their addresses. Default: those in the registry. */
  readonly networks?: readonly string[];
  /** Closes guests without a policy even if no guest is enforced. Default: false. */
  readonly alwaysCloses?: boolean;
  /** Applies the decision for new pods in the host's policy to the local source. Default: false. */
  readonly followsDecision?: boolean;
  /** True if the local source lists stopped guests too, so that a missing one is reported. */
  readonly listsStopped?: boolean;
  /** True if the kernel gets a table only while the source has containers. Default: false. */
  readonly needsContainers?: boolean;
  /** True if the boot rules leave the guest networks open. Default: false. */
  readonly bootsOpenNetworks?: boolean;
  /** Times the retries of deferred operations, and the waits for lost policies and for those of new pods. */
  readonly clock?: Pick<Clock, "after">;
  readonly log?: AgentLog;
  readonly countDrops?: CountDrops;
}
