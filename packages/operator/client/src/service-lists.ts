import { OperatorError } from "@ringwall/basics";
import type { Operator } from "./operator.ts";
import { listServices } from "./services.ts";

/**
 * Throws OperatorError `refused` while a registrar of an earlier release runs. It would ignore the list
 * of a joining host, and drop a stored one at the host's next report.
 */
export async function requireServiceLists(operator: Operator): Promise<void> {
  const old = (await listServices(operator)).find(
    ({ service, knowsServiceLists }) => service === "registrar" && !knowsServiceLists,
  );
  if (old === undefined) return;
  const message = `registrar ${old.instance} is too old for --services; nothing was written`;
  throw new OperatorError("refused", message, { hint: "finish the upgrade" });
}
