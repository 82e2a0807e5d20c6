import { setTimeout } from "node:timers/promises";
import { fromBinary } from "@bufbuild/protobuf";
import type { Bus } from "@ringwall/bus";
import { steppedGuests } from "@ringwall/rendered";
import { DownSchema, UpSchema } from "@ringwall/wire";

/** Decoding waits for this much silence, so that it takes no CPU time from the change. */
const SILENCE_MS = 150;
const DEADLINE_MS = 120_000;

interface Tapped {
  readonly subject: string;
  readonly data: Uint8Array;
  readonly atMs: number;
}

/** When a change reached the hosts, on the clock of `performance.now()`. */
export interface Delivery {
  readonly pushedMs: number;
  readonly ackedMs: number;
  readonly pushes: number;
}

/** Listens to the messages between the gateway and the agents. */
export class SessionTap {
  #messages: Tapped[] = [];

  /** `bus` is a connection to the agents' account. */
  constructor({ nc, names }: Bus) {
    const { down, up } = names.agent("*", "*");
    for (const filter of [down, up("*")]) {
      nc.subscribe(filter, {
        callback: (_error, { subject, data }) => {
          this.#messages.push({ subject, data, atMs: performance.now() });
        },
      });
    }
  }

  clear(): void {
    this.#messages = [];
  }

  /** Waits until hosts have acknowledged new policies for exactly `guests` guests since `clear`. */
  async delivery(guests: number): Promise<Delivery> {
    const until = performance.now() + DEADLINE_MS;
    while (performance.now() < until) {
      const before = this.#messages.length;
      await setTimeout(SILENCE_MS);
      if (this.#messages.length > before) continue;
      const { applied, ...delivery } = summarize(this.#messages);
      if (applied > guests) throw new Error(`${applied} guests changed instead of ${guests}`);
      if (applied === guests) return delivery;
    }
    throw new Error(`the hosts did not acknowledge policies for ${guests} guests`);
  }
}

function summarize(messages: readonly Tapped[]): Delivery & { readonly applied: number } {
  const pushes = new Map<string, readonly string[]>();
  const applied = new Set<string>();
  let pushedMs = 0;
  let ackedMs = 0;
  for (const { subject, data, atMs } of messages) {
    if (subject.endsWith(".down")) {
      const { session, seq, body } = fromBinary(DownSchema, data);
      if (body.case !== "guests") continue;
      const { heads, steps } = body.value;
      const guests = [
        ...heads.map((head) => head.number || head.workload),
        ...steps.flatMap(steppedGuests),
      ];
      pushes.set(
        `${session}.${seq}`,
        guests.map((guest) => `${subject} ${guest}`),
      );
      pushedMs = atMs;
      continue;
    }
    const { session, body } = fromBinary(UpSchema, data);
    if (body.case !== "guestsAck") continue;
    const { seq, exceptions, problem } = body.value;
    const failure = exceptions[0]?.ack?.detail ?? problem;
    if (exceptions.length > 0 || problem !== "") throw new Error(`${subject}: ${failure}`);
    const guests = pushes.get(`${session}.${seq}`);
    for (const guest of guests ?? []) applied.add(guest);
    if (guests !== undefined) ackedMs = atMs;
  }
  return { applied: applied.size, pushedMs, ackedMs, pushes: pushes.size };
}
