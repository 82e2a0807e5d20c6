import { OperatorError } from "@ringwall/basics";
import { makePlan, type PlanResult, readDeclaredRepo } from "@ringwall/changes";
import { count } from "@ringwall/client";
import { isSame } from "@ringwall/declared";
import { fileText } from "@ringwall/policy/paths";
import { Command } from "commander";
import { addRepoOptions, chooseProfile, type RepoOptions } from "../../declared/options.ts";
import { type CommandContext, withSession } from "../../session.ts";
import { showWarnings } from "../shared/commit-result.ts";

/** `ringwall verify`: checks that the live files and the ledger match the declared repo exactly. */
export function verifyCommand(context: CommandContext): Command {
  const command = new Command().description(
    "Reads every live file that the repo declares, checks its digest, and compares the " +
      "ledger with both the repo and the live configuration.\nOn any mismatch or drift, lists the " +
      "problems and exits with 6.",
  );
  return addRepoOptions(command).action((options: RepoOptions, invoked: Command) =>
    withSession(context, invoked, async (session) => {
      const chosen = chooseProfile(options);
      const repo = await readDeclaredRepo(session, chosen.profile, options, "references");
      const planned = await makePlan(session, chosen, repo, {});
      showWarnings(session, repo.warnings);
      const [refusal] = planned.handOvers.refusals;
      const problems = refusal
        ? [refusal.message, ...(refusal.details.lines ?? [])]
        : findMismatches(planned);
      const { plan, reading } = planned;
      const verified = plan.entries.filter(({ status }) => status === "same").length;
      const document = {
        gateway: repo.target.gateway,
        environment: repo.target.environment,
        live: reading.name,
        units: verified,
        problems,
        renderSha256: repo.rendered.renderSha256,
      };
      if (problems.length > 0) {
        throw new OperatorError(
          "refused",
          `the live configuration differs from the repo: ${count(problems.length, "problem")}`,
          {
            hint: refusal?.details.hint ?? remedy(planned),
            lines: problems,
            data: document,
          },
        );
      }
      session.out.result(document, () => [`${verified} units of ${reading.name} are as declared`]);
    }),
  );
}

function remedy({ plan, ledger }: PlanResult): string {
  if (plan.drift.length > 0)
    return "`ringwall plan` shows the drift, and `pull --drift` imports it";
  return ledger === undefined || !plan.hasChanges
    ? "`ringwall apply` with the same options records the repo as applied"
    : "`ringwall plan --diff` shows the differences";
}

function findMismatches({ repo, ledger, plan, ownedOutOfScope }: PlanResult): string[] {
  const drifted = new Set(plan.drift.map(({ key }) => key));
  const problems = plan.entries.flatMap(({ key, status, files }) => {
    if (status === "unmanaged" && drifted.has(key))
      return [`${fileText(key)} is live, but no repo has it`];
    if (status === "same" || status === "unmanaged") return [];
    const places = files.filter((file) => !isSame(file)).map(({ path }) => path);
    const name = fileText(key);
    return [name === key ? `${key} is ${status}: ${places.join(", ")}` : `${name} is ${status}`];
  });
  if (ledger === undefined)
    return [...problems, "there is no ledger (list of applied files): nothing was applied yet"];
  if (problems.length > 0) return problems;
  if (ledger.renderSha256 !== repo.rendered.renderSha256) {
    problems.push("the last apply had different content");
  }
  const owned = new Set([...plan.owned, ...ownedOutOfScope]);
  const listed = new Set(ledger.files);
  for (const path of owned)
    if (!listed.has(path))
      problems.push(`${fileText(path)} is not in the ledger (list of applied files)`);
  for (const path of listed)
    if (!owned.has(path))
      problems.push(`${fileText(path)} was applied earlier, but is not in the repo`);
  return problems;
}
