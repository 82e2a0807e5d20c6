import { cidrOf, destinationNames, namesText, targetText } from "@ringwall/analysis";
import { count } from "@ringwall/basics";
import type { BrokenFlow, FlowParty } from "@ringwall/wire";

const NUMBER = new Intl.NumberFormat("en");
/** Time units and their length in seconds, largest first. */
const UNITS = [
  ["day", 86_400],
  ["h", 3_600],
  ["min", 60],
] as const;

/** Formats a denied flow, such as `web-1 → db-1 5432/tcp 1,204 times, last 3 min ago`. */
export function deniedFlowText(broken: BrokenFlow, nowS: number): string {
  const { workload, flow } = broken;
  const target = targetText(flow?.protocol ?? 0, flow?.port ?? 0);
  const last = agoText(nowS - Number(flow?.lastUnixS ?? 0));
  const often = timesText(Number(flow?.connections ?? 0));
  if (broken.outbound) {
    return `${workload} → ${flowPartyText(broken)}  ${target} outbound  ${often}, last ${last}`;
  }
  return `${flowPartyText(broken)} → ${workload}  ${target}  ${often}, last ${last}`;
}

/** Names the other end of a denied flow. */
export function flowPartyText({ caller, flow }: BrokenFlow): string {
  const source = flow === undefined ? "" : cidrOf(flow.source, flow.prefixLength);
  const names = namesText(flow && destinationNames(flow));
  const name = ({ workload, addressGroup }: FlowParty) =>
    workload || names || addressGroup || source;
  if (caller === undefined) return source;
  return [...new Set([caller, ...caller.others].map(name))].join(" or ");
}

/** Formats how often something was seen. */
export function timesText(number: number): string {
  return number === 1 ? "once" : `${NUMBER.format(number)} times`;
}

/** Formats how long ago something was seen. */
export function agoText(seconds: number): string {
  return seconds < 60 ? "within a minute" : `${lengthText(seconds)} ago`;
}

/** Formats a duration rounded to its largest unit, such as `7 days` or `3 min`. */
function lengthText(seconds: number): string {
  const [name, size] = UNITS.find(([, each]) => seconds >= each) ?? (["min", 60] as const);
  const number = Math.max(1, Math.round(seconds / size));
  return name === "day" ? count(number, name) : `${number} ${name}`;
}

/** Formats a window in whole minutes without rounding it up: `7 days`, `36 h`, `90 min`. */
export function windowText(seconds: number): string {
  const whole = Math.max(60, seconds - (seconds % 60));
  const [name, size] = UNITS.find(([, each]) => whole % each === 0) ?? (["min", 60] as const);
  return name === "day" ? count(whole / size, name) : `${whole / size} ${name}`;
}
