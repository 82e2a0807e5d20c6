/** Combines the rules of a connection's two ends with what their agents report. */

import type { ConnectionExplanation } from "../explain/explanation.ts";
import { reasonFor } from "../explain/reasons.ts";
import { unsupportedAgentGap } from "./agent-doubt.ts";
import { type AgentReport, agentReport } from "./agent-report.ts";
import { closedFallbackNote, listedRanges } from "./exempt-traffic.ts";
import { askRules, type End, endsOf, type Question } from "./question.ts";
import type { ConnectionVerdict, Exemption } from "./verdict.ts";

/** Returns the verdict of both ends, without regard to the hosts between them. */
export function verdictOfEnds(question: Question): ConnectionVerdict {
  const { fleet } = question;
  const explained = askRules(question);
  const { outbound } = explained;
  const { source, destination } = endsOf(question, explained);
  const host = fleet.hosts.get(destination);
  if (source !== "" && source === destination)
    return alwaysPasses(explained, "a workload always reaches itself");
  const guest = fleet.guests.get(destination);
  if (source !== host && source === guest?.likelyHost)
    return alwaysPasses(
      explained,
      `${source} lists ${destination} as its guest, and always reaches it`,
    );
  if (source === host && !guest?.isAbsent)
    return alwaysPasses(explained, `${host} is the host of ${destination}, and always reaches it`);
  const actual = withExemptions(question, explained, destination);
  const usedAt = (end: End) => actual.exempted?.find((each) => each.end === end);
  const receiver =
    destination === ""
      ? undefined
      : agentReport(question, "destination", destination, usedAt("destination"));
  const isSendDenied =
    outbound !== undefined &&
    (explained.by !== "rule" || outbound.uncovered.length > 0) &&
    outbound.deniedBy !== undefined;
  const sender = isSendDenied
    ? agentReport(question, "source", outbound.workload, usedAt("source"))
    : undefined;
  const reports = [sender, receiver].flatMap((each) => each ?? []);
  const exemptions = reports.flatMap(({ exemption }) => exemption ?? []);
  const isAccepted = isListed(receiver?.exemption);
  const isOpenToAll =
    isAccepted &&
    listedRanges(question, "destination", destination, "absolute").some(({ peer }) => !peer);
  const isUnknown =
    destination !== "" && !receiver?.exemption && !host && !fleet.alwaysAccept.has(destination);
  const verdict = { ...explained, alwaysAccept: isUnknown ? null : isOpenToAll, gaps: [] };
  const notes = exemptions.map(({ why }) => why);
  if (explained.by === "rule") {
    if (isAccepted) {
      const { uncovered } = actual;
      const others = explained.uncovered.filter((each) => !uncovered.includes(each));
      if (receiver?.exemption?.by === "fallback" && others.length > 0)
        notes.push(`from ${others.join(", ")}, ${notes.pop()}`);
      return { ...verdict, uncovered, notes, reason: `${explained.reason}; ${notes.join("; ")}` };
    }
    if (notes.length === 0 && explained.mode !== "enforced" && explained.uncovered.length > 0) {
      notes.push(`addresses that no rule allows pass too: ${explained.mode} mode denies nothing`);
    }
    const enforced = [
      ...(outbound?.mode === "enforced" ? [outbound.workload] : []),
      ...(destination !== "" && explained.mode === "enforced" ? [destination] : []),
    ];
    const gaps = enforced.flatMap((id) => unsupportedAgentGap(fleet, id) ?? []);
    return { ...verdict, gaps, notes };
  }
  const passesWithout = (open: readonly AgentReport[]) => {
    if (explained.allowed) return true;
    if (open.length === 0) return false;
    // An entry of a list may cover only some addresses, so it counts as a rule and not as an open end.
    const ends = open.flatMap(({ end, exemption }) => (isListed(exemption) ? [] : end));
    return (ends.length === 0 ? actual : askRules(question, ends, fleet.exemptions)).allowed;
  };
  /** Returns the gaps of the ends that must let the connection through for it to pass. */
  const gapsAmong = (open: readonly AgentReport[]) =>
    open.flatMap((one) =>
      one.gaps.length === 0 || passesWithout(open.filter((other) => other !== one)) ? [] : one.gaps,
    );
  const closed = reports.flatMap(({ end, exemption }) =>
    exemption
      ? []
      : (closedFallbackNote(
          question,
          end,
          end === "source" ? (outbound?.workload ?? source) : destination,
          actual,
        ) ?? []),
  );
  const exempt = reports.filter(({ exemption }) => exemption);
  if (!passesWithout(exempt)) {
    // The other end denies the connection, so it does not pass through a fallback.
    const stated = exemptions.flatMap(({ by, why }) => (by === "fallback" ? [] : why));
    const caveats = reports.flatMap((each) => each.gaps.map(({ message }) => message));
    const mayPass = passesWithout(reports.filter((each) => each.exemption || each.isInDoubt));
    const uncertain = reports.filter((each) => each.exemption || each.gaps.length > 0);
    const gaps = passesWithout(uncertain) ? gapsAmong(uncertain) : [];
    return {
      ...verdict,
      ...(mayPass && { mayPass }),
      gaps,
      notes: [...stated, ...closed, ...caveats],
    };
  }
  // The source's exemption comes first, and is present only if its rules deny the connection.
  const by = exemptions.find((each) => each.by !== "no-agent" || !explained.allowed)?.by;
  if (by === undefined) return { ...verdict, notes: [...notes, ...closed] };
  const gaps = gapsAmong(exempt);
  const but = gaps.length === 0 ? "nothing enforces them" : "they may not be in force";
  if (by === "no-agent") notes.unshift(`the rules would deny it, but ${but}`);
  const reason = reasonFor("passes", notes.join(by === "no-agent" ? ": " : "; "));
  const uncovered = by === "no-agent" ? [] : actual.uncovered;
  return {
    ...verdict,
    allowed: true,
    by,
    uncovered,
    ...reason,
    gaps,
    notes: [...notes, ...closed],
  };
}

/** Asks again with what the hosts pass without a rule, if a list of either end covers the connection. */
function withExemptions(
  question: Question,
  explained: ConnectionExplanation,
  destination: string,
): ConnectionExplanation {
  const isCovered = (end: End, id = "") =>
    (["absolute", "fallback"] as const).some(
      (list) => listedRanges(question, end, id, list).length > 0,
    );
  return isCovered("destination", destination) || isCovered("source", explained.outbound?.workload)
    ? askRules(question, [], question.fleet.exemptions)
    : explained;
}

function isListed(exemption: Exemption | undefined): boolean {
  return exemption !== undefined && exemption.by !== "no-agent";
}

function alwaysPasses(explained: ConnectionExplanation, why: string): ConnectionVerdict {
  const passes = { ...explained, allowed: true, alwaysAccept: false, uncovered: [], gaps: [] };
  return explained.by === "rule"
    ? { ...passes, notes: [] }
    : { ...passes, by: "own-host", ...reasonFor("passes", why), notes: [why] };
}
