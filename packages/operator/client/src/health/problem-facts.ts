/** Turns the API's answers into the facts of the catalogue of problems. */
import { isDelayed } from "@ringwall/analysis";
import { type Facts, isOfflineAndBehind } from "@ringwall/problems";
import {
  Absence,
  AgentState,
  EnforcementMode,
  failsToEnforce,
  isUnsupportedAgent,
  notEnforcingCause,
  type RenderSummary,
  type ServiceStatusResponse,
  type WorkloadStatus,
} from "@ringwall/wire";

/** Returns what the services' own answers show. */
export function serviceFacts(services: readonly ServiceStatusResponse[]): Facts {
  return {
    services,
    storeWarnings: services.find(({ storeWarnings }) => storeWarnings.length > 0)?.storeWarnings,
    overdueBackup: services.find(({ overdueBackup }) => overdueBackup)?.overdueBackup,
    history: services.find(({ history }) => history)?.history,
    expiringTokens: services.find(({ expiringTokens }) => expiringTokens)?.expiringTokens?.tokens,
    refusedWrites: [...new Set(services.flatMap(({ refusedWrites }) => refusedWrites))],
    freezes: services.flatMap(({ leaseFreezes }) => leaseFreezes),
    hasAlertSinks: services.some(({ hasAlertSinks }) => hasAlertSinks),
  };
}

export function renderFacts(summary: RenderSummary | undefined): Facts {
  return { routes: summary?.routes, annotations: summary };
}

/** Returns what delivery states show. Each workload must be listed once, also the `quarantined` ones. */
export function workloadFacts(
  statuses: readonly WorkloadStatus[],
  quarantined: readonly string[] = [],
): Facts {
  const ids = new Set(quarantined);
  const isolated = new Map(
    statuses.filter(({ workload }) => ids.has(workload)).map((each) => [each.workload, each]),
  );
  const absent = statuses.filter(({ state }) => state === AgentState.OFFLINE);
  return {
    agents: statuses,
    quarantines: quarantined.map((id) => ({ id, status: isolated.get(id) })),
    behind: absent.filter(isOfflineAndBehind),
    missingAgents: absent.flatMap((status) => {
      const { absence } = status;
      if (absence === Absence.UNSPECIFIED || absence === Absence.EXPECTED) return [];
      const isEnforced = absence !== Absence.NOT_ENFORCED;
      return { id: status.workload, isEnforced, detail: status.detail };
    }),
    delayed: statuses
      .filter((status) => isDelayed(status) && mayBeEnforced(status.mode))
      .map(({ workload, detail }) => ({ id: workload, detail })),
    unsupportedAgents: statuses
      // A host without a key cannot connect, so there is nothing to upgrade.
      .filter((status) => isUnsupportedAgent(status) && status.absence !== Absence.EXPECTED)
      .filter(({ state }) => state !== AgentState.REMOVED)
      .map(({ workload, agentVersion }) => ({ id: workload, release: agentVersion })),
    fileBackends: statuses
      .filter(
        ({ facts, absence }) =>
          notEnforcingCause(facts) === "file-backend" && absence !== Absence.EXPECTED,
      )
      .map(({ workload, facts, mode }) => ({
        id: workload,
        isEnforced: failsToEnforce(facts, mode),
      })),
  };
}

/** A gateway knows the mode only of a policy that it has loaded. */
function mayBeEnforced(mode: EnforcementMode): boolean {
  return mode !== EnforcementMode.VISIBILITY && mode !== EnforcementMode.SIMULATION;
}
