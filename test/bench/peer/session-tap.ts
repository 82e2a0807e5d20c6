import { setTimeout } from "node:timers/promises";
import { fromBinary } from "@bufbuild/protobuf";
import type { Bus } from "@ringwall/bus";
import type * as wire from "@ringwall/wire";

/** Decoding waits for this much silence, so that it takes no CPU time from the change. */
const SILENCE_MS = 150;
const DEADLINE_MS = 120_000;

type Schemas = Pick<typeof wire, "DownSchema" | "UpSchema">;

interface Tapped {
  readonly subject: string;
  readonly data: Uint8Array;
  readonly atMs: number;
}

/** Listens to the messages between the gateway and the agents. */
export class SessionTap {
  readonly #schemas: Schemas;
  #messages: Tapped[] = [];

  /** `bus` is a connection to the agents' account, and `schemas` are those of the build that runs. */
  constructor({ nc, names }: Bus, schemas: Schemas) {
    this.#schemas = schemas;
    const { down, up } = names.agent("*", "*");
    for (const filter of [down, up("*")]) {
      nc.subscribe(filter, {
        callback: (_error, { subject, data }) => {
          this.#messages.push({ subject, data, atMs: performance.now() });
        },
      });
    }
  }

  /** Makes a change. Returns the milliseconds until `hosts` hosts had acknowledged all its pushes. */
  async time(hosts: number, change: () => Promise<void>): Promise<number> {
    this.#messages = [];
    const sinceMs = performance.now();
    await change();
    while (performance.now() < sinceMs + DEADLINE_MS) {
      const before = this.#messages.length;
      await setTimeout(SILENCE_MS);
      if (this.#messages.length > before) continue;
      const times = acknowledgementTimes(this.#messages, this.#schemas);
      if (times.length >= hosts) return Math.max(...times) - sinceMs;
    }
    throw new Error(`fewer than ${hosts} hosts acknowledged the change`);
  }
}

/** Returns when each host acknowledged its last push, or nothing while a push is unanswered. */
function acknowledgementTimes(
  messages: readonly Tapped[],
  { DownSchema, UpSchema }: Schemas,
): readonly number[] {
  const unanswered = new Set<string>();
  const times = new Map<string, number>();
  for (const { subject, data, atMs } of messages) {
    if (subject.endsWith(".down")) {
      const { session, seq, body } = fromBinary(DownSchema, data);
      if (body.case === "guests") unanswered.add(`${session}.${seq}`);
      continue;
    }
    const { session, body } = fromBinary(UpSchema, data);
    if (body.case !== "guestsAck") continue;
    const { seq, exceptions, problem } = body.value;
    const failure = exceptions[0]?.ack?.detail ?? problem;
    if (exceptions.length > 0 || problem !== "") throw new Error(`${subject}: ${failure}`);
    if (unanswered.delete(`${session}.${seq}`)) times.set(`${session}`, atMs);
  }
  return unanswered.size === 0 ? [...times.values()] : [];
}
