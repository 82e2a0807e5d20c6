import { type FindingLine, OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import {
  type AnsibleChoices,
  type CsvColumns,
  convertLabels,
  type Host,
  type HostEntries,
  type LabelSources,
  labelKeyOf,
  readAnsibleHosts,
  readCsvHosts,
  toLabelKey,
  validateHosts,
} from "@ringwall/host-import";
import { isLabelKey } from "@ringwall/labels";
import { Command, InvalidArgumentError } from "commander";
import {
  addDocuments,
  addOutputRepoOptions,
  type OutputRepoOptions,
  readOutputRepo,
  writtenLines,
} from "../../declared/add-documents.ts";
import { hostDocuments, hostDocumentText } from "../../import/host-documents.ts";
import { listInventory } from "../../import/list-inventory.ts";
import { readInventory } from "../../import/read-inventory.ts";
import { registerHosts } from "../../import/register-hosts.ts";
import { decodeInput } from "../../input/read-input.ts";
import { verbatim } from "../../output/out.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { showWarnings } from "../shared/commit-result.ts";
import { addRegistryOptions, type RegistryOptions } from "../shared/options.ts";
import { reportRegistryWrite } from "../shared/registry-result.ts";

interface HostOptions extends OutputRepoOptions, RegistryOptions {
  readonly apply?: true;
  readonly replace?: true;
  readonly addresses: boolean;
  readonly fullNames?: true;
  readonly skipInvalid?: true;
}

interface Importer {
  readonly read: (file: string) => Promise<HostEntries>;
  /** Advice for invalid labels. */
  readonly labelHint: string;
  /** Advice for hosts that share a name. */
  readonly duplicateHint?: string;
}

const RESULT_HELP =
  "Prints one Inventory document for each host, writes them into a repo with --repo, or " +
  "registers the hosts with --apply. If an entry cannot be used, it is named and nothing is imported.";

/** `ringwall import csv`. */
export function importCsvCommand(context: CommandContext): Command {
  const command = new Command("csv")
    .summary("import hosts from a spreadsheet or CMDB export")
    .description(`Reads hosts from a CSV file with a header row. ${RESULT_HELP}`)
    .argument("<file>", "CSV file, - for stdin")
    .option("--name-column <column>", "column of host names (default: hostname or similar)")
    .option(
      "--address-columns <columns>",
      "columns of addresses (default: ip or similar)",
      readList,
    )
    .option(
      "--labels <columns>",
      "columns that become labels, as COLUMN or KEY=COLUMN, separated by commas (default: all others but free text)",
      (text, previous?: LabelSources) => readLabelSources(text, previous, labelKeyOf),
    );
  return addHostOptions(command).action((path: string, options: HostOptions & CsvColumns) =>
    withSession(context, command, (session) =>
      importHosts(session, path, options, {
        read: async (file) =>
          readCsvHosts(file, decodeInput(file, await readInventory(context, path)), options),
        labelHint: "choose the label columns with --labels",
        duplicateHint: "choose unique names with --name-column",
      }),
    ),
  );
}

/** `ringwall import ansible`. */
export function importAnsibleCommand(context: CommandContext): Command {
  const command = new Command("ansible")
    .summary("import hosts from an Ansible inventory")
    .description(
      "Reads an inventory with `ansible-inventory --list`, which runs inventory scripts and " +
        "plugins, or reads that command's output. Each group of a host becomes the label " +
        `group/NAME=true. ${RESULT_HELP}`,
    )
    .argument("<file>", "inventory file or folder, - for stdin")
    .option(
      "--vars <variables>",
      "variables that become labels, as NAME or KEY=NAME, separated by commas",
      (text, previous?: LabelSources) => readLabelSources(text, previous, toLabelKey),
    )
    .option("--groups <groups>", "groups that become labels (default: every group)", readList);
  return addHostOptions(command).action((path: string, options: HostOptions & AnsibleChoices) =>
    withSession(context, command, (session) =>
      importHosts(session, path, options, {
        read: async (file) => {
          const listing = await listInventory(context, path, file);
          const { entries, findings } = readAnsibleHosts(file, listing.text, options);
          return { entries, findings: [...listing.findings, ...findings] };
        },
        labelHint: "choose the labels with --groups and --vars",
      }),
    ),
  );
}

function addHostOptions(command: Command): Command {
  addOutputRepoOptions(command, "apply")
    .option("--full-names", "keep the domain in workload ids, with - for each dot")
    .option("--skip-invalid", "import the other hosts if some entries cannot be used")
    .option("--apply", "register the hosts instead of printing documents")
    .option("--replace", "with --apply or --repo, allow changing or removing labels of known hosts")
    .option(
      "--no-addresses",
      "ignore the file's addresses, which otherwise hold until an agent reports",
    );
  return addRegistryOptions(command);
}

/** Parses a comma-separated list. A repeated option extends the list. */
function readList(text: string, previous: readonly string[] = []): string[] {
  const items = text.split(",").map((item) => item.trim());
  return [...previous, ...items.filter((item) => item !== "")];
}

function readLabelSources(
  text: string,
  previous: LabelSources | undefined,
  defaultKey: (source: string) => string,
): LabelSources {
  const sources = new Map(previous);
  for (const item of readList(text)) {
    const equals = item.indexOf("=");
    const key = equals < 0 ? defaultKey(item) : item.slice(0, equals);
    if (!isLabelKey(key)) {
      throw new InvalidArgumentError(`"${key}" is not a valid label key; write KEY=NAME.`);
    }
    if (sources.has(key)) throw new InvalidArgumentError(`The label ${key} is given twice.`);
    sources.set(key, item.slice(equals + 1));
  }
  return sources;
}

async function importHosts(
  session: Session,
  path: string,
  options: HostOptions,
  importer: Importer,
): Promise<void> {
  if (options.replace && !options.apply && options.repo === undefined) {
    throw new OperatorError("usage", "--replace requires --apply or --repo");
  }
  if (options.override !== undefined && !options.apply)
    throw new OperatorError("usage", "--override requires --apply");
  const repo = await readOutputRepo(session, options);
  const file = path === "-" ? "stdin" : path;
  const input = convertLabels(await importer.read(file));
  const entries = input.entries.map((entry) =>
    options.addresses ? entry : { ...entry, addresses: [] },
  );
  const { hosts, findings } = validateHosts({ ...input, entries }, options.fullNames === true);
  const errors = findings.filter(({ warning }) => !warning);
  if (errors.length > 0 && !options.skipInvalid) {
    const hasLabelError = errors.some(({ rule }) => rule.startsWith("label"));
    const hasDuplicate = errors.some(({ rule }) => rule === "duplicate");
    const otherHint = (hasDuplicate && importer.duplicateHint) || "correct the file";
    throw new OperatorError("invalid", `${count(errors.length, "error")}; nothing was imported`, {
      findings,
      hint: `${hasLabelError ? importer.labelHint : otherHint}, or pass --skip-invalid`,
    });
  }
  if (hosts.length === 0) throw new OperatorError("invalid", `${file}: no hosts`, { findings });
  const warnings = findings.map((finding) =>
    finding.warning
      ? finding
      : { ...finding, warning: true, message: `skipped: ${finding.message}` },
  );
  const replace = options.replace === true;
  if (options.apply) return applyHosts(session, hosts, warnings, options);
  showWarnings(session, warnings);
  const written = repo && (await addDocuments(session, repo, hostDocuments(repo, hosts), replace));
  session.out.result(
    { hosts: hosts.map(hostJson), findings: warnings, ...(written && { written }) },
    () =>
      written
        ? writtenLines(written)
        : hosts.flatMap((host) => ["---", ...verbatim(hostDocumentText(host))]),
  );
}

function hostJson({ id, name, addresses, labels }: Host) {
  return { id, name, addresses, labels };
}

async function applyHosts(
  session: Session,
  hosts: readonly Host[],
  warnings: readonly FindingLine[],
  options: HostOptions,
): Promise<void> {
  const registration = await registerHosts(session, hosts, options);
  const { added, changed, same } = registration;
  const findings = [...warnings, ...registration.findings];
  const counts = `${added.length} added, ${changed.length} changed, ${same} the same`;
  const summary = `${count(hosts.length, "host")}: ${counts}`;
  const refused = findings.filter(({ warning }) => !warning).length;
  if (refused > 0) {
    const data = { added, changed, same };
    throw new OperatorError("invalid", `${summary}; ${count(refused, "error")}`, {
      findings,
      data,
    });
  }
  showWarnings(session, findings);
  const document = { hosts: hosts.map(hostJson), added, changed, same, findings };
  await reportRegistryWrite(session, options, registration.write, document, [summary]);
}
