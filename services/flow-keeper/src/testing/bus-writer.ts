import {
  Context,
  type Effect,
  type Message,
  Outbox,
  type Reducer,
  type StepClock,
} from "@ringwall/actor";
import type { StreamName } from "@ringwall/streams";
import type { SimBus } from "@ringwall/testkit";

/** A message to store on behalf of another service. */
export interface Stored {
  readonly stream: StreamName;
  readonly subject: string;
  readonly payload: Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
}

const POKE = "test.write";

/** Stands in for the other services: stores their messages and answers that nothing is held. */
export class BusWriter implements Reducer {
  readonly #bus: SimBus;
  readonly #out = new Outbox();
  readonly #context = new Context(this.#out, () => this.#moment);
  readonly #waiting: Stored[] = [];
  #moment: StepClock = { wallMs: 0, monotonicMs: 0, random: () => 0 };

  private constructor(bus: SimBus) {
    this.#bus = bus;
  }

  /** Spawns a writer on a simulated bus. */
  static join(bus: SimBus): BusWriter {
    const writer = new BusWriter(bus);
    bus.spawn("writer", { create: () => writer });
    return writer;
  }

  /** Queues messages to be stored in this order. */
  write(...messages: readonly Stored[]): void {
    this.#waiting.push(...messages);
    this.#bus.publish(POKE, new Uint8Array());
  }

  step(message: Message, moment: StepClock): readonly Effect[] {
    this.#moment = moment;
    if (message.kind === "start") {
      this.#context.listen(POKE, () => this.#store());
      this.#store();
      this.#context.listen(this.#bus.names.internal("plane.held"), ({ replyTo }) => {
        // An empty response means that the control plane is not held.
        this.#out.add({ kind: "reply", to: replyTo ?? "", payload: new Uint8Array() });
      });
    } else {
      this.#context.handleMessage(message);
    }
    return this.#out.takeEffects();
  }

  #store(): void {
    const appends = this.#waiting.splice(0).map(
      (each): Effect => ({
        kind: "append",
        tag: "written",
        headers: {},
        ...each,
      }),
    );
    this.#out.chain(appends);
  }
}
