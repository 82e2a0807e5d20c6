import { type FindingLine, OperatorError } from "@ringwall/basics";
import type { SourceLocator } from "@ringwall/changes";
import {
  type Change,
  type ClusterEdit,
  type ClusterEditSides,
  checkListedFlowImpact,
  computeConnectionEffect,
  count,
  readClusterEdit,
  testChange,
  wireFindings,
} from "@ringwall/client";
import { ignoredDomainNames } from "@ringwall/policy";
import { fileText } from "@ringwall/policy/paths";
import { type Command, Option } from "commander";
import { EXIT_CODES, ExitStatus } from "../../errors.ts";
import type { Position } from "../../input/kubernetes-manifests.ts";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { foldLine } from "../../output/fold-line.ts";
import { flowVerdictJson, verdictLines } from "../../output/observed-flows.ts";
import { openConnectionLines } from "../../output/open-connections.ts";
import type { Session } from "../../session.ts";
import { showWarnings } from "./commit-result.ts";
import { EXIT_CHECK_FAILED, failOnOption, meetsFailOn } from "./fail-on.ts";
import { flowWindowOption } from "./flow-window.ts";
import { requirePassingTests, tryFlowCheck } from "./preview-connections.ts";

/** The options of a preview of Kubernetes objects. */
export interface ClusterEditOptions {
  readonly namespace?: string;
  /** Window of observed flows in milliseconds. */
  readonly since?: number;
  readonly failOn?: readonly string[];
  readonly all?: boolean;
}

/** An edit of the cluster, and what else its files hold. */
interface EditInput extends ClusterEdit {
  /** Ringwall's own documents, which count as applied with the edit. */
  readonly change?: Pick<Change, "base" | "puts" | "removals">;
  readonly locate?: SourceLocator;
  readonly positions?: ReadonlyMap<string, Position>;
  readonly warnings?: readonly FindingLine[];
}

/** Adds the options that only a preview of Kubernetes objects takes. */
export function addClusterEditOptions(command: Command): Command {
  const options = [
    new Option("-n, --namespace <name>", "namespace of the objects that name none"),
    flowWindowOption(),
    failOnOption(),
  ];
  for (const option of options) command.addOption(option.helpGroup("Kubernetes preview:"));
  return command;
}

/** Throws OperatorError `usage` if one of those options is set. */
export function refuseClusterEditOptions({ namespace, since, failOn }: ClusterEditOptions): void {
  if ((namespace ?? since ?? failOn) === undefined) return;
  const message = "--namespace, --since and --fail-on are only for Kubernetes policies";
  throw new OperatorError("usage", message, { hint: "for a declared repo, use `ringwall plan`" });
}

/** Prints the connections, connection tests and observed flows that an edit would break. */
export async function previewClusterEdit(
  session: Session,
  input: EditInput,
  options: ClusterEditOptions,
): Promise<void> {
  const { out } = session;
  const { change, locate = () => undefined } = input;
  const operator = await session.operator();
  const sides = await readClusterEdit(operator, input, change ?? { puts: [], removals: [] });
  const { translation, unenforced } = sides;
  const warnings = [...(input.warnings ?? []), ...editWarnings(sides, input)];
  showWarnings(session, warnings);
  const effect = computeConnectionEffect(sides);
  const tests = testChange(sides, (findings) => wireFindings(findings, locate));
  // The flow check judges rules, so it would call any edit of routes safe.
  const skipsFlows = input.isOnlyRoutes && !change?.puts.length && options.failOn === undefined;
  const seen = skipsFlows
    ? undefined
    : await tryFlowCheck(session, () =>
        checkListedFlowImpact(operator, sides, Date.now(), options.since),
      );
  const live = new Set(change?.base.files.map(({ layer, path }) => `${layer}/${path}`));
  const files = (change?.puts ?? []).map(({ layer, path }) => `${layer}/${path}`);
  const document = {
    dryRun: true,
    commit: null,
    added: [...translation.added, ...files.filter((name) => !live.has(name))],
    changed: [...translation.replaced, ...files.filter((name) => live.has(name))],
    deleted: translation.deleted,
    unenforced,
    warnings,
    tests,
    connections: connectionsJson(effect),
    ...(seen && { seen: flowVerdictJson(seen) }),
  };
  out.result(document, () =>
    [
      ...document.added.map((name) => `${out.paint.green("+")} ${fileText(name)}`),
      ...document.changed.map((name) => `${out.paint.yellow("~")} ${fileText(name)}`),
      ...document.deleted.map((name) => `${out.paint.red("-")} ${name}`),
      ...(unenforced.length === 0
        ? []
        : [`not enforced yet, but previewed as if enforced: ${count(unenforced.length, "pod")}`]),
      ...connectionLines(effect, out.paint, options, seen),
      ...openConnectionLines(effect),
      ...(seen === undefined ? [] : verdictLines(seen, out.paint, options)),
      "nothing was changed (--dry-run); make the edit with kubectl",
    ].flatMap((line) => foldLine(line, out.columns)),
  );
  // With --json, the single result document already lists the tests.
  if (out.json && tests.some(({ warning }) => !warning)) throw new ExitStatus(EXIT_CODES.invalid);
  requirePassingTests(session, tests, "fix the policy or the tests: kubectl does not run them");
  if (meetsFailOn(options.failOn, effect, seen)) throw new ExitStatus(EXIT_CHECK_FAILED);
}

function editWarnings(
  { translation: { problems, added, replaced }, unmatched, unfollowed, after }: ClusterEditSides,
  { positions }: EditInput,
): FindingLine[] {
  const unexplained = unmatched
    .filter((title) => problems.every(({ object }) => object !== title))
    .map((object) => ({ object, message: "selects no pod that follows the cluster's policies" }));
  const applied = new Set([...added, ...replaced]);
  const ignored = ignoredDomainNames(after).filter(({ object }) => applied.has(object));
  const skipped = unfollowed.map((object) => ({ object, message: "Ringwall follows no routes" }));
  return [...problems, ...ignored, ...unexplained, ...skipped].map(({ object, message }) => ({
    ...(positions?.get(object) ?? { file: "", line: 0 }),
    path: "",
    rule: "kubernetes",
    message: `${object}: ${message}`,
    warning: true,
  }));
}
