import { Operations } from "@ringwall/bus";
import type { RegistrarContext } from "../context.ts";
import type { LeaseKeeper } from "./lease-keeper.ts";

/** Length at which the reason for lifting a freeze is truncated. */
const REASON_MAX = 500;
/** Keeps the answer within the size limit of a message. */
const LIFTED_LISTED = 10_000;

/** Registers the operations served only by the registrar that holds the lease slot. */
export function leaseOperations(context: RegistrarContext, leases: LeaseKeeper): Operations {
  const { names, tasks, moment } = context;
  const operations = new Operations({ names, context: tasks });
  operations.addDirect("lease.get", (_request, reply) => {
    const { monotonicMs, wallMs } = moment();
    reply(leases.report(monotonicMs, wallMs));
  });
  operations.addDirect("lease.lift", ({ reason }, reply) => {
    const gone = leases.lift(reason.slice(0, REASON_MAX), moment().monotonicMs);
    const message = "lease expiry is not frozen, so there is nothing to lift";
    if (gone === undefined) reply({ error: { code: "not_found", message } });
    else reply({ lifted: gone.length, workloads: gone.slice(-LIFTED_LISTED) });
  });
  return operations;
}
