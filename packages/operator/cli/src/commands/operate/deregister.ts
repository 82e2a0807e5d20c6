import { OperatorError } from "@ringwall/basics";
import { checkRegistryEdit } from "@ringwall/changes";
import {
  count,
  deregisterWorkload,
  findLogins,
  formatIdList,
  latestRevision,
  listWorkloads,
  mapParallel,
  missingWorkload,
  type Operator,
  type Retirement,
  readFleet,
  readSelector,
  retireWorkload,
  unmatchedText,
} from "@ringwall/client";
import { matches } from "@ringwall/labels";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { isWorkloadId, type WorkloadRecord, WorkloadSource } from "@ringwall/wire";
import { Command } from "commander";
import { withKeyErrors } from "../../input/key-errors.ts";
import { readWorkloadName } from "../../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { checkExpected, expectOption } from "../change/expected-count.ts";
import { showWarnings } from "../shared/commit-result.ts";
import { addRegistryOptions, type RegistryOptions } from "../shared/options.ts";
import { reportRegistryWrite } from "../shared/registry-result.ts";
import {
  endLogins,
  findOwnKeys,
  KEYS_HELP,
  requireOwnRoot,
  revokeAgent,
} from "./agent/revoke-login.ts";

interface DeregisterOptions extends RegistryOptions {
  readonly expect?: number;
  readonly keys?: string;
}

/** The registry, and the workloads to remove from it. */
interface Choice {
  readonly records: readonly WorkloadRecord[];
  readonly chosen: readonly WorkloadRecord[];
}

/** `ringwall workload deregister`. */
export function deregisterCommand(context: CommandContext): Command {
  const command = new Command("deregister")
    .summary("retire hosts, or remove other workloads")
    .description(
      "Retires a host: takes its addresses out of all allow rules, ends its NATS login, deletes the " +
        "labels and the mode that it was given by its id, and removes its record. What a repo declares " +
        "for the id stays, and so does a quarantine. The machine keeps its last policy.\nA host that is " +
        "connected is refused, and so is one that has joined if the root keys are not at hand. Of a pod " +
        "or a container, only the record is removed.",
    )
    .argument("<selector>", "labels, one id, or a pod's namespace/name", readWorkloadName)
    .addOption(expectOption("number of workloads that the selector must match"))
    .option("--keys <directory>", KEYS_HELP);
  return addRegistryOptions(command).action(
    (target: string, options: DeregisterOptions, invoked: Command) =>
      withSession(context, invoked, (session) => deregister(session, target, options)),
  );
}

async function deregister(
  session: Session,
  target: string,
  options: DeregisterOptions,
): Promise<void> {
  const operator = await session.operator();
  const { records, chosen } = await choose(operator, target, options);
  const ids = chosen.map(({ id }) => id);
  const hosts = chosen.filter((record) => record.host === "" && !returnsByItself(record));
  const logins = findLogins(hosts, records);
  const keys = logins.length > 0 ? await findKeys(session, options) : undefined;
  const draft = { records, written: [], removed: ids, endsLogins: keys !== undefined };
  const warnings = await checkRegistryEdit(session, options, draft);
  await revoke(session, hosts, keys);
  const results = await mapParallel(chosen, (record) => remove(operator, record, options));
  showWarnings(session, warnings);
  const revision = latestRevision(results.map((each) => each.revision));
  const inventories = {
    removed: results.flatMap(({ removed }) => removed),
    declared: results.flatMap(({ declared }) => declared),
  };
  const loginRevoked = keys !== undefined;
  const document = {
    ...(isWorkloadId(target) ? { workload: target } : { workloads: ids }),
    removed: true,
    revision,
    ...(logins.length > 0 && { loginRevoked }),
    inventories,
    warnings,
  };
  const what = isWorkloadId(target)
    ? target
    : `${count(ids.length, "workload")} (${formatIdList(ids)})`;
  await reportRegistryWrite(session, options, { revision, ids, before: records }, document, [
    `removed ${what}: registry revision ${revision}`,
    ...listLine(loginRevoked ? "NATS refuses the keys of" : "NATS still accepts", logins),
    ...listLine("deleted the labels and modes of Inventory", inventories.removed),
    ...listLine("a repo declares this, so the next host gets it: Inventory", inventories.declared),
  ]);
}

async function choose(
  operator: Operator,
  target: string,
  { expect }: DeregisterOptions,
): Promise<Choice> {
  const command = `ringwall workload deregister ${quoteShellWord(target)}`;
  if (isWorkloadId(target)) {
    const { workloads: records } = await listWorkloads(operator);
    const chosen = records.filter(({ id }) => id === target);
    if (chosen.length === 0) throw await missingWorkload(operator, target);
    if (expect !== undefined) checkExpected([target], expect, command);
    return { records, chosen };
  }
  const selector = readSelector(target);
  const { workloads, records } = await readFleet(operator);
  const ids = workloads.flatMap((each) => (matches(selector, each.labels) ? each.workload.id : []));
  if (ids.length === 0)
    throw new OperatorError(
      "refused",
      `${unmatchedText(selector, workloads)}; nothing was written`,
    );
  checkExpected(ids, expect, command);
  return { records: [...records.values()], chosen: ids.flatMap((id) => records.get(id) ?? []) };
}

/** A cluster or a container engine may register the same id again, and means the same workload. */
function returnsByItself({ source, container }: WorkloadRecord): boolean {
  return source === WorkloadSource.KUBERNETES || container !== undefined;
}

async function findKeys(session: Session, { keys }: DeregisterOptions) {
  if (keys === undefined) return findOwnKeys(session);
  await withKeyErrors(() => requireOwnRoot(session, keys));
  return keys;
}

/** A revoked host is no peer, so it gains nothing when its labels go. Its record keeps its id taken. */
async function revoke(
  session: Session,
  hosts: readonly WorkloadRecord[],
  directory: string | undefined,
): Promise<void> {
  const operator = await session.operator();
  const ids = hosts.map(({ id }) => id);
  const answers = await mapParallel(ids, (id) => revokeAgent(operator, id));
  if (directory === undefined) return;
  // Hosts that share a key are told so until the last of them is revoked.
  const sharing = ids.filter((_id, at) => answers[at]?.sharedWith.length);
  answers.push(...(await mapParallel(sharing, (id) => revokeAgent(operator, id))));
  const keys = [...new Set(answers.flatMap((each) => each.keys))];
  await withKeyErrors(() => endLogins(session, directory, ids, keys));
}

async function remove(
  operator: Operator,
  record: WorkloadRecord,
  { override }: DeregisterOptions,
): Promise<Retirement> {
  if (!returnsByItself(record)) return retireWorkload(operator, record.id, override);
  const revision = await deregisterWorkload(operator, record.id, override);
  return { revision, removed: [], declared: [] };
}

function listLine(text: string, names: readonly string[]): string[] {
  return names.length === 0 ? [] : [`${text} ${formatIdList(names)}`];
}
