import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  type Change,
  type ConnectionEffect,
  confirmClosed,
  effectivePuts,
  environmentFor,
  type FlowImpact,
  findDanglingReferences,
  type LayerName,
  type LiveTree,
  type ModeEffect,
  modeLines,
  type Put,
  readLiveTree,
  restoreLostBlobs,
  submit,
  wireFindings,
} from "@ringwall/client";
import { Command, Option } from "commander";
import { NO_GIT, uncheckedText } from "../../declared/stale-check.ts";
import { Checkout } from "../../input/checkout.ts";
import { filesOf, filesOfRepo, type InputFile, isDeclaredRepo } from "../../input/find-files.ts";
import { hiddenFindings } from "../../input/hidden-sources.ts";
import { KubernetesManifests } from "../../input/kubernetes-manifests.ts";
import { readSources, type Sources } from "../../input/read-sources.ts";
import { confirmReverts, findRevertedCommits } from "../../input/reverted-commits.ts";
import { readStandardInput } from "../../input/standard-input.ts";
import { connectionLines, connectionsJson } from "../../output/connections.ts";
import { foldLine } from "../../output/fold-line.ts";
import { flowVerdictJson, verdictLines } from "../../output/observed-flows.ts";
import { openConnectionLines } from "../../output/open-connections.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import {
  type ConvergenceResult,
  commitJson,
  commitText,
  confirmLines,
  convergedLines,
  formatFindingCounts,
  namedDocuments,
  requireAccepted,
  type SourceLocator,
  showWarnings,
  toChangeOptions,
  waitIfRequested,
} from "../shared/commit-result.ts";
import { addCommitOptions } from "../shared/options.ts";
import {
  addClusterEditOptions,
  type ClusterEditOptions,
  previewClusterEdit,
  refuseClusterEditOptions,
} from "../shared/preview-cluster-edit.ts";
import {
  openConnectionNotice,
  previewConnectionChanges,
  previewEnforcing,
} from "../shared/preview-connections.ts";
import { type ApplyRepoOptions, addApplyRepoOptions, applyRepo } from "./apply-repo.ts";

interface ApplyOptions extends ApplyRepoOptions, ClusterEditOptions {
  readonly file?: readonly string[];
  readonly layer?: LayerName;
}

/** Validation rules that can fail merely as a side effect of an unreadable document. */
const FOLLOW_UP_RULES = new Set(["service-unknown", "address-group-unknown", "in-use"]);

/** `ringwall apply`: commits documents, or a whole declared repo, as one commit. */
export function applyCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Commits Ruleset, Service, AddressGroup, TrafficRoute, Inventory, Containers, KubernetesPolicies and " +
        "AlertSink documents in one step.\nA directory is a declared repo (targets/ and gateways/) or any " +
        "folder of YAML or JSON files; - is stdin.\nWith --file, nothing is deleted. All findings are " +
        "shown at once, with file, line and path.\nWith --repo, the live configuration is made " +
        "to match the repo: once the plan passes its safety gates, documents that the repo no " +
        "longer declares are deleted.\nWith --dry-run, the files may hold Kubernetes NetworkPolicies: " +
        "it shows the connections, tests and observed flows that `kubectl apply` would break.",
    )
    .option("-f, --file <paths...>", "files, directories, or - for stdin")
    .addOption(
      new Option(
        "--layer <layer>",
        "configuration layer for plain YAML files; environment overrides core; default: the layer in effect, or core",
      ).choices(["core", "environment"]),
    )
    .option("--all", "with --dry-run, list all connection changes, not only 20");
  addCommitOptions(command, { dryRun: "validate and preview the changes, including connections" });
  addClusterEditOptions(addApplyRepoOptions(command));
  return command.action((options: ApplyOptions, invoked: Command) =>
    withSession(context, invoked, (session) => {
      const { file, repo } = options;
      if (options.all === true && options.dryRun !== true) {
        throw new OperatorError("usage", "--all requires --dry-run");
      }
      if (file !== undefined && repo === undefined) return apply(session, { ...options, file });
      refuseClusterEditOptions(options);
      if (file === undefined && repo !== undefined) return applyRepo(session, { ...options, repo });
      throw new OperatorError(
        "usage",
        "pass either --file (documents) or --repo (a declared repo)",
      );
    }),
  );
}

