import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { CUSTOM_KINDS, discover, KINDS, readGatewayPath } from "./api-paths.ts";
import { PodTokens } from "./pod-tokens.ts";
import { testKeys } from "./test-keys.ts";

interface Stored {
  readonly kind: string;
  readonly metadata: {
    readonly namespace?: string;
    readonly name: string;
    readonly uid?: string;
    readonly resourceVersion?: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
}

/** True for the objects that a list or a watch asks for. */
type Filter = (object: Stored) => boolean;

interface PatchStep {
  readonly op: "test" | "remove";
  readonly path: string;
  readonly value?: unknown;
}

interface LoggedEvent {
  readonly version: number;
  readonly before: Stored | undefined;
  readonly object: Stored;
  readonly isDeletion: boolean;
}

/** A minimal kubeconfig. It can be written as JSON, which is valid YAML. */
export interface Kubeconfig {
  readonly "current-context": string;
  readonly contexts: readonly object[];
  readonly clusters: readonly object[];
  readonly users: readonly object[];
}

const MAX_CONTINUATIONS = 256;

const EVENT = /^\/api\/v1\/namespaces\/[^/]+\/events(?:\/([^/]+))?$/;
const DISCOVERY = /^\/apis(?:\/([\w.]+\/\w+))?\/?$/;

const POD = /^\/api\/v1\/namespaces\/([^/]+)\/pods\/([^/]+)$/;
const NODE = /^\/api\/v1\/nodes\/([^/]+)$/;

/**
 * A fake Kubernetes API server over HTTPS. It lists and watches pods, services, nodes, namespaces,
 * network policies and routes, and reviews tokens. It has resource versions, pagination, closed and expired
 * watches, and injected failures.
 */
export class ClusterServer {
  readonly #objects = new Map<string, Stored>();
  readonly #events: LoggedEvent[] = [];
  readonly #watchers = new Map<ServerResponse, { filter: Filter; from: number }>();
  /** By continue token. As in Kubernetes, all pages of a list come from one snapshot. */
  readonly #continuations = new Map<string, { all: Stored[]; version: number; start: number }>();
  #server: Server | undefined;
  /** Issues and reviews service account tokens. */
  readonly tokens = new PodTokens((namespace, name) => this.#pod(namespace, name)?.metadata.uid);
  #version = 1_000;
  #oldest = 0;
  /** Number of upcoming requests to fail with status 500. */
  failures = 0;
  /** Kinds that may not be read, as if RBAC lacked them. At first, those that policies need. */
  readonly forbidden = new Set<string>(["Namespace", "NetworkPolicy", ...CUSTOM_KINDS]);
  /** Kinds whose CustomResourceDefinition is not installed. */
  readonly absent = new Set<string>(CUSTOM_KINDS);
  /** Custom kinds that are served only in another API version, which cannot be listed here. */
  readonly otherVersions = new Map<string, string>();
  /** The API versions of each kind of the Gateway API. At first, none is installed. */
  readonly gatewayVersions = new Map<string, readonly string[]>();
  /** Namespaces in which a write of a status is forbidden. */
  readonly readOnlyNamespaces = new Set<string>();
  /** Number of statuses that were written. */
  statusWrites = 0;
  /** Kinds for which every request fails with status 500. "discovery" stands for API discovery. */
  readonly failing = new Set<string>();
  /** If set, requests for single pods get this status and an empty object, as from a proxy. */
  podStatus: number | undefined;
  /** While true, new requests get no response, as over a dead connection. */
  isUnresponsive = false;
  /** Number of pod and service lists, not counting continuation pages or `limit=1` resource version probes. */
  lists = 0;
  /** Like `lists`, for pods only. */
  podLists = 0;
  /** If false, no watch gets a bookmark, which Kubernetes does not guarantee. */
  sendsBookmarks = true;
  /** The Event objects that clients have written, by name. */
  readonly warnings = new Map<string, Record<string, unknown>>();
  /** Number of writes that were refused because `forbidden` has "Event". */
  refusedWarnings = 0;

  /** Starts the server and returns a kubeconfig for it. */
  async start(): Promise<Kubeconfig> {
    const keys = await testKeys();
    const read = (file: string) => readFileSync(join(keys, "nats", file));
    const certified = { cert: read("server.pem"), key: read("server.key") };
    const server = createServer(certified, (request, response) => {
      void this.#answer(request, response);
    });
    this.#server = server;
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const authority = readFileSync(join(keys, "admin", "ca.pem"), "base64");
    return {
      "current-context": "test",
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      clusters: [
        { name: "test", cluster: { server: url, "certificate-authority-data": authority } },
      ],
      users: [{ name: "test", user: {} }],
    };
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? "/", "https://localhost");
    const [, namespace = "", name = ""] = POD.exec(pathname) ?? [];
    const discovery = DISCOVERY.exec(pathname);
    const [, node] = NODE.exec(pathname) ?? [];
    const gateway = readGatewayPath(pathname);
    const listed = gateway?.kind ?? KINDS[pathname] ?? (node ? "Node" : "");
    const kind = discovery === null ? listed : "discovery";
    const isUnserved = gateway && !this.gatewayVersions.get(kind)?.includes(gateway.version);
    if (this.isUnresponsive) return;
    if (this.failures > 0) {
      this.failures -= 1;
      send(response, 500, { kind: "Status", code: 500, message: "on purpose" });
    } else if (pathname === "/apis/authentication.k8s.io/v1/tokenreviews") {
      send(response, 201, this.tokens.review(JSON.parse(await text(request))));
    } else if (this.forbidden.has(kind)) {
      send(response, 403, { kind: "Status", code: 403, reason: "Forbidden" });
    } else if (EVENT.test(pathname)) {
      send(response, this.#writeWarning(EVENT.exec(pathname)?.[1], await text(request)), {});
    } else if (this.failing.has(kind)) {
      send(response, 500, { kind: "Status", code: 500, message: "on purpose" });
    } else if (discovery !== null) {
      send(response, 200, discover(this, discovery[1]));
    } else if (this.absent.has(kind) || this.otherVersions.has(kind) || isUnserved) {
      send(response, 404, { kind: "Status", code: 404, reason: "NotFound" });
    } else if (gateway?.status !== undefined) {
      const target = { kind, metadata: gateway.status };
      send(response, this.#writeStatus(target, JSON.parse(await text(request))), {});
    } else if (node !== undefined) {
      const patch = request.method === "PATCH" ? JSON.parse(await text(request)) : undefined;
      this.#answerForNode(node, patch, response);
    } else if (name !== "" && this.podStatus !== undefined) {
      send(response, this.podStatus, {});
    } else if (name !== "") {
      const pod = this.#pod(namespace, name);
      send(response, pod ? 200 : 404, pod ?? { kind: "Status", code: 404, reason: "NotFound" });
    } else if (searchParams.get("watch") === "true") {
      this.#watch(kind, searchParams, response);
    } else {
      this.#list(kind, searchParams, response);
    }
  }

  /** Returns the stored object with the kind, namespace and name of `object`. */
  get(object: object): object | undefined {
    return this.#objects.get(keyOf(object as Stored));
  }

  /** Returns the HTTP status. As in Kubernetes, the request must have the object's resource version. */
  #writeStatus(target: Stored, { metadata, status }: Stored & { status: unknown }): number {
    if (this.readOnlyNamespaces.has(target.metadata.namespace ?? "")) return 403;
    const stored = this.#objects.get(keyOf(target));
    if (stored === undefined) return 404;
    if (stored.metadata.resourceVersion !== metadata.resourceVersion) return 409;
    this.statusWrites += 1;
    this.put({ ...stored, status });
    return 200;
  }

  /** Returns the Node of this name. */
  node(name: string): object | undefined {
    return this.#objects.get(`Node//${name}`);
  }

  /** Gets or patches a Node. A JSON Patch may test values and remove the elements of arrays. */
  #answerForNode(
    name: string,
    patch: readonly PatchStep[] | undefined,
    response: ServerResponse,
  ): void {
    const node = structuredClone(this.node(name));
    if (node === undefined) {
      send(response, 404, { kind: "Status", code: 404, reason: "NotFound" });
      return;
    }
    for (const { op, path, value } of patch ?? []) {
      const keys = path.split("/").slice(1);
      const last = keys.pop() ?? "";
      const parent = keys.reduce((object, key) => Object(object[key]), Object(node));
      if (op === "remove") {
        parent.splice(Number(last), 1);
      } else if (parent[last] !== value) {
        send(response, 422, { kind: "Status", code: 422, reason: "Invalid" });
        return;
      }
    }
    if (patch !== undefined) this.put(node);
    send(response, 200, node);
  }

