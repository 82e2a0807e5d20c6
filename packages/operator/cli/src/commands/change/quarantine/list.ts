import {
  count,
  type FleetSnapshot,
  findQuarantineGaps,
  findSharedAddresses,
  findUnenforced,
  hasRenderer,
  readFleet,
  tryListStatus,
} from "@ringwall/client";
import { findQuarantines, type Quarantine } from "@ringwall/policy";
import { normalizeCidr } from "@ringwall/rendered";
import type { Session } from "../../../session.ts";
import { gapLines, sharedAddressLines } from "./report.ts";
import { findServingPods, servingPodLines } from "./services.ts";

/** Converts a quarantine to its `--json` form. */
export function quarantineJson(quarantine: Quarantine): Quarantine {
  const { workload, addresses, allowedPrefixes, allowedWorkloads } = quarantine;
  return { workload, addresses, allowedPrefixes, allowedWorkloads };
}

/** Formats quarantines as a table of their denied addresses and allowed sources. */
export function quarantineTable(
  { out }: Session,
  { records }: FleetSnapshot,
  quarantines: readonly Quarantine[],
): string[] {
  const allowed = ({ allowedWorkloads, allowedPrefixes }: Quarantine) => {
    const named = allowedWorkloads.flatMap(
      (id) => records.get(id)?.addresses.map(normalizeCidr) ?? [],
    );
    return [...allowedWorkloads, ...allowedPrefixes.filter((prefix) => !named.includes(prefix))];
  };
  return out.table<Quarantine>(
    [
      { title: "WORKLOAD", cell: ({ workload }) => workload },
      {
        title: "DENIED ADDRESSES",
        cell: ({ addresses }) => addresses.join(" ") || "none known",
        flexible: true,
        whole: true,
      },
      {
        title: "REACHABLE FROM",
        cell: (quarantine) => allowed(quarantine).join(" ") || "-",
        flexible: true,
        whole: true,
      },
    ],
    quarantines,
  );
}

/** `ringwall quarantine --list`. */
export async function listQuarantines(session: Session): Promise<void> {
  const operator = await session.operator();
  const fleet = await readFleet(operator);
  const quarantines = findQuarantines(fleet.configuration);
  if (quarantines.length === 0) {
    session.out.result({ quarantines }, () => ["no workload is quarantined"]);
    return;
  }
  const statuses = (await tryListStatus(operator)) ?? [];
  const notCut = findQuarantineGaps(fleet, statuses, quarantines, await hasRenderer(operator));
  const unenforced = findUnenforced(fleet, statuses, quarantines);
  const sharedAddresses = findSharedAddresses(fleet, quarantines);
  const servingPods = findServingPods(fleet, quarantines);
  const data = { unenforced, sharedAddresses, notCut, servingPods };
  session.out.result({ quarantines: quarantines.map(quarantineJson), ...data }, () => [
    ...quarantineTable(session, fleet, quarantines),
    session.out.paint.dim(count(quarantines.length, "quarantine")),
    ...unenforced.map(({ workload, reason, command }) =>
      session.out.paint.red(`${workload} is NOT ENFORCED: ${reason}; run \`${command}\``),
    ),
    ...sharedAddressLines(sharedAddresses).map(session.out.paint.yellow),
    "",
    ...servingPodLines(servingPods),
    ...gapLines(notCut),
  ]);
}
