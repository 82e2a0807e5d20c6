import type { DescMessage, MessageShape } from "@bufbuild/protobuf";
import { type Effect, type Message, pause, type StepClock, type Task } from "@ringwall/actor";
import {
  partitionOfSlot,
  type ServiceEnv,
  type ServiceReducer,
  Slots,
  serviceContext,
} from "@ringwall/bus";
import { ALL_PARTITIONS } from "@ringwall/streams";
import {
  ContentWantSchema,
  FullBatchWantSchema,
  type Inputs,
  type RenderSummary,
  readMessage,
} from "@ringwall/wire";
import type { RendererContext } from "./context.ts";
import type { RendererHistory } from "./held/render-gate.ts";
import { DEFAULT_OPTIONS, type RendererOptions } from "./options.ts";
import { RenderRun } from "./render-run.ts";

const SLOT_NAMES = ALL_PARTITIONS.map((each) => `renderer.${each}`);

/**
 * The renderer: turns the configuration and the registry into policy bodies, and appends the
 * changes to RENDERED. Every instance indexes the whole fleet but emits only the partitions whose
 * slots it owns. Fenced appends ensure that each partition has a single writer.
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
    this.#slots = new Slots({ names, instance, service: "renderer", slots: SLOT_NAMES });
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
      slots: [...this.#slots.owned].sort(),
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

  /** Runs slot assignment. The instance competes for slots only once it has read the streams. */
  #stepSlots(message: Message, moment: StepClock): void {
    if (this.#sharing) {
      this.#context.outbox.pass(this.#slots.step(message, moment));
    } else if (this.#run.isCurrent) {
      this.#sharing = true;
      this.#context.outbox.pass(this.#slots.step({ kind: "start" }, moment));
    }
    const { gained, lost } = this.#slots.takeChanges();
    for (const slot of lost) this.#run.close(partitionOfSlot(slot));
    for (const slot of gained) this.#run.open(partitionOfSlot(slot));
  }

  #start(): void {
    const { names } = this.#context;
    this.#listen(names.internal("content.want"), ContentWantSchema, (want) => {
      if (want.digests.length > 0) this.#run.requestContent(want.digests);
      if (want.registryRevision > 0n) this.#run.requestReport(want.registryRevision);
    });
    this.#listen(names.internal("batch.want"), FullBatchWantSchema, ({ partition }) =>
      this.#run.requestFullBatch(partition),
    );
    this.#run.start();
  }

  #listen<Schema extends DescMessage>(
    subject: string,
    schema: Schema,
    take: (want: MessageShape<Schema>) => void,
  ): void {
    this.#context.tasks.listen(subject, ({ payload, replyTo }) => {
      const want = readMessage(schema, payload);
      if (want === undefined) {
        this.#context.outbox.count("ringwall_unreadable_requests_total", { type: schema.name });
      } else {
        take(want);
      }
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
    for (const slot of this.#slots.owned) this.#run.open(partitionOfSlot(slot));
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
