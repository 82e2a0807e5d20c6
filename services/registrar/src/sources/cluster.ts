import type { KubeConfig } from "@kubernetes/client-node";

/** Kinds that are read from a cluster. */
export const KINDS = ["Pod", "Service"] as const;

export type Kind = (typeof KINDS)[number];

/** Page size of list requests. */
const PAGE = 500;

const PATHS: Readonly<Record<Kind, string>> = { Pod: "/api/v1/pods", Service: "/api/v1/services" };

/** All objects of one kind. */
interface ClusterList {
  readonly items: readonly unknown[];
  /** The version from which to start a watch. */
  readonly resourceVersion: string;
}

/** A change of one object. */
export interface ClusterEvent {
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  readonly object: unknown;
}

/** How a watch ended. */
type WatchEnd =
  /** The server closed the watch, as it does periodically, or the watch timed out while idle. */
  | { readonly kind: "closed"; readonly resourceVersion: string }
  /** The resource version is too old to resume from. The caller must relist. */
  | { readonly kind: "expired" }
  | { readonly kind: "failed"; readonly detail: string };

/** Read access to a Kubernetes cluster. */
export interface Cluster {
  /** Lists all objects of a kind. Rejects if the request fails. */
  list(kind: Kind, signal: AbortSignal): Promise<ClusterList>;
  /** Returns the current resource version of a kind's list. Rejects if the request fails. */
  version(kind: Kind): Promise<string>;
  /** Calls `onEvent` for each change after `resourceVersion`, until the watch ends. */
  watch(
    kind: Kind,
    resourceVersion: string,
    signal: AbortSignal,
    onEvent: (event: ClusterEvent) => void,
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
export async function createClusterClient(config: KubeConfig): Promise<Cluster> {
  const { CoreV1Api, Watch } = await import("@kubernetes/client-node");
  const api = config.makeApiClient(CoreV1Api);
  const watch = new Watch(config);
  const pageOf = (kind: Kind, request: { readonly limit: number; readonly _continue?: string }) =>
    kind === "Pod"
      ? api.listPodForAllNamespaces(request)
      : api.listServiceForAllNamespaces(request);
  return {
    version: async (kind) => (await pageOf(kind, { limit: 1 })).metadata?.resourceVersion ?? "",
    async list(kind, signal) {
      const items: unknown[] = [];
      let next: string | undefined;
      for (;;) {
        signal.throwIfAborted();
        const request = { limit: PAGE, ...(next === undefined ? {} : { _continue: next }) };
        const page = await pageOf(kind, request);
        // The client parses timestamps into dates and list items have no `kind`. Restore the plain
        // JSON form.
        const plain: unknown[] = JSON.parse(JSON.stringify(page.items));
        for (const item of plain) items.push(Object.assign({ kind }, item));
        next = page.metadata?._continue;
        if (next === undefined || next === "") {
          return { items, resourceVersion: page.metadata?.resourceVersion ?? "" };
        }
      }
    },
    watch: (kind, resourceVersion, signal, onEvent) =>
      watchOnce(
        (callback, done) => {
          const query = { resourceVersion, allowWatchBookmarks: true };
          return watch.watch(PATHS[kind], query, callback, done);
        },
        { kind, resourceVersion, signal, onEvent },
      ),
  };
}

interface WatchCall {
  readonly kind: Kind;
  readonly resourceVersion: string;
  readonly signal: AbortSignal;
  readonly onEvent: (event: ClusterEvent) => void;
}

type Begin = (
  callback: (phase: string, object: unknown) => void,
  done: (error: unknown) => void,
) => Promise<AbortController>;

function watchOnce(begin: Begin, { kind, signal, onEvent, ...call }: WatchCall): Promise<WatchEnd> {
  return new Promise((resolve) => {
    let { resourceVersion } = call;
    let expired = false;
    const take = (phase: string, object: unknown) => {
      if (phase === "ERROR") {
        // 410 Gone: the version is too old. The server closes the watch after it.
        expired ||= codeOf(object) === 410;
        return;
      }
      resourceVersion = versionOf(object) ?? resourceVersion;
      if (phase === "ADDED" || phase === "MODIFIED" || phase === "DELETED") {
        onEvent({ type: phase, object: Object.assign({ kind }, object) });
      }
    };
    const end = (error: unknown) => {
      if (expired || codeOf(error) === 410) {
        resolve({ kind: "expired" });
      } else if (error === null || error === undefined || isTimeout(error) || signal.aborted) {
        resolve({ kind: "closed", resourceVersion });
      } else {
        resolve({ kind: "failed", detail: error instanceof Error ? error.message : String(error) });
      }
    };
    begin(take, end).then((controller) => {
      const stop = () => controller.abort();
      signal.addEventListener("abort", stop, { once: true });
      if (signal.aborted) stop();
    }, end);
  });
}

function codeOf(value: unknown): number | undefined {
  const object = Object(value) as { code?: unknown; statusCode?: unknown };
  const code = object.statusCode ?? object.code;
  return typeof code === "number" ? code : undefined;
}

function versionOf(value: unknown): string | undefined {
  const { metadata } = Object(value) as { metadata?: { resourceVersion?: unknown } };
  return typeof metadata?.resourceVersion === "string" ? metadata.resourceVersion : undefined;
}

function isTimeout(error: unknown): boolean {
  return error instanceof Error && error.name === "TimeoutError";
}
