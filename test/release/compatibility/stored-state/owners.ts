// The repos and the author with a scope that own some of a fixture's documents.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { documentPath, GitRepo, rulesetText } from "../../../support/cli/git-repo.ts";
import type { Writer } from "./extra-agents.ts";
import { AUTHOR_FOLDER, REPOS_FOLDER } from "./fixture.ts";
import { apply } from "./history.ts";

/** Has two repos and an author with a scope write documents, and saves each repo as a Git bundle. */
export async function writeOwners({ stateDir, release }: Writer): Promise<void> {
  await mkdir(join(stateDir, REPOS_FOLDER));
  for (const name of ["search", "billing"]) {
    const repo = GitRepo.create(join(stateDir, "checkouts", name), name, ["prod"]);
    for (const port of [9200, 9300]) {
      repo.put(documentPath("ruleset", name), rulesetText(name, port, name));
      repo.commit();
      await release.read("apply", ...repo.options);
    }
    repo.git("bundle", "create", "-q", join(stateDir, REPOS_FOLDER, `${name}.bundle`), "--all");
  }
  const author = join(stateDir, AUTHOR_FOLDER);
  const role = ["--role", "author", "--scope", "team=search"];
  await release.read(
    "operator",
    "add",
    "sam",
    ...role,
    "--keys",
    join(stateDir, "keys"),
    "--out",
    author,
  );
  await release.read(...apply("by-scope"), "--context", author);
}
