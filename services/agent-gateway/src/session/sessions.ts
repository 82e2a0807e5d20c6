import type { PolicyCaches } from "../content/policy-caches.ts";
import type { GatewayContext } from "../context.ts";
import type { Logs } from "../logs/logs.ts";
import type { StatusPageWriter } from "../status/page-writer.ts";
import { ChangeTraces } from "./change-traces.ts";
import { ChunkedSender } from "./chunked-sender.ts";
import { DownSender } from "./down-sender.ts";
import { EnforcementReporter } from "./enforcement-reporter.ts";
import { FlowForwarder } from "./flow-forwarder.ts";
import { ReconcileQueue } from "./reconcile-queue.ts";
import { Reconciler } from "./reconciler.ts";
import { ReportForwarder } from "./report-forwarder.ts";
import type { Session } from "./session.ts";
import { SessionTable } from "./session-table.ts";
import { VersionConflicts } from "./version-conflicts.ts";

/** The components that store and serve sessions. */
export type Sessions = ReturnType<typeof createSessions>;

/** Creates and wires up the components that store and serve sessions. */
export function createSessions(
  context: GatewayContext,
  logs: Logs,
  { bodies, deltas }: PolicyCaches,
  pages: StatusPageWriter,
) {
  const table = new SessionTable(pages, (session) => {
    reconciler.forget(session);
    reports.forget(session);
  });
  const queue: ReconcileQueue = new ReconcileQueue(context.tasks, (session) => {
    if (session.presence.isOpen) reconciler.reconcile(session);
  });
  const reevaluate = (session: Session) => queue.add(session);
  const reports: ReportForwarder = new ReportForwarder(context, logs.registry, reevaluate);
  const traces = new ChangeTraces(context.outbox, context.moment);
  const downs = new DownSender(context, logs);
  const reconciler: Reconciler = new Reconciler({
    context,
    logs,
    bodies,
    deltas,
    downs,
    traces,
    transfers: new ChunkedSender(context, downs),
    conflicts: new VersionConflicts(context, logs, reevaluate),
    enforcementReporter: new EnforcementReporter(context),
  });
  const flows = new FlowForwarder(context, downs);
  return { table, queue, reports, flows, traces, downs, reconciler };
}
