import { OperatorError } from "@ringwall/basics";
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
import { Checkout } from "../input/checkout.ts";
import { findRevertedCommits, type RevertedCommit } from "../input/reverted-commits.ts";
import type { Session } from "../session.ts";
import {
  checkNewFiles,
  contentsByDigest,
  type DeclaredRepo,
  readDeclaredRepo,
} from "./declared-repo.ts";
import {
  digestsOf,
  type LastApply,
  type LiveSnapshot,
  readLastApply,
  readLive,
} from "./live-snapshot.ts";
import type { ChosenProfile } from "./options.ts";
import { planChange } from "./plan-change.ts";

/** A plan together with its inputs. */
export interface PlanResult {
  readonly repo: DeclaredRepo;
  readonly reading: LiveSnapshot;
  readonly scope: Scoped;
  readonly plan: Plan;
  /** The last time a declared tree was applied to the control plane. */
  readonly lastApply?: LastApply;
  /** Ledger files that the manifest does not cover. They stay live and stay in the ledger. */
  readonly ownedOutOfScope: readonly string[];
  /** The Git checkout that contains the repo, if any. */
  readonly checkout?: Checkout;
  /** Commits that applying would undo, because the checkout does not contain them. */
  readonly undone: readonly RevertedCommit[];
}

/** Options of `makePlan`. */
export interface PlanOptions {
  /** Path of a repo to use as the baseline for drift, instead of the last apply. */
  readonly base?: string;
}

/** Reads the live configuration and compares it with a declared repo. */
export async function makePlan(
  session: Session,
  chosen: ChosenProfile,
  repo: DeclaredRepo,
  options: PlanOptions,
): Promise<PlanResult> {
  const { profile, target, manifest, rendered } = repo;
  const { layers } = rendered;
  const known = contentsByDigest(layers.core, layers.environment);
  const reading = await readLive(session, chosen, target.environment, known);
  checkLedger(reading.ledger, repo);
  checkNewFiles(repo, reading.live);
  const scope = inScope(reading.live, {
    profile,
    manifest,
    excludeTagProviders: target.excludeTagProviders,
  });
  const lastApply =
    reading.config === undefined
      ? undefined
      : await readLastApply(await session.operator(), reading.ledger);
  const base =
    options.base === undefined ? lastApply?.files : await readBase(session, repo, options.base);
  const made = plan({
    profile,
    desired: layers,
    live: scope.live,
    ...(reading.ledger === undefined ? {} : { ledger: reading.ledger }),
    ...(base === undefined ? {} : { base }),
  });
  return {
    repo,
    reading,
    scope,
    plan: made,
    ...(await findRevertedByPlan(session, repo, reading, made)),
    ...(lastApply === undefined ? {} : { lastApply }),
    ownedOutOfScope: outOfScope(reading.ledger, reading.live, scope.live, keepsLayers(profile)),
  };
}

async function findRevertedByPlan(
  session: Session,
  { root }: DeclaredRepo,
  { config }: LiveSnapshot,
  made: Plan,
): Promise<Pick<PlanResult, "checkout" | "undone">> {
  const checkout = config === undefined ? undefined : await Checkout.of([root]);
  if (config === undefined || checkout === undefined) return { undone: [] };
  const operator = await session.operator();
  const undone = await findRevertedCommits(operator, checkout, planChange(made), config.files);
  // Commits without a Git revision are drift, which `checkGates` checks separately.
  return { checkout, undone: undone.filter(({ revision }) => revision !== "") };
}

async function readBase(session: Session, { profile, target }: DeclaredRepo, root: string) {
  const options = { repo: root, gateway: target.gateway };
  const base = await readDeclaredRepo(session, profile, options);
  return digestsOf(base.rendered.layers, keepsLayers(profile));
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
  return (ledger?.files ?? []).filter((name) => {
    const slash = layered ? name.indexOf("/") : -1;
    const layer = layered && name.slice(0, slash) === "core" ? "core" : "environment";
    const path = name.slice(slash + 1);
    return typeOf(path) !== undefined && live[layer].has(path) && !scoped[layer].has(path);
  });
}
