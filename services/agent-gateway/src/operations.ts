import { Operations } from "@ringwall/bus";
import type { GatewayContext } from "./context.ts";
import type { StatusQueries } from "./status/queries.ts";
import type { VersionEvents } from "./watch/version-events.ts";

/** Registers the operator API for delivery status. Any gateway can answer these operations. */
export function createOperations(
  { names, tasks }: GatewayContext,
  queries: StatusQueries,
  events: VersionEvents,
): Operations {
  const operations = new Operations({ names, context: tasks, queue: "gateway" });
  operations.addDirect("status.list", (request, reply) => {
    tasks.start(queries.list(request, reply));
  });
  operations.addDirect("status.convergence", (request, reply) =>
    reply(queries.convergence(request)),
  );
  operations.addDirect("version.watch", ({ inbox, ids }, reply) =>
    events.server.open(inbox, events.cursor(ids), reply),
  );
  return operations;
}
