import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { bodyDigest, GuestDecoder, type ReceivedGuest } from "@ringwall/rendered";
import { HEADER, purgeHeaders } from "@ringwall/streams";
import { AGENT_KEY } from "@ringwall/testkit";
import {
  type Down,
  fromHex,
  type GuestAckSchema,
  type GuestClaimsSchema,
  type GuestPush,
  GuestPushSchema,
  type Hello,
  type Inputs,
  UpSchema,
  type VersionBatch,
  type WorkloadPolicy,
} from "@ringwall/wire";
import { Bench } from "./bench.ts";
import { batch, epoch, inputsAt, registered, stored } from "./records.ts";

type BatchInit = Partial<Pick<VersionBatch, "more" | "waiting" | "accepted">>;

/** A push, with the guests of its heads and advances. */
export type ScenePush = GuestPush & { readonly guests: readonly ReceivedGuest[] };

export const HOST = "node-1";

/** The headers of a guest's REGISTRY record. */
interface Placement {
  readonly host?: string;
  readonly instance?: string;
  readonly addresses?: string;
}

/** A gateway with the registered host `HOST`, and helpers that play its agent and the logs. */
export class GuestScene {
  readonly bench: Bench;
  /** The sequence of the last REGISTRY record. */
  revision = 1;
  /** The commit that `render` renders from. */
  commit = 1;
  readonly #heads = new Map<string, { version: number; digest: string }>();
  #hasBegun = false;
  readonly #sessions = new Map<string, bigint>();
  readonly #cleared = new Map<string, GuestPush[]>();
  #nonce = 100n;

  constructor(instance = "gw1") {
    this.bench = Bench.ready(HOST, instance);
  }

  /** Registers a workload with these headers, besides its key. */
  register(workload: string, headers: Record<string, string> = {}): void {
    const entry = registered("rw", workload);
    this.revision += 1;
    this.bench.feed({ ...entry, headers: { ...entry.headers, ...headers } });
  }

  /** Registers a guest, by default on `HOST`. */
  admit(workload: string, { host = HOST, instance, addresses }: Placement = {}): void {
    this.register(workload, {
      [HEADER.host]: host,
      ...(instance !== undefined && { [HEADER.guestInstance]: instance }),
      ...(addresses !== undefined && { [HEADER.guestAddresses]: addresses }),
    });
  }

  deregister(workload: string): void {
    this.revision += 1;
    const removal = { payload: new Uint8Array(), headers: purgeHeaders() };
    this.bench.feed({ ...registered("rw", workload), ...removal });
  }

  /** Gives the workloads a body, in one VERSIONS record. `more` delivers one batch in several calls. */
  render(
    policy: WorkloadPolicy,
    workloads: readonly string[],
    revision = this.revision,
    init: BatchInit = {},
  ): void {
    for (const entry of stored("rw", policy)) this.bench.feed(entry);
    this.advance(policy, workloads, revision, init);
  }

