import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import {
  type LiveConfiguration,
  type Operator,
  readConfiguration,
  ruleNames,
} from "@ringwall/client";
import type { Out } from "../../../output/out.ts";
import { eventLines } from "../../inspect/watch.ts";

const RETRY_MS = 1_000;

/**
 * Passes a line to `say` for each policy version event until `signal` aborts. Resubscribes if the
 * stream fails.
 */
export async function followEvents(
  operator: Operator,
  out: Out,
  signal: AbortSignal,
  say: (text: string) => void,
): Promise<void> {
  let live: LiveConfiguration | undefined;
  while (!signal.aborted) {
    try {
      const request = (inbox: string) => ({ inbox });
      const frames = operator.follow("version.watch", request, signal);
      for await (const { body } of frames) {
        if (body.case !== "versions") continue;
        const steps = body.value.events.filter((event) => event.ack === "");
        if (steps.length === 0) continue;
        live = await readConfiguration(operator, live);
        const names = ruleNames(live.configuration);
        for (const event of steps) say(eventLines(out, event, names)[0] ?? "");
      }
    } catch (error) {
      if (!(error instanceof OperatorError)) throw error;
    }
    await delay(RETRY_MS, undefined, { signal }).catch(() => undefined);
  }
}
