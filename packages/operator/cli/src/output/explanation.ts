/** The text output of `ringwall explain`. */
import {
  type ConnectionVerdict,
  deadlinePhrase,
  type MatchedRule,
  throughText,
  type VerdictEnd,
  verdictEnds,
} from "@ringwall/client";
import type { Paint } from "./paint.ts";
import { paintMode } from "./states.ts";
import { wrap } from "./table.ts";

interface ExplainedConnection extends ConnectionVerdict {
  readonly from: string;
  readonly to: string;
  readonly target: string;
}

/** Formats a verdict. If the source has outbound rules, each end gets a section. */
export function formatExplanation(
  paint: Paint,
  document: ExplainedConnection,
  columns = Infinity,
): string[] {
  const { allowed, by, mode, from, to, target, outbound } = document;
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
  const ends = verdictEnds(document, to);
  const [first] = ends;
  if (first === undefined)
    return [title, ...indent([`no outbound rule applies to ${from}`, ...notes])];
  if (first.direction === "inbound") {
    const why = document.deniedBy?.rule === undefined ? "no rule allows it" : "a rule denies it";
    // With one end, the title says enough about a connection that no rule names.
    const { fallback, ...bare } = first;
    const lines = [
      ...(by === "mode" ? [`${why}: it passes only because ${mode} mode denies nothing`] : []),
      ...endLines(paint, document, fallback?.kind === "denied" ? bare : first, notes),
    ];
    const modeText = paint.dim(`(${first.workload} is in ${paintMode(mode, paint)} mode)`);
    if (document.interfaces !== undefined) return [title, ...indent([modeText, ...lines])];
    return [`${title}  ${modeText}`, ...indent(lines)];
  }
  const lines = [
    ...(by === "mode"
      ? ["the connection passes only because the host that denies it is not enforced"]
      : []),
    ...ends.flatMap((end) => [
      `${end.direction === "outbound" ? "outbound from" : "inbound to"} ${end.workload} (${paintMode(end.mode, paint)} mode)`,
      ...indent(endLines(paint, document, end)),
    ]),
  ];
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

function endLines(
  paint: Paint,
  { from, addresses }: ExplainedConnection,
  { direction, rules, fallback, uncovered, nearest }: VerdictEnd,
  notes: readonly string[] = [],
): string[] {
  const isInbound = direction === "inbound";
  const lines = rules.flatMap((rule) => ruleLines(paint, rule));
  if (fallback !== undefined)
    lines.push(`${markOf(paint, fallback.kind === "allowed" ? "allow" : "deny")} ${fallback.text}`);
  lines.push(...notes);
  if (uncovered.length > 0)
    lines.push(paint.yellow(`not ${isInbound ? "from" : "to"} ${uncovered.join(", ")}`));
  if (isInbound && addresses.length === 0)
    lines.push(`${from} has no address that a rule could match`);
  if (nearest !== undefined) {
    lines.push(`nearest: ${paint.bold(nearest.title)}, but`);
    for (const miss of nearest.misses) lines.push(`  ${paint.red("✗")} ${miss}`);
  }
  return lines;
}

function ruleLines(
  paint: Paint,
  { title, action, tier, peers, entries, covers, note, expires }: MatchedRule,
): string[] {
  const name = `${markOf(paint, action)} ${paint.bold(title)}`;
  const match = `${peers} by ${entries}`;
  return [
    ...(tier === "" ? [`${name}: ${match}`] : [`${name} (${tier} ${action})`, `  ${match}`]),
    ...(expires === undefined ? [] : [`  ${paint.yellow(deadlinePhrase({ expires }))}`]),
    ...(covers === undefined ? [] : [`  ${paint.dim(`covers ${covers.join(", ")}`)}`]),
    ...(note === "" ? [] : [`  ${paint.yellow(note)}`]),
  ];
}

function markOf(paint: Paint, action: string): string {
  if (action === "pass") return paint.yellow("↓");
  return action === "allow" ? paint.green("✓") : paint.red("✗");
}

function indent(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}
