import { setImmediate } from "node:timers/promises";
import { create } from "@bufbuild/protobuf";
import { EffectFailed } from "@ringwall/actor";
import type { RecordStore } from "@ringwall/bus";
import type { Budgets, KubernetesModel } from "@ringwall/kubernetes";
import {
  editsRoutes,
  type PolicyEdit,
  type TranslatedEdit,
  translateEdit,
  withRouteEdit,
} from "@ringwall/kubernetes/edits";
import type { ClusterTranslation, PolicyModel } from "@ringwall/kubernetes/policies";
import type { RouteKind, ServiceSource } from "@ringwall/kubernetes/routes";
import type { Names } from "@ringwall/streams";
import { type ReportWorkloadRequest, ServicePagesSchema } from "@ringwall/wire";
import type { Cluster } from "./cluster.ts";
import type { EditTranslator } from "./edit-requests.ts";
import { EventWriter } from "./event-writer.ts";
import type { Log } from "./model-feed.ts";
import { pause } from "./pause.ts";
import { listedNamespaces, PolicyEncoder } from "./policy-encoder.ts";
import { policyEvents } from "./policy-events.ts";
import { PolicyFeed } from "./policy-feed.ts";
import { type PolicyState, PolicyStore, policyIndex } from "./policy-store.ts";
import type { RegistryWriter } from "./registry-writer.ts";
import { outdatedRoutes, type RouteState, RouteSync } from "./route-sync.ts";
import { servicePages } from "./service-pages.ts";
import { withdrawRoutes } from "./withdraw-routes.ts";

/** Policy changes within this time are written together. */
const BATCH_WINDOW_MS = 50;

/** How long policies are translated before the registrar handles its messages again. */
const SLICE_MS = 20;

/** How often the stored index is checked, and the delay after a failed write. */
const POLL_INTERVAL_MS = 1_000;

/** How long pods wait for policies that cannot be read, before those are declared unavailable. */
const POD_WAIT_MS = 10_000;

/** How long a changed route waits for the pods that have changed before it. */
const ROUTE_WAIT_MS = 1_000;

/** These limits keep the index within one frame of a watch. */
const RULESETS_MAX = 15_000;
const SERVICE_ADDRESSES_LISTED = 200;

const UPDATING = "the registrar is updating them together with the pods";

/** What the sync of policies needs from the adapter. */
export interface PolicySyncDeps {
  readonly cluster: Cluster;
  /** REGISTRY. */
  readonly records: RecordStore;
  readonly names: Names;
  readonly log: Log;
  readonly budgets?: Budgets;
  /** The kinds of routes that are followed too. */
  readonly followedRoutes?: readonly RouteKind[];
  /** Starts to answer previews of edits, and returns a function that stops it. */
  readonly servePreviews?: (translate: EditTranslator) => () => void;
  /** Overrides `POD_WAIT_MS`. */
  readonly podWaitMs?: number;
  /** Overrides `ROUTE_WAIT_MS`. */
  readonly routeWaitMs?: number;
}

type ClusterObjects = Pick<KubernetesModel, "pods" | "selectorlessServices"> & ServiceSource;

/** The adapter's side for pods. */
interface PodSource {
  readonly writer: Pick<RegistryWriter, "report" | "remove" | "isIdle" | "idle">;
  /** Queues all known changes of pods and returns the pods; undefined while they are incomplete. */
  readonly takePods: () => ClusterObjects | undefined;
}

/**
 * Stores a cluster's translated policies, and orders the writes of pods with them. Rulesets depend
 * on namespaces and on the pods' ports and labels, and new rulesets with old pods, or the reverse,
 * could allow what both states deny. So when both change, the index is first marked as updating,
 * which stops the rendering of pods. The pods are written next, and the new index last.
 */
