import { isIP } from "node:net";
import { isDomainName } from "@ringwall/addresses";
import { OperatorError } from "@ringwall/basics";
import { LabelsError, matches, parseBoundedSelector } from "@ringwall/labels";
import {
  type Mapping,
  readYamlValues,
  unknownKeyMessage,
  unknownKeys,
} from "@ringwall/text-formats";
import type { EstateWorkload } from "./read-estate.ts";

/** One end's view of sample traffic, as the agent reads it from `sampleFlows` in its fleet file. */
export interface SampleFlowEntry {
  readonly address: string;
  readonly name?: string;
  readonly outbound: boolean;
  readonly protocol: number;
  readonly port: number;
  readonly perDay: number;
  readonly unanswered: boolean;
  readonly daysAgo: readonly number[];
}

/** The sample flows of each workload, by id. */
export type SampleTraffic = ReadonlyMap<string, readonly SampleFlowEntry[]>;

/** An end of a flow. `id` is undefined for an address outside the fleet. */
interface End {
  readonly id?: string;
  readonly addresses: readonly string[];
}

type Fail = (message: string) => never;

const KEYS = ["from", "to", "port", "perDay", "daysAgo", "unanswered", "name"];
const PROTOCOLS = { icmp: 1, icmpv6: 58, tcp: 6, udp: 17 } as const;

/**
 * Reads `sample-traffic.yaml`: `flows`, a list of `{from, to, port, perDay, daysAgo?, unanswered?, name?}`.
 * An end is an address or a label selector. Both ends record each flow. Throws OperatorError `invalid`.
 */
export function readSampleTraffic(
  text: string,
  file: string,
  workloads: readonly EstateWorkload[],
): SampleTraffic {
  const traffic = new Map(workloads.map(({ id }): [string, SampleFlowEntry[]] => [id, []]));
  for (const [index, entry] of readEntries(text, file).entries()) {
    const fail: Fail = (message) => {
      throw new OperatorError("invalid", `${file}: flows[${index}]: ${message}`);
    };
    const fields: Mapping = Object.fromEntries(Object.entries(entry ?? {}));
    const { protocol, ...flow } = readFlow(fields, fail);
    const named = readName(fields.name, fail);
    const [sources, destinations] = [
      readEnds(fields.from, workloads, fail),
      readEnds(fields.to, workloads, fail),
    ];
    for (const from of sources) {
      for (const to of destinations) {
        const pair = from.id === to.id ? undefined : addressPair(from, to);
        if (pair === undefined) continue;
        const isPing6 = protocol === PROTOCOLS.icmp && isIP(pair.from) === 6;
        const common = { ...flow, protocol: isPing6 ? PROTOCOLS.icmpv6 : protocol };
        traffic.get(from.id ?? "")?.push({ ...common, ...named, address: pair.to, outbound: true });
        traffic.get(to.id ?? "")?.push({ ...common, address: pair.from, outbound: false });
      }
    }
  }
  return traffic;
}

function readEntries(text: string, file: string): readonly unknown[] {
  const { values, problems } = readYamlValues(text, new Set(["from", "to", "port"]));
  const [fault] = problems;
  if (fault) throw new OperatorError("invalid", `${file}:${fault.line}: ${fault.message}`);
  const flows = new Map<string, unknown>(Object.entries(values[0] ?? {})).get("flows");
  if (values.length === 1 && Array.isArray(flows)) return flows;
  throw new OperatorError("invalid", `${file} must be one document with a list "flows"`);
}

function readFlow(fields: Mapping, fail: Fail) {
  const [unknown] = unknownKeys(fields, KEYS);
  if (unknown !== undefined) fail(unknownKeyMessage(unknown, KEYS));
  const target = /^(?:(\d+)\/(tcp|udp)|icmp)$/.exec(String(fields.port));
  const port = Number(target?.[1] ?? 0);
  if (target === null || port > 65_535) fail("port must be like 443/tcp, 53/udp or icmp");
  const perDay = fields.perDay;
  if (!isCount(perDay)) fail("perDay must be a whole number");
  const daysAgo = fields.daysAgo ?? [];
  if (!Array.isArray(daysAgo) || !daysAgo.every(isCount)) fail("daysAgo must list whole numbers");
  const unanswered = fields.unanswered ?? false;
  if (typeof unanswered !== "boolean") fail("unanswered must be true or false");
  const name = target[2] === "tcp" || target[2] === "udp" ? target[2] : "icmp";
  return { protocol: PROTOCOLS[name], port, perDay, daysAgo, unanswered };
}

function readName(name: unknown, fail: Fail): Pick<SampleFlowEntry, "name"> {
  if (name === undefined) return {};
  if (typeof name !== "string" || !isDomainName(name)) fail("name must be like api.example.com");
  return { name };
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}

function readEnds(value: unknown, workloads: readonly EstateWorkload[], fail: Fail): End[] {
  if (typeof value !== "string") fail("from and to must each be an address or a label selector");
  if (isIP(value) !== 0) return [{ addresses: [value] }];
  try {
    const selector = parseBoundedSelector(value);
    return workloads
      .filter(({ labels }) => matches(selector, labels))
      .map(({ id, addresses }) => ({
        id,
        addresses: addresses.map((address) => address.replace(/\/\d+$/, "")),
      }));
  } catch (error) {
    if (!(error instanceof LabelsError)) throw error;
    return fail(`"${value}" is neither an address nor a label selector: ${error.message}`);
  }
}

/** Picks the first addresses of one family. Undefined if the ends share no family. */
function addressPair(source: End, destination: End) {
  for (const from of source.addresses) {
    const to = destination.addresses.find((address) => isIP(address) === isIP(from));
    if (to !== undefined) return { from, to };
  }
  return undefined;
}