  async stop(): Promise<void> {
    this.closeWatches();
    this.#server?.closeAllConnections();
    await new Promise((resolve) => this.#server?.close(resolve));
  }

  /** Stores an object and notifies watchers. */
  put(object: object): void {
    const stored = this.#versioned(object);
    const key = keyOf(stored);
    const before = this.#objects.get(key);
    this.#objects.set(key, stored);
    this.#tell({ version: this.#version, before, object: stored, isDeletion: false });
  }

  /** Deletes an object and notifies watchers. */
  delete(object: object): void {
    const stored = this.#versioned(object);
    const before = this.#objects.get(keyOf(stored)) ?? stored;
    this.#objects.delete(keyOf(stored));
    this.#tell({ version: this.#version, before, object: stored, isDeletion: true });
  }

  /** Deletes every object without notifying watchers, as an etcd restore would. */
  forgetAll(): void {
    this.#objects.clear();
  }

  /** Takes a snapshot. The returned function restores it like etcd, rewinding resource versions. */
  backup(): () => void {
    const objects = new Map(this.#objects);
    const version = this.#version;
    const { length } = this.#events;
    return () => {
      this.#objects.clear();
      for (const [key, object] of objects) this.#objects.set(key, object);
      this.#version = version;
      this.#events.splice(length);
      this.closeWatches();
    };
  }

  /** Number of open watches. */
  get watches(): number {
    return this.#watchers.size;
  }

  /** Sends an event that changes no object, such as BOOKMARK or ERROR, to every open watch. */
  broadcast(type: string, object: object): void {
    for (const response of this.#watchers.keys()) {
      response.write(`${JSON.stringify({ type, object })}\n`);
    }
  }

  /** Closes the watches as a server does from time to time. */
  closeWatches(): void {
    for (const response of this.#watchers.keys()) response.end();
    this.#watchers.clear();
  }

  /** Compacts the history. A watch from an earlier resource version then fails with 410 Expired. */
  compact(): void {
    this.#oldest = this.#version;
  }

  #pod(namespace: string, name: string): Stored | undefined {
    return this.#objects.get(`Pod/${namespace}/${name}`);
  }

  /** Creates an Event, or patches the named one. Returns the HTTP status. */
  #writeWarning(name: string | undefined, json: string): number {
    const body = JSON.parse(json);
    if (this.forbidden.has("Event")) {
      this.refusedWarnings += 1;
      return 403;
    }
    if (name === undefined) {
      if (this.warnings.has(body.metadata.name)) return 409;
      this.warnings.set(body.metadata.name, body);
      return 201;
    }
    const stored = this.warnings.get(name);
    if (stored === undefined) return 404;
    for (const { path, value } of body) stored[path.slice(1)] = value;
    return 200;
  }

  #versioned(object: object): Stored {
    this.#version += 1;
    const stored = structuredClone(object) as Stored & { metadata: { resourceVersion: string } };
    stored.metadata.resourceVersion = String(this.#version);
    return stored;
  }

  #tell(event: LoggedEvent): void {
    this.#events.push(event);
    for (const [response, { filter, from }] of this.#watchers) {
      // A watch from a future resource version gets no events until that version is passed.
      if (event.version > from) sendEvent(response, filter, event);
    }
  }

