import { create, toBinary } from "@bufbuild/protobuf";
import {
  bodyDigest,
  bodyDigestBytes,
  type Canonical,
  canonical,
  GuestDecoder,
  type ReceivedGuest,
  SCHEMA_LEVEL,
  setsByDigest,
} from "@ringwall/rendered";
import {
  AckStatus,
  type Down,
  HeldResponseSchema,
  type WorkloadPolicy,
  WorkloadPolicySchema,
} from "@ringwall/wire";
import { GuestScene, HOST } from "./guest-scene.ts";
import { body, inputsAt } from "./records.ts";

/** The pods of the node. */
export const CALLERS = ["pod-0", "pod-1"] as const;

export const TICK_MS = 500;
const CLUSTER_LEASE_MS = 30_000;

/** Stands for a policy without routes, in place of the number of an endpoint. */
export const UNROUTED = -1;

interface PendingPush {
  readonly seq: bigint;
  readonly guests: readonly ReceivedGuest[];
}

/** A pulse that confirmed or ended the lease. */
export interface LeaseEvent {
  readonly kind: "confirm" | "end";
  /** True if the node had no lease before. */
  readonly wasLapsed: boolean;
}

function policyOf(endpoint: number): WorkloadPolicy {
  if (endpoint === UNROUTED) return body();
  const endpoints = [`10.1.${endpoint >> 8}.${endpoint & 255}:80/tcp`];
  const route = {
    outbound: "shop/pay",
    virtualAddressV4: "240.0.0.1",
    splits: [{ key: "a", weight: 1, endpoints }],
    clusterService: { addresses: ["10.96.0.7"], ports: ["tcp/80"] },
  };
  return canonical(create(WorkloadPolicySchema, { outboundRoutes: [route] }));
}

/**
 * A real gateway between models of the other services and of a node, whose pods call a Service with
 * one endpoint. The endpoints are numbered in the order in which they replace each other.
 */
export class ClusterScene {
  /** When each endpoint was created in the cluster, and when it reached REGISTRY. */
  readonly createdMs = [0];
  readonly registeredMs = [0];
  readonly events: LeaseEvent[] = [];
  nowMs = 0;
  isRegistrarUp = true;
  /** For how long the renderer takes to render a change. Infinity stops it. */
  renderMs = 0;
  /** The pods that the renderer leaves out of its batches. */
  readonly waiting = new Set<string>();
  /** The pods that get a policy without routes. */
  readonly unrouted = new Set<string>();
  /** What the agent does with a push. */
  agent: "installs" | "waits" | "fails" = "installs";
  /** The pods whose new policies the host refuses. */
  readonly refusing = new Set<string>();
  /** The version-keepers' reason for a hold. */
  hold = "";
  /** Added to the NATS server's clock. */
  skewMs = 0;
  /** Called for each event, before the lease changes. */
  onEvent: (event: LeaseEvent) => void = () => undefined;
  #scene = new GuestScene();
  /** The streams, as the calls that feed them to a gateway. */
  readonly #history: ((scene: GuestScene) => void)[] = [];
  readonly #revisions: { revision: number; endpoint: number; atMs: number }[] = [];
  /** The endpoint of each pod's head, or undefined while the pod waits. */
  readonly #heads = new Map<string, number | undefined>();
  #rendered = 0;
  readonly #endpoints = new Map<string, number>();
  readonly #installed = new Map<string, ReceivedGuest & { policy: Canonical<WorkloadPolicy> }>();
  readonly #decoder = new GuestDecoder();
  #push: PendingPush | undefined;
  #leaseEndMs = 0;

  constructor(unrouted: readonly string[] = []) {
    for (const pod of unrouted) this.unrouted.add(pod);
    for (const pod of CALLERS) this.#write((scene) => scene.admit(pod, { instance: pod }));
    this.touchRegistry();
    this.#render();
    this.connect();
  }

  get isLeased(): boolean {
    return this.nowMs < this.#leaseEndMs;
  }

  /** The gateway's scene, for records that need not outlive the gateway. */
  get scene(): GuestScene {
    return this.#scene;
  }

  /** The endpoints that the node's kernel routes to, one for each pod with a route. */
  get routed(): number[] {
    const all = [...this.#installed.values()].map(({ policy }): string => bodyDigest(policy));
    return all.map((digest) => this.#endpoints.get(digest) ?? UNROUTED).filter((at) => at >= 0);
  }

  replaceEndpoint(): void {
    this.createdMs.push(this.nowMs);
  }

  /** Writes the record of a pod on another node, which changes no route by itself. */
  touchRegistry(): void {
    this.#write((scene) => scene.admit("other", { host: "node-2", instance: "other" }));
    const endpoint = this.registeredMs.length - 1;
    this.#revisions.push({ revision: this.#scene.revision, endpoint, atMs: this.nowMs });
  }

  /** Opens a new session. With `lostCommit`, the host or the pods have a commit that a restore lost. */
  connect(lostCommit?: "host" | "pods"): void {
    const claims = [...this.#installed].map(([workload, { inputs, ...head }]) => ({
      workload,
      instance: head.instance,
      claim: {
        epoch: head.epoch,
        appliedVersion: head.version,
        digest: bodyDigestBytes(head.policy),
        inputs: lostCommit === "pods" ? inputsAt(9) : inputs,
      },
    }));
    this.#push = undefined;
    const inputs = inputsAt(lostCommit === "host" ? 9 : 1);
    this.#scene.hello({ claims }, HOST, { schemaLevel: SCHEMA_LEVEL, inputs });
    this.#scene.up({ case: "guestsAck", value: {} });
    this.#exchange();
  }

