/** The text output of `ringwall explain`. */

import type { ConnectionVerdict } from "@ringwall/analysis";
import {
  closedText,
  type Denial,
  formerHoldersText,
  type OutboundExplanation,
  type RuleVerdict,
  ruleTitle,
  throughText,
} from "@ringwall/analysis";
import { containsCidr } from "@ringwall/policy";
import type { Paint } from "./paint.ts";
import { paintMode } from "./states.ts";
import { wrap } from "./table.ts";

interface ExplainedConnection extends ConnectionVerdict {
  readonly from: string;
  readonly to: string;
  readonly target: string;
}

/** The rules that decided at one end. */
interface EndRules {
  readonly passedBy?: readonly RuleVerdict[] | undefined;
  readonly rules: readonly RuleVerdict[];
  readonly deniedBy?: Denial | undefined;
}

/** Formats a verdict. If the source has outbound rules, each end gets a section. */
export function formatExplanation(
  paint: Paint,
  document: ExplainedConnection,
  columns = Infinity,
): string[] {
  const { allowed, by, mode, from, to, target, outbound, destination = to } = document;
  const passes =
    by === "rule"
      ? paint.green(`ALLOWED${throughText(document.interfaces)}`)
      : paint.yellow("PASSES");
  const denied = paint.red("DENIED") + (document.mayPass ? paint.yellow(", but may pass") : "");
  const verdict = allowed ? passes : denied;
  const isPart = by === "rule" && outbound !== undefined && outbound.uncovered.length > 0;
  const title = `${verdict}  ${paint.bold(from)} → ${paint.bold(to)} ${target}${isPart ? "  (in part)" : ""}`;
  const notes = noteLines(paint, document, columns);
  if (document.onlyTypes !== undefined) notes.unshift(paint.yellow(document.onlyTypes));
  if (outbound === undefined) {
    if (destination === null) {
      return [title, ...indent([`no outbound rule applies to ${from}`, ...notes])];
    }
    const why = document.deniedBy?.rule === undefined ? "no rule allows it" : "a rule denies it";
    const lines = [
      ...(by === "mode" ? [`${why}: it passes only because ${mode} mode denies nothing`] : []),
      ...inboundLines(paint, document, notes),
    ];
    const modeText = paint.dim(`(${destination} is in ${paintMode(mode, paint)} mode)`);
    if (document.interfaces !== undefined) return [title, ...indent([modeText, ...lines])];
    return [`${title}  ${modeText}`, ...indent(lines)];
  }
  const sending = [
    ...ruleLines(paint, outbound),
    ...(outbound.allowed && outbound.rules.length === 0
      ? [`${paint.green("✓")} allowed by default`]
      : []),
    ...(outbound.uncovered.length === 0
      ? []
      : [paint.yellow(`not to ${deniedParts(outbound).join(", ")}`)]),
    ...nearestLines(paint, outbound.nearest),
  ];
  const lines = [
    ...(by === "mode"
      ? ["the connection passes only because the host that denies it is not enforced"]
      : []),
    `outbound from ${outbound.workload} (${paintMode(outbound.mode, paint)} mode)`,
    ...indent(sending),
  ];
  if (destination !== null) {
    const isSilent = document.rules.length === 0 && document.inboundDeniedBy === undefined;
    lines.push(
      `inbound to ${destination} (${paintMode(mode, paint)} mode)`,
      ...indent(
        inboundLines(paint, document, isSilent ? [`${paint.red("✗")} no rule allows it`] : []),
      ),
    );
  }
  return [title, ...indent([...lines, ...notes])];
}

/** A command in backticks counts as one word, so that it can be copied. */
const NOTE_WORDS = /`[^`]*`\S*|\S+|\s+/g;

/** Wraps the notes, and marks those that are gaps. */
function noteLines(paint: Paint, { notes, gaps }: ConnectionVerdict, columns: number): string[] {
  return notes.flatMap((note) => {
    const text = gaps.some(({ message }) => message === note) ? `gap: ${note}` : note;
    const [first = "", ...rest] = wrap(text, Math.max(columns - 4, 40), Infinity, NOTE_WORDS);
    return [first, ...indent(rest)].map((line) => paint.yellow(line));
  });
}

/** Names the denied destinations. A prefix that contains an allowed one is denied only around it. */
function deniedParts({ uncovered, rules }: OutboundExplanation): string[] {
  const allowed = rules.flatMap(({ covers }) => covers);
  return uncovered.map((part) =>
    allowed.some((inner) => containsCidr(part, inner)) ? `the rest of ${part}` : part,
  );
}

function inboundLines(
  paint: Paint,
  document: ExplainedConnection,
  notes: readonly string[],
): string[] {
  const { from, addresses, uncovered, nearest, inboundDeniedBy } = document;
  return [
    ...ruleLines(paint, { ...document, deniedBy: inboundDeniedBy }),
    ...notes,
    ...(uncovered.length === 0 ? [] : [paint.yellow(`not from ${uncovered.join(", ")}`)]),
    ...(addresses.length === 0 ? [`${from} has no address that a rule could match`] : []),
    ...nearestLines(paint, nearest),
  ];
}

function ruleLines(paint: Paint, { passedBy = [], rules, deniedBy }: EndRules): string[] {
  const lines = [
    ...passedBy.flatMap((rule) => formatRule(paint, paint.yellow("↓"), rule)),
    ...rules.flatMap((rule) => formatRule(paint, paint.green("✓"), rule)),
  ];
  if (deniedBy?.rule !== undefined)
    return [...lines, ...formatRule(paint, paint.red("✗"), deniedBy.rule)];
  if (deniedBy === undefined || rules.length > 0) return lines;
  return [...lines, `${paint.red("✗")} no rule allows it, and ${closedText(deniedBy)}`];
}

function formatRule(paint: Paint, mark: string, rule: RuleVerdict): string[] {
  const { tier, action, entries, covers, formerHolders } = rule;
  const { peers } = rule.policy ?? rule;
  const name = `${mark} ${paint.bold(ruleTitle(rule))}`;
  const match = `${peers.join(", ")} by ${entries.join(", ")}${throughText(rule.interfaces)}`;
  return [
    ...(tier === undefined ? [`${name}: ${match}`] : [`${name} (${tier} ${action})`, `  ${match}`]),
    ...(rule.domains ? [] : [`  ${paint.dim(`covers ${covers.join(", ")}`)}`]),
    ...(formerHolders === undefined ? [] : [`  ${paint.yellow(formerHoldersText(formerHolders))}`]),
  ];
}

function nearestLines(paint: Paint, nearest: RuleVerdict | undefined): string[] {
  if (nearest === undefined) return [];
  return [
    `nearest: ${paint.bold(ruleTitle(nearest))}, but`,
    ...nearest.misses.map(({ reason }) => `  ${paint.red("✗")} ${reason}`),
  ];
}

function indent(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
