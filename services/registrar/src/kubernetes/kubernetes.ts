import { setImmediate } from "node:timers/promises";
import { asObject, KubernetesModel, type Pod } from "@ringwall/kubernetes";
import type { ReportWorkloadRequest } from "@ringwall/wire";
import { type Cluster, type ClusterEvent, KINDS, type Kind } from "./cluster.ts";
import { followCluster } from "./cluster-feed.ts";
import { ClusterIdentity } from "./cluster-identity.ts";
import { MissingPods, type MissingPodsDeps } from "./missing-pods.ts";
import { NodeSync } from "./node-sync.ts";
import { pause } from "./pause.ts";
import { PodLister, type PodListerDeps } from "./pod-lister.ts";
import { PolicySync, type PolicySyncDeps } from "./policy-sync.ts";
import { type QuarantineEventDeps, QuarantineEvents } from "./quarantine-events.ts";
import {
  isRegisteredAs,
  type LocalRegistryDeps,
  type Registered,
  type RegisteredWorkloads,
  readLocalRegistered,
} from "./registered-workloads.ts";
import { RegistryWriter, type WriteResult } from "./registry-writer.ts";
import { SelectorOverlaps } from "./selector-overlaps.ts";
import { SliceFeed } from "./slice-feed.ts";
import type { StartupTaintDeps } from "./startup-taint.ts";
import { SyncProgress } from "./sync-progress.ts";
import { UnchangedPods } from "./unchanged-pods.ts";

/** Changes within this time are written together. */
const BATCH_WINDOW_MS = 50;

/** How often to check whether this instance is the active one. */
const POLL_INTERVAL_MS = 1_000;

/**
 * A list is applied in slices of this many objects. A large cluster's list would block the process
 * until its lease ends, and the next active period would start with the same list.
 */
const OBJECTS_PER_SLICE = 250;

interface KubernetesAdapterDeps
  extends PolicySyncDeps,
    MissingPodsDeps,
    PodListerDeps,
    StartupTaintDeps,
    QuarantineEventDeps,
    LocalRegistryDeps {
  /** Returns true while this instance is the one that syncs the cluster. */
  readonly isActive: () => boolean;
  /**
   * Returns a number that changes when REGISTRY was lost. The sync then starts over, because until
   * then the registrar has answered reports of lost pods as unchanged.
   */
  readonly incarnation?: () => number;
  /** Called every second with whether changes of pods reach the registry. */
  readonly onFollowing?: (isFollowing: boolean) => void;
}

/**
 * Syncs a cluster into the registry while this instance is active: pods become workloads, and
 * workloads whose pods are gone are removed.
 */