export class PolicySync {
  readonly #deps: PolicySyncDeps;
  readonly #pods: PodSource;
  readonly #signal: AbortSignal;
  readonly #feed: PolicyFeed;
  readonly #events: EventWriter;
  readonly #routes: RouteSync | undefined;
  /** The pods that wait for their turn: a report, or undefined for a removal. */
  readonly #queue = new Map<string, ReportWorkloadRequest | undefined>();
  readonly #encoder: PolicyEncoder;
  #store: PolicyStore | undefined;
  /** Monotonic time since which reports have been waiting for policies that cannot be read. */
  #waitingSinceMs: number | undefined;
  #woken = Promise.withResolvers<void>();
  #isDue = true;
  /** When the first change was noted for the next round, and for the one that is running. */
  #dueSinceMs = { next: 0, running: Number.POSITIVE_INFINITY };
  #hasFailed = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(deps: PolicySyncDeps, pods: PodSource, signal: AbortSignal) {
    this.#deps = deps;
    this.#pods = pods;
    this.#signal = signal;
    this.#feed = new PolicyFeed(deps.log, deps.budgets);
    this.#encoder = new PolicyEncoder(deps.log);
    this.#events = new EventWriter(deps.log);
    const { followedRoutes: followed = [] } = deps;
    const wake = () => this.wake();
    const readPods = () => (this.#feed.state.kind === "current" ? pods.takePods() : undefined);
    const samplePods = () => this.#feed.model.samplePods();
    this.#routes =
      followed.length > 0
        ? new RouteSync({ ...deps, followed, wake, readPods, samplePods }, signal)
        : undefined;
  }

  /** True unless pods wait for the cluster's policies, a write has failed, or routes are out of date. */
  get isCurrent(): boolean {
    return (
      this.#feed.state.kind === "current" && this.#routes?.isCurrent !== false && !this.#hasFailed
    );
  }

  /** The monotonic time of the oldest change that no round has finished; Infinity if there is none. */
  get untranslatedSinceMs(): number {
    return Math.min(this.#dueSinceMs.next, this.#dueSinceMs.running);
  }

  /** Queues a pod's report. */
  report(request: ReportWorkloadRequest): void {
    this.#queue.set(request.id, request);
    this.wake();
  }

  /** Queues a pod's removal. */
  remove(id: string): void {
    this.#queue.set(id, undefined);
    this.wake();
  }

  /** True if a pod's report or removal waits for its turn. */
  isQueued(id: string): boolean {
    return this.#queue.has(id);
  }

  /** Must be called at once for each change of a pod, even one that needs no write. */
  podChanged(...change: Parameters<PolicyModel["podChanged"]>): void {
    this.#feed.model.podChanged(...change);
    this.#routes?.podChanged(...change);
  }

  /** Requests another round of writes. */
  wake(): void {
    this.#isDue = true;
    this.#dueSinceMs.next = Math.min(this.#dueSinceMs.next, performance.now());
    this.#woken.resolve();
  }

  /** Reads the cluster's policies, and reports their problems as Events, until the signal aborts. */
  async read(): Promise<void> {
    const changed = () => {
      this.#timer ??= setTimeout(() => {
        this.#timer = undefined;
        this.wake();
      }, BATCH_WINDOW_MS);
    };
    const { cluster } = this.#deps;
    const stopPreviews = this.#deps.servePreviews?.((edit) => this.#preview(edit));
    await Promise.all([
      this.#feed.run(cluster, changed, this.#signal),
      this.#events.run(cluster, this.#signal),
      this.#routes?.read() ?? withdrawRoutes(this.#deps, this.#signal),
    ]).finally(stopPreviews);
    clearTimeout(this.#timer);
    this.wake();
  }

