import { OperatorError } from "@ringwall/basics";
import {
  type FleetSnapshot,
  findWorkload,
  type OwnUnit,
  ownUnit,
  readFleet,
  readTexts,
  unitPut,
} from "@ringwall/client";
import { isLabelKey, isLabelValue } from "@ringwall/labels";
import { editUnit, newUnit } from "@ringwall/policy";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { Command } from "commander";
import { readWorkloadName } from "../../input/workload-name.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { addCommitOptions } from "../shared/options.ts";
import type { ChangeOptions } from "./draft.ts";
import { editReport } from "./edit-report.ts";
import { runChange } from "./run-change.ts";

/** Labels to set (`key=value`) and to remove (`key-`). */
export interface LabelChanges {
  readonly set: Readonly<Record<string, string>>;
  readonly remove: readonly string[];
}

/** Parses `key=value` and `key-` arguments. Throws one OperatorError that lists every problem. */
export function readLabelChanges(texts: readonly string[]): LabelChanges {
  const set: Record<string, string> = {};
  const remove: string[] = [];
  const problems: string[] = [];
  for (const text of texts) {
    const equals = text.indexOf("=");
    const key = equals < 0 ? text.replace(/-$/, "") : text.slice(0, equals);
    const value = equals < 0 ? undefined : text.slice(equals + 1);
    if (value === undefined && !text.endsWith("-")) {
      problems.push(`"${text}": write key=value to set, key- to remove`);
    } else if (!isLabelKey(key)) {
      problems.push(
        `"${key}" is not a valid label key: 1 to 63 of [A-Za-z0-9._/-], first and last alphanumeric`,
      );
    } else if (value !== undefined && !isLabelValue(value)) {
      problems.push(
        `"${value}" is not a valid value for ${key}: 1 to 63 of [A-Za-z0-9._-], first and last alphanumeric`,
      );
    } else if (Object.hasOwn(set, key) || remove.includes(key)) {
      problems.push(`${key} is given twice`);
    } else if (value === undefined) {
      remove.push(key);
    } else {
      set[key] = value;
    }
  }
  if (problems.length > 0) {
    throw new OperatorError("invalid", "invalid labels; nothing was written", {
      lines: problems,
      data: { problems },
    });
  }
  return { set, remove };
}

/** `ringwall label`: sets a workload's labels in its own inventory document. */
export function labelCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Sets labels of one workload by committing to its own inventory unit, which overrides " +
        "the workload's source and selector-based units.\nkey- removes a label from that unit.",
    )
    .argument("<id>", "workload id, or a pod's namespace/name", readWorkloadName)
    .argument("<changes...>", "key=value to set, key- to remove");
  return addCommitOptions(command).action(
    (id: string, changes: string[], options: ChangeOptions, invoked: Command) =>
      withSession(context, invoked, (session) => label(session, id, changes, options)),
  );
}

async function label(
  session: Session,
  id: string,
  texts: readonly string[],
  options: ChangeOptions,
): Promise<void> {
  const changes = readLabelChanges(texts);
  if (id.includes("=")) throw selectorError(id, changes);
  const message = options.message ?? `label ${id} ${texts.join(" ")}`;
  await runChange(session, options, async (operator) => {
    const estate = await readFleet(operator);
    findWorkload(estate, id);
    const unit = ownUnit(estate.tree, estate.authored, id);
    checkRemovals(estate, unit, id, changes.remove);
    const text =
      unit.file === undefined
        ? newUnit(unit.name, id)
        : ((await readTexts(operator, [unit.file]))[0]?.text ?? "");
    const edit = { labels: changes.set, removeLabels: changes.remove };
    return {
      change: {
        base: estate.tree,
        puts: [unitPut(unit, editUnit(text, edit))],
        removals: [],
        message,
      },
      known: { records: estate.registry.workloads },
      report: (outcome) => editReport(outcome, `labelled ${id} ${texts.join(" ")}`),
    };
  });
}

/** One document for a selector also labels the workloads that match it later, so the user writes it. */
function selectorError(selector: string, { set }: LabelChanges): OperatorError {
  const labels = Object.entries(set);
  const name = (labels[0] ?? ["labels"]).join("-").replaceAll("/", "-");
  const pairs = labels.map(([key, value]) => `${key}: ${value}`).join(", ");
  const document = `{ kind: Inventory, name: ${name}, selector: ${JSON.stringify(selector)}, labels: { ${pairs} } }`;
  return new OperatorError(
    "refused",
    "label takes one workload; for a selector, apply an Inventory document",
    {
      hint: `to preview one: ringwall apply - --dry-run <<< ${quoteShellWord(document)}`,
    },
  );
}

function checkRemovals(
  estate: FleetSnapshot,
  unit: OwnUnit,
  id: string,
  remove: readonly string[],
): void {
  const { labels, labelOrigins } = findWorkload(estate, id);
  const foreign = remove.filter((key) => !Object.hasOwn(unit.spec?.labels ?? {}, key));
  if (foreign.length === 0) return;
  const lines = foreign.map((key) => {
    const origin = labelOrigins[key];
    if (!Object.hasOwn(labels, key) || origin === undefined) return `${key} is not set`;
    return "unit" in origin
      ? `${key}=${labels[key]} comes from ${origin.kind} document ${origin.unit}`
      : `${key}=${labels[key]} was set when the workload was registered`;
  });
  throw new OperatorError(
    "refused",
    `${id}'s own inventory document does not set ${foreign.join(", ")}`,
    {
      lines,
      hint: "set another value with key=value, or change it where it comes from",
    },
  );
}
