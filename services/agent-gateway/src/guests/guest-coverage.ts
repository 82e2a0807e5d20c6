import {
  createGuestGap,
  type GuestGap,
  GuestGapKind,
  isFilterGap,
  readHostFacts,
} from "@ringwall/wire";
import type { GuestRecord } from "../logs/guest-index.ts";
import type { SharedAddress } from "../logs/shared-addresses.ts";
import type { GuestCoverage } from "../status/session-status.ts";
import type { HostedGuests } from "./hosted-guests.ts";

/**
 * Decides how far a guest's rules are in force. `listing` is another host's listing of the guest. That
 * and `shared` depend on what another host reports, so neither may hold up a rollout.
 */
export function coverageOf(
  hosted: HostedGuests,
  workload: string,
  record: GuestRecord | undefined,
  listing: GuestGap | undefined,
  shared: SharedAddress | undefined,
): GuestCoverage {
  const host = hosted.link.agent.workload;
  const gaps = ownGaps(hosted, workload, record).map((gap) => withDetail(gap, host));
  const isUnbound = hosted.unbound.has(workload) && record?.addresses !== "";
  const isUnlisted = gaps.some(({ kind }) => kind === GuestGapKind.UNLISTED);
  const lacksAddress = `${host} has this guest's policy, but knows no address of the guest`;
  const detail = hostProblem(hosted) || (isUnbound && !isUnlisted ? lacksAddress : "");
  const isEnforceable = detail === "" && !gaps.some(isFilterGap);
  const elsewhere = listing === undefined ? [] : [withDetail(listing, host)];
  const sharing = shared === undefined ? [] : [sharedGap(workload, shared)];
  const first = elsewhere[0] ?? gaps.find(isFilterGap) ?? sharing[0];
  if (first === undefined) return { cause: detail, isEnforceable, gaps };
  // Readers trust the rules outside of the gaps, so a wider problem must be among them.
  const wide = detail === "" ? [] : [createGuestGap({ workload, detail })];
  const cause = elsewhere[0]?.detail ?? (detail || first.detail);
  return { cause, isEnforceable, gaps: [...elsewhere, ...wide, ...gaps, ...sharing] };
}

/** Both guests get the same detail, so that `doctor` lists them together. */
function sharedGap(workload: string, { address, holders }: SharedAddress): GuestGap {
  const both = holders.map((each) => `${each.workload} on ${each.host}`).join(" and ");
  return createGuestGap({
    workload,
    kind: GuestGapKind.SHARED_ADDRESS,
    addresses: [address],
    host: holders.find((each) => each.workload !== workload)?.host ?? "",
    detail: `${both} share ${address}, so a third host cannot tell them apart; give each host its own subnet`,
  });
}

function hostProblem({ link, takesGuests, problem }: HostedGuests): string {
  const host = link.agent.workload;
  if (!takesGuests) {
    return `the agent of ${host} takes no guests; start a current agent with --pods or --guests`;
  }
  return problem === "" ? "" : `${host} cannot filter its guests' packets: ${problem}`;
}

function ownGaps(
  { link: { agent }, gaps, unbound }: HostedGuests,
  workload: string,
  record: GuestRecord | undefined,
): readonly GuestGap[] {
  const isUnboundAndNoPod = record?.instance === "" && unbound.has(workload);
  if (isUnboundAndNoPod && readHostFacts(agent.profile.facts).takesOnlyPods) {
    const detail = `${agent.workload} binds only pods; ${admit(workload, "HOST")} with a host that has --guests`;
    return [createGuestGap({ workload, kind: GuestGapKind.UNLISTED, detail })];
  }
  return gaps.get(workload) ?? [];
}

function withDetail(gap: GuestGap, host: string): GuestGap {
  return gap.detail === "" ? createGuestGap({ ...gap, detail: describe(gap, host) }) : gap;
}

function describe({ kind, workload, host: other }: GuestGap, host: string): string {
  switch (kind) {
    case GuestGapKind.LISTED_ELSEWHERE:
      return `${other} lists this guest of ${host}; if it has moved, ${admit(workload, other)}, or else remove it from that guests file`;
    case GuestGapKind.UNLISTED:
      return `${host} does not list this guest; if it has moved, ${admit(workload, "HOST")}, or else add it to the guests file, as [] if it is not running`;
    default:
      return `see the log of the agent on ${host}`;
  }
}

function admit(guest: string, host: string): string {
  return `run \`ringwall workload admit ${guest} --host ${host}\``;
}
