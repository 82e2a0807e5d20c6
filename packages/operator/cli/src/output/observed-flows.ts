import { abbreviateLines } from "@ringwall/basics";
import {
  cidrOf,
  count,
  destinationNames,
  enumName,
  type FlowImpact,
  namesText,
  type ObservedTraffic,
  targetText,
} from "@ringwall/client";
import { type BrokenFlow, FlowCheckVerdict, type FlowParty } from "@ringwall/wire";
import type { Paint } from "./paint.ts";

const LINES_SHOWN = 10;
const WEEK_S = 7 * 86_400;
const NUMBER = new Intl.NumberFormat("en");
/** Time units and their length in seconds, largest first. */
const UNITS = [
  ["day", 86_400],
  ["h", 3_600],
  ["min", 60],
] as const;

/** Formats observed traffic, such as `seen 1,204 times in 7 days, last 3 min ago`. */
export function observedText(
  { connections, lastS, isLeast }: ObservedTraffic,
  effect: FlowImpact,
): string {
  const { sinceS, untilS } = effect;
  const often = `${isLeast ? "at least " : ""}${times(connections)}`;
  return `seen ${often} in ${windowText(untilS - sinceS)}, last ${agoText(untilS - lastS)}`;
}

/** Formats the verdict on a change with its reasons and its window. Lists have 10 lines unless `all` is set. */
export function verdictLines(
  effect: FlowImpact,
  paint: Paint,
  { all = false }: { readonly all?: boolean } = {},
): string[] {
  const listed = (lines: readonly string[], total: number) =>
    abbreviateLines(lines, all ? lines.length : LINES_SHOWN, total).map((line) => `  ${line}`);
  const ephemeral = effect.answer.ephemeral.map((flow) => deniedFlowText(flow, effect.untilS));
  return [
    ...reasonLines(effect, paint, listed),
    ...(ephemeral.length === 0
      ? []
      : [
          "not counted: one-off flows to temporary (ephemeral) ports",
          ...listed(ephemeral, ephemeral.length),
        ]),
    ...windowLines(effect),
  ];
}

function windowLines({ answer, sinceS, untilS }: FlowImpact): string[] {
  const minute = (seconds: number) => isoOf(seconds).slice(0, 16).replace("T", " ");
  const lines = [`window: ${minute(sinceS)} to ${minute(untilS)} UTC (set with --since)`];
  if (answer.verdict === FlowCheckVerdict.SAFE && untilS - sinceS < WEEK_S) {
    lines.push("  a short window misses rare callers, and does not shorten --guard");
  }
  if (answer.broken.some(({ flow }) => flow !== undefined && flow.lastUnixS < sinceS)) {
    lines.push("  earlier flows of a host's latest day count too: repeats are reported late");
  }
  return lines;
}

function reasonLines(
  { answer, sinceS, untilS }: FlowImpact,
  paint: Paint,
  listed: (lines: readonly string[], total: number) => readonly string[],
): string[] {
  const time = windowText(untilS - sinceS);
  const gaps = answer.missing.map(({ workload, reason }) => `${workload}: ${reason}`);
  switch (answer.verdict) {
    case FlowCheckVerdict.SAFE:
      return [paint.green(`safe: the change denies no flow seen in ${time}`)];
    case FlowCheckVerdict.UNSAFE:
      return [
        paint.red(`not safe: the change denies flows seen in ${time}`),
        ...listed(
          answer.broken.map((broken) => deniedFlowText(broken, untilS)),
          answer.brokenCount,
        ),
      ];
    default:
      return [
        paint.yellow(`not known to be safe: flow data for ${time} is incomplete`),
        ...listed(gaps, answer.missingCount),
      ];
  }
}

/** Converts the verdict of a check against observed flows to JSON. */
export function flowVerdictJson({ answer, sinceS, untilS }: FlowImpact) {
  const { verdict, broken, brokenCount, unanswered, missing, missingCount } = answer;
  const write = (each: BrokenFlow) => ({
    workload: each.workload,
    ...(each.outbound
      ? { caller: each.workload, outbound: true, destination: partyText(each) }
      : { caller: partyText(each) }),
    target: targetText(each.flow?.protocol ?? 0, each.flow?.port ?? 0),
    connections: Number(each.flow?.connections ?? 0),
    last: isoOf(Number(each.flow?.lastUnixS ?? 0)),
  });
  return {
    verdict: enumName(FlowCheckVerdict, verdict).toLowerCase(),
    since: isoOf(sinceS),
    until: isoOf(untilS),
    brokenCount,
    missingCount,
    broken: broken.map(write),
    unanswered: unanswered.map(write),
    ephemeral: answer.ephemeral.map(write),
    missing: missing.map(({ workload, reason, outbound }) => ({
      workload,
      reason,
      ...(outbound && { outbound }),
    })),
  };
}

/** Formats a denied flow, such as `web-1 → db-1 5432/tcp 1,204 times, last 3 min ago`. */
export function deniedFlowText(broken: BrokenFlow, nowS: number): string {
  const { workload, flow } = broken;
  const target = targetText(flow?.protocol ?? 0, flow?.port ?? 0);
  const last = agoText(nowS - Number(flow?.lastUnixS ?? 0));
  const often = times(Number(flow?.connections ?? 0));
  if (broken.outbound) {
    return `${workload} → ${partyText(broken)}  ${target} outbound  ${often}, last ${last}`;
  }
  return `${partyText(broken)} → ${workload}  ${target}  ${often}, last ${last}`;
}

function partyText({ caller, flow }: BrokenFlow): string {
  const source = flow === undefined ? "" : cidrOf(flow.source, flow.prefixLength);
  const names = namesText(flow && destinationNames(flow));
  const name = ({ workload, addressGroup }: FlowParty) =>
    workload || names || addressGroup || source;
  if (caller === undefined) return source;
  return [...new Set([caller, ...caller.others].map(name))].join(" or ");
}

function times(number: number): string {
  return number === 1 ? "once" : `${NUMBER.format(number)} times`;
}

function agoText(seconds: number): string {
  return seconds < 60 ? "within a minute" : `${lengthText(seconds)} ago`;
}

/** Formats a window in whole minutes without rounding it up: `7 days`, `36 h`, `90 min`. */
function windowText(seconds: number): string {
  const whole = Math.max(60, seconds - (seconds % 60));
  const [name, size] = UNITS.find(([, each]) => whole % each === 0) ?? (["min", 60] as const);
  return name === "day" ? count(whole / size, name) : `${whole / size} ${name}`;
}

/** Formats a duration rounded to its largest unit, such as `7 days` or `3 min`. */
function lengthText(seconds: number): string {
  const [name, size] = UNITS.find(([, each]) => seconds >= each) ?? (["min", 60] as const);
  const number = Math.max(1, Math.round(seconds / size));
  return name === "day" ? count(number, name) : `${number} ${name}`;
}

function isoOf(seconds: number): string {
  return new Date(seconds * 1_000).toISOString();
}
