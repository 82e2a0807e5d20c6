import { Backoff } from "@ringwall/basics";
import type { Api } from "@ringwall/bus";
import { usableAddresses } from "@ringwall/endpointmeta";
import { isLivePod } from "@ringwall/kubernetes";
import type { ReportWorkloadRequest } from "@ringwall/wire";
import { type Cluster, describeFailure, statusOf } from "./cluster.ts";
import type { ClusterIdentity } from "./cluster-identity.ts";
import type { Log } from "./model-feed.ts";
import { pause } from "./pause.ts";
import {
  type Registered,
  type RegisteredWorkloads,
  readRegistered,
} from "./registered-workloads.ts";

/** Missing pods need confirmation if they exceed both this count and this fraction of all pods. */
const REMOVE_FLOOR = 2;
const REMOVE_SHARE = 0.3;

/** Maximum concurrent requests for single pods. */
const CONCURRENCY = 8;

const BACKOFF_FIRST_MS = 1_000;
const BACKOFF_MAX_MS = 15_000;

/** Missing pods that are still registered. */
export interface KeptPods {
  /** A live view: it shrinks as pods return or are removed. */
  readonly ids: ReadonlySet<string>;
  readonly reason: string;
}

/** What the removal of missing pods needs from the adapter. */
export interface MissingPodsDeps {
  readonly cluster: Cluster;
  readonly api: Api;
  readonly log: Log;
  /** Called when pods are kept, and when the reason changes. */
  readonly onKept?: (kept: KeptPods) => void;
}

/**
 * Removes the workloads whose pods one list of the cluster lacks. If it lacks many, the list may be
 * faulty or come from another cluster, so each is kept until its own cluster confirms that it is
 * gone. A workload whose address is reused is never kept, or the new pod would inherit its access.
 */
export class MissingPods {
  readonly #deps: MissingPodsDeps;
  readonly #identity: ClusterIdentity;
  readonly #onRemove: (id: string) => void;
  readonly #ids = new Set<string>();
  readonly #idsByAddress = new Map<string, readonly string[]>();
  readonly #ended = new AbortController();

  constructor(deps: MissingPodsDeps, identity: ClusterIdentity, onRemove: (id: string) => void) {
    this.#deps = deps;
    this.#identity = identity;
    this.#onRemove = onRemove;
  }

  /** True while a pod that the list lacks is still registered. */
  get keepsAny(): boolean {
    return this.#ids.size > 0;
  }

  /** Compares the registry with the list. Any confirmation continues in the background. */
  start(registered: RegisteredWorkloads, listed: readonly ReportWorkloadRequest[]): void {
    const listedIds = new Set(listed.map(({ id }) => id));
    const missing = registered.pods.filter(({ id }) => !listedIds.has(id));
    for (const { id, addresses } of missing) {
      this.#ids.add(id);
      for (const address of addresses) {
        this.#idsByAddress.set(address, [...(this.#idsByAddress.get(address) ?? []), id]);
      }
    }
    for (const report of listed) this.podReported(report);
    if (this.#ids.size > Math.max(REMOVE_FLOOR, REMOVE_SHARE * registered.pods.length)) {
      void this.#confirmWithRetry(registered);
    } else {
      for (const id of this.#ids) this.#remove(id);
    }
    const removed = missing.length - this.#ids.size;
    this.#deps.log("info", "Kubernetes was read", { pods: listed.length, removed });
  }

  /** Ends the confirmation, and leaves the remaining pods to the next list. */
  stop(): void {
    this.#ids.clear();
    this.#ended.abort();
  }

  /** Stops tracking a live pod, and removes the missing pods that had one of its addresses. */
  podReported({ id, addresses }: ReportWorkloadRequest): void {
    if (this.#ids.size === 0) return;
    this.#ids.delete(id);
    for (const address of usableAddresses(addresses)) {
      for (const former of this.#idsByAddress.get(address) ?? []) this.#remove(former);
    }
  }

  #remove(id: string): void {
    if (this.#ids.delete(id)) this.#onRemove(id);
  }

  async #confirmWithRetry(first: RegisteredWorkloads): Promise<void> {
    const { log, onKept } = this.#deps;
    const { signal } = this.#ended;
    const ids = this.#ids;
    log("info", "many pods disappeared at once; confirming each", { gone: ids.size });
    onKept?.({ ids, reason: "the registrar is asking the API server about each" });
    let registered = first;
    let lastReason = "";
    const backoff = new Backoff(BACKOFF_FIRST_MS, BACKOFF_MAX_MS);
    for (;;) {
      const reason = await this.#confirm(registered, signal);
      if (ids.size === 0) return;
      if (reason !== lastReason) {
        onKept?.({ ids, reason });
        log("error", "too many pods disappeared at once; keeping their workloads", {
          gone: ids.size,
          stored: registered.pods.length,
          reason,
          what_to_do: "run `ringwall status`",
        });
      }
      lastReason = reason;
      await pause(backoff.nextMs(), signal);
      // Meanwhile, a node may have joined, or an operator may have removed pods.
      registered = await readRegistered(this.#deps, signal);
      const remaining = new Set(registered.pods.map(({ id }) => id));
      for (const id of ids) if (!remaining.has(id)) ids.delete(id);
    }
  }

  /** Removes the pods that are confirmed as gone, and returns why any others are kept. */
  async #confirm({ pods, nodes }: RegisteredWorkloads, signal: AbortSignal): Promise<string> {
    const missing = pods.filter(({ id }) => this.#ids.has(id));
    const queue = (await this.#identity.ownPods(missing, nodes, signal)).values();
    let reason = "the registrar may be reading another cluster";
    // A worker ends at its first failure, so a failing API server gets few requests.
    const work = async (): Promise<void> => {
      try {
        for (const pod of queue) {
          if (await this.#isGone(pod, signal)) this.#remove(pod.id);
          else reason = "the API server has them, but left them out of its list";
        }
      } catch (error) {
        reason = `a request to get a pod failed (${statusOf(error) ?? describeFailure(error)})`;
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, work));
    return reason;
  }

  async #isGone({ attributes }: Registered, signal: AbortSignal): Promise<boolean> {
    const { namespace, pod, uid = "" } = attributes;
    // A workload that was reported without its pod's name has only the list as evidence.
    if (!namespace || !pod) return true;
    return !isLivePod(await this.#deps.cluster.pod(namespace, pod, signal), uid);
  }
}
