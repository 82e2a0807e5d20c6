/** Source NAT gives a guest its host's address, which the far end's inbound rules then evaluate. */

import { isIpv6 } from "@ringwall/addresses";
import { isLocalRoute } from "../connections/address-classes.ts";
import { ruleLabel } from "../explain/explanation.ts";
import { reasonFor } from "../explain/reasons.ts";
import { masqueradedRoutes } from "./guest-report.ts";
import { type Decide, endsOf, type Question, routesAt } from "./question.ts";
import { type ConnectionVerdict, canPass, withGap, withNote } from "./verdict.ts";

/** Says whose address the destination of a masqueraded guest sees. */
export function masqueradeText(host: string, guest: string, destination: string): string {
  return `${host} masquerades ${guest}, so ${destination} sees the address of ${host}`;
}

/** Returns the verdict that `decide` gives for the source address that arrives. */
export function withSourceNat(question: Question, decide: Decide): ConnectionVerdict {
  const { fleet } = question;
  const own = decide(question);
  const { source, destination } = endsOf(question, own);
  const host = fleet.hosts.get(source);
  // The guests' table sees a packet before source NAT, and one for the host gets none.
  if (host === undefined || destination === "" || destination === host) return own;
  if (fleet.hosts.get(destination) === host && !fleet.guests.get(destination)?.isAbsent) return own;
  if (fleet.records.get(source)?.node) return withClusterNat(question, own, host, decide);
  const masqueraded = masqueradedRoutes(
    fleet.guests.get(source),
    routesAt(question, "destination"),
  );
  const hidden = own.addresses.filter((route) => masqueraded.includes(route));
  const outer = fleet.outerRoutes(host, hidden);
  const from = (addresses: readonly string[]) =>
    decide({ ...question, source: { name: host, addresses } });
  const arriving = [...outer, ...own.addresses.filter((route) => !hidden.includes(route))];
  const [guest] = fleet.find(source);
  if (guest && outer.length > 0 && hidden.every((route) => isLocalRoute(guest, route))) {
    const seen = from(arriving);
    const message = masqueradeText(host, source, destination);
    // The host may use any of its addresses.
    if (seen.uncovered.some((route) => outer.includes(route)))
      return withGap(seen, { kind: "masquerade", workload: source, message });
    const escapesDenial = seen.allowed && !own.allowed && own.inboundDeniedBy?.rule !== undefined;
    if (!escapesDenial) return withNote(seen, message);
  }
  const unhidden = (route: string) => from(hidden.filter((each) => isIpv6(each) === isIpv6(route)));
  const differing = outer.find((route) => canPass(from([route])) !== canPass(unhidden(route)));
  if (differing === undefined) return own;
  const effect = effectText(from([differing]), unhidden(differing));
  const message = `${masqueradeText(host, source, destination)}${effect}`;
  const seen = from(arriving);
  const isLetIn = seen.allowed && !own.allowed;
  // The host may exempt this destination, or use another of its addresses.
  const passes = reasonFor("passes", message);
  return withGap(isLetIn ? { ...seen, by: "masquerade", ...passes } : seen, {
    kind: "masquerade",
    workload: source,
    message,
  });
}

/** Names the rule that lets the host in, and the rule for the guest that no longer matches. */
function effectText(asHost: ConnectionVerdict, asGuest: ConnectionVerdict): string {
  const [admitting] = canPass(asHost) ? asHost.rules : [];
  const missed = canPass(asHost) ? asGuest.inboundDeniedBy?.rule : asGuest.rules[0];
  const parts = [
    ...(admitting ? [`${ruleLabel(admitting)} lets it in`] : []),
    ...(missed ? [`${ruleLabel(missed)} does not ${missed.action ?? "allow"} it`] : []),
  ];
  return parts.length === 0 ? "" : `: ${parts.join(", and ")}`;
}

/**
 * Adds a gap if a pod calls a host whose rules treat the pod and its node differently. Most
 * clusters masquerade traffic to anything but pods, and the registry can't tell which do.
 */
function withClusterNat(
  question: Question,
  verdict: ConnectionVerdict,
  node: string,
  decide: Decide,
): ConnectionVerdict {
  const { fleet } = question;
  const { source, destination } = endsOf(question, verdict);
  if (fleet.records.get(destination)?.node !== "" || verdict.alwaysAccept === true) return verdict;
  const addresses = fleet.outerRoutes(node, verdict.addresses);
  if (addresses.length === 0) return verdict;
  const asNode = decide({ ...question, source: { name: node, addresses } });
  const acceptsNode = asNode.rules.length > 0;
  if (acceptsNode === verdict.rules.length > 0) return verdict;
  const message =
    "if the cluster masquerades this traffic (source NAT), it comes from the node: " +
    `the rules of ${destination} ${acceptsNode ? "allow" : "do not allow"} it from ${node}`;
  return canPass(asNode) === canPass(verdict)
    ? withNote(verdict, message)
    : withGap(verdict, { kind: "masquerade", workload: source, message });
}
