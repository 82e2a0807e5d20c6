/** The checks of what a change does to hosts. */
import { count, OperatorError } from "@ringwall/basics";
import { formatIdList } from "@ringwall/client";
import type { Check, CheckOptions } from "./facts.ts";

/** Refuses a route that would take over a Service that Ringwall needs. */
export const essential: Check = ({ essential: [first, ...lines] = [] }) =>
  first === undefined ? undefined : new OperatorError("refused", first, { lines });

/**
 * Requires the number of hosts that become enforced with no inbound rule. Without it, only pods that a
 * NetworkPolicy isolates may be closed, as is usual for a worker. A quarantine closes hosts on purpose.
 */
export const closed: Check = ({ modes, change }, { expectClosed }) => {
  if (modes === undefined || change?.editsQuarantines === true) return undefined;
  const { closed: ids, isolated = [] } = modes;
  if (ids.length === (expectClosed ?? isolated.length)) return undefined;
  const what = `${count(ids.length, "workload")} would be enforced with no inbound traffic allowed`;
  const reason = `${what}${expectedText(expectClosed)}`;
  return new OperatorError("refused", `${reason}; nothing was written`, {
    reason,
    lines: ids,
    hint: `add a rule that allows inbound traffic, or pass --expect-closed ${ids.length} if this is intended`,
    data: { closed: ids },
  });
};

/**
 * Modes set by restored inventory documents apply automatically. Hosts that were enforced later, by
 * documents that the restored tree lacks, leave enforced mode only if `--expect-unenforced` gives their number.
 */
export const unenforced: Check = ({ modes, returnsTo }, { expectUnenforced }) => {
  if (modes === undefined || returnsTo === undefined) return undefined;
  const { kept } = modes;
  if (kept.length === (expectUnenforced ?? 0)) return undefined;
  const reason = `${count(kept.length, "host")} enforced since ${returnsTo}${expectedText(expectUnenforced)}`;
  return new OperatorError("refused", `${reason}; nothing was restored`, {
    reason,
    lines: kept,
    hint: `add --expect-unenforced ${kept.length} to take them out of enforced mode`,
    data: { kept },
  });
};

/** Requires the number of agents that a change freezes. */
export const frozen: Check = ({ modes }, { expectFrozen = 0 }) => {
  const { frozen: ids = [] } = modes ?? {};
  if (modes === undefined || ids.length === expectFrozen) return undefined;
  const what = `this change would freeze ${count(ids.length, "agent")}`;
  const reason = `${what}${expectedText(expectFrozen || undefined)}`;
  return new OperatorError("refused", `${reason}; nothing was written`, {
    reason,
    lines: ids,
    hint:
      ids.length === 0
        ? "omit --expect-frozen"
        : `they would miss all updates; upgrade them, or pass --expect-frozen ${ids.length}`,
    data: { frozen: ids },
  });
};

/** Requires a way back, or a reason, for a change that closes a fallback port such as SSH to some sources. */
export const lockedOut: Check = ({ lockOuts = [], lacksDeadline }, options) => {
  if (lockOuts.length === 0 || acceptsLockOuts(options)) return undefined;
  const { size } = new Set(lockOuts.flatMap(({ workloads }) => workloads));
  const reason = `this could lock you out of ${size === 0 ? "enforced hosts" : count(size, "enforced host")}`;
  return new OperatorError("refused", `${reason}; nothing was written`, {
    reason,
    lines: lockOuts.flatMap(({ ports, workloads, cause }) =>
      cause === undefined
        ? `fewer sources reach ${ports} on ${formatIdList(workloads)}`
        : [`fewer sources may reach ${ports}`, `cannot tell on which hosts: ${cause}`],
    ),
    hint: lacksDeadline
      ? "check that the rules still let you in, then add --override REASON"
      : "add --confirm-within 10m, check that you still get in, and run `ringwall confirm`; or add --override REASON",
    data: { lockOuts },
  });
};

/** True if `lockedOut` passes whatever a change does. */
export function acceptsLockOuts({ confirmWithin, override }: CheckOptions): boolean {
  return confirmWithin !== undefined || Boolean(override);
}

/** Refuses to remove a host that is connected, or can still log in. */
export const members: Check = ({ members: hosts = [] }, { override }) =>
  (override ? [] : hosts).map(({ id, isConnected }) => {
    const [state, reason, hint] = isConnected
      ? [
          "is connected",
          "Deny rules forget a removed host, although it still runs.",
          "stop that machine first",
        ]
      : [
          "can still log in",
          "Only the root keys can end its login, and only while it is registered.",
          "name their directory with --keys",
        ];
    return new OperatorError("refused", `${id} ${state}; nothing was written`, {
      lines: [reason],
      hint: `${hint}, or add --override REASON`,
    });
  });

function expectedText(expected: number | undefined): string {
  return expected === undefined ? "" : `, ${expected} expected`;
}
