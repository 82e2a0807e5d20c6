import { OperatorError } from "@ringwall/basics";
import {
  asOperatorError,
  type DriftConflict,
  findOtherEnvironments,
  makePlan,
  pullDrift,
  readDeclaredRepo,
} from "@ringwall/changes";
import { count } from "@ringwall/client";
import { writeRepo } from "@ringwall/declared/fs";
import { fileText } from "@ringwall/policy/paths";
import { stopIfInterrupted } from "../../connection/interruption.ts";
import { chooseProfile, type RepoOptions } from "../../declared/options.ts";
import { changeLines, changesOf, diffOf } from "../../declared/pull-view.ts";
import type { Session } from "../../session.ts";

/** Options of `ringwall pull --drift`. */
export interface PullDriftOptions extends RepoOptions {
  readonly dryRun?: boolean;
  readonly diff?: boolean;
}

/** `ringwall pull --drift`: writes the live changes that Git lacks, and reports conflicts. */
export async function pullDriftInto(session: Session, options: PullDriftOptions): Promise<void> {
  const { out } = session;
  const chosen = chooseProfile(options);
  if (chosen.kind !== "ringwall") {
    throw new OperatorError("usage", "--drift needs a control plane, which records the last apply");
  }
  const readRepo = () => readDeclaredRepo(session, chosen.profile, options, "references");
  const repo = await readRepo();
  const { root, target, profile, folder } = repo;
  const planned = await makePlan(session, chosen, repo, {});
  const others = await findOtherEnvironments(root, target);
  const { tree, conflicts, hides } = await pullDrift(
    await session.operator(),
    planned,
    others.length > 0,
  );
  const changes = changesOf(repo.tree, tree);
  const { added, changed, removed } = changes;
  const dryRun = options.dryRun === true;
  const diff = options.diff === true ? diffOf(profile, repo.tree, tree, changes) : undefined;
  const { gateway, environment } = target;
  const live = planned.reading.name;
  const document = {
    ...{ gateway, environment, live, dryRun, ...changes, conflicts, hides },
    ...(diff && { diff: diff.join("\n") }),
  };
  if (!dryRun && added.length + changed.length + removed.length > 0) {
    await stopIfInterrupted(session.interrupted);
    await asOperatorError(folder, () => writeRepo(root, { ...target, profile, tree }));
  }
  const summary = `${added.length} added, ${changed.length} changed, ${removed.length} removed`;
  const lines = [
    ...changeLines(changes, diff, out.paint),
    planned.plan.drift.length === 0
      ? `no drift in ${live}`
      : `${dryRun ? "would pull" : "pulled"} the drift of ${live}: ${summary}`,
    ...(hides.length === 0
      ? []
      : [
          out.paint.yellow(`in ${environment}, the copies hide all later changes to`),
          ...hides.map((key) => `    ${fileText(key)}`),
          "if a live change suits all environments, move it to the base instead",
        ]),
  ];
  if (!out.json) out.lines(lines);
  if (conflicts.length > 0) {
    throw new OperatorError(
      "refused",
      `${count(conflicts.length, "live change")} can't be pulled`,
      {
        lines: conflicts.flatMap((each) => conflictLines(each, others)),
        hint: "merge what `ringwall plan --diff` shows, then apply with --allow-drift REASON",
        data: document,
      },
    );
  }
  // A live rule may name a Service that Git has deleted since.
  if (!dryRun) await readRepo();
  out.result(document, () => []);
}

function conflictLines({ path, reason }: DriftConflict, others: readonly string[]): string[] {
  return [
    path,
    reason === "changed-in-git"
      ? "    was changed in Git too"
      : `    is deleted or hidden here, but the repo shares it with ${others.join(", ")}`,
  ];
}
