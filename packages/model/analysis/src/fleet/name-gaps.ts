/** Gaps that arise because a verdict knows neither a name's addresses nor an address's names. */

import { EVERY_PREFIX, isIpv6 } from "@ringwall/addresses";
import { effectiveWorkloads } from "@ringwall/policy";
import { StatusReason } from "@ringwall/wire";
import { ANY_PATTERN, hasDomainRules } from "../connections/conditions.ts";
import { isLearnable, isPublic, typicalParts } from "../connections/name-addresses.ts";
import { ruleLabel } from "../explain/explanation.ts";
import { shortList } from "../explain/phrases.ts";
import { PARTS_MAX, splitAllAddresses } from "../explain/resolve-ends.ts";
import type { Decide, Question } from "./question.ts";
import { type ConnectionVerdict, canPass, type VerdictGap, withGap, withNote } from "./verdict.ts";

/** Returns the verdict of `decide`, with a gap wherever a DNS answer can reverse it. */
export function withNameGaps(question: Question, decide: Decide): ConnectionVerdict {
  let verdict = withLearningProblem(question, decide);
  if (verdict.domain !== undefined) {
    const note =
      "the name is not resolved: this assumes a public address outside the fleet, which the host does not translate";
    verdict = withOtherAddresses(question, withNote(verdict, note), decide);
  }
  return withOtherNames(question, verdict, decide);
}

/** Adds a gap if only a domain rule allows the connection, and the source's agent misses names. */
function withLearningProblem(question: Question, decide: Decide): ConnectionVerdict {
  const verdict = decide(question);
  const { workload = "" } = verdict.outbound ?? {};
  const { reason, cause } = question.fleet.statuses.get(workload) ?? {};
  if (reason !== StatusReason.NAMES_NOT_LEARNED || !verdict.allowed) return verdict;
  if (decide({ ...question, names: [] }).allowed) return verdict;
  const message = `the agent of ${workload} does not learn every name, so this may be denied: ${cause}`;
  return withGap(verdict, { kind: "names-not-learned", workload, message });
}

/** Names the prefixes in which a name's address would get the opposite verdict. */
function withOtherAddresses(
  question: Question,
  verdict: ConnectionVerdict,
  decide: Decide,
): ConnectionVerdict {
  const { configuration, fleet } = question;
  const { outbound, addresses: sources, allowed } = verdict;
  const [sender] = effectiveWorkloads(
    configuration,
    fleet.find(outbound?.workload ?? ""),
    fleet.workloads,
  );
  if (outbound === undefined || sender === undefined || outbound.allowed !== allowed)
    return verdict;
  const all = splitAllAddresses(configuration, sender);
  const typical = [...EVERY_PREFIX, ...typicalParts(all)];
  const opposite: string[] = [];
  // One IP version at a time, because a source without a destination of its own tries the other.
  for (const wantsV6 of new Set((sources.length > 0 ? sources : EVERY_PREFIX).map(isIpv6))) {
    const parts = all.filter(
      (part) => isIpv6(part) === wantsV6 && isLearnable(part) && !typical.includes(part),
    );
    for (let at = 0; at < parts.length; at += PARTS_MAX) {
      const addresses = parts.slice(at, at + PARTS_MAX);
      const there = decide({ ...question, destination: { addresses } });
      const denied = new Set(there.by === "rule" ? there.outbound?.uncovered : addresses);
      opposite.push(...addresses.filter((part) => denied.has(part) === allowed));
    }
  }
  if (opposite.length === 0) return verdict;
  const message = `the rules ${allowed ? "deny" : "allow"} it if the address is in ${shortList(opposite)}`;
  const gap: VerdictGap = { kind: "name-address", workload: outbound.workload, message };
  return addGap(verdict, gap, opposite.some(isPublic));
}

/** Names the domain rules that would allow a denied destination, if DNS gave out its address. */
function withOtherNames(
  question: Question,
  verdict: ConnectionVerdict,
  decide: Decide,
): ConnectionVerdict {
  const { outbound, domain, destination } = verdict;
  if (outbound?.deniedBy === undefined || question.names !== undefined) return verdict;
  if (!hasDomainRules(question.configuration)) return verdict;
  const named = decide({ ...question, names: [ANY_PATTERN] });
  const rules = (named.outbound?.rules ?? []).filter(({ domains }) => domains !== undefined);
  if (rules.length === 0 || !canPass(named)) return verdict;
  const names = shortList([...new Set(rules.flatMap(({ domains = [] }) => domains))], "or");
  const who = `${shortList(rules.map(ruleLabel), "or")} allows it`;
  const message = `${who} if ${names} resolves to ${domain === undefined ? "this" : "the same"} address`;
  if (verdict.allowed) return withNote(verdict, message);
  const isExpected =
    domain === undefined &&
    destination === null &&
    rules.some(({ covers }) => covers.some(isPublic));
  return addGap(verdict, { kind: "domain", workload: outbound.workload, message }, isExpected);
}

function addGap(
  verdict: ConnectionVerdict,
  gap: VerdictGap,
  isInDoubt: boolean,
): ConnectionVerdict {
  return isInDoubt ? withGap(verdict, gap) : { ...verdict, gaps: [...verdict.gaps, gap] };
}
