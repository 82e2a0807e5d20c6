import { OperatorError } from "@ringwall/basics";
import type { ChosenProfile } from "@ringwall/changes";
import {
  asOperatorError,
  chooseLiveGateway,
  contentsByDigest,
  findOtherEnvironments,
  folderOf,
  type LiveSnapshot,
  locateTarget,
  readLive,
  readPullSource,
  requireEnvironment,
} from "@ringwall/changes";
import { readConfigTree } from "@ringwall/client";
import {
  environmentProblem,
  keepLocalForms,
  leaveOutProblem,
  type Manifest,
  type PullResult,
  pull as pullLive,
  type Target,
  type Tree,
} from "@ringwall/declared";
import { hasDeclaredFiles, readRepo, readRepoManifest, writeRepo } from "@ringwall/declared/fs";
import { Command, Option } from "commander";
import { stopIfInterrupted } from "../../connection/interruption.ts";
import {
  addRepoOptions,
  chooseProfile,
  gatewayNameProblem,
  type RepoOptions,
} from "../../declared/options.ts";
import { changesOf, reportPull } from "../../declared/pull-view.ts";
import { Progress } from "../../output/progress.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { pullDriftInto } from "./pull-drift.ts";

interface PullOptions extends RepoOptions {
  readonly drift?: boolean;
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  readonly diff?: boolean;
  readonly leaveOut?: readonly string[];
}

/** `ringwall pull`: writes the live configuration into a declared repo. */
export function pullCommand(context: CommandContext): Command {
  const command = new Command().description(
    "Writes the live configuration into a declared repo, with core as the base and the " +
      "environment's files as an overlay.\nItems that can't be declared are skipped and " +
      "listed with the reason: secrets, types without a rule, and units that would not render " +
      "back to their live form. Quarantines and other repos' documents are left out.",
  );
  return addRepoOptions(command)
    .addOption(
      new Option(
        "--drift",
        "write only what changed live, for this environment alone; conflicts exit with 6",
      ).conflicts("leaveOut"),
    )
    .option("--yes", "overwrite the repo's existing declarations")
    .option("--dry-run", "only show what would be written")
    .option(
      "--leave-out <folders...>",
      "collection folders to leave unmanaged, such as ignition/images/Builtin",
    )
    .option("--diff", "also show the diff against the repo, with secrets redacted")
    .action((options: PullOptions, invoked: Command) =>
      withSession(context, invoked, (session) =>
        (options.drift === true ? pullDriftInto : pull)(session, options),
      ),
    );
}

async function pull(session: Session, options: PullOptions): Promise<void> {
  const chosen = chooseProfile(options);
  const { target, isNew } = await resolveTarget(session, chosen, options);
  const { gateway, environment } = target;
  const root = options.repo;
  const folder = folderOf(root, gateway);
  const holds = await asOperatorError(folder, () =>
    hasDeclaredFiles(root, gateway, environment, chosen.profile),
  );
  if (holds && options.yes !== true && options.dryRun !== true) {
    throw new OperatorError("usage", `${folder} already has declarations for ${environment}`, {
      hint:
        chosen.kind === "ringwall"
          ? "add --drift for the live changes alone, or --yes to overwrite the repo"
          : "commit them, then add --yes to overwrite them, or preview with --dry-run",
    });
  }
  const manifest = await asOperatorError(folder, () => readRepoManifest(root, gateway));
  checkLeaveOut(options.leaveOut, manifest, folder);
  const present = holds ? await readExistingTree(session, chosen, root, target, folder) : EMPTY;
  const reading = await readLive(session, chosen, environment, contentsByDigest(present));
  if (reading.config !== undefined && reading.config.commit === undefined) {
    throw new OperatorError(
      "refused",
      "the control plane has no commit yet: there is nothing to pull",
    );
  }
  const { config } = reading;
  const source =
    config && (await readPullSource(session, { ...reading, config }, { root, target, present }));
  const live = await pullTree(
    chosen,
    target,
    manifest,
    source ?? reading,
    folder,
    options.leaveOut,
  );
  const pulled = { ...live, tree: keepLocalForms(chosen.profile, live.tree, present) };
  const changes = changesOf(present, pulled.tree);
  if (options.dryRun !== true) await write(session, chosen, root, target, isNew, pulled, folder);
  const effects = source && {
    takenBack: source.takenBack(pulled.rendered.layers),
    quarantined: source.quarantined,
    otherEnvironments: await findOtherEnvironments(root, target),
  };
  reportPull(session, { options, chosen, target, reading, pulled, present, changes, effects });
}

