import { type FindingLine, OperatorError } from "@ringwall/basics";
import { isLabelKey, isLabelValue } from "@ringwall/labels";
import {
  type FieldProblem,
  type FieldType,
  isMapping,
  nameOddCharacters,
  parseYaml,
  StrictFields,
  toValue,
  unknownKeyMessage,
} from "@ringwall/text-formats";
import { isWorkloadId } from "@ringwall/wire";
import { isMap, isScalar } from "yaml";

/** A workload in an `estate.yaml` file, with the fields that a source adapter would report. */
export interface EstateWorkload {
  /** 1 to 64 characters from `[a-z0-9_-]`. */
  readonly id: string;
  /** Namespace of the workload's services; empty if not set. */
  readonly namespace: string;
  /**
   * Makes this workload a guest, which has no agent: the id of the workload whose agent holds its
   * policy. Only `ringwall dev` supports it.
   */
  readonly host?: string;
  /** Labels that selectors match against. */
  readonly labels: Readonly<Record<string, string>>;
  /** IP addresses with prefix length, such as `10.20.1.11/24`. */
  readonly addresses: readonly string[];
  /** Services that the workload provides, as `namespace/service`. */
  readonly services: readonly string[];
  /** Endpoint annotations: the ports, protocols, weight and tags of its services. */
  readonly annotations: Readonly<Record<string, string>>;
  /** Services that the workload calls through routes, as `namespace/service`. */
  readonly outbounds: readonly string[];
  /** Free-form information for display only. */
  readonly attributes: Readonly<Record<string, string>>;
}

const MAPS = ["labels", "annotations", "attributes"] as const;
const LISTS = ["addresses", "services", "outbounds"] as const;
const KEYS = ["id", "namespace", "host", ...MAPS, ...LISTS] as const;

const WRONG_TYPE: Readonly<Record<FieldType, string>> = {
  string: "must be a string",
  boolean: "must be true or false",
  "string-list": "must be a list of strings",
  "string-map": "must be a map of strings",
};

/** `path` holds the keys that lead from a workload to the value. */
type ReportFinding = (path: readonly string[], rule: string, message: string) => void;

/**
 * Reads an estate file: `workloads`, a list of `{id, namespace?, host?, labels?, addresses?,
 * services?, annotations?, outbounds?, attributes?}`. Throws OperatorError `invalid` with all findings
 * at once.
 */
export function readEstateFile(text: string, file: string): EstateWorkload[] {
  const { workloads, problems } = readWorkloads(text, file);
  if (problems.length === 0) return workloads;
  throw new OperatorError(
    "invalid",
    `${file}: ${problems.length} ${problems.length === 1 ? "finding" : "findings"}`,
    { findings: nameOddCharacters(text, problems) },
  );
}

function readWorkloads(
  text: string,
  file: string,
): { readonly workloads: EstateWorkload[]; readonly problems: readonly FindingLine[] } {
  const { documents, counter, refusal } = parseYaml(text);
  if (refusal) throw new OperatorError("invalid", `${file}:${refusal.line}: ${refusal.message}`);
  const findings: FindingLine[] = documents
    .flatMap(({ problems, duplicateKeys }) => [...problems, ...duplicateKeys])
    .map(({ line, message }) => ({ file, line, path: "", rule: "yaml", message, warning: false }));
  if (findings.length > 0) return { workloads: [], problems: findings };
  const document = documents.length === 1 ? documents[0]?.tree : undefined;
  const lineOf = (path: readonly (string | number)[]): number => {
    for (let length = path.length; length >= 0; length -= 1) {
      const node: unknown = document?.getIn(path.slice(0, length), true);
      if ((isScalar(node) || isMap(node)) && node.range) return counter.linePos(node.range[0]).line;
    }
    return 0;
  };
  const root = toValue(document?.contents);
  const list = isMapping(root) ? root.workloads : undefined;
  if (!Array.isArray(list)) {
    const message = 'the file must be one document with a list "workloads"';
    const problem = { file, line: 1, path: "", rule: "type", message, warning: false };
    return { workloads: [], problems: [problem] };
  }
  const seen = new Set<string>();
  const hosts = new Set(
    list.flatMap((entry: unknown) =>
      isMapping(entry) && entry.host === undefined ? [entry.id] : [],
    ),
  );
  const workloads = list.map((entry: unknown, index) => {
    const fault: ReportFinding = (path, rule, message) => {
      const at = ["workloads", index, ...path];
      const fieldPath = [`workloads[${index}]`, ...path].join(".");
      findings.push({ file, line: lineOf(at), path: fieldPath, rule, message, warning: false });
    };
    const workload = readWorkload(entry, fault);
    if (seen.has(workload.id)) fault(["id"], "duplicate-name", `${workload.id} is listed twice`);
    seen.add(workload.id);
    if (workload.host !== undefined && !hosts.has(workload.host)) {
      fault(
        ["host"],
        "workload-id",
        `"${workload.host}" must be a workload in this file that is not a guest`,
      );
    }
    return workload;
  });
  return { workloads, problems: findings };
}

function readWorkload(entry: unknown, fault: ReportFinding): EstateWorkload {
  if (!isMapping(entry)) fault([], "type", "must be a map");
  const given: Record<string, unknown> = isMapping(entry) ? { ...entry } : {};
  // A list or map without a value is empty.
  for (const key of [...MAPS, ...LISTS]) given[key] ??= undefined;
  const fields = new StrictFields(given, KEYS, (problem) => reportProblem(problem, fault));
  const { id } = given;
  if (typeof id !== "string" || !isWorkloadId(id)) {
    fault(
      ["id"],
      "workload-id",
      `${JSON.stringify(id)} is not a valid workload id: use 1 to 64 characters from [a-z0-9_-]`,
    );
  }
  const namespace = fields.string("namespace") ?? "";
  const host = fields.string("host");
  const labels = fields.stringMap("labels");
  for (const [key, value] of Object.entries(labels)) {
    if (!isLabelKey(key)) fault(["labels", key], "label-key", `"${key}" is not a valid label key`);
    if (!isLabelValue(value))
      fault(["labels", key], "label-value", `"${value}" is not a valid label value`);
  }
  return {
    id: typeof id === "string" ? id : "",
    namespace,
    ...(host !== undefined && { host }),
    labels,
    addresses: fields.stringList("addresses"),
    services: fields.stringList("services"),
    annotations: fields.stringMap("annotations"),
    outbounds: fields.stringList("outbounds"),
    attributes: fields.stringMap("attributes"),
  };
}

function reportProblem(problem: FieldProblem, fault: ReportFinding): void {
  const { key } = problem;
  if (problem.kind === "unknown-key") fault([key], "key-unknown", unknownKeyMessage(key, KEYS));
  else if (problem.kind === "wrong-type") fault([key], "type", WRONG_TYPE[problem.expected]);
  else for (const name of problem.entries) fault([key, name], "type", WRONG_TYPE.string);
}
