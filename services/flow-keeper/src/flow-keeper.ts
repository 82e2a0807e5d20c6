import type { Effect, Message, Moment, Task } from "@ringwall/actor";
import {
  Operations,
  partitionOfSlot,
  type ServiceEnv,
  type ServiceReducer,
  Slots,
  serviceContext,
} from "@ringwall/bus";
import { ALL_PARTITIONS, partitionOf } from "@ringwall/streams";
import type { StoreFlowsRequest } from "@ringwall/wire";
import { addFlowOperations } from "./answers/operations.ts";
import type { FlowContext } from "./context.ts";
import { Drafts } from "./estate/drafts.ts";
import { Estate } from "./estate/estate.ts";
import { HostWords } from "./estate/host-words.ts";
import { DEFAULT_OPTIONS, type FlowOptions } from "./options.ts";
import { FlowLog } from "./pages/flow-log.ts";
import { PageParts } from "./pages/page-parts.ts";
import { PageWriter } from "./pages/page-writer.ts";
import { FlowTrimmer } from "./pages/trimmer.ts";

const GAUGE_MS = 5_000;
const partitionSlot = (partition: number) => `flow-keeper.${partition}`;

/** Makes the reducer of one flow-keeper. */
export function createFlowKeeper(env: ServiceEnv<Partial<FlowOptions>>): ServiceReducer {
  return new FlowKeeper(env);
}

/**
 * The flow-keeper: stores flow pages for the partitions whose slots it owns, and answers queries
 * from the pages of all partitions. The service is optional.
 */
class FlowKeeper implements ServiceReducer {
  readonly #context: FlowContext;
  readonly #slots: Slots;
  readonly #estate: Estate;
  readonly #drafts: Drafts;
  readonly #hosts: HostWords;
  readonly #log: FlowLog;
  readonly #writer: PageWriter;
  readonly #trimmer: FlowTrimmer;
  readonly #parts = new PageParts();
  readonly #writes: readonly Operations[];
  readonly #answers: Operations;
  #isReady = false;
  /** True once the instance has started to accept pages for its partitions. */
  #isStoring = false;
  #moment: Moment = { wallMs: 0, monotonicMs: 0, random: () => 0 };

  constructor(env: ServiceEnv<Partial<FlowOptions>>) {
    const options = { ...DEFAULT_OPTIONS, ...env.options };
    const context = serviceContext(env, options, () => this.#moment);
    const { names, instance } = env;
    const slots = ALL_PARTITIONS.map(partitionSlot);
    this.#context = context;
    this.#slots = new Slots({ names, instance, service: "flow-keeper", slots });
    const caughtUp = () => this.#look();
    this.#estate = new Estate(context, caughtUp);
    this.#drafts = new Drafts(context, caughtUp);
    this.#hosts = new HostWords(context);
    this.#log = new FlowLog(context, caughtUp);
    this.#writer = new PageWriter(context, this.#estate, this.#drafts);
    this.#trimmer = new FlowTrimmer(context, this.#log, () =>
      this.#slots.owned.has(partitionSlot(0)),
    );
    this.#writes = ALL_PARTITIONS.map((partition) => this.#storeOperation(partition));
    this.#answers = new Operations({
      names,
      context: context.tasks,
      queue: "flow-keeper",
      most: 16,
    });
    addFlowOperations(this.#answers, {
      context,
      drafts: this.#drafts,
      estate: this.#estate,
      log: this.#log,
      hosts: this.#hosts,
    });
  }

  step(message: Message, moment: Moment): readonly Effect[] {
    const { outbox, tasks } = this.#context;
    this.#moment = moment;
    outbox.pass(this.#slots.step(message, moment));
    if (!tasks.takeMessage(message)) this.#take(message);
    this.#share();
    return outbox.takeEffects();
  }

  status(): { slots: string[] } {
    return { slots: [...this.#slots.owned] };
  }

  #take(message: Message): void {
    const { outbox, tasks } = this.#context;
    if (message.kind === "start") {
      outbox.readiness("loading streams");
      this.#estate.read();
      this.#drafts.start();
      this.#hosts.start();
      this.#log.start();
      this.#trimmer.start();
      tasks.every(GAUGE_MS, () => this.#measure());
    } else if (message.kind === "reconnected") {
      this.#estate.reconnected();
    } else if (message.kind === "failed" && !message.tag.startsWith("slots/")) {
      const { tag, effect, code, detail } = message;
      outbox.log("error", `${effect} failed: ${detail}`, { tag, code });
    }
  }

  /** Starts answering queries once REGISTRY, CONFIG and FLOWS have been read. */
  #look(): void {
    const isCurrent = this.#estate.isCurrent && this.#drafts.isCurrent && this.#log.isCurrent;
    if (isCurrent && !this.#isReady) {
      this.#isReady = true;
      this.#answers.open();
      this.#context.outbox.readiness("");
    }
  }

  /** Opens and closes each partition's `flow.store` operation as slot ownership changes. */
  #share(): void {
    const { gained, lost } = this.#slots.takeChanges();
    if (lost.length > 0) this.#parts.clear();
    // Accept pages only once the registry is read, because it maps sources to workloads.
    const opened = this.#isReady && !this.#isStoring ? this.#slots.owned : gained;
    this.#isStoring = this.#isReady;
    for (const slot of [...lost, ...opened]) {
      const operations = this.#writes[partitionOfSlot(slot)];
      if (this.#isReady && this.#slots.owned.has(slot)) operations?.open();
      else operations?.close();
    }
  }

  #storeOperation(partition: number): Operations {
    const { names, tasks } = this.#context;
    const operations = new Operations({ names, context: tasks, partition });
    operations.add("flow.store", (request) => this.#store(partition, request));
    return operations;
  }

  *#store(
    partition: number,
    { workload, page: part }: StoreFlowsRequest,
  ): Task<{ stored: boolean }> {
    const isOwn = partitionOf(workload) === partition;
    const page = part === undefined || !isOwn ? undefined : this.#parts.take(workload, part);
    if (page === undefined) return { stored: false };
    try {
      yield* this.#writer.store(workload, page);
      return { stored: true };
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#context.outbox.count("ringwall_flow_pages_total", { result: "failed" });
      this.#context.outbox.log("warn", "failed to store a flow page", { workload, reason });
      throw error;
    }
  }

  #measure(): void {
    const { outbox } = this.#context;
    const { table, bytes } = this.#log;
    outbox.gauge("ringwall_flows", table.size);
    outbox.gauge("ringwall_flow_log_bytes", bytes);
  }
}