  /** Replaces the gateway. The node has no session until `connect`. */
  restartGateway(): void {
    this.#scene = new GuestScene();
    for (const feed of this.#history) feed(this.#scene);
  }

  /** Delivers a notice of the registrar that was stored `ageMs` ago. */
  notice(ageMs = 0): void {
    const { bench } = this.#scene;
    const timeUnixMs = bench.wallMs + this.skewMs - ageMs;
    const payload = Uint8Array.of(1);
    bench.record("OWNERS", { subject: bench.names.clusterWatch, payload, timeUnixMs });
    this.#exchange();
  }

  /** Lets time pass, and calls `each` before every tick. */
  run(ms: number, each?: () => void): void {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs;) {
      each?.();
      this.nowMs += TICK_MS;
      this.#scene.bench.wait(TICK_MS);
      this.#exchange();
      if (this.isRegistrarUp) this.#register();
      if (this.hold === "") this.#render();
      if (this.nowMs % 10_000 === 0) this.#scene.up({ case: "heartbeat", value: {} });
      this.#exchange();
    }
  }

  #write(feed: (scene: GuestScene) => void): void {
    this.#history.push(feed);
    feed(this.#scene);
  }

  #register(): void {
    if (this.registeredMs.length < this.createdMs.length) {
      while (this.registeredMs.length < this.createdMs.length) this.registeredMs.push(this.nowMs);
      this.touchRegistry();
    }
    if (this.nowMs % 5000 === 0) this.notice();
  }

  #render(): void {
    const read = this.#revisions.findLast(({ atMs }) => atMs + this.renderMs <= this.nowMs);
    if (read === undefined || read.revision < this.#rendered) return;
    const { revision } = read;
    let isDue = revision > this.#rendered;
    for (const pod of CALLERS) {
      const routed = this.unrouted.has(pod) ? UNROUTED : read.endpoint;
      const endpoint = this.waiting.has(pod) ? undefined : routed;
      if (this.#heads.has(pod) && this.#heads.get(pod) === endpoint) continue;
      this.#heads.set(pod, endpoint);
      isDue = true;
      const policy = policyOf(routed);
      this.#endpoints.set(bodyDigest(policy), routed);
      const [bodies, waiting] = endpoint === undefined ? [[], [pod]] : [[pod], []];
      const init = { more: true, accepted: bodies, waiting };
      this.#write((scene) => scene.render(policy, bodies, revision, init));
    }
    if (isDue) this.#write((scene) => scene.render(body(), [], revision));
    this.#rendered = revision;
  }

  /** Plays the version-keepers and the agent until the gateway has nothing more to say. */
  #exchange(): void {
    const scene = this.#scene;
    const { bench } = scene;
    do {
      const downs = bench.downs(HOST);
      const held = bench.names.internal("plane.held");
      const polls = bench.all("request").filter(({ subject }) => subject === held);
      scene.clear();
      for (const down of downs) this.#receive(down);
      const answer = create(HeldResponseSchema, { reason: this.hold });
      for (const { tag } of polls)
        bench.step({ kind: "response", tag, payload: toBinary(HeldResponseSchema, answer) });
      if (this.#push !== undefined && this.agent !== "waits") this.#install(this.#push);
    } while (bench.effects.length > 0);
  }

  #receive({ seq, body }: Down): void {
    const findSet = (digest: string) =>
      this.#installed
        .values()
        .map(({ policy }) => setsByDigest(policy).get(digest))
        .find(Boolean);
    if (body.case === "guests")
      this.#push = { seq, guests: this.#decoder.decode(body.value, findSet) };
    if (body.case !== "pulse" || !(body.value.followsCluster || body.value.endsClusterLease))
      return;
    const kind = body.value.endsClusterLease ? "end" : "confirm";
    const event = { kind, wasLapsed: !this.isLeased } as const;
    this.events.push(event);
    this.onEvent(event);
    this.#leaseEndMs = this.nowMs + (kind === "end" ? 0 : CLUSTER_LEASE_MS);
  }

  #install({ seq, guests }: PendingPush): void {
    this.#push = undefined;
    const status = this.agent === "fails" ? AckStatus.OUT_OF_STEP : AckStatus.REFUSED;
    const exceptions = guests.flatMap(({ policy, ...guest }) => {
      const { workload } = guest;
      if (policy instanceof Error) throw policy;
      if (this.agent === "fails" || this.refusing.has(workload))
        return { workload, ack: { status } };
      this.#installed.set(workload, { ...guest, policy });
      return [];
    });
    this.#scene.up({ case: "guestsAck", value: { seq, exceptions } });
  }
}
