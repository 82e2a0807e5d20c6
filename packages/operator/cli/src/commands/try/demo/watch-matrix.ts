import { setTimeout as delay } from "node:timers/promises";
import { OperatorError } from "@ringwall/basics";
import { type FleetSnapshot, listStatus, readFleet, workloadViews } from "@ringwall/client";
import {
  type Cell,
  cellsOf,
  isDeclared,
  observe,
  type Peer,
  probeTargets,
  targetText,
} from "@ringwall/devenv";
import { enforcesLatestPolicy } from "@ringwall/wire";
import type { BusOperator } from "../../../connection/bus-operator.ts";
import type { StartUpRetry } from "../../../connection/start-up-retry.ts";
import type { Session } from "../../../session.ts";
import { cliInvocation, type DevAccess } from "../dev/try-commands.ts";
import { mismatches, type ProbeMatrix, probeMatrixLines } from "./probe-matrix.ts";

/** Options of `watchMatrix`. */
export interface WatchOptions {
  /** Returns after the first round of probes with every workload SYNCED. */
  readonly once: boolean;
  readonly timeoutMs: number;
  readonly reach: DevAccess;
  readonly signal: AbortSignal;
  readonly retry: StartUpRetry;
}

const PROBE_INTERVAL_MS = 3_000;
const PROBE_TIMEOUT_MS = 400;
/** Retries before a mismatch is reported, because a policy change may still be rolling out. */
const MISMATCH_RETRIES = 5;

/** Repeatedly probes every connection and shows the results against the policy. */
export async function watchMatrix(
  operator: BusOperator,
  session: Session,
  peers: ReadonlyMap<string, Peer>,
  options: WatchOptions,
): Promise<void> {
  const { out } = session;
  const until = performance.now() + options.timeoutMs;
  let lastFrame = "";
  while (!options.signal.aborted) {
    const synced = await options.retry("the agents' states", () => isSynced(operator));
    if (synced) {
      const matrix = await options.retry("the policies", () => probeConnections(operator, peers));
      const lines = probeMatrixLines(out, matrix);
      const text = lines.join("\n");
      if (text !== lastFrame) {
        out.event(matrixEvent(matrix), () => ["", ...lines]);
        if (lastFrame === "" && !options.once) out.note(tryLines(options.reach));
      }
      lastFrame = text;
      if (options.once) {
        throwOnMismatch(matrix);
        return;
      }
    } else if (lastFrame === "" && performance.now() > until) {
      const seconds = options.timeoutMs / 1000;
      throw new OperatorError("not-converged", `not every workload is SYNCED after ${seconds} s`);
    }
    await delay(synced ? PROBE_INTERVAL_MS : 300, undefined, { signal: options.signal }).catch(
      () => undefined,
    );
  }
}

function throwOnMismatch(matrix: ProbeMatrix): void {
  const wrong = mismatches(matrix);
  if (wrong.length === 0) return;
  throw new OperatorError("refused", `${wrong.length} connections do not match the policy`);
}

async function isSynced(operator: BusOperator): Promise<boolean> {
  const [estate, statuses] = await Promise.all([readFleet(operator), listStatus(operator)]);
  // No probe depends on a name, so the demo also runs on a kernel where names cannot be learned.
  const lacksOnlyNames = (id: string) =>
    enforcesLatestPolicy(statuses.find(({ workload }) => workload === id));
  return workloadViews(estate, statuses).every(
    ({ id, state }) => state === "SYNCED" || (state === "DEGRADED" && lacksOnlyNames(id)),
  );
}

/** Probes every connection once, then retries mismatches against the latest configuration. */
async function probeConnections(
  operator: BusOperator,
  peers: ReadonlyMap<string, Peer>,
): Promise<ProbeMatrix> {
  const estate = await readFleet(operator);
  const workloads = estate.workloads.map(({ workload }) => workload);
  const cells = cellsOf(workloads, probeTargets);
  const observed = new Set<Cell>();
  let matrix = buildProbeMatrix(estate, cells, observed);
  let left = cells;
  for (let round = 0; round <= MISMATCH_RETRIES && left.length > 0; round += 1) {
    const outcomes = await observe(peers, left, PROBE_TIMEOUT_MS * (round + 1));
    for (const [cell, outcome] of outcomes) {
      if (outcome === "open") observed.add(cell);
      else observed.delete(cell);
    }
    if (mismatches(matrix).length > 0) {
      matrix = buildProbeMatrix(await readFleet(operator), cells, observed);
    }
    left = mismatches(matrix);
  }
  return matrix;
}

function buildProbeMatrix(
  estate: FleetSnapshot,
  cells: readonly Cell[],
  observed: ReadonlySet<Cell>,
): ProbeMatrix {
  const workloads = estate.workloads.map(({ workload }) => workload);
  return {
    workloads,
    modes: new Map(estate.workloads.map(({ workload, mode }) => [workload.id, mode])),
    cells,
    declared: new Set(cells.filter((cell) => isDeclared(estate.configuration, workloads, cell))),
    observed,
  };
}

function matrixEvent(matrix: ProbeMatrix) {
  const wrong = mismatches(matrix);
  return {
    event: "matrix",
    tried: matrix.cells.length,
    passed: matrix.observed.size,
    modes: matrix.modes,
    mismatches: wrong.map((cell) => ({
      from: cell.from,
      to: cell.to,
      target: targetText(cell),
      source: cell.source,
      declared: matrix.declared.has(cell),
    })),
  };
}

function tryLines(reach: DevAccess): string[] {
  const ringwall = cliInvocation(reach);
  return [
    "",
    "See a guardrail and an outbound rule deny a connection:",
    `  ${ringwall} explain stg-api-1 payments-1 8444/tcp`,
    `  ${ringwall} explain payments-1 web-1 443/tcp`,
    "Change something in a second terminal and watch the effect:",
    `  ${ringwall} mode role=web,env=prod enforced --expect 2 --override demo`,
    `  ${ringwall} label batch-1 role=web`,
    `  ${ringwall} quarantine cart-1`,
    "Ctrl-C removes everything.",
  ];
}
