import { Operations } from "@ringwall/bus";
import type { HeldRequest } from "@ringwall/wire";
import type { KeeperContext } from "../context.ts";
import type { HoldMonitor } from "./hold-monitor.ts";
import type { StateReference } from "./state-reference.ts";

/** Maximum pending queries. Further ones are dropped, and their callers retry. */
const MAX_PENDING_QUERIES = 1_024;

/**
 * Tells renderers and gateways whether the control plane is held. Does not use a queue group,
 * because a frozen member would swallow queries. Every keeper responds, and the caller uses the
 * first response.
 */
export function heldOperation(
  { names, tasks, outbox }: KeeperContext,
  held: HoldMonitor,
): Operations {
  const unreadable = () => outbox.count("ringwall_held_questions_malformed_total");
  const operations = new Operations({ names, context: tasks, unreadable });
  let open = 0;
  operations.addDirect("plane.held", (request, reply) => {
    const asked = named(request);
    if (asked.length === 0) {
      reply({ reason: held.reasonAgainstCommits ?? "" });
    } else if (open < MAX_PENDING_QUERIES) {
      open += 1;
      tasks.start(held.answer(asked), (outcome) => {
        open -= 1;
        // On failure, send no response: the caller keeps waiting and retries.
        if (outcome.ok) reply({ reason: outcome.value ?? "" });
      });
    }
  });
  return operations;
}

function named({ read, rendered }: HeldRequest): StateReference[] {
  return [
    ...(read === undefined ? [] : [{ where: "a renderer's input", inputs: read }]),
    ...(rendered === undefined ? [] : [{ where: "RENDERED", inputs: rendered }]),
  ];
}
