import { AgentError } from "@ringwall/basics";
import { parseSampleFlows, type SampleFlow } from "@ringwall/flow-recorder";
import { type FieldProblem, type FieldType, StrictFields } from "@ringwall/text-formats";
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
const KEYS = ["workload", "stateDir", ...FLAGS, ...LISTS, ...MAPS, "sampleFlows"] as const;

const WRONG_TYPE: Readonly<Record<FieldType, string>> = {
  string: "is not a path",
  boolean: "is not true or false",
  "string-list": "is not a list of strings",
  "string-map": "is not a map of strings; write numbers in quotes",
};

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
  const given: Record<string, unknown> = { ...entry };
  // Some JSON encoders write an empty map as [].
  for (const key of MAPS) if (Array.isArray(given[key])) given[key] = { ...given[key] };
  const fields = new StrictFields(given, KEYS, (problem) =>
    faults.push(`${at}.${problem.key}: ${describeProblem(problem)}`),
  );
  const { workload: id, sampleFlows } = given;
  if (typeof id !== "string" || !isWorkloadId(id)) {
    faults.push(`${at}.workload: ${JSON.stringify(id)} must be 1 to 64 characters from [a-z0-9_-]`);
  }
  const stateDir = fields.string("stateDir");
  if (stateDir === "") faults.push(`${at}.stateDir: ${WRONG_TYPE.string}`);
  return {
    workload: typeof id === "string" ? id : at,
    ...(stateDir !== undefined && { stateDir }),
    ...Object.fromEntries(FLAGS.filter((key) => fields.boolean(key)).map((key) => [key, true])),
    ...(sampleFlows !== undefined && {
      sampleFlows: parseSampleFlows(sampleFlows, `${at}.sampleFlows`, faults),
    }),
    ...Object.fromEntries(LISTS.map((key) => [key, fields.stringList(key)])),
    ...Object.fromEntries(MAPS.map((key) => [key, fields.stringMap(key)])),
  };
}

function describeProblem(problem: FieldProblem): string {
  if (problem.kind === "unknown-key") return `unknown key; allowed keys are ${KEYS.join(", ")}`;
  return WRONG_TYPE[problem.kind === "wrong-type" ? problem.expected : "string-map"];
}
