import type { GuestKind, TableEnforcer } from "@ringwall/agent";
import type { Placement } from "../guest-locator.ts";

/** Tells an enforcer which guests run on the host, and at which addresses. */
export interface GuestSource {
  /** Its name in the agent's status and in the host's facts. */
  readonly name: "file" | "containers" | "nri" | "registry";
  readonly kind: GuestKind;
  /** The guests to report. The list is the same until they change, and undefined until they are known. */
  readonly running: readonly Placement[] | undefined;
  /**
   * Feeds `enforcer` from now on, and calls `changed` after a change that the enforcer may not notice.
   * Resolves after the first answer, so that the first table binds the running guests at once.
   */
  start(enforcer: TableEnforcer, changed: () => void): Promise<void>;
  /** The rules stay. */
  stop(): void;
}
