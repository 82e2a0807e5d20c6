import { type Effect, type Message, pause, type StepClock, type Task } from "@ringwall/actor";
import { type ServiceEnv, type ServiceReducer, Slots, serviceContext } from "@ringwall/bus";
import { ContentWantSchema, type Inputs, type RenderSummary, readMessage } from "@ringwall/wire";
import type { RendererContext } from "./context.ts";
import type { RendererHistory } from "./held/render-gate.ts";
import { DEFAULT_OPTIONS, type RendererOptions } from "./options.ts";
import { RenderRun } from "./render-run.ts";

const WRITER_SLOT = "renderer.writer";

/**
 * The renderer: turns the configuration and the registry into policy bodies, and appends the
 * changes to RENDERED. Every instance renders the whole fleet, but only the owner of the slot writes.
 * The others stand by. Fenced appends ensure that the log has a single writer.
 */
class Renderer implements ServiceReducer {
  readonly #context: RendererContext;
  readonly #slots: Slots;
  readonly #history: RendererHistory = { hasSeenCommit: false };
  #run: RenderRun;
  #moment: StepClock = { wallMs: 0, monotonicMs: 0, random: () => 0 };
  #sharing = false;
  #stopped = false;

  constructor(env: ServiceEnv<Partial<RendererOptions>>) {
    const { names, instance } = env;
    const options = { ...DEFAULT_OPTIONS, ...env.options };
    this.#context = serviceContext(env, options, () => this.#moment);
    this.#slots = new Slots({ names, instance, service: "renderer", slots: [WRITER_SLOT] });
    this.#run = this.#newRun();
  }

  /** Returns this instance's data for `service.status`. */
  status(): {
    readonly slots: readonly string[];
    readonly peers: string[];
    readonly inputs: Inputs | undefined;
    readonly marksQuarantines: true;
    readonly renderSummary: RenderSummary | undefined;
  } {
    return {
      slots: [...this.#slots.owned],
      peers: this.#slots.peers,
      inputs: this.#run.inputs,
      marksQuarantines: true,
      renderSummary: this.#run.summary,
    };
  }

  step(message: Message, moment: StepClock): readonly Effect[] {
    this.#moment = moment;
    if (this.#stopped) return [];
    this.#stepSlots(message, moment);
    if (message.kind === "start") {
      this.#start();
    } else if (message.kind === "stop") {
      this.#run.end();
      this.#stopped = true;
    } else {
      this.#context.tasks.handleMessage(message);
    }
    return this.#context.outbox.takeEffects();
  }

  /** Runs slot assignment. The instance competes for the slot only once it has read the streams. */
  #stepSlots(message: Message, moment: StepClock): void {
    if (this.#sharing) {
      this.#context.outbox.pass(this.#slots.step(message, moment));
    } else if (this.#run.isCurrent) {
      this.#sharing = true;
      this.#context.outbox.pass(this.#slots.step({ kind: "start" }, moment));
    }
    const { gained, lost } = this.#slots.takeChanges();
    if (lost.length > 0) this.#run.writer.close();
    if (gained.length > 0) this.#run.writer.open();
  }

  #start(): void {
    const { names, outbox } = this.#context;
    this.#listen(names.internal("content.want"), (payload) => {
      const want = readMessage(ContentWantSchema, payload);
      if (want === undefined) {
        outbox.count("ringwall_unreadable_requests_total", { type: ContentWantSchema.name });
        return;
      }
      if (want.digests.length > 0) this.#run.requestContent(want.digests);
      if (want.registryRevision > 0n) this.#run.requestReport(want.registryRevision);
    });
    this.#listen(names.internal("batch.want"), () => this.#run.writer.requestFullBatch());
    this.#run.start();
  }

  #listen(subject: string, take: (payload: Uint8Array) => void): void {
    this.#context.tasks.listen(subject, ({ payload, replyTo }) => {
      take(payload);
      if (replyTo !== undefined) {
        this.#context.outbox.add({ kind: "reply", to: replyTo, payload: new Uint8Array() });
      }
    });
  }

  /**
   * Starts a new run after a stream was recreated or rolled back, re-reading and revalidating it.
   */
  #restartRun(why: string): void {
    this.#context.outbox.log("warn", `re-reading all streams: ${why}`);
    this.#context.outbox.count("ringwall_render_lives_total");
    this.#run.end();
    this.#run = this.#newRun();
    if (this.#slots.owned.has(WRITER_SLOT)) this.#run.writer.open();
    this.#context.outbox.setReadiness("a stream was lost; re-reading all streams");
    this.#context.tasks.start(this.#startLater());
  }

  *#startLater(): Task<void> {
    yield* pause(this.#context.options.retryMs);
    this.#start();
  }

  #newRun(): RenderRun {
    return new RenderRun(this.#context, this.#history, (why) => this.#restartRun(why));
  }
}

/** Makes the reducer of a renderer. */
export function createRenderer(env: ServiceEnv<Partial<RendererOptions>>): ServiceReducer {
  return new Renderer(env);
}
