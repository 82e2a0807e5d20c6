import {
  confirmClosed,
  environmentFor,
  modeLines,
  OperatorError,
  readLiveTree,
  submit,
} from "@ringwall/client";
import { DOCUMENT_TYPES, type DocumentKind, folderOf, isDocumentKind } from "@ringwall/policy";
import { Argument, Command } from "commander";
import { type CommandContext, type Session, withSession } from "../session.ts";
import type { EditOptions } from "./commit-edit.ts";
import {
  commitJson,
  commitText,
  convergedLines,
  requireAccepted,
  showWarnings,
  toChangeOptions,
  waitIfRequested,
} from "./commit-result.ts";
import {
  authorOption,
  expectClosedOption,
  expectFrozenOption,
  overrideOption,
  waitOption,
} from "./options.ts";

interface DeleteOptions extends EditOptions {
  readonly expectClosed?: number;
}

const KINDS = new Map(
  Object.entries(DOCUMENT_TYPES).flatMap(([kind, type]): [string, DocumentKind][] =>
    isDocumentKind(kind) ? [[type, kind]] : [],
  ),
);

/** The subcommand that lists each document type, for error hints. */
const LIST_COMMANDS: Readonly<Record<string, string>> = {
  ruleset: "get rulesets",
  service: "get services",
  "address-group": "get groups",
  "traffic-route": "get routes",
  inventory: "get inventory",
  "connection-tests": "test",
};

/** `ringwall delete`: removes documents from the live tree. */
export function deleteCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Deletes documents from all layers in one commit. Fails, naming the rule, if a rule " +
        "still uses one of them.\nDelete them from your declared repo too, or the next apply " +
        "will restore them.",
    )
    .addArgument(new Argument("<kind>", "document kind").choices([...KINDS.keys()]))
    .argument("<names...>", "document names; <namespace>/<name> for a traffic route")
    .option("-m, --message <text>", "commit message")
    .option("--dry-run", "validate and show what would be deleted")
    .addOption(expectClosedOption())
    .addOption(expectFrozenOption())
    .addOption(authorOption())
    .addOption(overrideOption())
    .addOption(waitOption())
    .action((type: string, names: string[], options: DeleteOptions, command: Command) =>
      withSession(context, command, (session) => remove(session, type, names, options)),
    );
}

async function remove(
  session: Session,
  type: string,
  names: readonly string[],
  options: DeleteOptions,
): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const tree = await readLiveTree(operator);
  const folder = folderOf(KINDS.get(type) ?? "Ruleset");
  const paths = new Map(names.map((name) => [`${folder}/${name}/${type}.yaml`, name]));
  const removals = tree.files.filter(({ path }) => paths.has(path));
  const missing = [...paths].filter(([path]) => !removals.some((file) => file.path === path));
  if (missing.length > 0) {
    throw new OperatorError(
      "refused",
      `there is no ${type} ${missing.map(([, name]) => name).join(", ")}`,
      {
        hint: `nothing was deleted; \`ringwall ${LIST_COMMANDS[type] ?? "history"}\` lists the existing ones`,
      },
    );
  }
  const outcome = await submit(operator, {
    base: tree,
    puts: [],
    removals,
    message: options.message ?? `delete ${type} ${names.join(" ")}`,
    environment: await environmentFor(operator, tree, session.globals.environment),
    dryRun: options.dryRun === true,
    ...toChangeOptions(options),
    checkModes: (effect) => confirmClosed(effect, options.expectClosed),
  });
  const { commit, warnings, modes } = requireAccepted(outcome, () => undefined);
  showWarnings(session, warnings);
  const dryRun = options.dryRun === true;
  const converged = dryRun ? undefined : await waitIfRequested(session, commit, options.wait);
  const deleted = removals.map(({ layer, path }) => `${layer}/${path}`);
  const data = { dryRun, commit: dryRun ? null : commitJson(commit), deleted, modes, warnings };
  out.result({ ...data, ...(converged && { converged }) }, () => [
    ...deleted.map((name) => `${out.paint.red("-")} ${name}`),
    dryRun ? "nothing was deleted (--dry-run)" : `deleted in ${commitText(commit)}`,
    ...modeLines(modes),
    ...convergedLines(converged),
  ]);
}