async function apply(
  session: Session,
  options: ApplyOptions & { readonly file: readonly string[] },
): Promise<void> {
  const repos: string[] = [];
  const files: InputFile[] = [];
  const unread: FindingLine[] = [];
  const warn = (warning: FindingLine) => unread.push(warning);
  for (const path of options.file) {
    if (path === "-")
      files.push({ file: "stdin", bytes: await readStandardInput(session.context) });
    else if (await isDeclaredRepo(path)) repos.push(path);
    else for (const file of await filesOf(path, warn, { needsKind: true })) files.push(file);
  }
  const operator = await session.operator();
  const tree = await readLiveTree(operator);
  const environment = await environmentFor(operator, tree, session.globals.environment);
  for (const repo of repos) {
    for (const file of await filesOfRepo(repo, environment, warn)) files.push(file);
  }
  const manifests = new KubernetesManifests(options.namespace);
  const read = readSources(files, {
    layer: options.layer ?? layerInEffect(tree),
    environment,
    manifests,
  });
  const puts = effectivePuts(tree, read.puts);
  const sources = { ...read, findings: [...read.findings, ...hiddenFindings(tree, read, puts)] };
  const locate: SourceLocator = (file) => sources.origins.get(file);
  const checkout = options.file.includes("-") ? undefined : await Checkout.of(options.file);
  for (const path of checkout === undefined ? options.file.filter((it) => it !== "-") : []) {
    if (!(await Checkout.lacksProgram(path))) continue;
    session.out.warn(uncheckedText({ reason: NO_GIT }));
    break;
  }
  const change = {
    base: tree,
    puts,
    removals: [],
    message: options.message ?? (await checkout?.subject()) ?? `apply ${options.file.join(" ")}`,
    environment,
    dryRun: options.dryRun === true,
    ...(checkout === undefined ? {} : { revision: checkout.revision }),
    ...toChangeOptions(options),
    checkModes: (effect: ModeEffect) => confirmClosed(effect, options.expectClosed),
  };
  if (manifests.files.size > 0) {
    const findings = [...unread, ...sources.findings, ...manifests.findings];
    return previewManifests(session, { manifests, change, findings, locate }, options);
  }
  if (sources.findings.some((finding) => !finding.warning)) {
    const outcome = await submit(operator, { ...change, dryRun: true });
    const further = outcome.kind === "rejected" ? wireFindings(outcome.findings, locate) : [];
    throw invalidDocumentsError([
      ...unread,
      ...sources.findings,
      ...further.filter((finding) => !FOLLOW_UP_RULES.has(finding.rule)),
    ]);
  }
  refuseClusterEditOptions(options);
  if (sources.puts.length === 0) {
    showWarnings(session, unread);
    throw new OperatorError("usage", `no documents in ${options.file.join(", ")}`, {
      hint: "pass YAML files, a folder of them, or a declared repo with targets/ and gateways/",
    });
  }
  const undone =
    checkout === undefined ? [] : await findRevertedCommits(operator, checkout, change, tree.files);
  await confirmReverts(checkout, undone, options);
  const changed = new Set(puts);
  const same = sources.puts.filter((put) => !changed.has(put)).map(({ bytes }) => bytes);
  const restored = change.dryRun ? 0 : await restoreLostBlobs(operator, same);
  const committed = requireAccepted(await submit(operator, change), locate);
  const origins = new Map(
    [...sources.origins].map(([key, origin]) => [key.slice(key.indexOf("/") + 1), origin]),
  );
  const warnings = [
    ...unread,
    ...sources.findings,
    ...committed.warnings,
    ...(await findDanglingReferences(operator, sources.puts, (unit, path) => {
      const origin = origins.get(unit);
      return (
        origin && { file: origin.file, line: origin.lineOffset + (origin.lines.get(path) ?? 1) }
      );
    })),
  ];
  showWarnings(session, warnings);
  const waited = change.dryRun
    ? undefined
    : await waitIfRequested(
        session,
        committed.commit,
        options.wait,
        namedDocuments(tree, sources.puts),
      );
  const flows = change.dryRun ? await previewConnectionChanges(session, change) : undefined;
  const seen = change.dryRun ? await previewEnforcing(session, change, committed.modes) : undefined;
  const notice = change.dryRun
    ? openConnectionLines(flows)
    : await openConnectionNotice(session, tree.head, committed.commit);
  const applied = { tree, sources, puts, restored, committed, warnings, waited, change, flows };
  report(session, { ...applied, seen, notice }, options);
}

/** Returns a function from a path to the layer at which a write takes effect. */
function layerInEffect({ files }: LiveTree): (path: string) => LayerName {
  const overlays = new Set(
    files.filter(({ layer }) => layer === "environment").map(({ path }) => path),
  );
  return (path) => (overlays.has(path) ? "environment" : "core");
}

