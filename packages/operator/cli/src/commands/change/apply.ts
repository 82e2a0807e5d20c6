import { type FindingLine, OperatorError } from "@ringwall/basics";
import {
  Checkout,
  definitionsIn,
  findRevertedCommits,
  formatFindingCounts,
  indexDigests,
  NO_GIT,
  type Outcome,
  readReverts,
  type SourceLocator,
  splitKey,
  toChange,
  uncheckedText,
  withDriftReason,
} from "@ringwall/changes";
import {
  type Change,
  type Comparison,
  effectivePuts,
  findDanglingReferences,
  type LayerName,
  type LiveTree,
  type Put,
  readLiveTree,
  restoreLostBlobs,
  submit,
  wireFindings,
} from "@ringwall/client";
import { Content, withDigest } from "@ringwall/declared";
import { fileText } from "@ringwall/policy/paths";
import { Command, Option } from "commander";
import { groupOptions } from "../../help/option-groups.ts";
import { filesOf, filesOfRepo, type InputFile, isDeclaredRepo } from "../../input/find-files.ts";
import { hiddenFindings } from "../../input/hidden-sources.ts";
import { KubernetesManifests } from "../../input/kubernetes-manifests.ts";
import { readSources } from "../../input/read-sources.ts";
import { readStandardInput } from "../../input/standard-input.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { commitText, showWarnings } from "../shared/commit-result.ts";
import { addCommitOptions } from "../shared/options.ts";
import {
  addClusterEditOptions,
  type ClusterEditOptions,
  previewClusterEdit,
  refuseClusterEditOptions,
} from "../shared/preview-cluster-edit.ts";
import { type ApplyRepoOptions, addApplyRepoOptions, applyRepo } from "./apply-repo.ts";
import type { Report } from "./draft.ts";
import { runChange } from "./run-change.ts";

interface ApplyOptions extends ApplyRepoOptions, ClusterEditOptions {
  readonly file?: readonly string[];
  readonly layer?: LayerName;
}

/** Validation rules that can fail merely as a side effect of an unreadable document. */
const FOLLOW_UP_RULES = new Set(["service-unknown", "address-group-unknown", "in-use"]);

/** The options by job, in the order of the help. */
const OPTION_GROUPS = {
  "Any apply:": "--dry-run --wait --no-wait --message --confirm-within --all --author",
  "Files:": "--file --layer",
  "A declared repo:": "--repo --gateway --diff --prune --plan-sha256",
  "To go on after a refusal, which names the one that it needs:":
    "--allow-destructive --allow-drift --undo --owner --override --expect-closed --expect-frozen",
  "Kubernetes preview:": "--namespace --since --fail-on",
  "An Ignition gateway:": "--profile --data-dir --base",
};