  /**
   * Writes until the signal aborts, or until REGISTRY turns out to differ from what was written. The
   * stored pods are then unknown too, so the caller must start over with new lists.
   */
  async write(): Promise<void> {
    let checkedMs = performance.now();
    while (!this.#signal.aborted) {
      try {
        if (performance.now() - checkedMs >= POLL_INTERVAL_MS) {
          checkedMs = performance.now();
          if ((await this.#store?.isCurrent()) === false) return this.#logRestart("it has changed");
        }
        if (this.#isDue || this.#waitingSinceMs !== undefined) await this.#round();
        this.#hasFailed = false;
        this.#dueSinceMs.running = Number.POSITIVE_INFINITY;
        await this.#waitForChange();
      } catch (error) {
        if (!(error instanceof EffectFailed)) throw error;
        if (error.code === "fence-lost") return this.#logRestart(error.message);
        await this.#recover(error);
      }
    }
  }

  #preview(edit: PolicyEdit): TranslatedEdit {
    const { state, model } = this.#feed;
    const pods = state.kind === "current" ? this.#pods.takePods() : undefined;
    if (pods === undefined) {
      const message =
        state.kind === "current" ? "the registrar is still listing the pods" : state.reason;
      return { error: { code: "unavailable", message } };
    }
    const result = translateEdit(model, edit, (each) =>
      each.current(() => pods.pods(), RULESETS_MAX),
    );
    const routes = editsRoutes(edit) ? this.#routes : undefined;
    if (routes === undefined) return result;
    if (routes.state.kind === "current") return withRouteEdit(result, routes.inputs(pods), edit);
    return { error: { code: "unavailable", message: routes.state.reason } };
  }

  async #waitForChange(): Promise<void> {
    if (this.#isDue || this.#signal.aborted) return;
    this.#woken = Promise.withResolvers<void>();
    const timer = setTimeout(this.#woken.resolve, POLL_INTERVAL_MS);
    await this.#woken.promise;
    clearTimeout(timer);
  }

  #logRestart(detail: string): void {
    const message = "the registry differs from what was written; reading Kubernetes again";
    this.#deps.log("warn", message, { detail });
  }

  /** Keeps the store. If the failed write was stored after all, the next one loses the fence. */
  async #recover(error: EffectFailed): Promise<void> {
    if (this.#signal.aborted) return;
    const message = "the cluster's policies can't be stored; trying again";
    this.#deps.log("warn", message, { detail: error.message });
    this.#isDue = true;
    this.#hasFailed = true;
    // A removal is safe under any rulesets, and must not wait.
    this.#release(this.#take(() => false));
    await pause(POLL_INTERVAL_MS, this.#signal);
  }

  async #round(): Promise<void> {
    const { records, names } = this.#deps;
    this.#store ??= await PolicyStore.open(records, names, this.#signal);
    const store = this.#store;
    await this.#prepare();
    if (this.#signal.aborted) return;
    const { state } = this.#feed;
    const pods = state.kind === "current" ? this.#pods.takePods() : undefined;
    this.#isDue = false;
    this.#dueSinceMs = { next: Number.POSITIVE_INFINITY, running: this.untranslatedSinceMs };
    if (state.kind !== "behind") this.#waitingSinceMs = undefined;
    if (state.kind === "current") {
      if (pods === undefined) return;
      const { model } = this.#feed;
      const translation = model.current(() => pods.pods(), RULESETS_MAX);
      this.#events.replace(policyEvents(translation));
      await this.#sync(store, translation, pods);
    } else if (store.index === undefined && !this.#feed.wasGranted) {
      // Nobody means to follow the policies, and without an index no pod in scope is rendered.
      this.#release(this.#take(() => true));
    } else if (state.kind !== "behind" || this.#hasWaited()) {
      await this.#declareUnavailable(store, state.reason);
    } else {
      this.#release(this.#take(() => false));
    }
    if (state.kind !== "current" && store.index !== undefined) {
      // Routes are stored with the Services, which wait for the policies.
      const routes = this.#routes && outdatedRoutes(store.index.followedRoutes, state.reason);
      await this.#write(store, { index: store.index, rulesets: [] }, routes);
    }
  }

  /** Writes a state with these routes. Without any, those of an earlier registrar are withdrawn. */
  async #write(
    store: PolicyStore,
    state: PolicyState,
    routes: RouteState | undefined,
  ): Promise<void> {
    await store.write({
      index: { ...state.index, followedRoutes: routes?.followedRoutes },
      rulesets: [...state.rulesets, ...(routes?.pages ?? [])],
    });
    if (routes !== undefined) this.#routes?.onStored(routes);
  }

  /** Translating many large policies at once would block the process until its lease ends. */
  async #prepare(): Promise<void> {
    const { state, model } = this.#feed;
    if (state.kind !== "current" || model.latest !== undefined) return;
    const pods = this.#pods.takePods();
    if (pods === undefined) return;
    let yieldedMs = performance.now();
    for (const _ of model.prepare(() => pods.pods())) {
      if (performance.now() - yieldedMs < SLICE_MS) continue;
      await setImmediate();
      if (this.#signal.aborted) return;
      yieldedMs = performance.now();
    }
  }

  /** The stored policies stay in force through an outage, until a new or changed pod needs them. */
  #hasWaited(): boolean {
    if (![...this.#queue.values()].some((report) => report !== undefined)) return false;
    this.#waitingSinceMs ??= performance.now();
    return performance.now() - this.#waitingSinceMs >= (this.#deps.podWaitMs ?? POD_WAIT_MS);
  }

  /** Stops the rendering of pods in scope, so that pods can be written without their policies. */
  async #declareUnavailable(store: PolicyStore, reason: string): Promise<void> {
    await store.write(unavailable(store, reason, false));
    this.#release(this.#take(() => true));
  }

  async #sync(
    store: PolicyStore,
    translation: ClusterTranslation,
    objects: ClusterObjects,
  ): Promise<void> {
    const { length } = translation.rulesets;
    const pages = servicePages(objects.services());
    const listedPages = create(ServicePagesSchema, { digests: pages.map(({ digest }) => digest) });
    const routes = this.#routes?.next(store.index?.followedRoutes, objects, translation.rulesets);
    if (length > RULESETS_MAX) {
      const reason = `they need ${length} rulesets, but the limit is ${RULESETS_MAX}`;
      const index = { ...unavailable(store, reason, false).index, servicePages: listedPages };
      await this.#write(store, { index, rulesets: pages }, routes);
      return this.#release(this.#take(() => true));
    }
    const state = this.#encoder.encode(translation);
    const selectorless = objects.selectorlessServices().slice(0, SERVICE_ADDRESSES_LISTED);
    state.index.selectorlessServices = Object.fromEntries(selectorless);
    const { writer } = this.#pods;
    // Namespace selectors cannot account for a pod whose namespace has not been read yet.
    const pods = this.#take(({ namespace }) => this.#feed.model.hasNamespace(namespace));
    // The lists of namespaces, Services and routes decide no pod's rules, so pods need not wait for them.
    state.index.namespaces = store.index?.namespaces ?? [];
    state.index.servicePages = store.index?.servicePages;
    state.index.followedRoutes = store.index?.followedRoutes;
    const hasSameRules = store.has(state);
    state.index.namespaces = listedNamespaces(translation);
    state.index.servicePages = listedPages;
    if (hasSameRules) {
      this.#release(pods);
      const before = store.index?.followedRoutes?.digests ?? [];
      const hasNewRoutes = routes?.followedRoutes.digests.some(
        (digest) => !before.includes(digest),
      );
      if (hasNewRoutes && !writer.isIdle) await this.#waitForPods();
    } else if (pods.size > 0 || !writer.isIdle) {
      try {
        await store.write(unavailable(store, UPDATING, true));
      } catch (error) {
        for (const [id, report] of pods) if (!this.#queue.has(id)) this.#queue.set(id, report);
        throw error;
      }
      this.#release(pods);
      await writer.idle();
    }
    if (!this.#signal.aborted)
      await this.#write(store, { ...state, rulesets: [...state.rulesets, ...pages] }, routes);
  }

  /** A rollout gives a backend its weight right after its pods. In the reverse order, that share would be refused. */
  async #waitForPods(): Promise<void> {
    const timeout = Promise.withResolvers<void>();
    const timer = setTimeout(timeout.resolve, this.#deps.routeWaitMs ?? ROUTE_WAIT_MS);
    await Promise.race([this.#pods.writer.idle(), timeout.promise]);
    clearTimeout(timer);
  }

  /** Takes all removals from the queue, and the reports that `isReady` accepts. */
  #take(
    isReady: (report: ReportWorkloadRequest) => boolean,
  ): Map<string, ReportWorkloadRequest | undefined> {
    const taken = new Map(
      [...this.#queue].filter(([, report]) => report === undefined || isReady(report)),
    );
    for (const id of taken.keys()) this.#queue.delete(id);
    return taken;
  }

  #release(pods: ReadonlyMap<string, ReportWorkloadRequest | undefined>): void {
    for (const [id, report] of pods) {
      if (report === undefined) this.#pods.writer.remove(id);
      else this.#pods.writer.report(report);
    }
  }
}

/** Keeps the last rulesets listed, so that they can be inspected and need not be stored again. */
function unavailable({ index }: PolicyStore, reason: string, updating: boolean): PolicyState {
  return { index: { ...(index ?? policyIndex({})), unavailable: reason, updating }, rulesets: [] };
}