/** Input that has Kubernetes objects. `change` holds Ringwall's own documents among them. */
interface MixedInput {
  readonly manifests: KubernetesManifests;
  readonly change: Change;
  readonly findings: readonly FindingLine[];
  readonly locate: SourceLocator;
}

async function previewManifests(
  session: Session,
  { manifests, change, findings, locate }: MixedInput,
  options: ApplyOptions,
): Promise<void> {
  const { objects: applied, positions, routes, isOnlyRoutes } = manifests;
  const [file] = manifests.files;
  if (!change.dryRun) {
    throw new OperatorError("invalid", `${file} has Kubernetes objects; nothing was written`, {
      hint: "apply them with `kubectl apply -f`, or add --dry-run to preview them",
    });
  }
  const outcome =
    change.puts.length > 0 ? await submit(await session.operator(), change) : undefined;
  const refusals = outcome?.kind === "rejected" ? wireFindings(outcome.findings, locate) : [];
  // The control plane ran the tests without the edit. The preview runs them with it.
  const all = [...findings, ...refusals.filter(({ rule }) => rule !== "test-failed")];
  if (all.some(({ warning }) => !warning)) throw invalidDocumentsError(all);
  if (applied.length === 0 && change.puts.length === 0) {
    throw new OperatorError(
      "invalid",
      `no network policy or route in ${options.file?.join(", ")}`,
      {
        findings: all,
      },
    );
  }
  const edit = { applied, deleted: [], routes, isOnlyRoutes };
  await previewClusterEdit(session, { ...edit, change, locate, positions, warnings: all }, options);
}

function invalidDocumentsError(findings: readonly FindingLine[]): OperatorError {
  return new OperatorError(
    "invalid",
    `refused: ${formatFindingCounts(findings)}; nothing was written`,
    {
      findings,
    },
  );
}

interface Applied {
  readonly tree: LiveTree;
  readonly sources: Sources;
  readonly puts: readonly Put[];
  /** Number of unchanged files uploaded again because the blob store had lost them. */
  readonly restored: number;
  readonly committed: ReturnType<typeof requireAccepted>;
  readonly warnings: readonly FindingLine[];
  readonly waited: ConvergenceResult | undefined;
  readonly change: { readonly dryRun: boolean; readonly environment: string };
  /** Connections that would open or close. Set only in a dry run that could read the registry. */
  readonly flows: ConnectionEffect | undefined;
  /** The observed flows that would be denied. Set only in a dry run that enforces containers. */
  readonly seen: FlowImpact | undefined;
  /** What becomes of open connections. */
  readonly notice: readonly string[];
}

function report(session: Session, applied: Applied, options: ApplyOptions): void {
  const { tree, sources, puts, restored, committed, warnings, waited, change, flows } = applied;
  const { seen } = applied;
  const { out } = session;
  const held = new Set(tree.files.map(({ layer, path }) => `${layer}/${path}`));
  const names = puts.map(({ layer, path }) => `${layer}/${path}`).sort();
  const added = names.filter((name) => !held.has(name));
  const changed = names.filter((name) => held.has(name));
  const same = sources.puts.length - puts.length;
  const document = {
    environment: change.environment,
    dryRun: change.dryRun,
    commit: change.dryRun ? null : commitJson(committed.commit),
    added,
    changed,
    same,
    restored,
    modes: committed.modes,
    warnings,
    ...(flows === undefined ? {} : { connections: connectionsJson(flows) }),
    ...(seen === undefined ? {} : { seen: flowVerdictJson(seen) }),
    ...(waited === undefined ? {} : { converged: waited }),
  };
  out.result(document, () => {
    const counts = `${added.length} added, ${changed.length} changed, ${same} the same`;
    const lines = [
      ...added.map((name) => `${out.paint.green("+")} ${name}`),
      ...changed.map((name) => `${out.paint.yellow("~")} ${name}`),
    ];
    if (restored > 0) lines.push(`files missing from the store, uploaded again: ${restored}`);
    if (change.dryRun) lines.push(`would commit to ${change.environment}: ${counts}`);
    else if (puts.length === 0)
      lines.push(`nothing changed; head is ${commitText(committed.commit)}`);
    else lines.push(`${commitText(committed.commit)} in ${change.environment}: ${counts}`);
    return [
      ...lines,
      ...modeLines(committed.modes),
      ...confirmLines(committed.commit),
      ...(flows === undefined ? [] : connectionLines(flows, out.paint, options)).flatMap((line) =>
        foldLine(line, out.columns),
      ),
      ...applied.notice,
      ...(seen === undefined ? [] : verdictLines(seen, out.paint, options)),
      ...convergedLines(waited),
    ];
  });
}