/** `ringwall apply`: commits documents, or a whole declared repo, as one commit. */
export function applyCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Commits documents in one step, and shows which connections open and close.\n" +
        "Given files, it adds and replaces documents, and deletes none. With --repo, it makes the live " +
        "configuration match a declared repo, and deletes what the repo no longer declares.\n" +
        "With --dry-run, the files may hold Kubernetes NetworkPolicies: " +
        "it shows the connections, tests and observed flows that `kubectl apply` would break.",
    )
    .argument("[files...]", "YAML or JSON files, folders of them, or - for stdin")
    .option("-f, --file <paths...>", "the same as the arguments")
    .addOption(
      new Option(
        "--layer <layer>",
        "core is the base, and environment the overlay that overrides it (default: the one in effect, or core)",
      ).choices(["core", "environment"]),
    )
    .option("--all", "list all connection changes, not only 20");
  addCommitOptions(command, { dryRun: "validate and preview the changes, including connections" });
  addClusterEditOptions(addApplyRepoOptions(command));
  groupOptions(command, OPTION_GROUPS);
  return command.action((files: string[], options: ApplyOptions, invoked: Command) =>
    withSession(context, invoked, (session) => {
      const { repo } = options;
      const file = files.length > 0 ? [...(options.file ?? []), ...files] : options.file;
      if (file !== undefined && repo === undefined) return apply(session, { ...options, file });
      refuseClusterEditOptions(options);
      if (file === undefined && repo !== undefined) return applyRepo(session, { ...options, repo });
      throw new OperatorError("usage", "pass either files or --repo (a declared repo)", {
        hint: "for example: ringwall apply rules.yaml --dry-run",
      });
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
  const environment = session.globals.environment ?? tree.environment;
  for (const repo of repos) {
    for (const file of await filesOfRepo(repo, environment, warn)) files.push(file);
  }
  const manifests = new KubernetesManifests(options.namespace);
  const read = readSources(files, {
    layer: options.layer ?? layerInEffect(tree),
    environment,
    manifests,
  });
  const puts = withLiveLineEnds(tree, read.puts);
  const hidden = hiddenFindings(tree, read, effectivePuts(tree, puts));
  const sources = { ...read, findings: [...read.findings, ...hidden] };
  const locate: SourceLocator = (file) => sources.origins.get(file);
  const checkout = options.file.includes("-") ? undefined : await Checkout.of(options.file);
  for (const path of checkout === undefined ? options.file.filter((it) => it !== "-") : []) {
    if (!(await Checkout.lacksProgram(path))) continue;
    session.out.warn(uncheckedText({ reason: NO_GIT }));
    break;
  }
  const subject = options.message ?? (await checkout?.subject());
  const drafted = {
    base: tree,
    puts,
    removals: [],
    message: withDriftReason(subject ?? `apply ${options.file.join(" ")}`, options.allowDrift),
    appliesFiles: true,
    overwritesEdits: Boolean(options.allowDrift),
    ...(checkout === undefined ? {} : { revision: checkout.revision }),
  };
  const change = toChange(session, options, drafted);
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
      ...further.filter(({ rule }) => !FOLLOW_UP_RULES.has(rule) && rule !== "expires"),
    ]);
  }
  refuseClusterEditOptions(options);
  if (sources.puts.length === 0) {
    showWarnings(session, unread);
    throw new OperatorError("usage", `no documents in ${options.file.join(", ")}`, {
      hint: "pass YAML files, a folder of them, or a declared repo with targets/ and gateways/",
    });
  }
  const origins = new Map(
    [...sources.origins].map(([key, origin]) => [splitKey(key).path, origin]),
  );
  const findWarnings = async (comparison: Comparison) => [
    ...unread,
    ...sources.findings,
    ...(await findDanglingReferences(comparison, puts, (unit, path) => {
      const origin = origins.get(unit);
      return (
        origin && { file: origin.file, line: origin.lineOffset + (origin.lines.get(path) ?? 1) }
      );
    })),
  ];
  let attempts = 0;
  await runChange(session, options, async () => {
    attempts += 1;
    const base = attempts === 1 ? tree : await readLiveTree(operator);
    const changed = effectivePuts(base, puts);
    const edits = { puts: changed, removals: [] };
    const undone = checkout && (await findRevertedCommits(operator, checkout, edits, base.files));
    const isChanged = new Set(changed);
    const same = puts.filter((put) => !isChanged.has(put)).map(({ bytes }) => bytes);
    const restored = options.dryRun ? 0 : await restoreLostBlobs(operator, same);
    return {
      change: { ...drafted, base },
      facts: { reverts: await readReverts(checkout, undone ?? []) },
      uses: () => puts.flatMap(({ path, bytes }) => definitionsIn(path, new Content(bytes))),
      locate,
      findWarnings,
      report: (outcome) => applyReport(session, outcome, puts.length, restored),
    };
  });
}

/** Line ends alone are no change. */
function withLiveLineEnds({ files }: LiveTree, puts: readonly Put[]): Put[] {
  const digests = indexDigests(files);
  return puts.map((put) => {
    const live = withDigest(new Content(put.bytes), digests.get(`${put.layer}/${put.path}`));
    return live === undefined ? put : { ...put, bytes: live.bytes };
  });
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

/** `restored` counts the unchanged files that were uploaded again, because the store had lost them. */
function applyReport(
  { out }: Session,
  { change, commit }: Outcome,
  given: number,
  restored: number,
): Report {
  const { base, puts, environment, dryRun } = change;
  const held = indexDigests(base.files);
  const names = puts.map(({ layer, path }) => `${layer}/${path}`).sort();
  const added = names.filter((name) => !held.has(name));
  const changed = names.filter((name) => held.has(name));
  const same = given - puts.length;
  const counts = `${added.length} added, ${changed.length} changed, ${same} the same`;
  const lines = [
    ...added.map((name) => `${out.paint.green("+")} ${fileText(name)}`),
    ...changed.map((name) => `${out.paint.yellow("~")} ${fileText(name)}`),
  ];
  if (restored > 0) lines.push(`files missing from the store, uploaded again: ${restored}`);
  if (dryRun) lines.push(`would commit to ${environment}: ${counts}`);
  else if (puts.length === 0) lines.push(`nothing changed; head is ${commitText(commit)}`);
  else lines.push(`${commitText(commit)} in ${environment}: ${counts}`);
  return { data: { environment, added, changed, same, restored }, lines };
}
