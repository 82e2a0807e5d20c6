import { readLast, type Task } from "@ringwall/actor";
import { EXPIRY_KINDS, type Expiry, type InfrastructureHealth, isExpiring } from "@ringwall/bus";
import { type ConfigLog, readLeaseFreeze, readRouteProblems } from "@ringwall/streams";
import { AgentState, type AlertEvent, type ServerReport, StatusReason } from "@ringwall/wire";
import type { KeeperLogs } from "../context.ts";
import type { HoldMonitor } from "../held/hold-monitor.ts";
import type { Observation } from "./alert-evaluator.ts";
import type { AgentSummary, FleetObserver } from "./fleet-observer.ts";
import type { Subjects } from "./notification.ts";

const NOT_ENFORCING_DETAIL = "not enforcing: its agent only writes its rules to a file";

/** The components that detect conditions, other than those in other services. */
export interface ObserverDeps {
  readonly context: KeeperLogs;
  readonly held: HoldMonitor;
  readonly infrastructure: (() => InfrastructureHealth) | undefined;
}

/** Collects each event's subjects from the component that detects it. Throws EffectFailed. */
export function* observe(deps: ObserverDeps, fleet: FleetObserver): Task<Observation> {
  const { names, config, moment } = deps.context;
  const freezeRecord = yield* readLast("OWNERS", names.leaseFreeze);
  const routesRecord = yield* readLast("OWNERS", names.routeProblems);
  const routes = routesRecord && readRouteProblems(routesRecord);
  const agents = yield* fleet.connectedAgents();
  const { storeProblems = [], expiries = [], servers } = deps.infrastructure?.() ?? {};
  const freezes = (freezeRecord && readLeaseFreeze(freezeRecord))?.frozen ?? [];
  const silent = Math.max(0, ...freezes.map(({ held }) => held));
  const frozen = `${silent} workloads stopped sending heartbeats, and their expiry is frozen; see ringwall leases show`;
  const degraded = agents.filter(({ state }) => state === AgentState.DEGRADED);
  const open = agents
    .filter(({ failsToEnforce }) => failsToEnforce)
    .map((agent) => ({ ...agent, detail: NOT_ENFORCING_DETAIL }));
  const isDuplicate = ({ reason }: AgentSummary) => reason === StatusReason.DUPLICATE;
  return {
    conditions: new Map<AlertEvent, Subjects>([
      ["held", single("control-plane", deps.held.reason ?? heldAgents(agents))],
      ["host-degraded", byWorkload([...degraded.filter((agent) => !isDuplicate(agent)), ...open])],
      ["host-offline", fleet.offline],
      ["duplicate-identity", byWorkload(degraded.filter(isDuplicate))],
      ["mass-expiry", single("leases", freezes.length === 0 ? "" : frozen)],
      ["store-nearly-full", single("store", storeProblems.join("; "))],
      ["certificate-expiring", expiring(expiries, moment().wallMs)],
      // Without a report, a firing alert is neither repeated nor resolved.
      ...(servers ? [["server-unhealthy", serverSubjects(servers)] as const] : []),
      [
        "route-empty",
        new Map([
          ...byService(routes?.empty, "no endpoint; calls are rejected"),
          ...byService(routes?.refusing, "no healthy endpoint; calls are rejected"),
        ]),
      ],
      [
        "route-panicking",
        byService(routes?.panicking, "calls go to endpoints that are not healthy"),
      ],
      ["route-fallback", byService(routes?.fallback, "calls go to a fallback")],
      [
        "route-share-refused",
        byService(routes?.refusedShares, "a backend is invalid or has no endpoint"),
      ],
    ]),
    driftCounts: new Map(agents.map(({ workload, driftCount }) => [workload, driftCount])),
    rollback: lastRollback(config.log),
  };
}

/** Returns one subject, or none if `detail` is empty. */
function single(id: string, detail: string): Subjects {
  return new Map(detail === "" ? [] : [[id, detail]]);
}

function byWorkload(agents: readonly AgentSummary[]): Subjects {
  return new Map(agents.map(({ workload, detail }) => [workload, detail]));
}

function byService(services: readonly string[] | undefined, detail: string): Subjects {
  return new Map(services?.map((service) => [service, detail]));
}

/** After a restore of the whole store, only the agents know that commits are missing. */
function heldAgents(agents: readonly AgentSummary[]): string {
  const held = agents.filter(({ state }) => state === AgentState.HELD).length;
  return held === 0 ? "" : `agents whose policy is newer than the store: ${held}`;
}

/** Returns the faulty servers, and then the state of the quorum. */
export function serverSubjects({ problems, quorum, summary }: ServerReport): Subjects {
  const subjects = new Map(
    problems.map(({ server, kind, detail }) => [`${kind}:${server}`, detail]),
  );
  const isQuorumNews = quorum === "lost" || (subjects.size > 0 && quorum !== "ok");
  return isQuorumNews ? subjects.set("quorum", summary) : subjects;
}

function expiring(expiries: readonly Expiry[], nowMs: number): Subjects {
  return new Map(
    expiries
      .filter((expiry) => isExpiring(expiry, nowMs))
      .map(({ kind, atMs, server }) => {
        const { name, renewal } = EXPIRY_KINDS[kind];
        const where = server === undefined ? "" : ` (${server})`;
        const date = new Date(atMs).toISOString().slice(0, "YYYY-MM-DD".length);
        return [`${kind}${where}`, `${name}${where} valid until ${date}; ${renewal}`];
      }),
  );
}

function lastRollback(log: ConfigLog): Observation["rollback"] {
  if (log.takenBack === undefined) return undefined;
  const { sequence, by } = log.takenBack;
  const detail = `commit ${sequence} was not confirmed in time, and commit ${by} reverts it`;
  return { commit: log.idAt(by) ?? "", detail };
}
