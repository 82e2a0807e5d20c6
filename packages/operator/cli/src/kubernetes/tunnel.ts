import { once } from "node:events";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { CoreV1Api, PortForward } from "@kubernetes/client-node";
import { OperatorError } from "@ringwall/basics";
import type { ClusterAddress } from "../connection/cluster-url.ts";
import { throwApiError } from "./api-errors.ts";
import { loadKubeConfig } from "./kubeconfig.ts";

const NATS_PORT = 4222;
const NATS_PODS = "app.kubernetes.io/name=nats";

/**
 * A loopback port that forwards to the chart's NATS servers through the API server. Each connection
 * goes to the next ready pod, so a client that reconnects survives the loss of a pod. TLS and the
 * login pass through unchanged.
 */
export class Tunnel implements Disposable {
  readonly #namespace: string;
  readonly #core: CoreV1Api;
  readonly #forwarder: PortForward;
  readonly #server: Server = createServer({ noDelay: true }, (socket) => this.#accept(socket));
  readonly #denial = new AbortController();
  #connections = 0;
  #failure: OperatorError | undefined;

  private constructor({ namespace, context }: ClusterAddress) {
    const config = loadKubeConfig(context);
    this.#namespace = namespace;
    this.#core = config.makeApiClient(CoreV1Api);
    this.#forwarder = new PortForward(config);
  }

  /** Throws OperatorError if the kubeconfig does not give access to the namespace's pods. */
  static async open(address: ClusterAddress): Promise<Tunnel> {
    const tunnel = new Tunnel(address);
    // This also runs a slow credential plugin before the NATS client's timeout starts.
    await tunnel.#readyPods();
    await once(tunnel.#server.listen(0, "127.0.0.1").unref(), "listening");
    return tunnel;
  }

  get url(): string {
    // The cast is safe: the server listens on a TCP port.
    return `nats://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Why the latest connection was not forwarded. Its client only sees that it was closed. */
  get failure(): OperatorError | undefined {
    return this.#failure;
  }

  /** Aborted when the API server refuses the user, which a retry does not fix. */
  get denied(): AbortSignal {
    return this.#denial.signal;
  }

  [Symbol.dispose](): void {
    this.#server.close();
  }

  #accept(socket: Socket): void {
    socket.on("error", () => socket.destroy());
    this.#forward(socket).catch((error: unknown) => {
      this.#failure = error instanceof OperatorError ? error : forwardingError(error);
      if (this.#failure.code === "denied") this.#denial.abort();
      socket.destroy();
    });
  }

  async #forward(socket: Socket): Promise<void> {
    const namespace = this.#namespace;
    const pods = await this.#readyPods();
    const pod = pods[this.#connections++ % pods.length];
    if (pod === undefined) {
      throw new OperatorError("transport", `the namespace ${namespace} has no ready NATS pod`, {
        hint: `see \`kubectl -n ${namespace} get pods\``,
      });
    }
    const opened = await this.#forwarder.portForward(
      namespace,
      pod,
      [NATS_PORT],
      socket,
      null,
      socket,
    );
    const stream = typeof opened === "function" ? opened() : opened;
    this.#failure = undefined;
    stream?.on("close", () => socket.end());
    socket.on("close", () => stream?.terminate());
    if (socket.destroyed) stream?.terminate();
  }

  async #readyPods(): Promise<string[]> {
    const { items } = await this.#core
      .listNamespacedPod({ namespace: this.#namespace, labelSelector: NATS_PODS })
      .catch(throwApiError);
    return items.flatMap(({ metadata, status }) => {
      const isReady = status?.conditions?.find(({ type }) => type === "Ready")?.status === "True";
      return (isReady && !metadata?.deletionTimestamp && metadata?.name) || [];
    });
  }
}

/** The library rejects with a WebSocket event, which has the HTTP status only in its message. */
function forwardingError(event: unknown): OperatorError {
  const message = `cannot forward a port to NATS: ${Object(event).message}`;
  if (!/: 40[13]$/.test(message)) return new OperatorError("transport", message);
  return new OperatorError("denied", message, {
    hint: "your Kubernetes user needs `get` and `create` on pods/portforward",
  });
}
