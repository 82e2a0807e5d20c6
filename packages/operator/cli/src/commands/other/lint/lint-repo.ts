import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  checkNewFiles,
  formatFindingCounts,
  listTargets,
  locateTarget,
  readCommit,
  readDeclaredRepo,
  requireEnvironment,
  testedRepo,
  warningsWithShadowed,
} from "@ringwall/changes";
import {
  count,
  countTests,
  readConfigTree,
  readLiveTree,
  runHostTests,
  runTests,
} from "@ringwall/client";
import { EMPTY_TREE, type LiveTrees, RINGWALL } from "@ringwall/declared";
import { type Session, withSnapshot } from "../../../session.ts";
import { showWarnings } from "../../shared/commit-result.ts";

const NO_FILES: LiveTrees = { core: EMPTY_TREE, environment: EMPTY_TREE };

export interface LintRepoOptions {
  readonly gateway?: string;
  readonly estate?: string;
}

/** What `lint repo` found in one target. */
interface TargetResult {
  readonly environment: string;
  readonly documents: number;
  readonly tests: number;
  readonly findings: readonly FindingLine[];
  /** True if a test holds only because an agent's exempt ports are left out. */
  readonly isByRulesAlone: boolean;
  /** The number of assertions that fail only because a rule has ended. */
  readonly lapsed: number;
}

/** `ringwall lint repo`. */
export async function lintRepo(
  session: Session,
  path: string,
  { estate, gateway }: LintRepoOptions,
): Promise<void> {
  const snapshot = estate === undefined ? undefined : await withSnapshot(session, estate);
  const environments = await selectTargets(
    snapshot ?? session,
    path,
    gateway,
    snapshot !== undefined,
  );
  const results: TargetResult[] = [];
  const refusals: FindingLine[] = [];
  for (const environment of environments) {
    const selected = { ...session, globals: { ...session.globals, environment } };
    try {
      results.push(await lintTarget(selected, path, gateway, snapshot));
    } catch (error) {
      const found = error instanceof OperatorError ? error.details.findings : undefined;
      if (found === undefined || environments.length === 1) throw error;
      refusals.push(...found);
    }
  }
  // Targets share their core layer, and with it most findings.
  const all = [...refusals, ...results.flatMap((result) => result.findings)];
  const findings = [...new Map(all.map((each) => [JSON.stringify(each), each])).values()];
  if (refusals.length > 0)
    throw new OperatorError("invalid", formatFindingCounts(findings), { findings });
  showWarnings(session, findings);
  const tests = results.reduce((sum, result) => sum + result.tests, 0);
  const isOpen = estate === undefined && tests > 0;
  const caveat = results.some(({ isByRulesAlone }) => isByRulesAlone) ? " by the rules alone" : "";
  const lapsed = results.reduce((sum, result) => sum + result.lapsed, 0);
  const outcome =
    lapsed === 0
      ? `all passed${caveat}`
      : `${count(lapsed, "assertion")} failed, only because rules have ended`;
  session.out.result({ tests, ran: !isOpen, findings, environments }, () => [
    ...results.map(
      ({ environment, documents }) =>
        `${results.length > 1 ? `${environment}: ` : ""}${count(documents, "document")}: no ${findings.some(({ rule }) => rule === "rule-ended") ? "errors" : "problems"} found`,
    ),
    isOpen
      ? `${count(tests, "connection test")} did not run: pass the workloads with --estate`
      : `${count(tests, "connection test")}: ${outcome}`,
  ]);
}

/** Returns the environment of `--env` or of the snapshot, or else all that the repo or the gateway has. */
async function selectTargets(
  session: Session,
  path: string,
  gateway: string | undefined,
  isSnapshot: boolean,
): Promise<string[]> {
  const { environment } = session.globals;
  if (environment !== undefined) return [environment];
  if (isSnapshot) {
    const operator = await session.operator();
    return [(await readLiveTree(operator)).environment];
  }
  const selected: string[] = [];
  for (const name of await listTargets(path)) {
    const place = await locateTarget(path, name, undefined);
    if (gateway === undefined || place?.target.gateway === gateway) selected.push(name);
  }
  if (selected.length > 0) return selected;
  throw new OperatorError(
    "usage",
    `${path} has no target${gateway ? ` for the gateway ${gateway}` : ""}`,
    {
      hint: "name a declared repo, or create one with `ringwall init` or `pull`",
    },
  );
}

async function lintTarget(
  session: Session,
  path: string,
  gateway: string | undefined,
  snapshot: Session | undefined,
): Promise<TargetResult> {
  const repo = await readDeclaredRepo(
    { ...session, operator: (snapshot ?? session).operator },
    RINGWALL,
    { repo: path, ...(gateway !== undefined && { gateway }) },
    snapshot && "all",
  );
  const tree = testedRepo(repo);
  const operator = await snapshot?.operator();
  // Without a snapshot, every file counts as new.
  checkNewFiles(repo, snapshot === undefined ? NO_FILES : await readStoredFiles(snapshot));
  // As in a commit, only the rules can fail a test here; always-accept ports warn.
  const tested = operator === undefined ? [] : await runTests(operator, tree);
  const warnings = operator === undefined ? [] : (await runHostTests(operator, tree)).warnings;
  const findings = [...warningsWithShadowed(repo), ...warnings, ...tested];
  if (tested.some(({ warning }) => !warning))
    throw new OperatorError("invalid", formatFindingCounts(findings), { findings });
  return {
    environment: requireEnvironment(session),
    documents: repo.rendered.tree.size,
    tests: countTests(tree.documents),
    findings,
    isByRulesAlone: warnings.length > 0,
    lapsed: tested.filter(({ rule }) => rule === "test-failed").length,
  };
}

async function readStoredFiles(session: Session): Promise<LiveTrees> {
  const config = await readConfigTree(await session.operator());
  return (await readCommit(session, config, new Map())).live;
}
