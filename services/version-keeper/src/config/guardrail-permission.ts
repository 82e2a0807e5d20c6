/**
 * Only operators may change guardrails: tiered rulesets, and the services and address groups that
 * they name. KubernetesPolicies documents count too: they open pods and bring in tiered rulesets.
 * Documents are protected by path, in both layers, so an overlay cannot hide one.
 */
import type { Sender, Task } from "@ringwall/actor";
import { ApiFailure } from "@ringwall/bus";
import type { Admission, BlobSource, HeadTree } from "@ringwall/config-tree";
import {
  authoredRules,
  type Configuration,
  type DocumentKind,
  documentPath,
  type RulesetSpec,
  readPath,
  readTree,
} from "@ringwall/policy";
import {
  type CommitEntry,
  type FileEntry,
  keyOf,
  layerName,
  planRevert,
  type TreeChange,
} from "@ringwall/streams";
import { Layer } from "@ringwall/wire";
import { changedPaths, hasOperatorRole } from "../api/permissions.ts";
import type { KeeperLogs } from "../context.ts";

/** The parts of the keeper from which guardrails are read. */
export interface GuardrailDeps {
  readonly context: KeeperLogs;
  readonly blobs: BlobSource;
  readonly admission: Admission;
  readonly head: HeadTree;
}

/** Describes each protected document, by path. */
type Guardrails = Map<string, string>;

const GUARDRAIL_KINDS: ReadonlySet<string | undefined> = new Set<DocumentKind>([
  "Ruleset",
  "Service",
  "AddressGroup",
  "KubernetesPolicies",
]);

/**
 * Throws ApiFailure `denied` if a sender without the operator role changes a guardrail. `after` is
 * the configuration that the change results in. Throws EffectFailed.
 */
export function* checkGuardrailPermission(
  deps: GuardrailDeps,
  sender: Sender,
  change: TreeChange,
  after: Configuration,
): Task<void> {
  const { names, config } = deps.context;
  const paths = candidatePaths(change);
  if (paths.length === 0 || hasOperatorRole(names, sender)) return;
  const { tree, unconfirmed } = config.log;
  // Neither configuration shows a core file that an overlay hides, but deleting the overlay would.
  const overlays = new Set(change.puts.map(({ key }) => key));
  const isOverlaid = (key: string) => overlays.has(key) || tree.get(key) !== undefined;
  const hidden = [
    ...change.puts.filter(({ layer }) => layer === Layer.CORE),
    ...paths.flatMap((path) => tree.get(keyOf(Layer.CORE, path)) ?? []),
  ].filter(({ path }) => isOverlaid(keyOf(Layer.ENVIRONMENT, path)));
  // A guardrail that an unconfirmed commit removed stays protected, or its rollback would skip it.
  const former = unconfirmed === undefined ? [] : versionsOf(deps, unconfirmed.commit);
  const guardrails = yield* findGuardrails(deps, [
    ...hidden,
    ...hiddenUsers(deps, paths),
    ...former,
  ]);
  addRulesets(guardrails, after.rulesets);
  const touched = paths.map((path) => describeGuardrail(guardrails, path)).find(Boolean);
  if (touched !== undefined) {
    const message = `${sender.name} is ${sender.role} and may not change ${touched}; let an operator apply it`;
    throw new ApiFailure("denied", message);
  }
}

/** True if a stored commit changed a guardrail. Throws EffectFailed. */
export function* changesGuardrail(deps: GuardrailDeps, commit: CommitEntry): Task<boolean> {
  const paths = candidatePaths(commit.change);
  if (paths.length === 0) return false;
  const guardrails = yield* findGuardrails(deps, [
    ...versionsOf(deps, commit),
    ...hiddenUsers(deps, paths),
  ]);
  return paths.some((path) => describeGuardrail(guardrails, path) !== undefined);
}

function describeGuardrail(guardrails: Guardrails, path: string): string | undefined {
  const document = readPath(path);
  return document?.kind === "KubernetesPolicies"
    ? `the KubernetesPolicies document ${document.name}`
    : guardrails.get(path);
}

function candidatePaths(change: TreeChange): string[] {
  return changedPaths(change).filter((path) => GUARDRAIL_KINDS.has(readPath(path)?.kind));
}

/** Returns the core files that an overlay hides, if a hidden ruleset could name one of `paths`. */
function hiddenUsers({ context }: GuardrailDeps, paths: readonly string[]): FileEntry[] {
  if (paths.every((path) => readPath(path)?.kind === "Ruleset")) return [];
  const { tree } = context.config.log;
  return tree
    .sorted()
    .filter(({ layer, path }) => layer === Layer.CORE && tree.get(keyOf(Layer.ENVIRONMENT, path)));
}

/** Returns the files that a commit's rollback would restore, and those now at the commit's paths. */
function versionsOf({ context }: GuardrailDeps, commit: CommitEntry): FileEntry[] {
  const { log } = context.config;
  const present = candidatePaths(commit.change).flatMap((path) =>
    [Layer.CORE, Layer.ENVIRONMENT].flatMap((layer) => log.tree.get(keyOf(layer, path)) ?? []),
  );
  return [...planRevert(log, commit).change.puts, ...present];
}

/** Returns the guardrails of the head commit and of `files`. An unreadable ruleset counts as one. */
function* findGuardrails(deps: GuardrailDeps, files: readonly FileEntry[]): Task<Guardrails> {
  const guardrails: Guardrails = new Map();
  addRulesets(guardrails, yield* headRulesets(deps));
  for (const file of files.filter(({ path }) => readPath(path)?.kind === "Ruleset")) {
    const reading = yield* deps.blobs.read(file.sha256);
    if (reading.ok) {
      const text = new TextDecoder().decode(reading.bytes);
      const { configuration } = readTree([{ layer: layerName(file), path: file.path, text }]);
      addRulesets(guardrails, configuration.rulesets);
    } else {
      guardrails.set(file.path, `${file.path}, which can't be read and may have a tier`);
    }
  }
  return guardrails;
}

function* headRulesets({ context, head, admission }: GuardrailDeps): Task<readonly RulesetSpec[]> {
  if (head.configuration !== undefined) return head.configuration.rulesets;
  const result = yield* admission.check(context.config.log.tree.sorted());
  if (result.kind === "admitted") return result.configuration.rulesets;
  const message =
    "the head commit can't be loaded, so its tiered rulesets are unknown; let an operator repair it";
  throw new ApiFailure("denied", message);
}

/** Disabled rulesets and rules count too, because an operator may enable them again unchanged. */
function addRulesets(guardrails: Guardrails, rulesets: readonly RulesetSpec[]): void {
  for (const spec of rulesets.filter(({ tier }) => tier !== undefined)) {
    const ruleset = `the ${spec.tier}-tier ruleset ${spec.name}`;
    guardrails.set(documentPath("Ruleset", spec.name), ruleset);
    for (const { rule } of authoredRules(spec)) {
      for (const name of rule.services ?? []) {
        guardrails.set(documentPath("Service", name), `service ${name}, which ${ruleset} uses`);
      }
      for (const name of rule.peers.flatMap(({ addressGroup }) => addressGroup ?? [])) {
        const group = `address group ${name}, which ${ruleset} uses`;
        guardrails.set(documentPath("AddressGroup", name), group);
      }
    }
  }
}
