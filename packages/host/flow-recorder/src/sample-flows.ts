import { createHash } from "node:crypto";
import { formatIp, isDomainName, parseIp } from "@ringwall/addresses";
import { FlowAnswer } from "@ringwall/wire";
import { DAY_S, DayPage } from "./journal/day-page.ts";

/** Made-up traffic between one workload and one address, for the example of `ringwall dev`. */
export interface SampleFlow {
  /** The remote address. */
  readonly address: string;
  /** The name of a destination. */
  readonly name?: string;
  /** True if the workload starts the connections. */
  readonly outbound: boolean;
  /** IP protocol number. */
  readonly protocol: number;
  /** 0 for protocols without ports. */
  readonly port: number;
  /** Average number of connections per day. */
  readonly perDay: number;
  /** True if the destination does not respond. */
  readonly unanswered: boolean;
  /** The only days on which the traffic occurs; 0 is the day the agent starts. Empty for every day. */
  readonly daysAgo: readonly number[];
}

/** Parses the `sampleFlows` of a fleet file's entry. Appends validation errors to `faults`. */
export function parseSampleFlows(value: unknown, at: string, faults: string[]): SampleFlow[] {
  if (Array.isArray(value) && value.every(isSampleFlow)) return value;
  faults.push(`${at}: is not a list of sample flows, as \`ringwall dev\` writes it`);
  return [];
}

function isSampleFlow(value: unknown): value is SampleFlow {
  const fields = new Map<string, unknown>(Object.entries(value ?? {}));
  const [address, daysAgo] = [fields.get("address"), fields.get("daysAgo")];
  const name = fields.get("name");
  const isCount = (each: unknown) => Number.isSafeInteger(each) && Number(each) >= 0;
  return (
    typeof address === "string" &&
    parseIp(address) !== undefined &&
    (name === undefined || (typeof name === "string" && isDomainName(name))) &&
    ["outbound", "unanswered"].every((key) => typeof fields.get(key) === "boolean") &&
    ["protocol", "port", "perDay"].every((key) => isCount(fields.get(key))) &&
    Array.isArray(daysAgo) &&
    daysAgo.every(isCount)
  );
}

/** The part of a day that a sample page covers. */
export interface SampleDay {
  readonly workload: string;
  readonly day: number;
  /** The day that `SampleFlow.daysAgo` counts from. */
  readonly startDay: number;
  readonly untilS: number;
}

/** Builds a page of sample flows. The same arguments always give the same page. */
export function samplePage(flows: readonly SampleFlow[], when: SampleDay): DayPage {
  const { workload, day, startDay, untilS } = when;
  const page = new DayPage(day, day * DAY_S, untilS);
  const elapsedS = untilS - page.fromS;
  for (const { address, name, protocol, port, perDay, unanswered, daysAgo } of flows) {
    if (daysAgo.length > 0 && !daysAgo.includes(startDay - day)) continue;
    const noise = fraction(`${workload} ${address} ${port} ${day}`);
    const level = 0.6 + 0.6 * fraction(`${day}`) + 0.2 * noise;
    const connections = Math.ceil((perDay * level * elapsedS) / DAY_S);
    if (connections === 0) continue;
    const groups = parseIp(address) ?? [];
    const key = { source: formatIp(groups), length: groups.length * 16, protocol, port };
    const marginS = Math.floor((noise * elapsedS) / (connections + 1));
    const flow = page.flow(key, connections === 1 ? untilS - marginS - 1 : page.fromS + marginS);
    if (name !== undefined) page.addNames(flow, [name]);
    flow.connections += connections;
    flow.lastS = Math.max(flow.lastS, untilS - marginS - 1);
    flow.answer = unanswered ? FlowAnswer.UNANSWERED : FlowAnswer.ANSWERED;
  }
  return page;
}

/** Hashes a string to a number from 0 to 1. */
function fraction(text: string): number {
  return createHash("sha256").update(text).digest().readUInt16BE() / 0x1_0000;
}