  /** Like `render`, but does not store the body in CONTENT. */
  advance(
    policy: WorkloadPolicy,
    workloads: readonly string[],
    revision: number,
    init: BatchInit,
  ): void {
    this.#append(workloads, bodyDigest(policy), {
      inputs: inputsAt(this.commit, revision),
      ...init,
    });
  }

  /** Renders the current inputs, and gives nobody a body. */
  renderNothing(init: BatchInit = {}): void {
    this.#append([], "", { inputs: inputsAt(this.commit, this.revision), ...init });
  }

  #append(members: readonly string[], digest: string, init: BatchInit & { inputs: Inputs }): void {
    if (!this.#hasBegun) this.bench.feed(epoch("rw", 1n, { inputs: inputsAt(1) }));
    this.#hasBegun = true;
    const steps = members.flatMap((workload) => {
      const from = this.#heads.get(workload) ?? { version: 0, digest: "" };
      if (from.digest === digest) return [];
      this.#heads.set(workload, { version: from.version + 1, digest });
      const versions = { fromVersion: BigInt(from.version), toVersion: BigInt(from.version + 1) };
      const digests = { fromDigest: fromHex(from.digest), toDigest: fromHex(digest) };
      return [{ ...digests, advances: [{ workload, ...versions }] }];
    });
    this.bench.feed(batch("rw", { steps, ...init }));
  }

  /** Opens a session of an agent that takes guests, unless `guests` is null. */
  hello(
    guests: MessageInitShape<typeof GuestClaimsSchema> | null = {},
    host = HOST,
    init: Partial<Pick<Hello, "facts" | "schemaLevel" | "inputs">> = {},
  ): void {
    this.#nonce += 1n;
    const last = this.#sessions.get(host) ?? 0n;
    const claims = guests && { guests: { takesObjects: true, ...guests } };
    const hello = { ...init, nonce: this.#nonce, lastSession: last, ...claims };
    this.#sessions.set(host, this.bench.hello(host, hello, last));
  }

  /** Sends a message in a host's session. `guest` is the guest that it is about. */
  up(body: NonNullable<MessageInitShape<typeof UpSchema>["body"]>, host = HOST, guest = ""): void {
    const { bench } = this;
    const up = create(UpSchema, { session: this.#sessions.get(host) ?? 0n, body, guest });
    bench.deliver(bench.names.agent(AGENT_KEY, host).up(bench.instance), toBinary(UpSchema, up));
  }

  /** Acknowledges the host's last push of guests. */
  ack(init: MessageInitShape<typeof GuestAckSchema> = {}, host = HOST): void {
    const seq = this.#downs(host).at(-1)?.seq ?? 0n;
    this.up({ case: "guestsAck", value: { seq, ...init } }, host);
  }

  /** Acknowledges pushes until no further one follows. */
  settle(host = HOST): void {
    for (let sent = -1; sent !== this.#downs(host).length; this.ack({}, host)) {
      sent = this.#downs(host).length;
    }
  }

  /** Lets `seconds` pass while the agent of `HOST` sends its heartbeats. */
  beat(seconds: number): void {
    for (let passed = 0; passed < seconds; passed += 10) {
      this.bench.wait(10_001);
      this.up({ case: "heartbeat", value: {} });
    }
  }

  /** Returns the complete pushes of guests that a host was sent, oldest first. */
  pushes(host = HOST): ScenePush[] {
    const decoder = new GuestDecoder();
    const earlier = this.#cleared.get(host) ?? [];
    const all = [...earlier, ...this.#sent(host)];
    return all.map((push) => ({ ...push, guests: decoder.decode(push) })).slice(earlier.length);
  }

  #sent(host: string): GuestPush[] {
    let parts: Uint8Array[] = [];
    return this.#downs(host).flatMap(({ body }) => {
      if (body.case !== "guestChunk") return body.case === "guests" ? [body.value] : [];
      parts = [...(body.value.index === 0 ? [] : parts), body.value.data];
      const isComplete = parts.length === body.value.count;
      return isComplete ? [fromBinary(GuestPushSchema, Buffer.concat(parts))] : [];
    });
  }

  /** Returns the last push of guests. Throws if there is none. */
  push(host = HOST): ScenePush {
    const push = this.pushes(host).at(-1);
    if (push === undefined) throw new Error(`no guests were pushed to ${host}`);
    return push;
  }

  /** Returns the ids of all guests that a host was sent, oldest first. */
  pushedGuests(host = HOST): string[] {
    return this.pushes(host).flatMap(({ guests }) => guests.map(({ workload }) => workload));
  }

  /** Forgets the messages sent so far. */
  clear(): void {
    for (const host of this.#sessions.keys())
      this.#cleared.getOrInsert(host, []).push(...this.#sent(host));
    this.bench.effects = [];
  }

  #downs(host: string): Down[] {
    return this.bench
      .downs(host)
      .filter(({ body }) => body.case === "guests" || body.case === "guestChunk");
  }
}

/** Returns a scene in which `HOST` has acknowledged version 1 of each guest. */
export function syncedGuests(
  policy: WorkloadPolicy,
  guests: readonly string[],
  placement: Placement = {},
): GuestScene {
  const scene = new GuestScene();
  for (const guest of guests) scene.admit(guest, placement);
  scene.render(policy, guests);
  scene.hello();
  scene.settle();
  scene.clear();
  return scene;
}

/** Lets `from` write its STATUS pages, and has `to` read them. */
export function sharePages(from: GuestScene, to: GuestScene): void {
  from.bench.wait(2500);
  for (const effect of from.bench.all("append")) {
    if (effect.stream === "STATUS") to.bench.record("STATUS", { ...effect, headers: {} });
  }
}
