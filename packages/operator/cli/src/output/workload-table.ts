import { count, keptEnforcedLines, shownState, type WorkloadView } from "@ringwall/client";
import { NAMESPACE_LABEL, NODE_LABEL } from "@ringwall/kubernetes";
import { labelText } from "./labels.ts";
import { modeCell, notEnforcingSummary } from "./not-enforcing.ts";
import type { Out } from "./out.ts";
import type { Paint } from "./paint.ts";
import { paintState } from "./states.ts";
import { type Column, tableFits } from "./table.ts";

type ColumnName = "id" | "host" | "labels" | "address" | "addresses" | "mode" | "version" | "state";

const REASON: Column<WorkloadView> = { title: "", cell: reasonOf, whole: true };

/** Returns a workload's labels as a key-value object. */
export function labelsOf(view: WorkloadView): Record<string, string> {
  return Object.fromEntries(view.labels.map(({ key, value }) => [key, value]));
}

/** Formats the latest version, as `acknowledged→latest` if the two differ. */
export function versionText(view: Pick<WorkloadView, "version" | "acked">): string {
  if (view.version === 0n && view.acked === 0n) return "-";
  return view.version === view.acked ? `${view.version}` : `${view.acked}→${view.version}`;
}

/**
 * Formats the workload table and its summary lines. Kubernetes gives each pod and node hundreds of
 * characters of labels, so a list with any of them is brief unless `isWide`.
 */
export function workloadTable(out: Out, views: readonly WorkloadView[], isWide: boolean): string[] {
  const isBrief = !isWide && views.some(isFromKubernetes);
  const synced = views.filter((view) => shownState(view) === "SYNCED").length;
  const stopped = views.filter((view) => view.stopped).length;
  return [
    ...(isBrief ? briefTable(out, views) : wideTable(out, views)),
    out.paint.dim(
      `${count(views.length, "workload")}, ${synced} synced${stopped === 0 ? "" : `, ${stopped} stopped`}`,
    ),
    ...(isBrief ? [out.paint.dim("--wide shows labels, versions and all addresses")] : []),
    ...notEnforcingSummary(out, views),
    ...keptEnforcedLines(views),
  ];
}

function isFromKubernetes({ labels }: WorkloadView): boolean {
  return labels.some(({ key }) => key === NAMESPACE_LABEL || key === NODE_LABEL);
}

function wideTable(out: Out, views: readonly WorkloadView[]): string[] {
  const { id, host, labels, addresses, mode, version, state } = columns(out.paint);
  const hosts = views.some((view) => view.host !== undefined) ? [host] : [];
  return out.table([id, ...hosts, labels, addresses, mode, version, state, REASON], views);
}

/** Ids are never broken, so that they can be copied. Columns that do not fit are left out. */
function briefTable(out: Out, views: readonly WorkloadView[]): string[] {
  const { id, host, address, mode, state } = columns(out.paint);
  const shown = [[host, address, mode], [host, mode], [address, mode], [mode]]
    .map((middle) => [id, ...middle, state])
    .find((each) => tableFits(each, views, out.columns));
  return out.table([...(shown ?? [id, state]), REASON], views);
}

/** Returns the note at the end of a workload's row. Empty if nothing is wrong. */
export function reasonOf({ state, detail, notEnforcing, sourceDrops }: WorkloadView): string {
  const reason = state === "SYNCED" ? sourceDrops?.[0]?.detail : detail;
  const notes = [notEnforcing === "file-backend" && "not enforcing", reason];
  return notes.filter(Boolean).join("; ");
}

function columns(paint: Paint): Record<ColumnName, Column<WorkloadView>> {
  return {
    id: { title: "WORKLOAD", cell: (view) => paint.bold(view.id) },
    host: { title: "HOST", cell: (view) => view.host ?? "-" },
    labels: { title: "LABELS", cell: (view) => labelText(labelsOf(view)), flexible: true },
    address: { title: "ADDRESS", cell: (view) => view.addresses[0] ?? "-" },
    addresses: {
      title: "ADDRESSES",
      cell: (view) => view.addresses.join(" ") || "-",
      flexible: true,
    },
    mode: { title: "MODE", cell: (view) => modeCell(view, paint) },
    version: { title: "VERSION", cell: versionText, align: "right" },
    state: { title: "STATE", cell: (view) => paintState(shownState(view), paint) },
  };
}
