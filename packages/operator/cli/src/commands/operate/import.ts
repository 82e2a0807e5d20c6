import { type FindingLine, OperatorError } from "@ringwall/basics";
import { count, listWorkloads, mapParallel, type Operator, unwrapResponse } from "@ringwall/client";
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
import { importAnsibleCommand, importCsvCommand } from "./import-hosts.ts";

/** Maximum input file size in bytes: about 20,000 pods in kubectl's JSON output. */
const CLUSTER_LIMIT_BYTES = 256 * 1024 * 1024;

interface ImportOptions extends OutputRepoOptions {
  readonly file: readonly string[];
  readonly policies?: true;
  readonly strict?: true;
  readonly replace?: true;
  readonly prune?: true;
  readonly dryRun?: true;
}

interface ImportResult {
  readonly workloads: number;
  readonly changed: number;
  readonly removed: readonly string[];
  readonly findings: readonly FindingLine[];
}

/** `ringwall import`. */
export function importCommand(context: CommandContext): Command {
  const command = new Command().description("Imports workloads from other systems.");
  addOutputRepoOptions(command.command("kubernetes"))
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
      ]),
    )
    .option(
      "--strict",
      "refuse pods whose endpoint annotations have problems, and policies that cannot be translated exactly",
    )
    .option("--replace", "with --repo, allow changing the rulesets of an earlier import")
    .option("--prune", "remove registered pods that are not in the files")
    .option("--dry-run", "show what would be registered, change nothing")
    .action((options: ImportOptions, self: Command) =>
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
  const operator = await session.operator();
  const answers = await mapParallel(reports, (report) => register(operator, report));
  const imported: ImportResult = {
    workloads: reports.length,
    changed: answers.filter(({ changed }) => changed).length,
    removed: options.prune ? await prune(operator, reports) : [],
    findings: [
      ...findings,
      ...answers.flatMap((answer, index) => answerFindings(reports[index], answer)),
    ],
  };
  reportImport(session, imported);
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

function reportImport({ out }: Session, imported: ImportResult): void {
  const refused = imported.findings.filter((finding) => !finding.warning);
  const summary =
    `${count(imported.workloads, "workload")}, ${imported.changed} changed, ` +
    `${imported.removed.length} removed`;
  if (refused.length > 0) {
    throw new OperatorError("invalid", `${summary}; rejected entries: ${refused.length}`, {
      findings: imported.findings,
      data: { ...imported },
    });
  }
  for (const { path, message } of imported.findings) out.warn(`${path}: ${message}`);
  out.result(imported, () => [summary]);
}

async function readDocument(file: string, context: CommandContext): Promise<unknown> {
  const bytes =
    file === "-"
      ? await readStandardInput(context, CLUSTER_LIMIT_BYTES)
      : await readInput(file, CLUSTER_LIMIT_BYTES);
  return readKubernetesFile(file === "-" ? "stdin" : file, bytes);
}

function register(
  operator: Operator,
  report: ReportWorkloadRequest,
): Promise<ReportWorkloadResponse> {
  return operator.call("workload.report", report, { partition: partitionOf(report.id) });
}

async function prune(
  operator: Operator,
  reports: readonly ReportWorkloadRequest[],
): Promise<readonly string[]> {
  const present = new Set(reports.map(({ id }) => id));
  const { workloads } = await listWorkloads(operator);
  const gone = workloads
    .filter(({ source, id }) => source === WorkloadSource.KUBERNETES && !present.has(id))
    .map(({ id }) => id);
  await mapParallel(gone, async (id) =>
    unwrapResponse(
      "workload.deregister",
      await operator.call("workload.deregister", { id }, { partition: partitionOf(id) }),
    ),
  );
  return gone;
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
