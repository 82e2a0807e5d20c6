import type { CoreV1Event, KubeConfig, ObservableMiddleware } from "@kubernetes/client-node";
import { messageOf, systemCode } from "@ringwall/basics";
import type { PolicyReference } from "@ringwall/kubernetes/policies";
import {
  DEFINITION_NAME,
  GATEWAY_GROUP,
  GATEWAY_VERSIONS,
  type GatewayKind,
  isGatewayKind,
  pluralOf,
} from "@ringwall/kubernetes/routes";

/** The API path of each kind that is read from a cluster. */
const PATHS = {
  Pod: "/api/v1/pods",
  Service: "/api/v1/services",
  EndpointSlice: "/apis/discovery.k8s.io/v1/endpointslices",
  Node: "/api/v1/nodes",
  Namespace: "/api/v1/namespaces",
  NetworkPolicy: "/apis/networking.k8s.io/v1/networkpolicies",
  ClusterNetworkPolicy: "/apis/policy.networking.k8s.io/v1alpha2/clusternetworkpolicies",
  AdminNetworkPolicy: "/apis/policy.networking.k8s.io/v1alpha1/adminnetworkpolicies",
  BaselineAdminNetworkPolicy:
    "/apis/policy.networking.k8s.io/v1alpha1/baselineadminnetworkpolicies",
  HTTPRoute: gatewayPath("HTTPRoute"),
  GRPCRoute: gatewayPath("GRPCRoute"),
  TCPRoute: gatewayPath("TCPRoute"),
  UDPRoute: gatewayPath("UDPRoute"),
  ReferenceGrant: gatewayPath("ReferenceGrant"),
  CustomResourceDefinition: "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
} as const;

export type Kind = keyof typeof PATHS;

/** Limits the lists and watches of a kind. The slices of Kubernetes' own controller repeat the pods. */
const FILTERS: Partial<Record<Kind, { labelSelector?: string; fieldSelector?: string }>> = {
  CustomResourceDefinition: { fieldSelector: `metadata.name=${DEFINITION_NAME}` },
  EndpointSlice: {
    labelSelector: "endpointslice.kubernetes.io/managed-by!=endpointslice-controller.k8s.io",
  },
};

function gatewayPath(kind: GatewayKind): string {
  return `/apis/${GATEWAY_GROUP}/${GATEWAY_VERSIONS[kind][0]}/${pluralOf(kind)}`;
}

/** Returns the API versions in which a kind outside the core group can be read, in the order in which they are tried. */
export function readableVersions(kind: Kind): readonly string[] {
  return isGatewayKind(kind) ? GATEWAY_VERSIONS[kind] : [resourceOf(kind).version];
}

/** Returns the parts of the path of a kind outside the core group. */
function resourceOf(kind: Kind): { group: string; version: string; plural: string } {
  const [group = "", version = "", plural = ""] = PATHS[kind].split("/").slice(2);
  return { group, version, plural };
}

/** The kinds from which pods' workloads are derived. */
export const KINDS: readonly Kind[] = ["Pod", "Service"];

/**
 * Every kind is listed as plain JSON, through the client's call for custom objects, with its own path
 * in place of this one. The typed calls copy each object field by field, rename `from`, and drop the
 * unknown fields that must fail closed.
 */
const ANY_KIND = { group: "GROUP", version: "VERSION", plural: "PLURAL" } as const;
const ANY_KIND_PATH = "/apis/GROUP/VERSION/PLURAL";

/** Page size of list requests. */
const PAGE = 500;

/** Deadline of one list request. The API server's own default is the same. */
const REQUEST_TIMEOUT_MS = 60_000;

/** All objects of one kind. */
export interface ClusterList<Item = unknown> {
  readonly items: readonly Item[];
  /** The version from which to start a watch. */
  readonly resourceVersion: string;
}

/** The present state of a kind's list, without its objects. */
interface ListSummary {
  readonly resourceVersion: string;
  /** The number of objects. Kubernetes may leave it out, or estimate it. */
  readonly count: number | undefined;
}

interface WatchOptions {
  /** When the server ends the watch. It tries to send a bookmark 2 s before that. */
  readonly timeoutSeconds?: number;
  /** Called when all changes up to a version have been delivered. */
  readonly onBookmark?: (resourceVersion: string) => void;
}

/** A change of one object. */
export interface ClusterEvent {
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  readonly object: unknown;
}

