import {
  type AlwaysAcceptPort,
  count,
  exemptText,
  type FallbackPort,
  formatGroupName,
  insideLines,
  type MatrixLine,
  type MatrixSide,
  type MatrixView,
  omittedTexts,
  outsideLines,
  unlessDenied,
} from "@ringwall/client";

/** What `ringwall matrix` says, whatever the format. */
export interface MatrixReport {
  readonly lines: readonly MatrixLine[];
  /** Says how many cells have no line, and why. */
  readonly summary: string;
  readonly caveats: readonly Caveat[];
}

/** A warning that the lines are not the whole truth. */
export interface Caveat {
  readonly text: string;
  /** Set if it concerns one group, as a destination. */
  readonly called?: string;
  /** Set if it concerns one group, as a source. */
  readonly caller?: string;
}

/** What the rules alone do not show about a group of workloads. */
interface HostFacts {
  readonly enforced: (side: MatrixSide) => number;
  readonly alwaysOpen: (side: MatrixSide) => readonly AlwaysAcceptPort[];
  readonly alwaysSent: (side: MatrixSide) => readonly AlwaysAcceptPort[];
  readonly fallback: (side: MatrixSide) => readonly FallbackPort[];
  readonly fallbackSent: (side: MatrixSide) => readonly AlwaysAcceptPort[];
  readonly hasOutbound: boolean;
}

/** Lists only the cells that allow traffic, because a full matrix rarely fits a terminal. */
export function reportMatrix(
  view: MatrixView,
  by: string,
  { enforced, alwaysOpen, alwaysSent, fallback, fallbackSent, hasOutbound }: HostFacts,
): MatrixReport {
  const { rows, columns } = view;
  const lines = insideLines(view, by);
  const fromAnyone = columns.flatMap((side) => {
    const line = (
      caller: string | undefined,
      { length }: readonly string[],
      ports: string,
    ): MatrixLine => ({
      caller: caller ?? "(anyone)",
      called: formatGroupName(side, by),
      pairs: length === side.members.length ? "all" : `${length} of ${side.members.length}`,
      ports,
    });
    return [
      ...alwaysOpen(side).map(({ target, peer, workloads }) =>
        line(peer, workloads, `${target} (always-accept)`),
      ),
      ...fallback(side).map((port) =>
        line(undefined, port.workloads, `${port.target} (fallback${unlessDenied(port)})`),
      ),
    ];
  });
  const [sent = [], byFallback = []] = [alwaysSent, fallbackSent].map((portsOf) => [
    ...new Set(rows.flatMap(portsOf).map((port) => exemptText(port, "to"))),
  ]);
  const isOpen = (side: MatrixSide) => enforced(side) < side.members.length;
  const open = columns.filter(isOpen);
  const unfiltered = rows.filter(
    (row) => hasOutbound && isOpen(row) && !open.some(({ key }) => key === row.key),
  );
  const general = [
    ...omittedTexts(view),
    sent.length > 0 && `outbound rules do not filter ${sent.join(", ")} (always-send)`,
    byFallback.length > 0 && `only admin rules filter outbound ${byFallback.join(", ")} (fallback)`,
  ];
  const notEnforced = (side: MatrixSide): Caveat => {
    const { length } = side.members;
    const name = formatGroupName(side, by);
    const who = `${length - enforced(side)} of ${count(length, "workload")}`;
    const effect = hasOutbound ? "their agents block no traffic" : "all traffic passes";
    return {
      text: `${name}: ${who} not enforced, so ${effect}`,
      ...(hasOutbound && { caller: name }),
    };
  };
  return {
    lines: [...lines, ...outsideLines(view, by), ...fromAnyone],
    summary: `${lines.length} of ${rows.length * columns.length} cells; ${hasOutbound ? "the rules deny" : "no rule allows"} the others`,
    caveats: [
      ...general.flatMap((text) => (text ? [{ text }] : [])),
      ...open.map((side) => ({ ...notEnforced(side), called: formatGroupName(side, by) })),
      ...unfiltered.map(notEnforced),
    ],
  };
}
