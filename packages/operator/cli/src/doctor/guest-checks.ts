import { count, listWorkloads, type Operator } from "@ringwall/client";
import { NetworkReader, NO_NETWORK } from "@ringwall/host-network";
import { ENABLE_NRI, fleetPoolChecks, WITHOUT_NRI } from "@ringwall/host-setup";
import {
  type Check,
  listed,
  MAX_LISTED,
  ok,
  warn,
  warnBetweenHosts,
} from "@ringwall/host-setup/check";
import {
  AgentState,
  type HostFacts,
  masqueradesOf,
  readHostFacts,
  type WorkloadRecord,
  type WorkloadStatus,
} from "@ringwall/wire";
import { noteNames, noteText } from "../output/container-notes.ts";
import { sourceChecks } from "./source-checks.ts";

/** Checks how the fleet's guests are enforced. Returns nothing for a fleet without guests. */
export async function readGuestChecks(
  operator: Operator,
  statuses: readonly WorkloadStatus[],
): Promise<readonly Check[]> {
  const needsRecords = statuses
    .map(({ facts }) => readHostFacts(facts))
    .some(({ guestSource, routedPool }) => guestSource === "nri" || routedPool.length > 0);
  const records = needsRecords ? (await listWorkloads(operator)).workloads : [];
  // The CLI also runs where there is no netlink.
  const { routes } = await new NetworkReader().read().catch(() => NO_NETWORK);
  return [...guestChecks(statuses, records), ...fleetPoolChecks(statuses, records, routes)];
}

/** Derives the checks of `readGuestChecks` from the fleet's statuses and registry records. */
export function guestChecks(
  statuses: readonly WorkloadStatus[],
  records: readonly WorkloadRecord[],
): readonly Check[] {
  const hostsWith = (source: HostFacts["guestSource"]) =>
    statuses.filter(({ facts }) => readHostFacts(facts).guestSource === source);
  const withNetworks = new Set(
    records.filter(({ guestNetworks }) => guestNetworks.length > 0).map(({ id }) => id),
  );
  const nri = hostsWith("nri");
  const withoutNri = hostsWith("registry");
  const lackNetworks = nri.filter(({ workload, facts }) => {
    const { guestNetworks } = readHostFacts(facts);
    return (
      guestNetworks === "unused" || (guestNetworks === "not-given" && !withNetworks.has(workload))
    );
  });
  const checks: Check[] = [];
  if (withoutNri.length > 0) {
    const todo = `${WITHOUT_NRI}; ${ENABLE_NRI}; until then, their agents need agent.pods=registry or --pods registry`;
    checks.push(warn("nodes without NRI", listedIds(withoutNri), todo));
  } else if (nri.length > 0) {
    checks.push(ok("pod addresses", `from NRI on ${count(nri.length, "node")}`));
  }
  if (lackNetworks.length > 0) {
    const todo = "pods that start while the agent is down are open; set --guest-networks";
    checks.push(warn("unknown pod CIDRs", listedIds(lackNetworks), todo));
  }
  return [
    ...checks,
    ...strandedGuestChecks(statuses),
    ...masqueradeChecks(statuses),
    ...containerNoteChecks(statuses),
    ...sourceChecks(statuses),
  ];
}

/** One warning for each kind of note that the connected hosts have about their containers. */
function containerNoteChecks(statuses: readonly WorkloadStatus[]): readonly Check[] {
  const notes = statuses
    .filter(({ state }) => state !== AgentState.OFFLINE)
    .flatMap(({ workload, containerNotes }) => containerNotes.map((note) => ({ workload, note })));
  return [...Map.groupBy(notes, ({ note }) => note.kind)].map(([kind, hosts]) => {
    const shown = hosts
      .slice(0, MAX_LISTED)
      .map((each) => `${each.workload}: ${noteNames(each.note)}`);
    const more = hosts.length - shown.length;
    const found = [...shown, ...(more > 0 ? [`and on ${count(more, "more host")}`] : [])];
    const { subject, todo } = noteText(kind);
    return warn(subject, found.join("; "), todo);
  });
}

/** A guest whose registered host is offline has no current status, so its new host's row names it. */
function strandedGuestChecks(statuses: readonly WorkloadStatus[]): readonly Check[] {
  const offline = new Set(
    statuses.filter(({ state }) => state === AgentState.OFFLINE).map(({ workload }) => workload),
  );
  return statuses
    .flatMap(({ workload: host, foreignGuests }) => {
      const ids = foreignGuests.map(({ workload }) => workload).filter((id) => offline.has(id));
      if (ids.length === 0 || offline.has(host)) return [];
      const todo = `${host} lists them, and their own host is offline; for each that has moved, run \`ringwall workload admit ID --host ${host}\``;
      return [warn("moved guests", listed(ids), todo)];
    })
    .slice(0, MAX_LISTED);
}

function masqueradeChecks(statuses: readonly WorkloadStatus[]): readonly Check[] {
  const guests = statuses.filter((status) => masqueradesOf(status).length > 0);
  // An agent that cannot read its NAT rules gives another detail.
  const byDetail = new Map<string, WorkloadStatus[]>();
  for (const status of guests) {
    const detail = masqueradesOf(status)[0]?.detail || "its host masquerades it";
    const group = byDetail.get(detail) ?? [];
    group.push(status);
    byDetail.set(detail, group);
  }
  const todo =
    "a rule that allows the host admits the guest, unless a deny names the guest; route the guests' network instead (docs/setup/guests.md)";
  return [...byDetail]
    .slice(0, MAX_LISTED)
    .map(([detail, group]) =>
      warnBetweenHosts("masqueraded guests", listedIds(group), `${detail}; ${todo}`),
    );
}

function listedIds(statuses: readonly WorkloadStatus[]): string {
  return listed(statuses.map(({ workload }) => workload));
}
