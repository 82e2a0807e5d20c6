/** A masqueraded guest's host drops the calls that their receiver denies that guest by name. */

import { isIpv6 } from "@ringwall/addresses";
import { type EffectiveWorkload, type PolicyRule, siteOf } from "@ringwall/policy";
import { lastRoutesOf } from "../connections/address-classes.ts";
import { hasNamedDenials, NamedDenials } from "../connections/named-denials.ts";
import { withHosts } from "../connections/selector-filters.ts";
import { spansOf } from "../explain/connection-paths.ts";
import type { RuleVerdict } from "../explain/explanation.ts";
import { denyReason, reasonFor } from "../explain/reasons.ts";
import { RemoteAddresses } from "../explain/remote-addresses.ts";
import { ruleVerdict } from "../explain/rule-verdict.ts";
import { agentReport } from "./agent-report.ts";
import { type Decide, endsOf, type Question, routesAt } from "./question.ts";
import { type ConnectionVerdict, canPass, withGap, withNote } from "./verdict.ts";

/** Says who applies a deny that names a masqueraded guest. */
export function droppedText(host: string, guest: string): string {
  return `${host} masquerades ${guest}, so it applies this deny itself, in every mode of ${guest}`;
}

/** Returns the verdict of `decide`, unless the guest's host drops the connection first. */
export function withReceiverDenials(question: Question, decide: Decide): ConnectionVerdict {
  const { configuration, fleet, protocol } = question;
  const verdict = decide(question);
  const { source, destination } = endsOf(question, verdict);
  const host = fleet.hosts.get(source);
  if (host === undefined || destination === "" || !hasNamedDenials(configuration)) return verdict;
  if (!canPass(verdict) && (verdict.deniedBy?.rule || verdict.deniedBy?.end === "source"))
    return verdict;
  // The guest's host drops only the calls to the receiver's registered addresses.
  const report = fleet.guests.get(destination);
  if (report?.isAbsent) return verdict;
  const mayBeUnlisted = report?.hasOtherAddresses && question.to === destination;
  const ends = [source, destination].flatMap((id) => fleet.find(id));
  const denials = new NamedDenials(
    configuration,
    withHosts(ends, (id) => fleet.find(id)),
  );
  const [guest, receiver] = [denials.get(source), denials.get(destination)];
  if (guest === undefined || receiver === undefined) return verdict;
  // Only a masqueraded container's published ports are rendered.
  if (question.dialledPort !== undefined && receiver.workload.local === undefined) return verdict;
  const found = versionsOf(question).flatMap((version) =>
    spansOf(question, version).flatMap((span) =>
      denials.of(source, destination, { version, protocol, span }),
    ),
  );
  const rule = found.includes(undefined)
    ? undefined
    : describe(question, guest, receiver, found[0]);
  if (rule === undefined) return verdict;
  const { exemption, gaps } = agentReport(question, "source", source);
  if (exemption !== undefined) return gaps.reduce(withGap, withNote(verdict, exemption.why));
  const deniedBy = { end: "destination", workload: destination, rule } as const;
  const denied: ConnectionVerdict = {
    ...(verdict.destination !== undefined && { destination: verdict.destination }),
    ...(verdict.outbound && { outbound: verdict.outbound }),
    mode: receiver.mode,
    addresses: routesAt(question, "source"),
    allowed: false,
    by: "none",
    alwaysAccept: false,
    uncovered: [],
    rules: [],
    deniedBy,
    inboundDeniedBy: deniedBy,
    ...reasonFor("denied", denyReason({ deniedBy, passedBy: [], nearest: undefined })),
    gaps: [],
    notes: [droppedText(host, source)],
  };
  const all = mayBeUnlisted && report.problem ? [...gaps, report.problem] : gaps;
  return canPass(verdict) ? all.reduce(withGap, denied) : denied;
}

/** A source calls the addresses of its own IP versions, or the others if there are none. */
function versionsOf(question: Question): (4 | 6)[] {
  const [sources = [], destinations = []] = (["source", "destination"] as const).map((end) => [
    ...new Set(routesAt(question, end).map((route) => (isIpv6(route) ? 6 : 4))),
  ]);
  const common = destinations.filter((version) => sources.includes(version));
  return common.length > 0 ? common : destinations;
}

/** Describes a rule as it matches the guest on the guest's own host. */
function describe(
  question: Question,
  guest: EffectiveWorkload,
  receiver: EffectiveWorkload,
  rule: PolicyRule | undefined,
): RuleVerdict | undefined {
  const { configuration, protocol } = question;
  const ruleset = configuration.rulesets.find(({ name }) => name === rule?.origin?.ruleset);
  if (ruleset === undefined || rule?.origin === undefined) return undefined;
  const end = { site: siteOf(guest.workload), isInbound: true };
  const query = {
    local: receiver,
    remote: new RemoteAddresses(lastRoutesOf(guest.workload), [guest], new Map(), [], end),
    remoteName: guest.workload.id,
    interface: undefined,
    services: new Map(configuration.services.map(({ name, entries }) => [name, entries])),
    protocol,
    spans: versionsOf(question).flatMap((version) => spansOf(question, version)),
  };
  return ruleVerdict(query, ruleset, rule.origin);
}
