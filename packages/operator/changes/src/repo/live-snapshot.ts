import { OperatorError } from "@ringwall/basics";
import {
  type ConfigTree,
  getBlob,
  idOf,
  type Operator,
  readConfigTree,
  shortHex,
} from "@ringwall/client";
import {
  Content,
  environmentProblem,
  type Ledger,
  type LiveTrees,
  layeredTree,
  type Profile,
  readLedger,
} from "@ringwall/declared";
import { DataDirectoryReader } from "@ringwall/declared/fs";
import { type CommitSummary, toHex } from "@ringwall/wire";
import type { ChangeContext } from "../context.ts";
import { asOperatorError } from "./failure.ts";
import { withoutGrants } from "./grant-view.ts";
import { readContents } from "./read-contents.ts";

/** A profile and, for Ignition, the data directory that holds its live configuration. */
export type ChosenProfile =
  | { readonly kind: "ringwall"; readonly profile: Profile }
  | { readonly kind: "ignition"; readonly profile: Profile; readonly dataDirectory: string };

/** A read-only snapshot of the live configuration. */
export interface LiveSnapshot {
  readonly live: LiveTrees;
  /** The ledger of the repo that was applied last. */
  readonly ledger?: Ledger;
  /** Display name: a commit or a data directory. */
  readonly name: string;
  /** Set if the snapshot came from a control plane. */
  readonly config?: ConfigTree;
  /** Set if the snapshot came from a data directory. */
  readonly fingerprint?: string;
  /** Collections of a data directory that were not read. */
  readonly unread?: readonly string[];
}

type Contents = ReadonlyMap<string, Content>;

/** Reads a profile's live configuration, without the contents of grants. Skips fetching files whose digest is in `known`. */
export async function readLive(
  context: ChangeContext,
  chosen: ChosenProfile,
  environment: string,
  known: Contents,
): Promise<LiveSnapshot> {
  if (chosen.kind === "ringwall") {
    const operator = await context.operator();
    const config = await readConfigTree(operator);
    const files = await withoutGrants(operator, config.files);
    return { ...(await readCommit(context, { ...config, files }, known)), config };
  }
  const progress = context.progress();
  const { dataDirectory } = chosen;
  const reader = new DataDirectoryReader(dataDirectory, environment);
  const reading = await asOperatorError("", () =>
    reader.read((files) => progress.show("reading the live configuration", files)),
  );
  progress.clear();
  const unread = reading.collections.filter((name) => name !== "core" && name !== environment);
  if (!reading.collections.includes(environment))
    checkOtherEnvironments(dataDirectory, environment, unread);
  return { ...reading, name: dataDirectory, unread };
}

/** Throws if the gateway has other environments but not this one: the name is probably wrong. */
function checkOtherEnvironments(
  directory: string,
  environment: string,
  others: readonly string[],
): void {
  const environments = others.filter((name) => environmentProblem(name) === undefined);
  if (environments.length === 0) return;
  const folder = `${directory}/config/resources`;
  throw new OperatorError(
    "usage",
    `${folder} has no collection "${environment}"; there are ${environments.join(", ")}`,
    {
      hint: `use the gateway's name: --env ${environments[0]}. For a new environment, create its folder first`,
    },
  );
}

/** Reads the files and the ledger of a commit. */
export async function readCommit(
  context: ChangeContext,
  config: ConfigTree,
  known: Contents,
): Promise<LiveSnapshot> {
  const operator = await context.operator();
  const progress = context.progress();
  const live = await readContents(operator, config.files, known, (read, all) =>
    progress.show("reading the live configuration", read, all),
  );
  const { ledgerSha256 } = config;
  const ledger = ledgerSha256.length === 0 ? undefined : await fetchLedger(operator, ledgerSha256);
  progress.clear();
  return {
    live,
    config,
    name: config.commit === undefined ? "no commit yet" : commitName(config.commit),
    ...(ledger === undefined ? {} : { ledger }),
  };
}

/** Downloads a ledger. Throws OperatorError `refused` if it is invalid. */
export async function fetchLedger(operator: Operator, sha256: Uint8Array): Promise<Ledger> {
  const bytes = await getBlob(operator, sha256);
  return asOperatorError("", () => readLedger(new Content(bytes)));
}

/** Formats a commit for display, with its number and short id. */
export function commitName(commit: CommitSummary): string {
  return `commit ${commit.inputs?.configSequence ?? 0n} (${shortHex(idOf(commit))})`;
}

/** The `runId` of an apply that made the first commit, which has no parent. */
const FIRST_RUN = "first";

/** Returns the `runId` for an apply on top of `commit`. It tells two applies of the same files apart. */
export function runIdAfter(commit: CommitSummary | undefined): string {
  return commit === undefined ? FIRST_RUN : toHex(idOf(commit));
}

/** Returns the digest of every file in a rendered tree, keyed by its path in a ledger. */
export function digestsOf(layers: LiveTrees, keepsLayers: boolean): ReadonlyMap<string, string> {
  const tree = keepsLayers ? layeredTree(layers) : layers.environment;
  return new Map([...tree].map(([path, content]) => [path, content.sha256]));
}
