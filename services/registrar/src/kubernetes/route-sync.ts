import { isDeepStrictEqual } from "node:util";
import { create } from "@bufbuild/protobuf";
import { PodVerdicts } from "@ringwall/analysis";
import { asObject, type Pod } from "@ringwall/kubernetes";
import { DEFAULT_ALLOW } from "@ringwall/kubernetes/policies";
import {
  type CheckedCluster,
  DEFINITION_KIND,
  objectTitle,
  ROUTE_KINDS,
  type RouteInputs,
  type RouteKind,
  RouteObjects,
  type RouteProblem,
  type RouteVerdict,
  routeProblems,
  ServiceIndex,
  type ServiceSource,
  translateRoutes,
} from "@ringwall/kubernetes/routes";
import { type RulesetSpec, routePages, type StoredRuleset } from "@ringwall/policy";
import { type FollowedRoutes, FollowedRoutesSchema, memoize, Protocol } from "@ringwall/wire";
import type { Cluster, Kind } from "./cluster.ts";
import { EventWriter, type WantedEvent } from "./event-writer.ts";
import { type FeedState, type Log, ModelFeed } from "./model-feed.ts";
import { RouteChecker } from "./route-checker.ts";
import { RouteStatusWriter } from "./route-status-writer.ts";

/** A change is stored at once, and those that follow it within this time are stored together. */
const QUIET_MS = 200;

/** Keeps the index within one frame of a watch. */
const PROBLEMS_LISTED = 20;

/** Events are written slowly, so one namespace may not queue more than this. */
const EVENTS_PER_NAMESPACE = 10;

const verdictsOf = memoize(
  (rulesets: readonly RulesetSpec[]) => new PodVerdicts([...rulesets, DEFAULT_ALLOW]),
);

/** What a RouteSync needs. */
interface RouteSyncDeps {
  readonly cluster: Cluster;
  readonly log: Log;
  readonly followed: readonly RouteKind[];
  /** Asks for a write. */
  readonly wake: () => void;
  /** Returns undefined while the pods or the policies are incomplete. */
  readonly readPods: () => ServiceSource | undefined;
  readonly samplePods: () => readonly Pod[];
}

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
  readonly accepted: number;
}

/**
 * Follows a cluster's routes. `PolicySync` stores them together with the Services, and only
 * then do they get their status.
 */
export class RouteSync {
  readonly #deps: RouteSyncDeps;
  readonly #signal: AbortSignal;
  readonly #feed: ModelFeed<RouteObjects>;
  /** The kinds that only get a status. No stored route depends on whether they can be read. */
  readonly #declined: ModelFeed<RouteObjects>;
  readonly #services = new ServiceIndex();
  readonly #checker: RouteChecker;
  readonly #statuses: RouteStatusWriter;
  readonly #events: EventWriter;
  #translation: Translation | undefined;
  #stored: RouteState | undefined;
  #rulesets: readonly RulesetSpec[] = [];
  /** The problems that the index lists, or is about to. */
  #problems: readonly RouteProblem[] = [];
  #timer: NodeJS.Timeout | undefined;
  #hasChanged = false;

  constructor(deps: RouteSyncDeps, signal: AbortSignal) {
    const { cluster, log, followed } = deps;
    const objects = new RouteObjects();
    const onFailures = () => this.#changed();
    const feedOf = (kinds: readonly Kind[], denialLevel: "info" | "warn") => {
      const name = kinds.map((kind) => `${kind}s`).join(", ");
      const optionalKinds = kinds.filter((kind) => kind !== DEFINITION_KIND);
      return new ModelFeed(objects, { name, kinds, optionalKinds, denialLevel }, log);
    };
    this.#deps = deps;
    this.#signal = signal;
    const definition: Kind[] = followed.includes("HTTPRoute") ? [DEFINITION_KIND] : [];
    this.#feed = feedOf([...followed, "ReferenceGrant", ...definition], "warn");
    this.#declined = feedOf(
      ROUTE_KINDS.filter((kind) => !followed.includes(kind)),
      "info",
    );
    this.#checker = new RouteChecker(
      () => this.#readCluster(),
      () => this.#publish(),
      signal,
    );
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
      ...[this.#feed, this.#declined].map((feed) =>
        feed.run(this.#deps.cluster, changed, this.#signal),
      ),
      this.#events.run(this.#deps.cluster, this.#signal),
    ]);
    clearTimeout(this.#timer);
  }

  /** Returns what the routes are translated from. It is complete only while `state` is current. */
  inputs(source: ServiceSource): RouteInputs {
    const { followed } = this.#deps;
    return { objects: this.#feed.model.inputs, services: this.#services.lookup(source), followed };
  }

  /** Returns what to store in place of `stored`. The backends are checked against `rulesets`. */
  next(
    stored: FollowedRoutes | undefined,
    source: ServiceSource,
    rulesets: readonly RulesetSpec[],
  ): RouteState {
    this.#rulesets = rulesets;
    const { state } = this;
    if (state.kind !== "current") return outdatedRoutes(stored, state.reason);
    const translation = this.#translate(this.inputs(source));
    const { pages, accepted } = translation;
    const found =
      translation === this.#stored?.translation
        ? this.#problems
        : listed(routeProblems(this.#checker.withFindings(translation.verdicts)));
    const problems = [...this.#statuses.failures, ...found];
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
    if (isNew) {
      this.#checker.replace(translation?.verdicts ?? []);
      this.#publish();
    }
    this.#checker.check();
  }

  #readCluster(): CheckedCluster | undefined {
    const source = this.#deps.readPods();
    if (source === undefined) return undefined;
    const verdicts = verdictsOf(this.#rulesets);
    return {
      source,
      services: this.#services.lookup(source),
      callers: this.#rulesets.length > 0 ? this.#deps.samplePods() : [],
      allows: (from, to, protocol, port) => verdicts.allows(from, to, Protocol[protocol], port),
      deniedBy: (from, to, protocol, port) => verdicts.deniedBy(from, to, Protocol[protocol], port),
    };
  }

  /** Writes the statuses and Events of the checked routes, and asks for a write if their problems have changed. */
  #publish(): void {
    const { translation } = this.#stored ?? {};
    this.#statuses.replace(this.#checker.verdicts);
    if (translation === undefined) return;
    const problems = routeProblems(this.#checker.withFindings(translation.verdicts));
    this.#events.replace(routeEvents(problems));
    const before = this.#problems;
    this.#problems = listed(problems);
    if (!isDeepStrictEqual(before.map(textOf), this.#problems.map(textOf))) this.#changed();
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
    this.#deps.wake();
  }
}

/** Keeps the stored routes, and says why they may not match the cluster. */
export function outdatedRoutes(stored: FollowedRoutes | undefined, reason: string): RouteState {
  const followedRoutes = { ...(stored ?? create(FollowedRoutesSchema)), unavailable: reason };
  return { followedRoutes, pages: [] };
}

/** The renderer reports a share without endpoints already. */
function listed(problems: readonly RouteProblem[]): RouteProblem[] {
  return problems.filter(({ reason }) => reason !== "NoEndpoints");
}

function textOf({ route, message }: RouteProblem): string {
  return `${route.title} ${message}`;
}

function routeEvents(problems: readonly RouteProblem[]): WantedEvent[] {
  return [...Map.groupBy(problems, ({ route }) => route.namespace).values()]
    .flatMap((own) => own.slice(0, EVENTS_PER_NAMESPACE))
    .map(({ route: { kind, namespace, name, uid, title }, reason, message }) => ({
      object: { kind, namespace, name, uid },
      type: "Warning",
      reason,
      message: `${title}: ${message}`,
    }));
}
