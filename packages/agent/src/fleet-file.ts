import { AgentError } from "@ringwall/basics";
import { parseSampleFlows, type SampleFlow } from "@ringwall/flow-recorder";
import { isWorkloadId } from "@ringwall/wire";
import type { HostInventory } from "./inventory.ts";

/** One workload of a fleet file (`--estate`). */
export interface FleetWorkload extends HostInventory {
  readonly workload: string;
  /**
   * The workload's state directory. Default: a directory named after its id, next to the others.
   */
  readonly stateDir?: string;
  /** If true, the agent takes guests, and keeps their rules in memory without enforcing them. */
  readonly guests?: boolean;
  /** If true, the workload belongs to an example, so nobody expects its agent to enforce. */
  readonly example?: boolean;
  /** If present, the agent reports this made-up traffic, marked as sample data. */
  readonly sampleFlows?: readonly SampleFlow[];
}

const LISTS = ["addresses", "services", "outbounds"] as const;
const FLAGS = ["draining", "guests", "example"] as const;
const MAPS = ["annotations", "attributes"] as const;

/**
 * Parses a fleet file: a list of `{workload, stateDir?, addresses?, services?, annotations?,
 * outbounds?, attributes?, draining?, guests?, example?, sampleFlows?}`. Throws AgentError
 * `estate-invalid`, listing all validation errors.
 */
export function parseFleetFile(value: unknown): readonly FleetWorkload[] {
  if (!Array.isArray(value)) {
    throw new AgentError("estate-invalid", "the --estate file must contain a list of workloads");
  }
  const faults: string[] = [];
  const seen = new Set<string>();
  const workloads = value.map((entry: unknown, index) => {
    const workload = parseEntry(entry, `[${index}]`, faults);
    if (seen.has(workload.workload)) {
      faults.push(`[${index}].workload: "${workload.workload}" is listed twice`);
    }
    seen.add(workload.workload);
    return workload;
  });
  if (faults.length > 0) throw new AgentError("estate-invalid", faults.join("\n"));
  return workloads;
}

function parseEntry(entry: unknown, at: string, faults: string[]): FleetWorkload {
  if (typeof entry !== "object" || entry === null) {
    faults.push(`${at}: is not an object`);
    return { workload: at };
  }
  const known = new Set<string>([
    "workload",
    "stateDir",
    ...FLAGS,
    ...LISTS,
    ...MAPS,
    "sampleFlows",
  ]);
  const fields = new Map<string, unknown>(Object.entries(entry));
  for (const key of fields.keys()) {
    if (!known.has(key)) {
      faults.push(`${at}.${key}: unknown key; allowed keys are ${[...known].join(", ")}`);
    }
  }
  const id = fields.get("workload");
  if (typeof id !== "string" || !isWorkloadId(id)) {
    faults.push(`${at}.workload: ${JSON.stringify(id)} must be 1 to 64 characters from [a-z0-9_-]`);
  }
  const stateDir = fields.get("stateDir");
  if (stateDir !== undefined && (typeof stateDir !== "string" || stateDir === "")) {
    faults.push(`${at}.stateDir: is not a path`);
  }
  for (const key of FLAGS) {
    if (fields.has(key) && typeof fields.get(key) !== "boolean") {
      faults.push(`${at}.${key}: is not true or false`);
    }
  }
  return {
    workload: typeof id === "string" ? id : at,
    ...(typeof stateDir === "string" ? { stateDir } : {}),
    ...(fields.get("draining") === true ? { draining: true } : {}),
    ...(fields.get("guests") === true ? { guests: true } : {}),
    ...(fields.get("example") === true ? { example: true } : {}),
    ...(fields.has("sampleFlows") && {
      sampleFlows: parseSampleFlows(fields.get("sampleFlows"), `${at}.sampleFlows`, faults),
    }),
    ...Object.fromEntries(
      LISTS.map((key) => [key, parseStringList(fields.get(key), `${at}.${key}`, faults)]),
    ),
    ...Object.fromEntries(
      MAPS.map((key) => [key, parseStringMap(fields.get(key), `${at}.${key}`, faults)]),
    ),
  };
}

function parseStringList(value: unknown, at: string, faults: string[]): readonly string[] {
  if (value === undefined) return [];
  if (!Array.isArray(value) || !value.every((item) => typeof item === "string")) {
    faults.push(`${at}: is not a list of strings`);
    return [];
  }
  return value;
}

function parseStringMap(
  value: unknown,
  at: string,
  faults: string[],
): Readonly<Record<string, string>> {
  if (value === undefined) return {};
  const entries = typeof value === "object" && value !== null ? Object.entries(value) : [];
  const valid = entries.filter((entry): entry is [string, string] => typeof entry[1] === "string");
  if (typeof value !== "object" || value === null || valid.length !== entries.length) {
    faults.push(`${at}: is not a map of strings; write numbers in quotes`);
  }
  return Object.fromEntries(valid);
}
