import { fromBinary, toBinary } from "@bufbuild/protobuf";
import type { Clock } from "@ringwall/actor";
import { AgentRuntime, type GuestState, MemoryGuestBackend, TableEnforcer } from "@ringwall/agent";
import { MemoryBackend, MemoryGuestStore, MemoryStore } from "@ringwall/agent/testing";
import { AGENT_KEY } from "@ringwall/testkit";
import { DownSchema, type GuestPush, UpSchema } from "@ringwall/wire";
import { type GuestScene, HOST } from "./guest-scene.ts";

const CURRENT = { AgentRuntime, MemoryBackend, MemoryGuestBackend, MemoryStore, TableEnforcer };

/** No timer of the agent ever fires. */
const STOPPED_CLOCK: Clock = {
  wallMs: () => 0,
  monotonicMs: () => 0,
  random: () => 0.5,
  soon: (call) => queueMicrotask(call),
  after: () => () => undefined,
};

interface SceneAgentOptions {
  /** The classes of another release's agent. */
  readonly release?: typeof CURRENT;
}

/** A real agent on a scene's `HOST`. Its messages travel only during `exchange`. */
export class SceneAgent {
  /** The guests that the agent has installed and stored last. */
  guests: GuestState["guests"] = new Map();
  /** Changes each push on its way to the agent. */
  tamper: ((push: GuestPush) => void) | undefined;
  readonly #scene: GuestScene;
  readonly #options: SceneAgentOptions;
  readonly #ups: { readonly subject: string; readonly payload: Uint8Array }[] = [];
  readonly #delivered = new WeakSet<object>();
  #take: (payload: Uint8Array) => void = () => undefined;

  private constructor(scene: GuestScene, options: SceneAgentOptions) {
    this.#scene = scene;
    this.#options = options;
  }

  /** Starts an agent, and lets it receive the scene's guests. */
  static async connect(scene: GuestScene, options: SceneAgentOptions = {}): Promise<SceneAgent> {
    const agent = new SceneAgent(scene, options);
    await agent.#start();
    await agent.exchange();
    return agent;
  }

  /** Delivers messages in both directions until none is left. */
  async exchange(): Promise<void> {
    for (;;) {
      this.#deliverDowns();
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#ups.length === 0) return;
      for (const { subject, payload } of this.#ups.splice(0)) this.#deliverUp(subject, payload);
    }
  }

  async #start(): Promise<void> {
    const { release = CURRENT } = this.#options;
    const subjects = (id: string) => this.#scene.bench.names.agent(AGENT_KEY, id);
    const runtime = new release.AgentRuntime({
      agentVersion: "test",
      subjects,
      clock: STOPPED_CLOCK,
    });
    const backend = new release.MemoryGuestBackend();
    const store = new MemoryGuestStore();
    store.save = async ({ guests }) => {
      this.guests = guests;
    };
    await runtime.add({
      workload: HOST,
      store: new release.MemoryStore(),
      backend: new release.MemoryBackend(),
      guests: { store, enforcer: new release.TableEnforcer({ backend, source: "registry" }) },
    });
    runtime.open([
      {
        publish: (subject, payload) => this.#ups.push({ subject, payload }),
        subscribe: (_subject, take) => {
          this.#take = take;
          return () => undefined;
        },
        flush: () => undefined,
        onReconnect: () => undefined,
      },
    ]);
  }

  #deliverDowns(): void {
    const { bench } = this.#scene;
    const subject = bench.names.agent(AGENT_KEY, HOST).down;
    for (const effect of bench.all("publish")) {
      if (effect.subject !== subject || this.#delivered.has(effect)) continue;
      this.#delivered.add(effect);
      const down = fromBinary(DownSchema, effect.payload);
      if (down.body.case === "guests") this.tamper?.(down.body.value);
      this.#take(toBinary(DownSchema, down));
    }
  }

  #deliverUp(subject: string, payload: Uint8Array): void {
    const up = fromBinary(UpSchema, payload);
    this.#scene.bench.deliver(subject, payload, up.body.case === "hello" ? "group" : "alone");
  }
}