export async function runKubernetes(
  deps: KubernetesAdapterDeps,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    if (deps.isActive()) {
      const incarnation = deps.incarnation?.();
      const turn = new AbortController();
      const ended = AbortSignal.any([signal, turn.signal]);
      const sync = new KubernetesSync(deps, ended);
      const running = sync.run(() => turn.abort());
      while (!ended.aborted && deps.isActive() && deps.incarnation?.() === incarnation) {
        deps.onFollowing?.(sync.checkFollowing());
        await pause(POLL_INTERVAL_MS, ended);
      }
      deps.onFollowing?.(false);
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
    overlapsSelectors: true,
    onPod: (before, after) => {
      this.#writer.podChanged(before, after);
      this.#quarantines.podChanged(before, after);
    },
    onProblem: ({ object, code, message }) =>
      this.#deps.log("warn", "a Kubernetes object was not fully converted", {
        object,
        code,
        detail: message,
      }),
  });
  /** Every write of a pod goes through it, so that pods and policies change in a safe order. */
  readonly #writer: PolicySync;
  readonly #quarantines: QuarantineEvents;
  readonly #slices: SliceFeed;
  readonly #pods: PodLister;
  readonly #unlisted = new Set<Kind>(KINDS);
  readonly #unwatched = new Set<Kind>(KINDS);
  readonly #registry: RegistryWriter;
  readonly #overlaps = new SelectorOverlaps(this.#model);
  readonly #progress = new SyncProgress();
  readonly #identity: ClusterIdentity;
  readonly #unchanged: UnchangedPods;
  /** The reports from a list whose pods are registered already, but differ or have problems. */
  readonly #resyncs = new WeakSet<ReportWorkloadRequest>();
  /** The pods that the latest list lacks. */
  #missing: MissingPods | undefined;
  #lastTurn: Promise<void> = Promise.resolve();
  #flushTimer: NodeJS.Timeout | undefined;

  constructor(deps: KubernetesAdapterDeps, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
    this.#quarantines = new QuarantineEvents(deps);
    this.#slices = new SliceFeed(this.#model, deps.log);
    this.#pods = new PodLister(deps, () =>
      this.#unlisted.has("Pod") ? undefined : this.#model.allPods(),
    );
    this.#identity = new ClusterIdentity(deps.cluster);
    this.#unchanged = new UnchangedPods(deps.registry, (report) => this.#identity.stamp(report));
    const onWritten = ({ id, error, problems }: WriteResult): void => {
      const isLatest = !this.#writer.isQueued(id) && !this.#registry.isQueued(id);
      if (isLatest && this.#overlaps.onWritten(id)) this.#scheduleFlush();
      if (error !== undefined || problems.length > 0) {
        const codes = problems.map((problem) => problem.code);
        const fields = { workload: id, problems: codes, error: error?.message ?? "" };
        deps.log("warn", "a pod's registration has problems", fields);
      }
    };
    const writer = new RegistryWriter(deps.api, signal, onWritten, {
      isResync: (report) => this.#resyncs.has(report),
      onStuck: () => deps.log("warn", "pods can't be written to the registry; trying again", {}),
    });
    this.#registry = writer;
    this.#writer = new PolicySync(deps, { writer, takePods: () => this.#takePods() }, signal);
  }

  /** Returns true if all kinds are watched, and their lists and changes are written. Call it periodically. */
  checkFollowing(): boolean {
    const isWatching = this.#unwatched.size + this.#unlisted.size === 0 && !this.#slices.isBehind;
    return this.#progress.update({
      nowMs: performance.now(),
      isReading: isWatching && this.#writer.isCurrent && this.#missing?.keepsAny !== true,
      untranslatedSinceMs: this.#writer.untranslatedSinceMs,
      unwrittenSinceMs: this.#registry.unwrittenSinceMs,
    });
  }

  /** Runs until the signal aborts. Calls `end` if the sync must start over. */
  async run(end: () => void): Promise<void> {
    const setNodeDeleted = (id: string, isDeleted: boolean) => {
      this.#model.setNodeDeleted(id, isDeleted);
      this.#scheduleFlush();
    };
    const nodes = new NodeSync({ ...this.#deps, setNodeDeleted }, this.#signal);
    await Promise.all([
      nodes.run(),
      this.#readPods(),
      this.#pods.keepCache(this.#signal),
      this.#slices.run(this.#deps.cluster, () => this.#writer.wake(), this.#signal),
      this.#writer.read(),
      this.#quarantines.run(
        () => (this.#unlisted.size > 0 ? undefined : this.#model),
        this.#signal,
      ),
      this.#writer.write().finally(end),
    ]);
  }

  #takePods(): KubernetesModel | undefined {
    if (this.#unlisted.size > 0 || this.#slices.isStarting) return undefined;
    this.#flush();
    return this.#model;
  }

  async #readPods(): Promise<void> {
    const { cluster } = this.#deps;
    const list: Cluster["list"] = (kind, signal) =>
      kind === "Pod" ? this.#pods.list(signal) : cluster.list(kind, signal);
    await followCluster(
      { ...cluster, list },
      {
        listed: (kind, items) => this.#inTurn(() => this.#listed(kind, items)),
        changed: (event) => this.#changed(event),
        watching: (kind) => this.#unwatched.delete(kind),
        failed: (kind, detail) => {
          this.#unwatched.add(kind);
          this.#deps.log("warn", "Kubernetes can't be read; trying again", { kind, detail });
        },
      },
      this.#signal,
    );
    clearTimeout(this.#flushTimer);
    this.#missing?.stop();
  }

  /**
   * Handles a full list. Writes nothing until both kinds are listed, because pods are incomplete
   * without their services. Pods come from `PodLister`, and are already parsed.
   */
  async #listed(kind: Kind, items: readonly unknown[]): Promise<void> {
    const wasComplete = this.#unlisted.size === 0;
    if (wasComplete) this.#flush();
    // Until the list has been applied, the model lacks objects, so nothing else may read it.
    this.#unlisted.add(kind);
    this.#model.replace(kind === "Pod" ? "pod" : "service", []);
    for (const [index, item] of items.entries()) {
      if (kind === "Pod") this.#model.putPod(item as Pod);
      else this.#model.put(item);
      if ((index + 1) % OBJECTS_PER_SLICE === 0 && !(await this.#yield())) return;
    }
    const isLast = this.#unlisted.size === 1;
    const mayLackPods = kind === "Pod" || !wasComplete;
    const registered = isLast && mayLackPods ? await this.#identifyCluster() : undefined;
    if (this.#signal.aborted) return;
    // `MissingPods` decides about registered pods. Any other pod's report may still be queued.
    const guarded = new Map(registered?.pods.map((pod) => [pod.id, pod]));
    // Only the first list repeats pods. The model yields just the changes of a later one.
    const uncompared = wasComplete ? undefined : new Map(guarded);
    while (isLast && this.#model.hasChanges) {
      const { reports, removes } = this.#model.takeChanges(OBJECTS_PER_SLICE);
      this.#report(reports, uncompared);
      for (const id of removes) {
        if (guarded.has(id)) this.#unchanged.delete(id);
        else this.#remove(id);
      }
      if (this.#model.hasChanges && !(await this.#yield())) return;
    }
    this.#unlisted.delete(kind);
    if (isLast && !wasComplete) {
      void this.#unchanged.watch((report) => this.#report([report]), this.#signal);
    }
    if (registered !== undefined) {
      this.#missing?.stop();
      this.#missing = new MissingPods(this.#deps, this.#identity, (id) => this.#remove(id));
      this.#missing.start(registered, this.#model.reports());
    }
    // A selector may have changed during the list.
    if (this.#model.overlapping.length > 0) this.#scheduleFlush();
    this.#writer.wake();
  }

  /** Compares the listed pods with the registered workloads, and returns the latter. */
  async #identifyCluster(): Promise<RegisteredWorkloads> {
    const registered = await readLocalRegistered(this.#deps, this.#signal);
    const uids = new Set(this.#model.pods().map(({ uid }) => uid));
    await this.#identity.identify(registered.pods, uids, this.#signal);
    return registered;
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
    // A service changes the index, even if it changes no pod.
    if (asObject(object).kind === "Service") this.#writer.wake();
    else this.#pods.podChanged();
    this.#scheduleFlush();
  }

  #scheduleFlush(): void {
    if (this.#unlisted.size === 0 && this.#flushTimer === undefined && !this.#signal.aborted) {
      this.#flushTimer = setTimeout(() => this.#flush(), BATCH_WINDOW_MS);
    }
  }

  #flush(): void {
    clearTimeout(this.#flushTimer);
    this.#flushTimer = undefined;
    do {
      const { reports, removes } = this.#model.takeChanges();
      this.#report(reports);
      for (const id of removes) this.#remove(id);
      this.#overlaps.onQueued(reports);
    } while (this.#model.hasChanges);
  }

  #remove(id: string): void {
    this.#unchanged.delete(id);
    this.#writer.remove(id);
  }

  /** Takes each pod out of `uncompared`, because its next report may have to replace a queued one. */
  #report(reports: readonly ReportWorkloadRequest[], uncompared?: Map<string, Registered>): void {
    for (const report of reports) {
      this.#missing?.podReported(report);
      this.#unchanged.delete(report.id);
      const isRegistered = isRegisteredAs(uncompared?.get(report.id), report);
      uncompared?.delete(report.id);
      if (isRegistered && this.#unchanged.add(report)) continue;
      const stamped = this.#identity.stamp(report);
      if (isRegistered) this.#resyncs.add(stamped);
      this.#writer.report(stamped);
    }
  }
}