/** A Kubernetes Event about a pod or a policy. */
export interface ObjectEvent {
  /** The name of the Event itself. */
  readonly name: string;
  readonly object: PolicyReference;
  readonly type: "Warning" | "Normal";
  readonly reason: string;
  readonly message: string;
}

/** How a watch ended. */
type WatchEnd =
  /** The server closed the watch, as it does periodically, or the client did after 30 s of silence. */
  | { readonly kind: "closed"; readonly resourceVersion: string }
  /** The resource version is too old to resume from. The caller must relist. */
  | { readonly kind: "expired" }
  | { readonly kind: "failed"; readonly detail: string; readonly status?: number | undefined };

/** Access to a Kubernetes cluster. */
export interface Cluster {
  /**
   * Lists all objects of a kind. `read` replaces each one as its page arrives, so that the complete
   * objects need not fit in memory together. Rejects if the request fails.
   */
  list(kind: Kind, signal: AbortSignal, read?: (object: unknown) => unknown): Promise<ClusterList>;
  /** Reads a pod's latest state, or undefined if it does not exist. Rejects if the request fails. */
  pod(namespace: string, name: string, signal: AbortSignal): Promise<unknown>;
  /** Applies a JSON Patch (RFC 6902) to a Node. Rejects if the request fails. */
  patchNode(name: string, patch: readonly object[], signal: AbortSignal): Promise<unknown>;
  /** Reads only the first object of a kind's list. Rejects if the request fails. */
  summary(kind: Kind, signal: AbortSignal): Promise<ListSummary>;
  /** Returns the API versions that serve a kind outside the core group. Rejects if discovery fails. */
  servedVersions(kind: Kind, signal: AbortSignal): Promise<string[]>;
  /** Creates an Event, or renews the one with that name. Rejects if the request fails. */
  writeEvent(event: ObjectEvent, signal: AbortSignal): Promise<void>;
  /** Replaces an object's status. Rejects with 409 unless `object` has the current resource version. */
  writeStatus(
    target: { readonly kind: Kind; readonly namespace: string; readonly name: string },
    object: object,
    signal: AbortSignal,
  ): Promise<unknown>;
  /** Calls `onEvent` for each change after `resourceVersion`, until the watch ends. */
  watch(
    kind: Kind,
    resourceVersion: string,
    signal: AbortSignal,
    onEvent: (event: ClusterEvent) => void,
    options?: WatchOptions,
  ): Promise<WatchEnd>;
}

/** Loads the default configuration: KUBECONFIG, ~/.kube/config, or the pod's service account. */
export async function defaultConfig(): Promise<KubeConfig> {
  const { KubeConfig } = await import("@kubernetes/client-node");
  const config = new KubeConfig();
  config.loadFromDefault();
  return config;
}

