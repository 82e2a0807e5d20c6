import { failure, type Outcome, type TrimEffect } from "@ringwall/actor";
import type { Bus } from "../connection/connect.ts";
import { failureOf, readOne } from "./read.ts";

/** Purges a subject's old messages. Keeps the last one unless `all` is set. */
export async function trim(bus: Bus, effect: TrimEffect): Promise<Outcome> {
  const stream = bus.names.stream(effect.stream);
  const trimmed: Outcome = { ok: true, message: { kind: "trimmed", tag: effect.tag } };
  try {
    if (effect.all === true) {
      const { subject: filter, below: seq } = effect;
      if (seq === undefined) await bus.jsm.streams.purge(stream, { filter });
      // The server would take a lower sequence to mean every message.
      else if (seq > 1) await bus.jsm.streams.purge(stream, { filter, seq });
      return trimmed;
    }
    if (effect.below === undefined) {
      return failure("not-found", `trim of ${effect.subject} needs "below" or "all"`);
    }
    const last = await readOne(bus, effect.stream, { last_by_subj: effect.subject });
    if (!last.ok) return last;
    // Keep the last message, because an empty subject's fence would restart at sequence 0.
    const sequence = last.message?.kind === "read" ? (last.message.record?.sequence ?? 0) : 0;
    const seq = Math.min(effect.below, sequence);
    if (seq > 1) await bus.jsm.streams.purge(stream, { filter: effect.subject, seq });
    return trimmed;
  } catch (error) {
    return failureOf(error);
  }
}
