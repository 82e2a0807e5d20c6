import { abbreviateLines } from "@ringwall/basics";
import {
  agoText,
  deniedFlowText,
  enumName,
  type FlowImpact,
  flowPartyText,
  type ObservedTraffic,
  targetText,
  timesText,
  windowText,
} from "@ringwall/client";
import { type BrokenFlow, FlowCheckVerdict } from "@ringwall/wire";
import type { Paint } from "./paint.ts";

const LINES_SHOWN = 10;
const WEEK_S = 7 * 86_400;

/** Formats observed traffic, such as `seen 1,204 times in 7 days, last 3 min ago`. */
export function observedText(
  { connections, lastS, isLeast }: ObservedTraffic,
  effect: FlowImpact,
): string {
  const { sinceS, untilS } = effect;
  const often = `${isLeast ? "at least " : ""}${timesText(connections)}`;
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
      ? { caller: each.workload, outbound: true, destination: flowPartyText(each) }
      : { caller: flowPartyText(each) }),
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

function isoOf(seconds: number): string {
  return new Date(seconds * 1_000).toISOString();
}
