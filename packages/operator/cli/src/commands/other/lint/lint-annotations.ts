import {
  type AnnotationsWarning,
  describeServices,
  type GivenAnnotations,
  isLineFormat,
  parseAnnotations,
  readAnnotationValues,
} from "@ringwall/agent";
import { type FindingLine, messageOf, OperatorError } from "@ringwall/basics";
import { formatFindingCounts } from "@ringwall/changes";
import { count } from "@ringwall/client";
import { readEstateFile } from "@ringwall/devenv";
import {
  CHECK_ANNOTATION,
  checkServiceKey,
  MAX_CHECKED_SERVICES,
  strictCheck,
} from "@ringwall/endpointmeta";
import { isMapping, readYamlValues } from "@ringwall/text-formats";
import { filesOf, type InputFile } from "../../../input/find-files.ts";
import { decodeInput } from "../../../input/read-input.ts";
import { readStandardInput } from "../../../input/standard-input.ts";
import type { Session } from "../../../session.ts";
import { showWarnings } from "../../shared/commit-result.ts";

/** One workload's annotations and the file that they came from. */
interface AnnotationSet extends GivenAnnotations {
  readonly file: string;
  readonly workload: string;
  /** The agent only warns of these. */
  readonly warnings?: readonly AnnotationsWarning[];
}

/** A finding without its file. */
type Fault = Pick<FindingLine, "path" | "rule" | "message">;

/** Runs `ringwall lint annotations`. */
export async function lintAnnotations(session: Session, paths: readonly string[]): Promise<void> {
  const files: InputFile[] = [];
  const warn = (warning: FindingLine) => showWarnings(session, [warning]);
  for (const path of paths) {
    if (path === "-")
      files.push({ file: "stdin", bytes: await readStandardInput(session.context) });
    else for (const file of await filesOf(path, warn)) files.push(file);
  }
  const sets = files.flatMap(readAnnotationSets);
  const findings = sets.flatMap((set) =>
    [
      ...(set.warnings ?? []).map((warning) => ({ path: "", ...warning })),
      ...strictFaults(set.workload, set.annotations),
      ...serviceFaults(set),
    ].map((fault): FindingLine => ({ file: set.file, line: 0, ...fault, warning: false })),
  );
  if (findings.length > 0)
    throw new OperatorError("invalid", formatFindingCounts(findings), { findings });
  const total = sets.reduce((sum, set) => sum + (set.serviceAnnotations?.length ?? 1), 0);
  session.out.result({ files: files.length, workloads: sets.length, findings }, () => [
    `${count(total, "set")} of annotations in ${count(files.length, "file")}: no problems found`,
  ]);
}

/** `owner` is the workload or service that has the annotations, or empty. */
function strictFaults(owner: string, annotations: GivenAnnotations["annotations"]): Fault[] {
  return strictCheck(annotations).map(({ annotation, entry, code, message }) => ({
    path: `${owner && `${owner}: `}${annotation}${entry && `[${entry}]`}`,
    rule: code,
    message,
  }));
}

/** Checks each service's own annotations, as if the agent listed all those services. */
function serviceFaults({ serviceAnnotations = [] }: GivenAnnotations): Fault[] {
  const services = serviceAnnotations.map(({ service }) => service);
  const described = describeServices({ services, serviceAnnotations });
  const faults: Fault[] = [];
  for (const { service: path, annotations, problem } of described) {
    try {
      checkServiceKey(path);
    } catch (error) {
      faults.push({ path, rule: "service-key", message: messageOf(error) });
    }
    if (problem !== undefined) faults.push({ path, rule: "service-empty", message: problem });
    for (const fault of strictFaults(path, annotations)) faults.push(fault);
  }
  const checks = described.filter(({ annotations }) => CHECK_ANNOTATION in annotations).length;
  if (checks > MAX_CHECKED_SERVICES) {
    const message = `${checks} services have a check; the limit is ${MAX_CHECKED_SERVICES}`;
    faults.push({ path: CHECK_ANNOTATION, rule: "check", message });
  }
  return faults;
}

function readAnnotationSets({ file, bytes }: InputFile): AnnotationSet[] {
  const text = decodeInput(file, bytes);
  if (isLineFormat(text)) return [readLines(file, text)];
  const { values, problems } = readYamlValues(text);
  const [problem] = problems;
  if (problem) throw new OperatorError("invalid", `${file}:${problem.line}: ${problem.message}`);
  if (values.length > 1) throw new OperatorError("invalid", `${file}: expected one document`);
  const [value] = values;
  if (typeof value === "string") return [readLines(file, text)];
  if (isMapping(value) && Array.isArray(value.workloads)) {
    return readEstateFile(text, file).map(({ id, annotations }) => ({
      file,
      workload: id,
      annotations,
    }));
  }
  const given = isMapping(value) && isMapping(value.metadata) ? value.metadata.annotations : value;
  if (!isMapping(given))
    throw new OperatorError("invalid", `${file}: expected a map of annotations`);
  // YAML allows more than the agent's JSON does, such as a trailing comma.
  if (given === value && /^\s*\{\s*"/.test(text)) return [readLines(file, text)];
  const annotations = readAnnotationValues(given, (error) => {
    throw new OperatorError("invalid", `${file}: ${error}`);
  });
  return [{ file, workload: "", ...annotations }];
}

function readLines(file: string, text: string): AnnotationSet {
  try {
    const warnings: AnnotationsWarning[] = [];
    const parsed = parseAnnotations(text, (warning) => warnings.push(warning));
    return { file, workload: "", ...parsed, warnings };
  } catch (error) {
    throw new OperatorError("invalid", `${file}: ${messageOf(error)}`);
  }
}
