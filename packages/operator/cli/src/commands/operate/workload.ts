import { OperatorError } from "@ringwall/basics";
import { checkRegistryEdit } from "@ringwall/changes";
import { admitWorkload, listWorkloads } from "@ringwall/client";
import { isWorkloadId } from "@ringwall/wire";
import { Command } from "commander";
import { readServiceList, serviceListText } from "../../input/service-list.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { readLabelChanges } from "../change/label.ts";
import { showWarnings } from "../shared/commit-result.ts";
import { addRegistryOptions, type RegistryOptions } from "../shared/options.ts";
import { reportRegistryWrite } from "../shared/registry-result.ts";
import { deregisterCommand } from "./deregister.ts";

interface AdmitOptions extends RegistryOptions {
  readonly namespace?: string;
  readonly services?: readonly string[];
  readonly key?: string;
  readonly host?: string;
  readonly node?: boolean;
  readonly replace?: boolean;
}

/** `ringwall workload admit|deregister`. */
export function workloadCommand(context: CommandContext): Command {
  const workload = new Command();
  const admitting = workload
    .command("admit")
    .summary("register a workload manually")
    .description(
      "Registers a workload manually. An UNKNOWN agent keeps its last policy until you admit " +
        "its workload.\nIf the workload already exists, its labels are kept and the new ones " +
        "are added.",
    )
    .argument("<id>", "workload id")
    .argument("[labels...]", "key=value labels to register the workload with")
    .option(
      "--namespace <name>",
      "namespace whose services the workload may serve; needs --services",
    )
    .option(
      "--services <services...>",
      "replace the services that it may serve: shop/api, 'shop/*', none or any",
    )
    .option("--key <key>", "public key of its agent, as shown by `ringwall get workloads`")
    .option(
      "--host <id>",
      "make it a guest, such as a container or VM, that this host's agent enforces",
    )
    .option("--node", "make it a Kubernetes node, whose agent enforces the pods scheduled on it")
    .option("--replace", "replace all labels that the workload was registered with");
  addRegistryOptions(admitting).action(
    (id: string, labels: string[], options: AdmitOptions, command: Command) =>
      withSession(context, command, (session) => admit(session, id, labels, options)),
  );
  return workload.addCommand(deregisterCommand(context));
}

function checkId(id: string): void {
  if (!isWorkloadId(id)) {
    throw new OperatorError("usage", `"${id}" is not a valid workload id: 1 to 64 of [a-z0-9_-]`);
  }
}

async function admit(
  session: Session,
  id: string,
  texts: readonly string[],
  options: AdmitOptions,
): Promise<void> {
  checkId(id);
  const { host } = options;
  if (host !== undefined) checkId(host);
  const { set, remove } = readLabelChanges(texts);
  if (remove.length > 0) {
    throw new OperatorError(
      "usage",
      "`workload admit` cannot remove labels with key-; use --replace",
    );
  }
  const { namespace } = options;
  if (namespace && options.services === undefined) {
    throw new OperatorError("usage", "--namespace needs the services that the workload may serve", {
      hint: `add --services ${namespace}/NAME, --services '${namespace}/*' for all, or --services none`,
    });
  }
  const services = options.services && readServiceList(options.services);
  const operator = await session.operator();
  const { workloads: records } = await listWorkloads(operator);
  const kept = options.replace ? undefined : records.find((each) => each.id === id)?.labels;
  const written = [{ id, labels: { ...kept, ...set } }];
  const warnings = await checkRegistryEdit(session, options, { records, written, removed: [] });
  const revision = await admitWorkload(operator, { ...options, id, labels: set, services });
  showWarnings(session, warnings);
  const list = Array.isArray(services) && { allowedServices: services };
  const document = {
    workload: id,
    labels: set,
    revision,
    ...(host && { host }),
    ...list,
    warnings,
  };
  await reportRegistryWrite(session, options, { revision, ids: [id], before: records }, document, [
    `admitted ${id}${host ? ` as a guest of ${host}` : ""}: registry revision ${revision}`,
    ...(services === undefined ? [] : [`may serve: ${serviceListText(services)}`]),
  ]);
}
