import type { ClusterTakeover, LevelledSplit } from "@ringwall/routes";
import type { FlushPhase } from "../store/string-sets.ts";
import type { Bucket } from "./buckets.ts";
import type { Place } from "./endpoint-groups.ts";
import type { RouteOptions, RouteState } from "./plan-route.ts";

/** The part of a rendered route that follows its endpoints. */
export interface RouteContent {
  /** The virtual addresses. Empty for a family that the route does not offer. */
  readonly v4: string;
  readonly v6: string;
  /** In byte order of their keys. `set` is the id of an endpoint set. */
  readonly splits: readonly {
    readonly key: string;
    readonly weight: number;
    readonly set: number;
    /** The dialled port, in a followed route or in a split that refuses its calls. */
    readonly port?: string | undefined;
  }[];
  readonly cluster?: ClusterTakeover | undefined;
}

export const NO_CONTENT: RouteContent = { v4: "", v6: "", splits: [] };

/** What a decision needs to know of its callers. */
export interface CallerView {
  readonly isPod: boolean;
  /** Their host's id if it has local addresses; otherwise empty. */
  readonly site: string;
  /** The callers' node and zone. Each is set only if some Service's `trafficDistribution` needs it. */
  readonly place: Place;
  /** True if their agent can refuse calls to a ClusterIP. */
  readonly canRefuse: boolean;
}

/** The route selected for one outbound service. Shared by all callers with the same selection. */
export interface Decision {
  readonly index: number;
  readonly outbound: string;
  /** `<namespace>/<name>` of the route; empty for the implicit one. */
  readonly provenance: string;
  /** True if the callers are pods, and the route has `clusterIP`. */
  readonly takesClusterIp: boolean;
  /** The namespace of a followed route. Undefined for any other. */
  readonly followedIn: string | undefined;
  readonly options: Required<RouteOptions>;
  /** The splits as they are declared. */
  readonly declared: readonly (Omit<LevelledSplit, "tags"> & {
    readonly bucket: Bucket;
    readonly near: Place;
  })[];
  /** All endpoints of the dialled Service, if the route refuses calls that kube-proxy would give to them. */
  readonly selected: Bucket | undefined;
  readonly content: Record<FlushPhase, RouteContent>;
  /** The number of rendered splits and endpoints. */
  size: number;
  state: RouteState;
  isWeighted: boolean;
  /** True if the route refuses calls to some port. */
  isRefusing: boolean;
  /** True if it does so because it expects one endpoint, and has several. */
  isContested: boolean;
  /** True if the calls to some port have moved to a fallback. */
  isOnFallback: boolean;
  /** The splits' Services whose hand-written EndpointSlices the route lacks. */
  unknownSlices: readonly string[];
  /** Cached encoding of the route as a BodyManifest field. Cleared when the route changes. */
  encoded: Uint8Array | undefined;
  /** The forms of node-forms.ts, once they are needed. `onNode` is cleared when the route changes. */
  onNode: Decision | undefined;
  inPod: Decision | undefined;
}
