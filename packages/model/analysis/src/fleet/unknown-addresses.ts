/** Gaps for ends whose address the registry lacks: absent guests, and link-local addresses. */
import { packetCidr } from "@ringwall/addresses";
import { containsCidr } from "@ringwall/policy";
import { hostRoute } from "../connections/address-classes.ts";
import { prefixesOf } from "../connections/compared-fleet.ts";
import { type Decide, endsOf, type Question, routesAt } from "./question.ts";
import { type ConnectionVerdict, canPass, withGap, withNote } from "./verdict.ts";

/** Returns the verdict of `decide`, with a gap for each such end that can reverse it. */
export function withUnknownAddresses(question: Question, decide: Decide): ConnectionVerdict {
  const { fleet } = question;
  let verdict = decide(question);
  const ends = endsOf(question, verdict);
  if (ends.source === ends.destination) return verdict;
  const absent = (["source", "destination"] as const).filter(
    (end) => fleet.guests.get(ends[end])?.isAbsent,
  );
  const lost = absent.filter((end) => fleet.records.get(ends[end])?.addresses.length === 0);
  const unknown = lost.filter((end) => question[end] === undefined);
  const anywhere = { ...question };
  for (const end of unknown) anywhere[end] = { addresses: unheldPrefixes(question) };
  const isOpenSomewhere = !verdict.allowed && unknown.length > 0 && canPass(decide(anywhere));
  for (const end of lost) {
    const workload = ends[end];
    const message = `the registry has no address of ${workload}, so rules that select it miss it`;
    if (isOpenSomewhere && unknown.includes(end))
      verdict = withGap(verdict, { kind: "address-lost", workload, message });
    else if (end === "source" || verdict.outbound) verdict = withNote(verdict, message);
  }
  if (absent.includes("source") && !canPass(verdict))
    verdict = withUnknownNat(anywhere, verdict, decide);
  // Its registered host may still run the guest, and then always reaches it.
  const isFromHost = fleet.hosts.get(ends.destination) === ends.source;
  // The host that runs the guest now may close it, as a guest without a policy.
  for (const end of canPass(verdict) || isFromHost ? absent : []) {
    const problem = fleet.guests.get(ends[end])?.problem;
    if (problem !== undefined) verdict = withGap(verdict, problem);
  }
  return withLinkLocal(question, verdict);
}

/** A host reports masquerading only for the guests that it binds. */
function withUnknownNat(
  question: Question,
  verdict: ConnectionVerdict,
  decide: Decide,
): ConnectionVerdict {
  const { fleet } = question;
  const { source, destination } = endsOf(question, verdict);
  const host = fleet.guests.get(source)?.likelyHost ?? "";
  const addresses = fleet.outerRoutes(host, routesAt(question, "source"));
  const isLocal = (fleet.hosts.get(destination) ?? destination) === host;
  if (isLocal || !canPass(decide({ ...question, source: { addresses } }))) return verdict;
  const message = `if ${host} masquerades ${source}, then ${destination} lets it in as ${host}`;
  return withGap(verdict, { kind: "masquerade", workload: source, message });
}

/** Returns one prefix for each range of addresses outside the fleet that rules can tell apart. */
function unheldPrefixes({ configuration, fleet }: Question): string[] {
  const all = new Set(["0.0.0.0/0", "::/0", ...prefixesOf(configuration).map(packetCidr)]);
  return [...all].filter((prefix) => fleet.recordOf(prefix) === undefined);
}

function withLinkLocal(question: Question, verdict: ConnectionVerdict): ConnectionVerdict {
  const { fleet, from, to } = question;
  const address = [from, to].find((name) => {
    const route = hostRoute(name);
    return route && containsCidr("fe80::/10", route) && fleet.recordOf(route) === undefined;
  });
  if (address === undefined || !verdict.allowed) return verdict;
  const { source, destination } = endsOf(question, verdict);
  const message = `${address} is link-local: an enforced workload that has it may drop this`;
  return withGap(verdict, { kind: "link-local", workload: source || destination, message });
}