/** Creates a client for the cluster in `config`. */
export async function createClusterClient(
  config: KubeConfig,
  requestTimeoutMs: number = REQUEST_TIMEOUT_MS,
): Promise<Cluster> {
  const { ApisApi, CoreV1Api, CustomObjectsApi, Observable, Watch } = await import(
    "@kubernetes/client-node"
  );
  const api = config.makeApiClient(CoreV1Api);
  const groups = config.makeApiClient(CustomObjectsApi);
  const discovery = config.makeApiClient(ApisApi);
  const watch = new Watch(config);
  /** The API version of each kind that was last listed in an older one. */
  const versions = new Map<Kind, string>();
  const servedAs = (kind: Kind) => {
    const resource = resourceOf(kind);
    return { ...resource, version: versions.get(kind) ?? resource.version };
  };
  const pathOf = (kind: Kind) =>
    versions.has(kind) ? PATHS[kind].replace("/v1/", `/${versions.get(kind)}/`) : PATHS[kind];
  const optionsFor = (deadline: AbortSignal, path?: string) => {
    const abortable: ObservableMiddleware = {
      pre: (context) => {
        context.setSignal(deadline);
        if (path !== undefined) context.setUrl(context.getUrl().replace(ANY_KIND_PATH, path));
        return new Observable(Promise.resolve(context));
      },
      post: (context) => new Observable(Promise.resolve(context)),
    };
    return { middleware: [abortable], middlewareMergeStrategy: "append" as const };
  };
  const pageOf = (kind: Kind, request: PageRequest, signal: AbortSignal) =>
    withDeadline(requestTimeoutMs, signal, async (deadline): Promise<Page> => {
      const { items, metadata } = await groups.listClusterCustomObject(
        { ...request, ...FILTERS[kind], ...ANY_KIND },
        optionsFor(deadline, pathOf(kind)),
      );
      if (!Array.isArray(items)) throw new Error(`the list at ${pathOf(kind)} has no items`);
      return { items, metadata: { ...metadata, _continue: metadata?.continue } };
    });
  /** Also chooses the API version for the later requests. */
  const firstPageOf = async (kind: Kind, signal: AbortSignal) => {
    versions.delete(kind);
    for (const older of readableVersions(kind).slice(1)) {
      try {
        return await pageOf(kind, { limit: PAGE }, signal);
      } catch (error) {
        if (statusOf(error) !== 404) throw error;
        versions.set(kind, older);
      }
    }
    return pageOf(kind, { limit: PAGE }, signal);
  };
  return {
    writeStatus: ({ kind, namespace, name }, object, signal) =>
      withDeadline(requestTimeoutMs, signal, (deadline) => {
        const resource = servedAs(kind);
        const body = { ...object, apiVersion: `${resource.group}/${resource.version}` };
        const request = { ...resource, namespace, name, body };
        return groups.replaceNamespacedCustomObjectStatus(request, optionsFor(deadline));
      }),
    pod: (namespace, name, signal) =>
      withDeadline(requestTimeoutMs, signal, (deadline) =>
        api.readNamespacedPod({ namespace, name }, optionsFor(deadline)).catch((error: unknown) => {
          if (!isNotFound(error)) throw error;
        }),
      ),
    patchNode: (name, body, signal) =>
      withDeadline(requestTimeoutMs, signal, (deadline) =>
        api.patchNode({ name, body }, optionsFor(deadline)),
      ),
    async summary(kind, signal) {
      const { items, metadata } = await pageOf(kind, { limit: 1 }, signal);
      const remaining = metadata?._continue ? metadata.remainingItemCount : 0;
      const count = remaining === undefined ? undefined : items.length + remaining;
      return { resourceVersion: metadata?.resourceVersion ?? "", count };
    },
    // Every authenticated user may read these paths, through the ClusterRole system:discovery.
    servedVersions: (kind, signal) =>
      withDeadline(requestTimeoutMs, signal, async (deadline) => {
        const options = optionsFor(deadline);
        const { group, plural } = resourceOf(kind);
        const installed = (await discovery.getAPIVersions({}, options)).groups;
        const served: string[] = [];
        for (const { version } of installed.find(({ name }) => name === group)?.versions ?? []) {
          const { resources } = await groups.getAPIResources({ group, version }, options);
          if (resources.some(({ name }) => name === plural)) served.push(version);
        }
        return served;
      }),
    writeEvent: (wanted, signal) =>
      withDeadline(requestTimeoutMs, signal, async (deadline) => {
        const options = optionsFor(deadline);
        // The cast is safe: only objects that were read from these paths are referred to.
        const event = eventOf(wanted, servedAs(wanted.object.kind as Kind), new Date());
        // The Events of a cluster-wide object belong in the namespace `default`.
        const { namespace = "default" } = wanted.object;
        try {
          await api.createNamespacedEvent({ namespace, body: event }, options);
        } catch (error) {
          if (statusOf(error) !== 409) throw error;
          const body = [
            { op: "add", path: "/message", value: event.message },
            { op: "add", path: "/lastTimestamp", value: event.lastTimestamp },
          ];
          await api.patchNamespacedEvent({ namespace, name: wanted.name, body }, options);
        }
      }),
    async list(kind, signal, read = (object) => object) {
      const items: unknown[] = [];
      let next: string | undefined;
      for (;;) {
        const page: Page = await (next === undefined
          ? firstPageOf(kind, signal)
          : pageOf(kind, { limit: PAGE, _continue: next }, signal));
        // The items of a list have no `kind`.
        for (const item of page.items) items.push(read(Object.assign({ kind }, item)));
        next = page.metadata?._continue;
        if (next === undefined || next === "") {
          return { items, resourceVersion: page.metadata?.resourceVersion ?? "" };
        }
      }
    },
    watch: (kind, resourceVersion, signal, onEvent, { timeoutSeconds, onBookmark } = {}) =>
      watchOnce(
        (callback, done) => {
          const query = { resourceVersion, allowWatchBookmarks: true, ...FILTERS[kind] };
          return watch.watch(pathOf(kind), { ...query, timeoutSeconds }, callback, done);
        },
        { kind, resourceVersion, signal, onEvent, onBookmark },
      ),
  };
}

