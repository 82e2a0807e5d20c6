import { setTimeout as delay, setImmediate } from "node:timers/promises";
import type { Api } from "@ringwall/bus";
import { KubernetesModel } from "@ringwall/sources";
import { type ReportWorkloadRequest, type WorkloadRecord, WorkloadSource } from "@ringwall/wire";
import { type ClusterEvent, KINDS, type Kind } from "./cluster.ts";
import { followCluster } from "./cluster-feed.ts";
import { MissingPods } from "./missing-pods.ts";
import { NodeSync } from "./node-sync.ts";
import { PolicySync, type PolicySyncDeps } from "./policy-sync.ts";
import { RegistryWriter } from "./registry-writer.ts";

/** Changes within this time are written together. */
const BATCH_WINDOW_MS = 50;

/** How often to check whether this instance is the active one. */
const POLL_INTERVAL_MS = 1_000;

/**
 * Pods missing from a list are kept if they exceed both this count and this fraction of stored
 * pods.
 */
const REMOVE_FLOOR = 2;
const REMOVE_SHARE = 0.3;

const LIST_RETRY_MS = 1_000;

/**
 * A list is applied in slices of this many objects. A large cluster's list would block the process
 * until its lease ends, and the next active period would start with the same list.
 */
const OBJECTS_PER_SLICE = 250;

type StoredPod = Pick<WorkloadRecord, "id" | "addresses">;

interface KubernetesAdapterDeps extends PolicySyncDeps {
  readonly api: Api;
  /** Returns true while this instance is the one that syncs the cluster. */
  readonly isActive: () => boolean;
  /**
   * Returns a number that changes when REGISTRY was lost. The sync then starts over, because until
   * then the registrar has answered reports of lost pods as unchanged.
   */
  readonly incarnation?: () => number;
}

/**
 * Syncs a cluster into the registry while this instance is active: pods become workloads, and
 * workloads whose pods are gone are removed. If a list lacks many pods at once, their workloads are
 * kept, because an empty response more often means a failure than an empty cluster. Each is still
 * removed as soon as another pod takes its address.
 */
export async function runKubernetes(
  parts: KubernetesAdapterDeps,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    if (parts.isActive()) {
      const incarnation = parts.incarnation?.();
      const turn = new AbortController();
      const ended = AbortSignal.any([signal, turn.signal]);
      const running = Promise.all([
        new KubernetesSync(parts, ended).run(() => turn.abort()),
        new NodeSync(parts, ended).run(),
      ]);
      while (!ended.aborted && parts.isActive() && parts.incarnation?.() === incarnation) {
        await pause(POLL_INTERVAL_MS, ended);
      }
      turn.abort();
      await running;
      await pause(POLL_INTERVAL_MS, signal);
    } else {
      await pause(POLL_INTERVAL_MS, signal);
    }
  }
}

