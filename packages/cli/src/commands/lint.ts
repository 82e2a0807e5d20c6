import { parseAnnotations } from "@ringwall/agent";
import { type FindingLine, messageOf, OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import { readEstateFile } from "@ringwall/devenv";
import { type Problem, strictCheck } from "@ringwall/endpointmeta";
import { readYamlValues } from "@ringwall/text-formats";
import { Command } from "commander";
import { gatewayOption } from "../declared/options.ts";
import { filesOf, type InputFile, isDeclaredRepo } from "../input/find-files.ts";
import { decodeInput } from "../input/read-input.ts";
import { readStandardInput } from "../input/standard-input.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { formatFindingCounts, showWarnings } from "./commit-result.ts";
import { lintFiles } from "./lint-files.ts";
import { type LintRepoOptions, lintRepo } from "./lint-repo.ts";
import { estateOption } from "./options.ts";

/** One workload's annotations and the file that they came from. */
interface AnnotationSet {
  readonly file: string;
  readonly workload: string;
  readonly annotations: Readonly<Record<string, string>>;
}

/** `ringwall lint [annotations|repo]`. */
export function lintCommand(context: CommandContext): Command {
  const lint = new Command()
    .description(
      "Checks files without a control plane: the documents that `apply --file` takes, or a declared repo. " +
        "A Service or AddressGroup that the files lack is only a warning.",
    )
    .argument("[paths...]", "files or directories, - for stdin")
    .action((paths: string[], _options: unknown, command: Command) => {
      const [first = ""] = paths;
      if (paths.length === 0) command.help({ error: true });
      return withSession(context, command, async (session) =>
        paths.length === 1 && (await isDeclaredRepo(first))
          ? lintRepo(session, first, {})
          : lintFiles(session, paths),
      );
    });
  lint
    .command("annotations")
    .summary("strict check of endpoint annotations")
    .description(
      "Reports all problems in endpoint annotations. A file is a map of annotations (YAML, " +
        'JSON or key="value" lines), a Kubernetes object, or an estate.yaml; - is stdin.',
    )
    .argument("<paths...>", "files or directories, - for stdin")
    .action((paths: string[], _options: unknown, command: Command) =>
      withSession(context, command, (session) => lintAnnotations(session, paths)),
    );
  lint
    .command("repo")
    .summary("validate a declared repo and run its connection tests")
    .description(
      "Reports every error for which a control plane would reject the repo. Connection tests " +
        "need the list of workloads: pass it with --estate. Without --env, it checks every target, or that of the estate.",
    )
    .argument("[path]", "declared repo, with targets/ and gateways/", ".")
    .addOption(gatewayOption())
    .addOption(estateOption())
    .action((path: string, options: LintRepoOptions, command: Command) =>
      withSession(context, command, (session) => lintRepo(session, path, options)),
    );
  return lint;
}

async function lintAnnotations(session: Session, paths: readonly string[]): Promise<void> {
  const files: InputFile[] = [];
  const warn = (warning: FindingLine) => showWarnings(session, [warning]);
  for (const path of paths) {
    if (path === "-")
      files.push({ file: "stdin", bytes: await readStandardInput(session.context) });
    else for (const file of await filesOf(path, warn)) files.push(file);
  }
  const sets = files.flatMap(readAnnotationSets);
  const findings = sets.flatMap((set) => strictCheck(set.annotations).map((p) => finding(set, p)));
  if (findings.length > 0)
    throw new OperatorError("invalid", formatFindingCounts(findings), { findings });
  session.out.result({ files: files.length, workloads: sets.length, findings }, () => [
    `${count(sets.length, "set")} of annotations in ${count(files.length, "file")}: no problems found`,
  ]);
}

function finding(set: AnnotationSet, problem: Problem): FindingLine {
  const entry = problem.entry === "" ? "" : `[${problem.entry}]`;
  const prefix = set.workload === "" ? "" : `${set.workload}: `;
  return {
    file: set.file,
    line: 0,
    path: `${prefix}${problem.annotation}${entry}`,
    rule: problem.code,
    message: problem.message,
    warning: false,
  };
}

function readAnnotationSets(input: InputFile): AnnotationSet[] {
  const { file } = input;
  const text = decodeInput(file, input.bytes);
  const { values, problems } = readYamlValues(text);
  const [problem] = problems;
  if (problem) throw new OperatorError("invalid", `${file}:${problem.line}: ${problem.message}`);
  if (values.length > 1) throw new OperatorError("invalid", `${file}: expected one document`);
  const [value] = values;
  if (typeof value === "string")
    return [{ file, workload: "", annotations: parseAnnotationLines(file, text) }];
  if (!isRecord(value))
    throw new OperatorError("invalid", `${file}: expected a map of annotations`);
  if (Array.isArray(value.workloads)) {
    return readEstateFile(text, file).map(({ id, annotations }) => ({
      file,
      workload: id,
      annotations,
    }));
  }
  const { metadata } = value;
  const nested = isRecord(metadata) ? metadata.annotations : undefined;
  return [{ file, workload: "", annotations: requireStringMap(file, nested ?? value) }];
}

function parseAnnotationLines(file: string, text: string): Readonly<Record<string, string>> {
  try {
    return parseAnnotations(text);
  } catch (error) {
    throw new OperatorError("invalid", `${file}: ${messageOf(error)}`);
  }
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function requireStringMap(file: string, value: unknown): Readonly<Record<string, string>> {
  const entries = isRecord(value) ? Object.entries(value) : [];
  const odd = entries.filter(([, entry]) => typeof entry !== "string").map(([key]) => key);
  if (!isRecord(value) || odd.length > 0) {
    throw new OperatorError(
      "invalid",
      `${file}: annotations must be a map of strings${odd.length > 0 ? `; not strings: ${odd.join(", ")}` : ""}`,
    );
  }
  return Object.fromEntries(entries.map(([key, entry]) => [key, String(entry)]));
}
