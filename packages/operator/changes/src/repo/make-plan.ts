import { OperatorError } from "@ringwall/basics";
import type { Change, ConfigTree } from "@ringwall/client";
import {
  inScope,
  keepsLayers,
  type Ledger,
  type LiveTrees,
  type Plan,
  plan,
  type Scoped,
  typeOf,
} from "@ringwall/declared";
import type { ChangeContext } from "../context.ts";
import { Checkout } from "../git/checkout.ts";
import type { Authority } from "../owners/authority.ts";
import { type Digests, indexDigests, splitKey } from "../owners/file-keys.ts";
import {
  checkNewFiles,
  contentsByDigest,
  type DeclaredRepo,
  readDeclaredRepo,
} from "./declared-repo.ts";
import { findHandOvers, type HandOvers, NO_HAND_OVERS } from "./hand-overs.ts";
import { type Baseline, type LastApply, readLastApply } from "./last-apply.ts";
import { withStoredLineEnds } from "./line-ends.ts";
import type { ChosenProfile } from "./live-snapshot.ts";
import { digestsOf, type LiveSnapshot, readLive } from "./live-snapshot.ts";
import { findMovedDocuments } from "./moved-documents.ts";
import { withoutOffBranchWork } from "./off-branch.ts";
import { findOutOfReach } from "./out-of-reach.ts";
import { type OwnershipOptions, readOwnership } from "./ownership.ts";
import { planChange } from "./plan-change.ts";
import { keepQuarantineLabels } from "./quarantine-view.ts";
import { checkStale, type StaleCheck } from "./stale-check.ts";
import { compareThreeWays } from "./three-way.ts";

/** A plan together with its inputs. Files are named by their keys in a ledger. */
export interface PlanResult extends StaleCheck {
  readonly repo: DeclaredRepo;
  readonly reading: LiveSnapshot;
  readonly scope: Scoped;
  readonly plan: Plan;
  /** The commit that carries out the plan. It keeps the marks of quarantines. */
  readonly change: Pick<Change, "puts" | "removals">;
  /** The repo's own ledger. After a rename, it has the former name. */
  readonly ledger: Ledger | undefined;
  readonly lastApply?: LastApply | undefined;
  /** The contents that the repo and the live configuration last had in common. */
  readonly base: Digests;
  /** Ledger files that the manifest does not cover. They stay live and stay in the ledger. */
  readonly ownedOutOfScope: readonly string[];
  /** The Git checkout that contains the repo, if any. */
  readonly checkout?: Checkout | undefined;
  /** Absent for a data directory, which has one repo. */
  readonly authority?: Authority;
  readonly handOvers: HandOvers;
  /** Deletions that change no policy. */
  readonly moved: readonly string[];
  /** Deletions that `--prune` asks for. */
  readonly pruned: readonly string[];
  /** Workloads whose quarantines the plan leaves as they are. */
  readonly quarantined: readonly string[];
}

/** Options of `makePlan`. */
export interface PlanOptions extends OwnershipOptions {
  /** Path of a repo to use as the baseline for drift, instead of the last apply. */
  readonly base?: string;
  /** Also delete the documents that no repo declares, apart from other owners'. */
  readonly prune?: boolean;
}

/** Reads the live configuration and compares it with a declared repo. */
export async function makePlan(
  context: ChangeContext,
  chosen: ChosenProfile,
  repo: DeclaredRepo,
  options: PlanOptions,
): Promise<PlanResult> {
  const flag = (options.prune && "--prune") || (options.owner && "--owner");
  if (flag && chosen.kind !== "ringwall") {
    throw new OperatorError("usage", `${flag} needs a control plane, not a data directory`);
  }
  const { layers } = repo.rendered;
  const known = contentsByDigest(layers.core, layers.environment);
  const reading = await readLive(context, chosen, repo.target.environment, known);
  const { config } = reading;
  const matched = config ? withStoredLineEnds(repo, indexDigests(config.files)) : repo;
  checkNewFiles(matched, reading.live);
  const base = options.base === undefined ? undefined : await readBase(context, repo, options.base);
  return config === undefined
    ? planDataDirectory(repo, reading, base)
    : planControlPlane(context, matched, { ...reading, config }, base, options);
}

