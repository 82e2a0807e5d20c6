import { type FindingLine, OperatorError } from "@ringwall/basics";
import { checkRegistryEdit } from "@ringwall/changes";
import {
  count,
  deregisterWorkload,
  latestRevision,
  listWorkloads,
  mapParallel,
} from "@ringwall/client";
import { type KubernetesProblem, kubernetesReports } from "@ringwall/kubernetes";
import { partitionOf } from "@ringwall/streams";
import {
  type ReportWorkloadRequest,
  type ReportWorkloadResponse,
  WorkloadSource,
} from "@ringwall/wire";
import { Command, Option } from "commander";
import {
  addOutputRepoOptions,
  type OutputRepoOptions,
  readOutputRepo,
} from "../../declared/add-documents.ts";
import { printPolicies } from "../../import/kubernetes-policies.ts";
import { readKubernetesFile } from "../../input/kubernetes-file.ts";
import { readInput } from "../../input/read-input.ts";
import { readStandardInput } from "../../input/standard-input.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { addRegistryOptions, type RegistryOptions } from "../shared/options.ts";
import { reportRegistryWrite } from "../shared/registry-result.ts";
import { importAnsibleCommand, importCsvCommand } from "./import-hosts.ts";

/** Maximum input file size in bytes: about 20,000 pods in kubectl's JSON output. */
const CLUSTER_LIMIT_BYTES = 256 * 1024 * 1024;

interface ImportOptions extends OutputRepoOptions, RegistryOptions {
  readonly file: readonly string[];
  readonly policies?: true;
  readonly strict?: true;
  readonly replace?: true;
  readonly prune?: true;
  readonly dryRun?: true;
}

/** `ringwall import`. */
export function importCommand(context: CommandContext): Command {
  const command = new Command().description("Imports workloads from other systems.");
  const kubernetes = addOutputRepoOptions(command.command("kubernetes"))
    .summary("register pods, or translate network policies")
    .description(
      "Registers the running pods in the output of `kubectl get pods,svc -A -o json`, with " +
        "the services that select them. Labels, addresses, ports and readiness are read in the " +
        "same way as when the registrar watches a cluster. With --policies, it registers nothing " +
        "and prints rulesets for the network policies in the output of " +
        "`kubectl get ns,pods,netpol -A -o json`. They do not follow later changes in the cluster.",
    )
    .requiredOption("-f, --file <file...>", "JSON or YAML from kubectl, - for stdin")
    .addOption(
      new Option("--policies", "print the network policies as rulesets").conflicts([
        "prune",
        "dryRun",
        "override",
      ]),
    )
    .option(
      "--strict",
      "refuse pods whose endpoint annotations have problems, and policies that cannot be translated exactly",
    )
    .option("--replace", "with --repo, allow changing the rulesets of an earlier import")
    .option("--prune", "remove registered pods that are not in the files")
    .option("--dry-run", "show what would be registered, change nothing");
  addRegistryOptions(kubernetes).action((options: ImportOptions, self: Command) =>
    withSession(context, self, (session) => importKubernetes(session, options)),
  );
  return command.addCommand(importCsvCommand(context)).addCommand(importAnsibleCommand(context));
}

async function importKubernetes(session: Session, options: ImportOptions): Promise<void> {
  if (options.repo !== undefined && !options.policies) {
    throw new OperatorError("usage", "--repo requires --policies, because pods are not documents");
  }
  const repo = await readOutputRepo(session, options);
  const replace = options.replace === true;
  if (replace && repo === undefined) throw new OperatorError("usage", "--replace requires --repo");
  const documents = await Promise.all(
    options.file.map((file) => readDocument(file, session.context)),
  );
  const list = { kind: "List", items: documents };
  const strict = options.strict ?? false;
  if (options.policies) return printPolicies(session, list, { strict, repo, replace });
  const { reports, problems } = kubernetesReports(list, { strict });
  const findings = problems.map(problemFinding);
  if (options.prune) requireCompleteInput(reports.length, problems);
  if (options.dryRun) {
    const summaries = reports.map(({ id, services, addresses }) => ({ id, services, addresses }));
    session.out.result({ workloads: summaries, findings }, () => [
      ...reports.map((report) => `${report.id}  ${report.services.join(" ")}`),
      `${count(reports.length, "workload")} would be registered`,
    ]);
    return;
  }
  await registerPods(session, reports, findings, options);
}

