import { OperatorError } from "@ringwall/basics";
import { count } from "@ringwall/client";
import { isSame } from "@ringwall/declared";
import { Command } from "commander";
import { readDeclaredRepo } from "../declared/declared-repo.ts";
import { makePlan, type PlanResult } from "../declared/make-plan.ts";
import { addRepoOptions, chooseProfile, type RepoOptions } from "../declared/options.ts";
import { type CommandContext, withSession } from "../session.ts";
import { showWarnings } from "./commit-result.ts";

/** `ringwall verify`: checks that the live files and the ledger match the declared repo exactly. */
export function verifyCommand(context: CommandContext): Command {
  const command = new Command().description(
    "Reads every live file that the repo declares, checks its digest, and compares the " +
      "ledger with both the repo and the live configuration.\nOn any mismatch, lists the " +
      "problems and exits with 6.",
  );
  return addRepoOptions(command).action((options: RepoOptions, invoked: Command) =>
    withSession(context, invoked, async (session) => {
      const chosen = chooseProfile(options);
      const repo = await readDeclaredRepo(session, chosen.profile, options);
      const planned = await makePlan(session, chosen, repo, {});
      showWarnings(session, repo.warnings);
      const problems = findMismatches(planned);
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
            hint:
              reading.ledger === undefined || !plan.hasChanges
                ? "`ringwall apply` with the same options records the repo as applied"
                : "`ringwall plan --diff` shows the differences",
            lines: problems,
            data: document,
          },
        );
      }
      session.out.result(document, () => [
        `${verified} units of ${reading.name} are as declared, render ${repo.rendered.renderSha256}`,
      ]);
    }),
  );
}

function findMismatches({ repo, reading, plan, ownedOutOfScope }: PlanResult): string[] {
  const problems = plan.entries.flatMap(({ key, status, files }) => {
    if (status === "same" || status === "unmanaged") return [];
    const places = files.filter((file) => !isSame(file)).map(({ path }) => path);
    return [`${key} is ${status}: ${places.join(", ")}`];
  });
  const { ledger } = reading;
  if (ledger === undefined)
    return [...problems, "there is no ledger (list of applied files): nothing was applied yet"];
  if (problems.length > 0) return problems;
  if (ledger.renderSha256 !== repo.rendered.renderSha256) {
    problems.push(`the last apply had different content, with digest ${ledger.renderSha256}`);
  }
  const owned = new Set([...plan.owned, ...ownedOutOfScope]);
  const listed = new Set(ledger.files);
  for (const path of owned)
    if (!listed.has(path)) problems.push(`${path} is not in the ledger (list of applied files)`);
  for (const path of listed)
    if (!owned.has(path)) problems.push(`${path} was applied earlier, but is not in the repo`);
  return problems;
}
