import { isHostedPod, type RouteSpec, siteOf, type WorkloadSpec } from "@ringwall/policy";
import {
  callerInbounds,
  clusterOutbounds,
  clusterRoutesOf,
  FollowedRoutes,
} from "@ringwall/routes";
import deepEqual from "fast-deep-equal";
import type { LabelIndex } from "../labels/label-index.ts";

const NONE: readonly string[] = [];

/** Gives pods the outbounds that follow from routes with `clusterIP`, and decides which take followed routes. */
export class ClusterCallers {
  readonly #labels: LabelIndex;
  #routes: readonly Pick<RouteSpec, "sources" | "destinations">[] = [];
  #followed = new FollowedRoutes([]);
  #hasChanged = false;
  /** The nodes whose agents do not support followed routes. */
  readonly #oldNodes = new Set<string>();
  /** The nodes whose policies hold the followed routes for all pods. */
  readonly #holdingNodes = new Set<string>();
  /** The nodes that have joined or left one of those sets. */
  #toggledNodes: string[] = [];
  /** By label set and rows. Cleared at every flush. */
  readonly #known = new Map<string, readonly string[]>();

  constructor(labels: LabelIndex) {
    this.#labels = labels;
  }

  /** Another object whenever the selection of followed routes may differ. */
  get followed(): FollowedRoutes {
    return this.#followed;
  }

  /** The nodes whose pods lack the followed routes, in byte order. */
  get oldNodes(): string[] {
    return this.#followed.isEmpty ? [] : [...this.#oldNodes].sort();
  }

  /** Takes all routes of a configuration. */
  configure(all: readonly RouteSpec[]): void {
    const followed = new FollowedRoutes(all);
    this.#hasChanged ||= followed.isEmpty !== this.#followed.isEmpty;
    if (!followed.isEmpty || !this.#followed.isEmpty) this.#followed = followed;
    const routes = clusterRoutesOf(all)
      .filter((route) => !route.followed)
      .map(({ sources, destinations }) => ({
        sources,
        destinations,
      }));
    this.#hasChanged ||= !deepEqual(routes, this.#routes);
    this.#routes = routes;
  }

  /** True if any pod's outbounds may have changed since the last call. A new weight changes none. */
  takeChange(): boolean {
    const hasChanged = this.#hasChanged;
    this.#hasChanged = false;
    return hasChanged;
  }

  /** Takes any workload that has changed or was removed. */
  defineNode(id: string, former?: WorkloadSpec, spec?: WorkloadSpec): void {
    if (former?.hasOldAgent === spec?.hasOldAgent && former?.holdsRoutes === spec?.holdsRoutes)
      return;
    if (spec?.hasOldAgent) this.#oldNodes.add(id);
    else this.#oldNodes.delete(id);
    if (spec?.holdsRoutes) this.#holdingNodes.add(id);
    else this.#holdingNodes.delete(id);
    if (!this.#followed.isEmpty || this.#routes.length > 0) this.#toggledNodes.push(id);
  }

  /** Returns the nodes whose pods may have started or stopped taking followed routes since the last call. */
  takeToggledNodes(): readonly string[] {
    const toggled = this.#toggledNodes;
    this.#toggledNodes = [];
    return toggled;
  }

  /** True if a workload takes followed routes. An agent without them would be frozen. */
  follows(spec: WorkloadSpec): boolean {
    return !this.#followed.isEmpty && this.canRefuse(spec);
  }

  /** True for a node whose policy holds the followed routes for all pods, and for the pods that take them there. */
  usesNodeRoutes(spec: WorkloadSpec): boolean {
    if (isHostedPod(spec)) return this.follows(spec) && this.#holdingNodes.has(siteOf(spec));
    return !this.#followed.isEmpty && spec.holdsRoutes === true;
  }

  /** True for a pod whose agent can refuse calls to a ClusterIP. */
  canRefuse(spec: WorkloadSpec): boolean {
    return isHostedPod(spec) && !this.#oldNodes.has(siteOf(spec));
  }

  /** `set` is the workload's effective label set. */
  outboundsOf(spec: WorkloadSpec, set: number): readonly string[] {
    if (this.#routes.length === 0 || !isHostedPod(spec)) return NONE;
    const key = `${set} ${JSON.stringify(spec.rows.map(({ service, metadata }) => [service, metadata]))}`;
    const outbounds =
      this.#known.get(key) ??
      clusterOutbounds(this.#routes, callerInbounds(this.#labels.labels(set), spec.rows));
    this.#known.set(key, outbounds);
    return outbounds;
  }

  /** Clears the cache, whose label sets may be about to be freed. */
  sweep(): void {
    this.#known.clear();
  }
}