function eventOf(
  { name, object, type, reason, message }: ObjectEvent,
  { group, version }: { group: string; version: string },
  now: Date,
): CoreV1Event {
  return {
    metadata: { name },
    involvedObject: { ...object, apiVersion: object.kind === "Pod" ? "v1" : `${group}/${version}` },
    type,
    reason,
    message,
    source: { component: "ringwall" },
    count: 1,
    firstTimestamp: now,
    lastTimestamp: now,
  };
}

interface Page {
  readonly items: readonly unknown[];
  readonly metadata?: {
    readonly resourceVersion?: string;
    readonly _continue?: string;
    readonly remainingItemCount?: number;
  };
}

interface PageRequest {
  readonly limit: number;
  readonly _continue?: string;
}

/** Runs a request with a signal that aborts after `timeoutMs`, or when `signal` does. */
async function withDeadline<Result>(
  timeoutMs: number,
  signal: AbortSignal,
  request: (deadline: AbortSignal) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  const deadline = new AbortController();
  const stop = () => deadline.abort(signal.reason);
  const timer = setTimeout(
    () => deadline.abort(new Error(`the API server did not answer within ${timeoutMs} ms`)),
    timeoutMs,
  );
  signal.addEventListener("abort", stop);
  try {
    return await request(deadline.signal);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", stop);
  }
}

interface WatchCall {
  readonly kind: Kind;
  readonly resourceVersion: string;
  readonly signal: AbortSignal;
  readonly onEvent: (event: ClusterEvent) => void;
  readonly onBookmark: WatchOptions["onBookmark"];
}

type Begin = (
  callback: (phase: string, object: unknown) => void,
  done: (error: unknown) => void,
) => Promise<AbortController>;

function watchOnce(begin: Begin, { kind, signal, onEvent, ...call }: WatchCall): Promise<WatchEnd> {
  return new Promise((resolve) => {
    let { resourceVersion } = call;
    let status: unknown;
    let controller: AbortController | undefined;
    const take = (phase: string, object: unknown) => {
      if (phase === "ERROR") {
        // The object is a Status, after which the server closes the watch.
        status = object;
        return;
      }
      resourceVersion = versionOf(object) ?? resourceVersion;
      if (phase === "ADDED" || phase === "MODIFIED" || phase === "DELETED") {
        onEvent({ type: phase, object: Object.assign({ kind }, object) });
      } else if (phase === "BOOKMARK") {
        call.onBookmark?.(resourceVersion);
      }
    };
    const end = (error: unknown) => {
      signal.removeEventListener("abort", stop);
      const cause = status ?? error;
      if (statusOf(cause) === 410) {
        resolve({ kind: "expired" });
      } else if (cause === null || cause === undefined || isTimeout(cause) || signal.aborted) {
        resolve({ kind: "closed", resourceVersion });
      } else {
        const { message } = Object(cause) as { message?: unknown };
        resolve({ kind: "failed", detail: String(message ?? cause), status: statusOf(cause) });
      }
    };
    const stop = () => {
      controller?.abort();
      end(undefined);
    };
    signal.addEventListener("abort", stop);
    begin(take, end).then((started) => {
      controller = started;
      if (signal.aborted) stop();
    }, end);
  });
}

/** Returns the HTTP status of a failed request, if the server answered. */
export function statusOf(value: unknown): number | undefined {
  const object = Object(value) as { code?: unknown; statusCode?: unknown };
  const code = object.statusCode ?? object.code;
  return typeof code === "number" ? code : undefined;
}

/** True for the API server's own NotFound status. A proxy in front of it can answer 404 too. */
function isNotFound(error: unknown): boolean {
  const { body } = Object(error) as { body?: unknown };
  return statusOf(error) === 404 && /"reason":\s*"NotFound"/.test(String(body));
}

function versionOf(value: unknown): string | undefined {
  const { metadata } = Object(value) as { metadata?: { resourceVersion?: unknown } };
  return typeof metadata?.resourceVersion === "string" ? metadata.resourceVersion : undefined;
}

function isTimeout(error: unknown): boolean {
  return error instanceof Error && error.name === "TimeoutError";
}

/** Describes a failed request to the API server without its headers or bodies, which may contain the token. */
export function describeFailure(error: unknown): string {
  const status = statusOf(error);
  if (status !== undefined) return `it answered ${status}`;
  const { cause } = Object(error) as { cause?: unknown };
  return systemCode(cause) ?? messageOf(error);
}
