import type { FindingLine } from "@ringwall/basics";
import { checkAllFiles, readDeclaredRepo, testedRepo } from "@ringwall/changes";
import {
  count,
  countTests,
  type Operator,
  readLiveTree,
  readTexts,
  runHostTests,
  type TestedTree,
  unknownPortsText,
} from "@ringwall/client";
import { RINGWALL } from "@ringwall/declared";
import { readTree } from "@ringwall/policy";
import { Command } from "commander";
import { ExitStatus } from "../../errors.ts";
import { findingLines } from "../../output/findings.ts";
import { type CommandContext, type Session, withSession, withSnapshot } from "../../session.ts";
import { estateOption } from "../shared/options.ts";

interface TestOptions {
  readonly repo?: string;
  readonly gateway?: string;
  readonly estate?: string;
}

/** Exit code if a test fails. */
const EXIT_TEST_FAILED = 1;

/** `ringwall test`: runs the connection tests of the live tree or a declared repo. */
export function testCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Runs a tree's ConnectionTests documents against the current workloads, as if all of " +
        "them were enforced, and names the rule behind each failure. Always-accept and " +
        "always-send ports count as open, and a test must also hold for guests that are not filtered, " +
        "masqueraded or on a quarantined host.\nExits with 1 if a test fails. A test that matches no workload " +
        "fails.",
    )
    .option("--repo <path>", "declared repo to test (default: the live configuration)")
    .option("--gateway <name>", "folder under gateways/ (default: the target's gateway)")
    .addOption(estateOption())
    .action((options: TestOptions, command: Command) =>
      withSession(context, command, async (session) =>
        test(await withSnapshot(session, options.estate), options),
      ),
    );
}

async function test(session: Session, { repo, ...options }: TestOptions): Promise<void> {
  const operator = await session.operator();
  const tree =
    repo === undefined
      ? await liveTree(operator)
      : testedRepo(
          checkAllFiles(await readDeclaredRepo(session, RINGWALL, { ...options, repo }, "all")),
        );
  const { failed, unknown } = await runHostTests(operator, tree);
  const tests = countTests(tree.documents);
  session.out.result({ tests, failed, alwaysAcceptUnknown: unknown }, () => [
    ...findingLines(failed, session.out.paint),
    ...(unknown.length === 0 ? [] : [session.out.paint.yellow(unknownPortsText(unknown))]),
    tests === 0
      ? "the configuration has no tests; add a document of kind ConnectionTests"
      : failed.length === 0
        ? `${count(tests, "test")}: all passed`
        : `${count(tests, "test")}, findings: ${failed.length}`,
  ]);
  if (failed.length > 0) throw new ExitStatus(EXIT_TEST_FAILED);
}

async function liveTree(operator: Operator): Promise<TestedTree> {
  const { files } = await readLiveTree(operator);
  return {
    documents: readTree(await readTexts(operator, files)),
    locate: (findings) =>
      findings.map(
        ({ file = "", line = 0, path, rule, message }): FindingLine => ({
          file,
          line,
          path,
          rule,
          message,
          warning: false,
        }),
      ),
  };
}