async function planControlPlane(
  context: ChangeContext,
  local: DeclaredRepo,
  reading: LiveSnapshot & { readonly config: ConfigTree },
  base: Baseline | undefined,
  options: PlanOptions,
): Promise<PlanResult> {
  const { config, live } = reading;
  const operator = await context.operator();
  const { isSnapshot } = context;
  const declared = local.rendered.layers;
  const checkout = await Checkout.ofRepo(local.root, local.target);
  const ownership = await readOwnership(context, config, { ...local, declared, checkout }, options);
  const { own, authority } = ownership;
  const applied = await readLastApply(operator, own, reading, declared);
  const digests = indexDigests(config.files);
  const repo = withStoredLineEnds(local, digests, applied?.files ?? new Map());
  const { author } = authority.signer;
  const lastApply =
    applied && checkout
      ? await withoutOffBranchWork(operator, applied, { repo, checkout, author, live: digests })
      : applied;
  const compared = await compareThreeWays({
    ...ownership,
    repo,
    live,
    lastApply,
    base,
    checkout,
    prune: options.prune === true,
    findOutOfReach: (keys) => findOutOfReach(context, live, keys),
  });
  const change = keepQuarantineLabels(live, planChange(compared.plan));
  const handOvers = await findHandOvers(operator, {
    ...ownership,
    repo,
    reading,
    checkout,
    isSnapshot,
  });
  const released = new Set(handOvers.released);
  const isKept = (key: string) => !released.has(key) && !authority.otherOwnerOf(splitKey(key).path);
  return {
    ...compared,
    ...(await checkStale(operator, { ...ownership, repo, reading, checkout, change, isSnapshot })),
    repo,
    reading,
    change,
    ledger: own?.ledger,
    lastApply,
    checkout,
    authority,
    handOvers,
    ownedOutOfScope: outOfScope(own?.ledger, live, inScope(live, repo).live, true).filter(isKept),
    moved: findMovedDocuments(compared.scope.live, compared.plan),
  };
}

/** A data directory has one repo and no history, so only `--base` reveals drift. */
function planDataDirectory(
  repo: DeclaredRepo,
  reading: LiveSnapshot,
  base: Baseline | undefined,
): PlanResult {
  const { profile, target, manifest, rendered } = repo;
  const { ledger, live } = reading;
  checkLedger(ledger, repo);
  const { excludeTagProviders } = target;
  const scope = inScope(live, { profile, manifest, excludeTagProviders });
  const made = plan({
    profile,
    desired: rendered.layers,
    live: scope.live,
    ...(ledger === undefined ? {} : { ledger }),
    ...(base === undefined ? {} : { base: base.files }),
  });
  return {
    repo,
    reading,
    scope,
    ledger,
    plan: made,
    change: planChange(made),
    base: base?.files ?? new Map(),
    ownedOutOfScope: outOfScope(ledger, live, scope.live, keepsLayers(profile)),
    handOvers: NO_HAND_OVERS,
    undone: [],
    moved: [],
    pruned: [],
    quarantined: [],
  };
}

async function readBase(
  context: ChangeContext,
  { profile, target }: DeclaredRepo,
  root: string,
): Promise<Baseline> {
  const options = { repo: root, gateway: target.gateway };
  const { layers } = (await readDeclaredRepo(context, profile, options, "references")).rendered;
  const contents = contentsByDigest(layers.core, layers.environment);
  return {
    files: digestsOf(layers, keepsLayers(profile)),
    read: async (sha256) => contents.get(sha256),
  };
}

function checkLedger(ledger: Ledger | undefined, { target }: DeclaredRepo): void {
  if (ledger === undefined) return;
  const { gateway, environment } = target;
  if (ledger.gateway === gateway && ledger.mode === environment) return;
  throw new OperatorError(
    "refused",
    `the live configuration was applied for gateway "${ledger.gateway}" and environment "${ledger.mode}", ` +
      `not for "${gateway}" and "${environment}"`,
    { hint: "use the repo and environment that it was applied from" },
  );
}

function outOfScope(
  ledger: Ledger | undefined,
  live: LiveTrees,
  scoped: LiveTrees,
  layered: boolean,
): string[] {
  return (ledger?.files ?? []).filter((key) => {
    const { layer, path } = splitKey(layered ? key : `environment/${key}`);
    return typeOf(path) !== undefined && live[layer].has(path) && !scoped[layer].has(path);
  });
}
