import { type Msg, NoRespondersError } from "@nats-io/nats-core";
import type { Bus } from "../connection/connect.ts";

/** One of several answers to a request. */
export interface Answer<Value> {
  readonly value: Value;
  /** The local wall times of the request and of this answer. */
  readonly askedMs: number;
  readonly answeredMs: number;
}

/** Options of `collect`. */
export interface CollectOptions<Value> {
  readonly payload?: string;
  readonly waitMs: number;
  readonly decode: (message: Msg) => Value | undefined;
  /** Ends the wait early. */
  readonly isComplete?: (values: readonly Value[]) => boolean;
}

/**
 * Sends one request and gathers its answers, however far apart they arrive. Returns undefined if
 * NATS knows that nobody subscribes to the subject. Throws if the request is denied.
 */
export async function collect<Value>(
  { nc }: Bus,
  subject: string,
  { payload = "", waitMs, decode, isComplete }: CollectOptions<Value>,
): Promise<Answer<Value>[] | undefined> {
  const answers: Answer<Value>[] = [];
  const askedMs = Date.now();
  try {
    const wait = { strategy: "timer", maxWait: waitMs } as const;
    for await (const message of await nc.requestMany(subject, payload, wait)) {
      const value = decode(message);
      if (value === undefined) continue;
      answers.push({ value, askedMs, answeredMs: Date.now() });
      if (isComplete?.(answers.map((answer) => answer.value))) break;
    }
  } catch (error) {
    if (error instanceof NoRespondersError) return undefined;
    throw error;
  }
  return answers;
}
