/** Combines the rules of a connection's two ends with what their agents report. */

import type { ConnectionExplanation } from "../explain/explanation.ts";
import { reasonFor } from "../explain/reasons.ts";
import { unsupportedAgentGap } from "./agent-doubt.ts";
import { type AgentReport, agentReport } from "./agent-report.ts";
import { askRules, endsOf, type Question } from "./question.ts";
import type { ConnectionVerdict } from "./verdict.ts";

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
  const receiver =
    destination === "" ? undefined : agentReport(question, "destination", destination);
  const isSendDenied =
    outbound !== undefined &&
    (explained.by !== "rule" || outbound.uncovered.length > 0) &&
    outbound.deniedBy !== undefined;
  const sender = isSendDenied ? agentReport(question, "source", outbound.workload) : undefined;
  const reports = [sender, receiver].flatMap((each) => each ?? []);
  const exemptions = reports.flatMap(({ exemption }) => exemption ?? []);
  const isAccepted = receiver?.exemption?.by === "always-accept";
  const isUnknown =
    destination !== "" && !receiver?.exemption && !host && !fleet.alwaysAccept.has(destination);
  const verdict = { ...explained, alwaysAccept: isUnknown ? null : isAccepted, gaps: [] };
  const notes = exemptions.map(({ why }) => why);
  if (explained.by === "rule") {
    if (isAccepted) {
      const uncovered = outbound === undefined ? [] : explained.uncovered;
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
    const ends = open.map(({ end }) => end);
    return explained.allowed || (ends.length > 0 && askRules(question, ends).allowed);
  };
  /** Returns the gaps of the ends that must let the connection through for it to pass. */
  const gapsAmong = (open: readonly AgentReport[]) =>
    open.flatMap((one) =>
      one.gaps.length === 0 || passesWithout(open.filter((other) => other !== one)) ? [] : one.gaps,
    );
  const exempt = reports.filter(({ exemption }) => exemption);
  if (!passesWithout(exempt)) {
    const caveats = reports.flatMap((each) => each.gaps.map(({ message }) => message));
    const mayPass = passesWithout(reports.filter((each) => each.exemption || each.isInDoubt));
    const uncertain = reports.filter((each) => each.exemption || each.gaps.length > 0);
    const gaps = passesWithout(uncertain) ? gapsAmong(uncertain) : [];
    return { ...verdict, ...(mayPass && { mayPass }), gaps, notes: [...notes, ...caveats] };
  }
  // The source's exemption comes first, and is present only if its rules deny the connection.
  const by = exemptions.find((each) => each.by !== "no-agent" || !explained.allowed)?.by;
  if (by === undefined) return { ...verdict, notes };
  const gaps = gapsAmong(exempt);
  const but = gaps.length === 0 ? "nothing enforces them" : "they may not be in force";
  if (by === "no-agent") notes.unshift(`the rules would deny it, but ${but}`);
  const reason = reasonFor("passes", notes.join(by === "no-agent" ? ": " : "; "));
  return { ...verdict, allowed: true, by, uncovered: [], ...reason, gaps, notes };
}

function alwaysPasses(explained: ConnectionExplanation, why: string): ConnectionVerdict {
  const passes = { ...explained, allowed: true, alwaysAccept: false, uncovered: [], gaps: [] };
  return explained.by === "rule"
    ? { ...passes, notes: [] }
    : { ...passes, by: "own-host", ...reasonFor("passes", why), notes: [why] };
}