/** The adapter's state for one period in which this instance is active. */
class KubernetesSync {
  readonly #deps: KubernetesAdapterDeps;
  readonly #signal: AbortSignal;
  readonly #model = new KubernetesModel({
    scheduledOnly: true,
    onPod: (before, after) => this.#writer.podChanged(before, after),
    onProblem: ({ object, code, message }) =>
      this.#deps.log("warn", "a Kubernetes object was not fully converted", {
        object,
        code,
        detail: message,
      }),
  });
  /** Every write of a pod goes through it, so that pods and policies change in a safe order. */
  readonly #writer: PolicySync;
  readonly #unlisted = new Set<Kind>(KINDS);
  readonly #missing = new MissingPods();
  /** Number of searches for missing pods that are running. */
  #searches = 0;
  #lastTurn: Promise<void> = Promise.resolve();
  #flushTimer: NodeJS.Timeout | undefined;

  constructor(parts: KubernetesAdapterDeps, signal: AbortSignal) {
    this.#deps = parts;
    this.#signal = signal;
    const writer = new RegistryWriter(parts.api, signal, ({ id, error, problems }) => {
      if (error !== undefined || problems.length > 0) {
        const codes = problems.map((problem) => problem.code);
        const fields = { workload: id, problems: codes, error: error?.message ?? "" };
        parts.log("warn", "a pod's registration has problems", fields);
      }
    });
    this.#writer = new PolicySync(parts, { writer, takePods: () => this.#takePods() }, signal);
  }

  /** Runs until the signal aborts. Calls `end` if the sync must start over. */
  async run(end: () => void): Promise<void> {
    await Promise.all([this.#readPods(), this.#writer.read(), this.#writer.write().finally(end)]);
  }

  #takePods(): KubernetesModel | undefined {
    if (this.#unlisted.size > 0 || this.#searches > 0) return undefined;
    this.#flush();
    return this.#model;
  }

  async #readPods(): Promise<void> {
    await followCluster(
      this.#deps.cluster,
      {
        listed: (kind, items) => this.#inTurn(() => this.#listed(kind, items)),
        changed: (event) => this.#changed(event),
        failed: (kind, detail) =>
          this.#deps.log("warn", "Kubernetes can't be read; trying again", { kind, detail }),
      },
      this.#signal,
    );
    clearTimeout(this.#flushTimer);
  }

  /**
   * Handles a full list. Writes nothing until both kinds are listed, because pods are incomplete
   * without their services.
   */
  async #listed(kind: Kind, items: readonly unknown[]): Promise<void> {
    const wasComplete = this.#unlisted.size === 0;
    if (wasComplete) this.#flush();
    // Until the list has been applied, the model lacks objects, so nothing else may read it.
    this.#unlisted.add(kind);
    this.#model.replace(kind === "Pod" ? "pod" : "service", []);
    for (const [index, item] of items.entries()) {
      this.#model.put(item);
      if ((index + 1) % OBJECTS_PER_SLICE === 0 && !(await this.#yield())) return;
    }
    const isLast = this.#unlisted.size === 1;
    // Removals are then left to `#removeMissingPods`, which guards against mass removal.
    const mayLackPods = kind === "Pod" || !wasComplete;
    while (isLast && this.#model.hasChanges) {
      const { reports, removes } = this.#model.takeChanges(OBJECTS_PER_SLICE);
      this.#report(reports);
      if (!mayLackPods) for (const id of removes) this.#writer.remove(id);
      if (this.#model.hasChanges && !(await this.#yield())) return;
    }
    this.#unlisted.delete(kind);
    if (isLast && mayLackPods) void this.#removeMissingPods();
    this.#writer.wake();
  }

  /** Runs `work` once all earlier work that was passed here has ended. */
  #inTurn(work: () => void | Promise<void>): Promise<void> {
    const result = this.#lastTurn.then(work);
    this.#lastTurn = result.catch(() => undefined);
    return result;
  }

  /** Lets the registrar handle its messages. Returns false if the sync has ended. */
  async #yield(): Promise<boolean> {
    await setImmediate();
    return !this.#signal.aborted;
  }

  #changed({ type, object }: ClusterEvent): void {
    if (type === "DELETED") this.#model.delete(object);
    else this.#model.put(object);
    if (this.#unlisted.size === 0 && this.#flushTimer === undefined && !this.#signal.aborted) {
      this.#flushTimer = setTimeout(() => this.#flush(), BATCH_WINDOW_MS);
    }
  }

  #flush(): void {
    clearTimeout(this.#flushTimer);
    this.#flushTimer = undefined;
    const { reports, removes } = this.#model.takeChanges();
    this.#report(reports);
    for (const id of removes) this.#writer.remove(id);
  }

  #report(reports: readonly ReportWorkloadRequest[]): void {
    for (const report of reports) {
      this.#writer.report(report);
      for (const id of this.#missing.replacedBy(report)) this.#writer.remove(id);
    }
  }

  async #removeMissingPods(): Promise<void> {
    this.#searches += 1;
    const stored = await this.#storedPods();
    await this.#inTurn(() => {
      this.#searches -= 1;
      this.#writer.wake();
      if (!this.#signal.aborted) this.#removeUnlisted(stored);
    });
  }

  #removeUnlisted(stored: readonly StoredPod[]): void {
    const present = this.#model.reports();
    const ids = new Set(present.map((report) => report.id));
    const gone = stored.filter(({ id }) => !ids.has(id));
    this.#missing.keep(gone);
    const replaced = present.flatMap((report) => this.#missing.replacedBy(report));
    const missing = gone.length - replaced.length;
    const isMass = missing > REMOVE_FLOOR && missing > REMOVE_SHARE * stored.length;
    if (isMass) {
      this.#deps.log("error", "too many pods disappeared at once; keeping their workloads", {
        gone: missing,
        stored: stored.length,
        what_to_do: "deregister them, or check why the cluster lists so few pods",
      });
    } else {
      this.#missing.keep([]);
    }
    const removed = isMass ? replaced : gone.map(({ id }) => id);
    for (const id of removed) this.#writer.remove(id);
    this.#deps.log("info", "Kubernetes was read", { pods: ids.size, removed: removed.length });
  }

  async #storedPods(): Promise<StoredPod[]> {
    const pods: StoredPod[] = [];
    let after = "";
    while (!this.#signal.aborted) {
      try {
        const page = await this.#deps.api.call("workload.list", { after, limit: 5_000 });
        for (const { id, addresses, source } of page.workloads) {
          if (source === WorkloadSource.KUBERNETES) pods.push({ id, addresses });
        }
        const last = page.workloads.at(-1);
        if (!page.more || last === undefined) return pods;
        after = last.id;
      } catch (error) {
        const detail = error instanceof Error ? error.message : String(error);
        this.#deps.log("warn", "the registry can't be listed; trying again", { detail });
        await pause(LIST_RETRY_MS, this.#signal);
      }
    }
    return pods;
  }
}

async function pause(forMs: number, signal: AbortSignal): Promise<void> {
  await delay(forMs, undefined, { signal }).catch(() => undefined);
}
