/** The documents that `ringwall mode` writes: a workload's own Inventory, or one for a selector. */
import { abbreviateLines, OperatorError } from "@ringwall/basics";
import { type GroupMode, planGroupMode } from "@ringwall/changes";
import {
  type Change,
  count,
  type FleetSnapshot,
  findWorkload,
  formatIdList,
  namedUnit,
  type Operator,
  type OwnUnit,
  ownUnit,
  type Put,
  readSelector,
  readTexts,
  unitPut,
  unmatchedText,
} from "@ringwall/client";
import { formatSelector } from "@ringwall/labels";
import {
  editUnit,
  type ModeName,
  modeEdit,
  newSelectorUnit,
  newUnit,
  type UnitEdit,
} from "@ringwall/policy";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import type { Report } from "./draft.ts";
import { checkExpected } from "./expected-count.ts";

export interface ModeChoices {
  readonly expect?: number;
  readonly replace?: true;
}

/** The change, and what to say about it. */
interface ModeEdit extends Pick<Change, "puts" | "removals"> {
  /** The workloads that get the mode. */
  readonly matched: readonly string[];
  /** Those of them that stay enforced for now. */
  readonly held: readonly string[];
  /** Throws OperatorError unless `--expect` confirms the workloads. */
  readonly checkCount: () => void;
  readonly data: Report["data"];
  readonly details: (isDryRun: boolean) => string[];
}

type DraftModeEdit = (
  operator: Operator,
  fleet: FleetSnapshot,
  mode: ModeName,
) => Promise<ModeEdit>;

/** One document's edit. `initial` is the text to edit if the document is new. */
interface DocumentEdit {
  readonly unit: OwnUnit;
  readonly initial: string;
  readonly edit: UnitEdit;
}

const MAX_EXCEPTION_LINES = 10;

/** Sets one workload's mode. Throws OperatorError. */
export function ownModeEdit(id: string, { expect, replace }: ModeChoices): DraftModeEdit {
  if (replace) throw new OperatorError("usage", "--replace applies only to a selector");
  return async (operator, fleet, mode) => {
    findWorkload(fleet, id);
    const checkCount = () => checkExpected([id], expect ?? 1, `ringwall mode ${id} ${mode}`);
    const puts = await toPuts(operator, [editOwn(fleet, id, modeEdit(mode))]);
    return { puts, removals: [], matched: [id], held: [], checkCount, data: {}, details: () => [] };
  };
}

/** Stores a selector's mode. Throws OperatorError. */
export function groupModeEdit(text: string, choices: ModeChoices): DraftModeEdit {
  const selector = readSelector(text);
  const stored = formatSelector(selector);
  return async (operator, fleet, mode) => {
    const group = planGroupMode(fleet, selector, mode, choices.replace === true);
    const { documents, members, quarantined, exceptions, ownEdits } = group;
    const command = `ringwall mode ${quoteShellWord(text)} ${mode}${choices.replace ? " --replace" : ""}`;
    if (members.length + exceptions.length === 0 && choices.expect !== 0) {
      const message = `${unmatchedText(selector, fleet.workloads)}; nothing was written`;
      throw new OperatorError("refused", message, {
        hint: `to store it for workloads that join later: ${command} --expect 0`,
      });
    }
    const edits = [...ownEdits].map(([id, edit]) => editOwn(fleet, id, edit));
    const emptied = new Set(edits.filter((each) => isEmptied(fleet, each)));
    const puts = await toPuts(operator, [
      ...documents.map((name) => ({
        unit: namedUnit(fleet.tree, fleet.authored, name),
        initial: newSelectorUnit(name, stored),
        edit: { mode },
      })),
      ...edits.filter((each) => !emptied.has(each)),
    ]);
    return {
      puts,
      removals: [...emptied].map(({ unit: { layer, path } }) => ({ layer, path })),
      matched: members,
      held: quarantined,
      checkCount: () => {
        if (exceptions.length > 0 && choices.expect !== members.length)
          throw exceptionError(group, command, choices);
        checkExpected(members, choices.expect, command);
      },
      data: { selector: stored, inventories: documents, exceptions },
      details: (isDryRun) => [
        `Inventory ${documents[0]} ${isDryRun ? "would give" : "gives"} it to later matches too`,
        ...exceptionLines(group),
        ...(quarantined.length === 0
          ? []
          : [`enforced until released from quarantine: ${formatIdList(quarantined)}`]),
      ],
    };
  };
}

function exceptionLines({ exceptions }: GroupMode): string[] {
  const groups = Map.groupBy(exceptions, ({ mode, isOwn, source }) =>
    isOwn ? `${mode}, as set by id` : `${mode}, by the stricter ${source}`,
  );
  const lines = Array.from(
    groups,
    ([why, some]) => `stays ${why}: ${formatIdList(some.map(({ id }) => id))}`,
  );
  return abbreviateLines(lines, MAX_EXCEPTION_LINES);
}

function exceptionError(group: GroupMode, command: string, { expect }: ModeChoices): OperatorError {
  const { members, exceptions } = group;
  const matched = count(members.length + exceptions.length, "workload");
  const message = `this matches ${matched}, but ${members.length} would get the mode; nothing was written`;
  const [own, stricter] = [true, false].map((is) => exceptions.some(({ isOwn }) => isOwn === is));
  return new OperatorError(expect === undefined ? "usage" : "refused", message, {
    lines: [
      ...exceptionLines(group),
      ...(own ? ["To remove the modes that were set by id, add --replace."] : []),
      ...(stricter ? ["To weaken a stricter selector, set the mode of that selector."] : []),
    ],
    hint: `to leave them so: ${command} --expect ${members.length}`,
    data: { workloads: members, exceptions },
  });
}

function editOwn({ tree, authored }: FleetSnapshot, id: string, edit: UnitEdit): DocumentEdit {
  const unit = ownUnit(tree, authored, id);
  return { unit, initial: newUnit(unit.name, id), edit };
}

/** True for a document that had only a mode. An overlay stays, because it hides its base. */
function isEmptied({ tree }: FleetSnapshot, { unit, edit }: DocumentEdit): boolean {
  const { name: _name, workload: _id, mode: _mode, ...rest } = unit.spec ?? { name: "" };
  if (edit.removeMode !== true || Object.keys(rest).length > 0) return false;
  return tree.files.filter(({ path }) => path === unit.path).length === 1;
}

async function toPuts(operator: Operator, edits: readonly DocumentEdit[]): Promise<Put[]> {
  const files = edits.flatMap(({ unit }) => unit.file ?? []);
  const texts = new Map((await readTexts(operator, files)).map(({ path, text }) => [path, text]));
  return edits.map(({ unit, initial, edit }) =>
    unitPut(unit, editUnit(texts.get(unit.path) ?? initial, edit)),
  );
}