async function registerPods(
  session: Session,
  reports: readonly ReportWorkloadRequest[],
  problems: readonly FindingLine[],
  options: ImportOptions,
): Promise<void> {
  const { override } = options;
  const operator = await session.operator();
  const { workloads: records, revision: listed } = await listWorkloads(operator);
  const present = new Set(reports.map(({ id }) => id));
  const removed = (options.prune ? records : [])
    .filter(({ source, id }) => source === WorkloadSource.KUBERNETES && !present.has(id))
    .map(({ id }) => id);
  const draft = { records, written: reports, removed, areGone: true };
  const warnings = await checkRegistryEdit(session, options, draft);
  const answers = await mapParallel(reports, (report) =>
    operator.call(
      "workload.report",
      { ...report, override },
      { partition: partitionOf(report.id) },
    ),
  );
  const removals = await mapParallel(removed, (id) => deregisterWorkload(operator, id, override));
  const findings = [
    ...problems,
    ...answers.flatMap((answer, index) => answerFindings(reports[index], answer)),
    ...warnings,
  ];
  const changed = answers.filter((answer) => answer.changed).length;
  const data = { workloads: reports.length, changed, removed, findings };
  const summary = `${count(reports.length, "workload")}, ${changed} changed, ${removed.length} removed`;
  const refused = findings.filter(({ warning }) => !warning).length;
  if (refused > 0)
    throw new OperatorError("invalid", `${summary}; rejected entries: ${refused}`, {
      findings,
      data,
    });
  for (const { path, message } of findings) session.out.warn(`${path}: ${message}`);
  const revision = latestRevision([listed, ...answers.map((each) => each.revision), ...removals]);
  const write = { revision, ids: [...present, ...removed], before: records };
  await reportRegistryWrite(session, options, write, data, [summary]);
}

/**
 * Guards `--prune`. Throws OperatorError `refused` if the input has unreadable objects or no running
 * pods, because a pod missing from such input may still be running.
 */
function requireCompleteInput(pods: number, problems: readonly KubernetesProblem[]): void {
  const unread = problems.filter(({ code }) => code !== "labels-dropped");
  if (pods > 0 && unread.length === 0) return;
  const why =
    unread.length > 0
      ? `${unread.length} objects in the files can't be read`
      : "the files contain no running pods";
  throw new OperatorError("refused", `${why}, so --prune could remove running pods`, {
    findings: unread.map(problemFinding),
    hint: "import a complete list, or remove single pods with ringwall workload deregister",
  });
}

async function readDocument(file: string, context: CommandContext): Promise<unknown> {
  const bytes =
    file === "-"
      ? await readStandardInput(context, CLUSTER_LIMIT_BYTES)
      : await readInput(file, CLUSTER_LIMIT_BYTES);
  return readKubernetesFile(file === "-" ? "stdin" : file, bytes);
}

function problemFinding({ object, code, message }: KubernetesProblem): FindingLine {
  return { file: "", line: 0, path: object, rule: code, message, warning: true };
}

function answerFindings(
  report: ReportWorkloadRequest | undefined,
  { error, problems }: ReportWorkloadResponse,
): FindingLine[] {
  const id = report?.id ?? "";
  const lines = problems.map(({ service, code, message, refused }) => ({
    file: "",
    line: 0,
    path: service === "" ? id : `${id}: ${service}`,
    rule: code,
    message,
    warning: !refused,
  }));
  return error === undefined
    ? lines
    : [
        { file: "", line: 0, path: id, rule: error.code, message: error.message, warning: false },
        ...lines,
      ];
}
