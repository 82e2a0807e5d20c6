import { readLast, type Task } from "@ringwall/actor";
import { findNearExpiries, type InfrastructureHealth } from "@ringwall/bus";
import { ALERTS, alertSubjects, findProblems } from "@ringwall/problems";
import { type ConfigLog, readLeaseFreeze, readRouteProblems } from "@ringwall/streams";
import { ALERT_EVENTS, ExpiringTokensSchema, readMessage } from "@ringwall/wire";
import type { BackupWatch } from "../backup-watch.ts";
import type { KeeperLogs } from "../context.ts";
import type { HoldMonitor } from "../held/hold-monitor.ts";
import type { Observation } from "./alert-evaluator.ts";
import type { FleetObserver } from "./fleet-observer.ts";

/** The events that have a duration. `QuorumAlert` sends the one that needs no store. */
const CONDITIONS = ALERT_EVENTS.filter(
  (event) => !ALERTS[event].isOneOff && event !== "quorum-lost",
);

/** The components that detect conditions, other than those in other services. */
export interface ObserverDeps {
  readonly context: KeeperLogs;
  readonly held: HoldMonitor;
  readonly backups: BackupWatch;
  readonly infrastructure: (() => InfrastructureHealth) | undefined;
}

/** Collects the facts, and returns each event's subjects. Throws EffectFailed. */
export function* observe(deps: ObserverDeps, fleet: FleetObserver): Task<Observation> {
  const { names, config, moment } = deps.context;
  const freezeRecord = yield* readLast("OWNERS", names.leaseFreeze);
  const tokensRecord = yield* readLast("OWNERS", names.expiringTokens);
  const routesRecord = yield* readLast("OWNERS", names.routeProblems);
  const routes = routesRecord && readRouteProblems(routesRecord);
  const agents = yield* fleet.connectedAgents();
  const { storeWarnings, refusedWrites, expiries = [], servers } = deps.infrastructure?.() ?? {};
  const problems = findProblems({
    heldReason: deps.held.reason,
    overdueBackup: deps.backups.overdue,
    servers,
    storeWarnings,
    refusedWrites,
    expiries: findNearExpiries(expiries, moment().wallMs),
    freezes: (freezeRecord && readLeaseFreeze(freezeRecord))?.frozen,
    expiringTokens: tokensRecord && readMessage(ExpiringTokensSchema, tokensRecord.payload)?.tokens,
    agents,
    // The alerts do not tell enforced hosts from others.
    missingAgents: [...fleet.offline].map(([id, detail]) => ({ id, detail, isEnforced: true })),
    fileBackends: agents
      .filter(({ failsToEnforce }) => failsToEnforce)
      .map(({ workload }) => ({ id: workload, isEnforced: true })),
    routes,
  });
  // Without a report on the servers, a firing alert is neither repeated nor resolved.
  const events = CONDITIONS.filter(
    (event) => servers !== undefined || event !== "server-unhealthy",
  );
  return {
    conditions: new Map(events.map((event) => [event, alertSubjects(event, problems)])),
    driftCounts: new Map(agents.map(({ workload, driftCount }) => [workload, driftCount])),
    rollback: lastRollback(config.log),
    endingCommits: config.log.endingCommits,
  };
}

function lastRollback(log: ConfigLog): Observation["rollback"] {
  if (log.takenBack === undefined) return undefined;
  const { sequence, by } = log.takenBack;
  const detail = `commit ${sequence} was not confirmed in time, and commit ${by} reverts it`;
  return { commit: log.idAt(by) ?? "", detail };
}
