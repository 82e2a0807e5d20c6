import { create } from "@bufbuild/protobuf";
import { groupBy } from "@ringwall/basics";
import { asObject, type Pod } from "@ringwall/kubernetes";
import {
  objectTitle,
  ROUTE_KINDS,
  type RouteInputs,
  RouteObjects,
  type RouteProblem,
  type RouteVerdict,
  routeProblems,
  ServiceIndex,
  type ServiceSource,
  translateRoutes,
} from "@ringwall/kubernetes/routes";
import { routePages, type StoredRuleset } from "@ringwall/policy";
import { type FollowedRoutes, FollowedRoutesSchema } from "@ringwall/wire";
import type { Cluster } from "./cluster.ts";
import { EventWriter, type WantedEvent } from "./event-writer.ts";
import { type FeedState, type Log, ModelFeed } from "./model-feed.ts";
import { RouteStatusWriter } from "./route-status-writer.ts";

/** A change is stored at once, and those that follow it within this time are stored together. */
const QUIET_MS = 200;

/** Keeps the index within one frame of a watch. */
const PROBLEMS_LISTED = 20;

/** Events are written slowly, so one namespace may not queue more than this. */
const EVENTS_PER_NAMESPACE = 10;

const ROUTES = {
  name: "TCPRoutes and UDPRoutes",
  kinds: ROUTE_KINDS,
  optionalKinds: ROUTE_KINDS,
  denialLevel: "warn",
} as const;

/** The routes' part of a write to REGISTRY. */
export interface RouteState {
  readonly followedRoutes: FollowedRoutes;
  /** Empty if the stored pages stay. */
  readonly pages: readonly StoredRuleset[];
  /** Absent if the stored pages stay. */
  readonly translation?: Translation;
}

interface Translation {
  readonly inputs: RouteInputs;
  readonly pages: readonly StoredRuleset[];
  readonly verdicts: readonly RouteVerdict[];
  readonly problems: readonly RouteProblem[];
  readonly accepted: number;
}

/**
 * Follows a cluster's TCPRoutes and UDPRoutes. `PolicySync` stores them together with the Services,
 * and only then do they get their status.
 */
export class RouteSync {
  readonly #cluster: Cluster;
  readonly #wake: () => void;
  readonly #signal: AbortSignal;
  readonly #feed: ModelFeed<RouteObjects>;
  readonly #services = new ServiceIndex();
  readonly #statuses: RouteStatusWriter;
  readonly #events: EventWriter;
  #translation: Translation | undefined;
  #stored: RouteState | undefined;
  #timer: NodeJS.Timeout | undefined;
  #hasChanged = false;

  /** `wake` asks for a write. */
  constructor(deps: { cluster: Cluster; log: Log }, wake: () => void, signal: AbortSignal) {
    const { cluster, log } = deps;
    const objects = new RouteObjects();
    const onFailures = () => this.#changed();
    this.#cluster = cluster;
    this.#wake = wake;
    this.#signal = signal;
    this.#feed = new ModelFeed(objects, ROUTES, log);
    this.#statuses = new RouteStatusWriter({ cluster, objects, log, onFailures }, signal);
    this.#events = new EventWriter(log);
  }

  /** Whether the route objects can be read. */
  get state(): FeedState {
    return this.#feed.state;
  }

  /**
   * False if a stored route may be out of date. With none stored, the calls are with kube-proxy already,
   * so unreadable objects need not end the lease of TrafficRoutes.
   */
  get isCurrent(): boolean {
    if (this.#stored === undefined) return false;
    const { digests, unavailable } = this.#stored.followedRoutes;
    return digests.length === 0 || (unavailable === "" && this.state.kind === "current");
  }

  /** Must be called for each change of a pod. */
  podChanged(before: Pod | undefined, after: Pod | undefined): void {
    this.#services.podChanged(before, after);
  }

  /** Reads the route objects, and writes their Events, until the signal aborts. */
  async read(): Promise<void> {
    const { model } = this.#feed;
    let { revision } = model;
    const changed = (object?: unknown) => {
      if (object === undefined || model.revision !== revision) this.#changed();
      else this.#statuses.check(objectTitle(asObject(object)));
      revision = model.revision;
    };
    await Promise.all([
      this.#feed.run(this.#cluster, changed, this.#signal),
      this.#events.run(this.#cluster, this.#signal),
    ]);
    clearTimeout(this.#timer);
  }

  /** Returns what the routes are translated from. It is complete only while `state` is current. */
  inputs(source: ServiceSource): RouteInputs {
    return { objects: this.#feed.model.inputs, services: this.#services.lookup(source) };
  }

  /** Returns what to store in place of `stored`. */
  next(stored: FollowedRoutes | undefined, source: ServiceSource): RouteState {
    const { state } = this;
    if (state.kind !== "current") return outdatedRoutes(stored, state.reason);
    const translation = this.#translate(this.inputs(source));
    const { pages, accepted } = translation;
    const problems = [...this.#statuses.failures, ...translation.problems];
    const followedRoutes = create(FollowedRoutesSchema, {
      digests: pages.map(({ digest }) => digest),
      accepted,
      problems: problems
        .slice(0, PROBLEMS_LISTED)
        .map(({ route, message }) => ({ object: route.title, message })),
      problemCount: problems.length,
    });
    return { followedRoutes, pages, translation };
  }

  /** Must be called once REGISTRY has a state. */
  onStored(state: RouteState): void {
    const { translation } = state;
    const isNew = translation !== this.#stored?.translation;
    this.#stored = state;
    if (!isNew) return;
    this.#statuses.replace(translation?.verdicts ?? []);
    if (translation !== undefined) this.#events.replace(routeEvents(translation.problems));
  }

  #translate(inputs: RouteInputs): Translation {
    const last = this.#translation;
    if (last?.inputs.objects === inputs.objects && last.inputs.services === inputs.services)
      return last;
    const { routes, verdicts } = translateRoutes(inputs);
    this.#translation = {
      inputs,
      pages: routePages(routes),
      verdicts,
      problems: routeProblems(verdicts),
      accepted: verdicts.filter(({ parents }) => parents.some((each) => !each.rejected)).length,
    };
    return this.#translation;
  }

  #changed(): void {
    this.#hasChanged = this.#timer !== undefined;
    if (this.#hasChanged || this.#signal.aborted) return;
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      if (this.#hasChanged) this.#changed();
    }, QUIET_MS);
    this.#wake();
  }
}

/** Keeps the stored routes, and says why they may not match the cluster. */
export function outdatedRoutes(stored: FollowedRoutes | undefined, reason: string): RouteState {
  const followedRoutes = { ...(stored ?? create(FollowedRoutesSchema)), unavailable: reason };
  return { followedRoutes, pages: [] };
}

function routeEvents(problems: readonly RouteProblem[]): WantedEvent[] {
  return [...groupBy(problems, ({ route }) => route.namespace).values()]
    .flatMap((own) => own.slice(0, EVENTS_PER_NAMESPACE))
    .map(({ route: { kind, namespace, name, uid, title }, reason, message }) => ({
      object: { kind, namespace, name, uid },
      type: "Warning",
      reason,
      message: `${title}: ${message}`,
    }));
}
