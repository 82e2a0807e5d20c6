import type { Configuration } from "@ringwall/policy";
import { GuestGapKind } from "@ringwall/wire";
import type { ConnectionQuery } from "../explain/connection-paths.ts";
import { percentText } from "../routes/route-warnings.ts";
import { withClusterSources } from "./cluster-sources.ts";
import { verdictOfEnds } from "./end-verdict.ts";
import type { FleetModel } from "./fleet-model.ts";
import { withHostBridges } from "./host-bridges.ts";
import { withNameGaps } from "./name-gaps.ts";
import { withOtherFirewalls } from "./other-firewalls.ts";
import { withPublishedPorts } from "./published-ports.ts";
import { withQuarantines } from "./quarantine-effects.ts";
import { type Decide, type Question, resolveQuestion } from "./question.ts";
import { withReceiverDenials } from "./receiver-denials.ts";
import { withSourceDrops } from "./source-drops.ts";
import { withSourceNat } from "./source-nat.ts";
import { translate } from "./translation.ts";
import { withUnknownAddresses } from "./unknown-addresses.ts";
import {
  type ConnectionVerdict,
  canPass,
  decidingDeadline,
  openness,
  type VerdictGap,
} from "./verdict.ts";

/**
 * What lies between a question and the rules, outermost first. A stage asks the stages after it, once or
 * for several variants of the question, and combines their verdicts.
 */
const STAGES: readonly ((question: Question, next: Decide) => ConnectionVerdict)[] = [
  withPublishedPorts,
  withHostBridges,
  withNameGaps,
  withUnknownAddresses,
  withClusterSources,
  withReceiverDenials,
  withSourceNat,
  withOtherFirewalls,
];

/** Explains a connection. One to a service passes if it does to every endpoint. Throws ExplainError. */
export function connectionVerdict(
  configuration: Configuration,
  fleet: FleetModel,
  query: ConnectionQuery,
): ConnectionVerdict {
  const translation = translate(configuration, fleet, query);
  if (translation === undefined) return directVerdict(configuration, fleet, query);
  const { service, isThroughKubeProxy, refusedShare } = translation;
  const all = translation.endpoints.map((target) => ({
    target,
    ...directVerdict(configuration, fleet, {
      ...query,
      isThroughKubeProxy,
      to: target.address,
      toHolder: target.workload,
      port: target.port,
    }),
  }));
  const { target, ...verdict } = all.reduce((a, b) => (openness(b) < openness(a) ? b : a));
  const passing = all.filter(({ allowed }) => allowed).length;
  const mayPass = !verdict.allowed && all.some(canPass);
  return {
    ...verdict,
    ...(mayPass && { mayPass }),
    service,
    ...(refusedShare && { refusedShare }),
    endpoints: all.map((each) => {
      const expires = decidingDeadline(each);
      return { ...each.target, allowed: each.allowed, by: each.by, ...(expires && { expires }) };
    }),
    ...distinctCaveats(
      [
        `the service ${service} sends it to ${target.workload}, port ${target.port}`,
        ...(all.length > 1 ? [`it passes to ${passing} of the ${all.length} endpoints`] : []),
        ...(refusedShare ? [`its route refuses ${percentText(refusedShare)} of the calls`] : []),
        ...verdict.notes,
      ],
      all.flatMap(({ gaps }) => gaps),
    ),
  };
}

function directVerdict(
  configuration: Configuration,
  fleet: FleetModel,
  query: ConnectionQuery,
): ConnectionVerdict {
  const question = resolveQuestion(configuration, fleet, query);
  const verdict = withSourceDrops(question, decideFrom(0, question));
  const shared = [query.from, query.to]
    .filter((id) => fleet.networkOwnerOf(id) !== id)
    .map((id) => `${id} is on the network of ${fleet.networkOwnerOf(id)}, and counts as that node`);
  const sharers = [question.from, question.to]
    .flatMap((end) => fleet.statuses.get(fleet.recordOf(end)?.id ?? "")?.guestGaps ?? [])
    .flatMap(({ kind, detail }) => (kind === GuestGapKind.SHARED_ADDRESS && detail ? detail : []));
  return {
    ...(question.to !== query.to && { destination: question.to }),
    ...verdict,
    ...distinctCaveats([...shared, ...verdict.notes, ...sharers], verdict.gaps),
  };
}

function decideFrom(index: number, question: Question): ConnectionVerdict {
  const stage = STAGES[index];
  if (stage === undefined) return withQuarantines(question, verdictOfEnds(question));
  return stage(question, (asked) => decideFrom(index + 1, asked));
}

function distinctCaveats(
  notes: readonly string[],
  gaps: readonly VerdictGap[],
): Pick<ConnectionVerdict, "notes" | "gaps"> {
  const byMessage = new Map(gaps.map((gap) => [gap.message, gap]));
  return { gaps: [...byMessage.values()], notes: [...new Set([...notes, ...byMessage.keys()])] };
}
