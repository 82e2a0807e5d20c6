import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import type { Clock, SpanEffect } from "@ringwall/actor";
import {
  AckStatus,
  type BodyDigest,
  DownSchema,
  type GuestAck,
  type GuestPush,
  toHex,
  type Up,
  UpSchema,
} from "@ringwall/wire";
import type { GuestEnforcer, GuestList, GuestStatus } from "../../guests/guest.ts";
import type { GuestState } from "../../guests/guest-record.ts";
import { wholePush } from "../../guests/testing/pushes.ts";
import { ackLabel } from "../../session/ack-label.ts";
import type { StoredGuests } from "../../store/guest-store.ts";
import { MemoryGuestStore } from "../../testing/index.ts";
import { MemoryBackend } from "../../testing/memory-backend.ts";
import { MemoryStore } from "../../testing/memory-store.ts";
import type { AgentDriver } from "../agent-driver.ts";
import { AgentRuntime } from "../agent-runtime.ts";

/** Lets all pending promises settle. Nothing in these tests does I/O. */
export const settle = () => new Promise((resolve) => setImmediate(resolve));

/** An enforcer that records its calls, with faults on demand. */
class ScriptedEnforcer implements GuestEnforcer {
  readonly calls: GuestList[] = [];
  readonly refuses = new Set<BodyDigest>();
  readonly running = new Set<string>();
  installed: GuestList | undefined;
  fault: "fails" | "hangs" | undefined;
  current: GuestStatus = { unbound: [], problem: "" };
  changed = () => {};

  async apply(list: GuestList): Promise<ReadonlyMap<BodyDigest, string>> {
    this.calls.push(list);
    this.changed();
    if (this.fault === "fails") throw new Error("no memory");
    if (this.fault === "hangs") await new Promise(() => {});
    const digests = [...list.guests.values()].map((guest) => guest.body.digest);
    const refused = digests.filter((digest) => this.refuses.has(digest));
    if (refused.length === 0) this.installed = list;
    return new Map(refused.map((digest) => [digest, "syntax error"]));
  }

  isRunning = (workload: string) => this.running.has(workload);
  status = () => this.current;
  check = async () => ({ repaired: 0, detail: "", hasRefused: false });
  validatorVersion = async () => undefined;
  watchTable = () => () => {};

  watch(changed: () => void): () => void {
    this.changed = changed;
    return () => {};
  }
}

class FlakyStore extends MemoryGuestStore {
  isFull = false;
  loads: StoredGuests | undefined;

  override async load(): Promise<StoredGuests> {
    return this.loads ?? super.load();
  }

  override async save(state: GuestState): Promise<void> {
    if (this.isFull) throw new Error("disk full");
    await super.save(state);
  }
}

/** A host with guests, a manual clock, and the test as its gateway. */
export class GuestBench {
  readonly enforcer = new ScriptedEnforcer();
  readonly store = new FlakyStore();
  readonly counts: Record<string, number> = {};
  readonly spans: SpanEffect[] = [];
  readonly ups: Up[] = [];
  agent: AgentDriver | undefined;
  readonly #timers = new Set<{ readonly atMs: number; readonly call: () => void }>();
  #nowMs = 0;
  #deliver = (_payload: Uint8Array, _trace?: string) => {};
  #session = 0n;
  #seq = 0n;

  static async with(bodies: Parameters<typeof wholePush>[1]): Promise<GuestBench> {
    const node = new GuestBench();
    await node.restart();
    await node.push({
      ...wholePush(1n, bodies),
      networks: { $typeName: "ringwall.v1.GuestNetworks", cidrs: ["10.244.0.0/24"] },
    });
    return node;
  }

  async restart(createEnforcer?: (clock: Clock) => GuestEnforcer): Promise<void> {
    await this.agent?.stop();
    const clock: Clock = {
      wallMs: () => this.#nowMs,
      monotonicMs: () => this.#nowMs,
      random: () => 0.5,
      soon: (call) => void setImmediate(call),
      after: (delayMs, call) => {
        const timer = { atMs: this.#nowMs + delayMs, call };
        this.#timers.add(timer);
        return () => this.#timers.delete(timer);
      },
    };
    const subjects = () => ({ hello: "hello", down: "down", up: () => "up" });
    const count = (name: string, by: number) => {
      this.counts[name] = (this.counts[name] ?? 0) + by;
    };
    const span = (finished: SpanEffect) => void this.spans.push(finished);
    const guests = { store: this.store, enforcer: createEnforcer?.(clock) ?? this.enforcer };
    const runtime = new AgentRuntime({ agentVersion: "test", subjects, clock, count, span });
    const own = { workload: "node", store: new MemoryStore(), backend: new MemoryBackend() };
    this.agent = await runtime.add({ ...own, guests });
    runtime.open([
      {
        publish: (_subject, payload) => this.ups.push(fromBinary(UpSchema, payload)),
        subscribe: (_subject, take) => {
          this.#deliver = take;
          return () => {};
        },
        flush: () => {},
        onReconnect: () => {},
      },
    ]);
    await this.accept();
  }

  /** Answers the last Hello. */
  async accept(heartbeatIntervalMs = 0): Promise<void> {
    this.#session += 1n;
    this.#seq = 0n;
    await this.send({
      body: { case: "helloAck", value: { nonce: this.hello.nonce, heartbeatIntervalMs } },
    });
  }

  async send(init: MessageInitShape<typeof DownSchema>, trace?: string): Promise<void> {
    this.#seq += 1n;
    const down = create(DownSchema, init);
    Object.assign(down, { workloadId: "node", session: this.#session, seq: this.#seq });
    this.#deliver(toBinary(DownSchema, down), trace);
    await settle();
  }

  /** Sends a push and returns the guests that its acknowledgement excepts. */
  async push(value: GuestPush): Promise<Record<string, string>> {
    await this.send({ body: { case: "guests", value } });
    const answers = this.acks.filter(({ seq }) => seq === this.#seq);
    if (answers.length === 0) throw new Error("the push was not acknowledged");
    const describe = (status: AckStatus = AckStatus.UNSPECIFIED) =>
      ackLabel(status).replaceAll("_", " ");
    return Object.fromEntries(
      (answers.at(-1)?.exceptions ?? []).map(({ workload, ack }) => [
        workload,
        `${describe(ack?.status)}: ${ack?.detail}`,
      ]),
    );
  }

  async advance(ms: number): Promise<void> {
    this.#nowMs += ms;
    for (const timer of [...this.#timers]) {
      if (timer.atMs <= this.#nowMs && this.#timers.delete(timer)) timer.call();
    }
    await settle();
  }

  /** Makes the agent send a new Hello, and returns its claims. */
  async claims() {
    this.agent?.reconnected();
    await this.advance(500);
    const claims = this.hello.guests?.claims ?? [];
    await this.accept();
    return Object.fromEntries(
      claims.map(({ workload, claim }) => [
        workload,
        { ...claim, digest: toHex(claim?.digest ?? new Uint8Array()) },
      ]),
    );
  }

  get hello() {
    const hello = this.ups.flatMap(({ body }) => (body.case === "hello" ? body.value : [])).at(-1);
    if (hello === undefined) throw new Error("no Hello was sent");
    return hello;
  }

  get acks(): GuestAck[] {
    return this.ups.flatMap(({ body }) => (body.case === "guestsAck" ? body.value : []));
  }

  get policies() {
    const guests = [...(this.enforcer.installed?.guests ?? [])];
    return Object.fromEntries(guests.map(([id, guest]) => [id, guest.body.policy]));
  }
}
