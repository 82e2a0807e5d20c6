import type { Clock } from "@ringwall/actor";
import { type FoundTable, holderOf } from "@ringwall/guest-tables";
import { type NewPodDecision, readNewPodDecision } from "@ringwall/rendered";
import type { LocalGuest } from "./bindings.ts";
import type { HostState } from "./guest.ts";

/** The control plane counts as down after this long without a session. A reconnect takes less. */
const OUTAGE_MS = 10_000;

/** How long a pod waits despite a session. A gateway can be up while the registrar is down. */
const POLICY_WAIT_MS = 30_000;

interface OpenPodsDeps {
  readonly clock: Pick<Clock, "after"> | undefined;
  readonly found: FoundTable | undefined;
  /** Called when the decision changes, or a pod's wait ends. */
  readonly changed: () => void;
}

/**
 * Decides which pods are open without a policy. The node's decision may predate a NetworkPolicy that
 * was created just before its pod, so it applies only to a pod whose policy is overdue. Such a pod
 * stays overdue when the session returns, because the rest of the control plane may still need it.
 */
export class OpenPods {
  readonly #deps: OpenPodsDeps;
  #policy: HostState["policy"];
  #decision = readNewPodDecision(undefined);
  /** For each running pod by key: that its wait has ended, or the function that cancels the wait. */
  readonly #waits = new Map<string, "overdue" | (() => void) | undefined>();
  #cancelOutage: (() => void) | undefined;
  #isOutage = false;

  constructor(deps: OpenPodsDeps) {
    this.#deps = deps;
  }

  get decision(): NewPodDecision {
    return this.#decision;
  }

  /** True if the pod is open for as long as it has no policy. */
  has({ key, namespace = "" }: LocalGuest): boolean {
    return this.#waits.get(key) === "overdue" && this.#decision.openNamespaces.has(namespace);
  }

  followHost({ policy, hasSession }: HostState): void {
    if (hasSession) {
      this.#cancelOutage?.();
      this.#cancelOutage = undefined;
      this.#isOutage = false;
    } else {
      this.#cancelOutage ??= this.#deps.clock?.after(OUTAGE_MS, () => {
        this.#isOutage = true;
        this.#endWaits([...this.#waits.keys()]);
      });
    }
    if (policy === this.#policy) return;
    const before = textOf(this.#decision);
    this.#policy = policy;
    this.#decision = readNewPodDecision(policy);
    if (textOf(this.#decision) !== before) this.#deps.changed();
  }

  /** Starts the waits of new pods, and forgets those that have stopped. */
  followPods(running: ReadonlyMap<string, LocalGuest>): void {
    const { clock, found } = this.#deps;
    for (const key of this.#waits.keys()) if (!running.has(key)) this.#forget(key);
    for (const [key, pod] of running) {
      if (this.#waits.has(key) || pod.namespace === undefined) continue;
      // A table that enforces nothing leaves pods open without any wait.
      const wasOverdue = found?.isEnforcing && found.openHolders?.has(holderOf(pod));
      if (this.#isOutage || wasOverdue) this.#waits.set(key, "overdue");
      else
        this.#waits.set(
          key,
          clock?.after(POLICY_WAIT_MS, () => this.#endWaits([key])),
        );
    }
  }

  stop(): void {
    this.#cancelOutage?.();
    for (const wait of this.#waits.values()) if (wait !== "overdue") wait?.();
  }

  #endWaits(keys: readonly string[]): void {
    for (const key of keys) {
      this.#forget(key);
      this.#waits.set(key, "overdue");
    }
    this.#deps.changed();
  }

  #forget(key: string): void {
    const wait = this.#waits.get(key);
    if (wait !== "overdue") wait?.();
    this.#waits.delete(key);
  }
}

function textOf({ enforcesPods, openNamespaces }: NewPodDecision): string {
  return [enforcesPods, ...openNamespaces].join();
}