const EMPTY: Tree = new Map();

function checkLeaveOut(
  folders: readonly string[] = [],
  manifest: Manifest | undefined,
  folder: string,
): void {
  const problem = folders.map(leaveOutProblem).find((each) => each !== undefined);
  if (problem !== undefined) throw new OperatorError("usage", `--leave-out: ${problem}`);
  if (manifest === undefined || folders.every((each) => manifest.leaveOut.includes(each))) return;
  throw new OperatorError(
    "usage",
    `${folder}manifest.yaml already exists and defines which folders are left out`,
    {
      hint: `set this in the manifest: leave_out: [${folders.join(", ")}]`,
    },
  );
}

async function resolveTarget(
  session: Session,
  chosen: ChosenProfile,
  options: PullOptions,
): Promise<{ readonly target: Target; readonly isNew: boolean }> {
  const environment = requireEnvironment(session);
  const problem = environmentProblem(environment);
  if (problem !== undefined) throw new OperatorError("usage", problem);
  const place = await locateTarget(options.repo, environment, options.gateway);
  if (place !== undefined) return { target: place.target, isNew: false };
  let gateway = options.gateway;
  if (gateway !== undefined) requireGatewayName(gateway, options.repo, environment);
  if (chosen.kind === "ringwall") {
    const operator = await session.operator();
    gateway = await chooseLiveGateway(operator, await readConfigTree(operator), gateway);
  }
  requireGatewayName(gateway, options.repo, environment);
  const target = { gateway, environment, os: "linux", nodes: [], excludeTagProviders: [] } as const;
  return { target, isNew: true };
}

function requireGatewayName(
  gateway: string | undefined,
  root: string,
  environment: string,
): asserts gateway is string {
  const message =
    gateway === undefined
      ? `${root} has no targets/${environment}.yaml`
      : gatewayNameProblem(gateway);
  if (message === undefined) return;
  const hint = "pass --gateway NAME, the folder under gateways/ to write to";
  throw new OperatorError("usage", message, { hint });
}

async function readExistingTree(
  session: Session,
  { profile }: ChosenProfile,
  root: string,
  target: Target,
  folder: string,
): Promise<Tree> {
  const progress = new Progress(session);
  const { tree } = await asOperatorError(folder, () =>
    readRepo(root, target, (files) => progress.show("reading the repo", files), profile),
  );
  progress.clear();
  return tree;
}

function pullTree(
  { profile }: ChosenProfile,
  target: Target,
  manifest: Manifest | undefined,
  { live }: Pick<LiveSnapshot, "live">,
  folder: string,
  leaveOut: readonly string[] = [],
): Promise<PullResult> {
  return asOperatorError(folder, () =>
    pullLive({
      ...target,
      profile,
      live,
      leaveOut,
      ...(manifest === undefined ? {} : { manifest }),
    }),
  );
}

async function write(
  session: Session,
  { profile }: ChosenProfile,
  root: string,
  target: Target,
  isNew: boolean,
  pulled: PullResult,
  folder: string,
): Promise<void> {
  await stopIfInterrupted(session.interrupted);
  const progress = new Progress(session);
  let written = 0;
  await asOperatorError(folder, () =>
    writeRepo(root, {
      ...target,
      profile,
      tree: pulled.tree,
      ...(isNew ? { newTarget: target } : {}),
      observe: (step) => {
        if (step !== "written" && step !== "kept") return;
        written += 1;
        progress.show("writing the repo", written);
      },
    }),
  );
  progress.clear();
}