  /** A watch with a timeout does not wait for it: it gets its history, a last bookmark, and ends. */
  #watch(kind: string, query: URLSearchParams, response: ServerResponse): void {
    const filter = filterOf(kind, query);
    const from = Number(query.get("resourceVersion"));
    response.writeHead(200, { "content-type": "application/json" });
    if (from < this.#oldest) {
      const object = { kind: "Status", code: 410, reason: "Expired" };
      response.end(`${JSON.stringify({ type: "ERROR", object })}\n`);
      return;
    }
    response.flushHeaders();
    for (const event of this.#events) {
      if (event.version > from) sendEvent(response, filter, event);
    }
    if (query.has("timeoutSeconds")) {
      const object = { kind, metadata: { resourceVersion: String(this.#version) } };
      const hasBookmark = this.sendsBookmarks && this.#version > from;
      response.end(hasBookmark ? `${JSON.stringify({ type: "BOOKMARK", object })}\n` : "");
      return;
    }
    this.#watchers.set(response, { filter, from });
    response.on("close", () => this.#watchers.delete(response));
  }

  #list(kind: string, query: URLSearchParams, response: ServerResponse): void {
    const token = query.get("continue");
    const { all, version, start } = this.#continuations.get(token ?? "") ?? {
      all: [...this.#objects.values()].filter(filterOf(kind, query)),
      version: this.#version,
      start: 0,
    };
    if (token !== null && start === 0) {
      send(response, 410, { kind: "Status", code: 410, reason: "Expired" });
      return;
    }
    const end = start + Number(query.get("limit") ?? all.length);
    if (start === 0 && query.get("limit") !== "1") {
      if (kind === "Pod" || kind === "Service") this.lists += 1;
      if (kind === "Pod") this.podLists += 1;
    }
    const items = all.slice(start, end).map(({ kind: _, ...item }) => item);
    const next = end < all.length ? randomUUID() : undefined;
    if (next !== undefined) this.#continuations.set(next, { all, version, start: end });
    const [oldest = ""] = this.#continuations.keys();
    if (this.#continuations.size > MAX_CONTINUATIONS) this.#continuations.delete(oldest);
    const remainingItemCount = next && !query.has("labelSelector") ? all.length - end : undefined;
    const metadata = { resourceVersion: String(version), continue: next, remainingItemCount };
    send(response, 200, { kind: `${kind}List`, apiVersion: "v1", metadata, items });
  }
}

/** Supports label selectors of the form `key!=value`. */
function filterOf(kind: string, query: URLSearchParams): Filter {
  const [key = "", excluded] = query.get("labelSelector")?.split("!=") ?? [];
  return (object) =>
    object.kind === kind && (excluded === undefined || object.metadata.labels?.[key] !== excluded);
}

/** As in Kubernetes, an object that stops matching a watch is deleted from it. */
function sendEvent(response: ServerResponse, filter: Filter, event: LoggedEvent): void {
  const { before, object, isDeletion } = event;
  const [matched, matches] = [
    before !== undefined && filter(before),
    !isDeletion && filter(object),
  ];
  const type = !matches ? "DELETED" : matched ? "MODIFIED" : "ADDED";
  if (matched || matches) response.write(`${JSON.stringify({ type, object })}\n`);
}

function send(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { "content-type": "application/json" });
  response.end(JSON.stringify(body));
}

function keyOf({ kind, metadata }: Stored): string {
  return `${kind}/${metadata.namespace ?? ""}/${metadata.name}`;
}
