import { Command } from "commander";
import { gatewayOption } from "../../declared/options.ts";
import { isDeclaredRepo } from "../../input/find-files.ts";
import { type CommandContext, withSession } from "../../session.ts";
import { estateOption } from "../shared/options.ts";
import { lintAnnotations } from "./lint/lint-annotations.ts";
import { lintFiles } from "./lint/lint-files.ts";
import { type LintRepoOptions, lintRepo } from "./lint/lint-repo.ts";

/** `ringwall lint [annotations|repo]`. */
export function lintCommand(context: CommandContext): Command {
  const lint = new Command()
    .description(
      "Checks files without a control plane: the documents that `apply --file` takes, or a declared repo. " +
        "A Service or AddressGroup that the files lack is only a warning.",
    )
    .argument("[paths...]", "files or directories, - for stdin")
    .action((paths: string[], _options: unknown, command: Command) => {
      const [first = ""] = paths;
      if (paths.length === 0) command.help({ error: true });
      return withSession(context, command, async (session) =>
        paths.length === 1 && (await isDeclaredRepo(first))
          ? lintRepo(session, first, {})
          : lintFiles(session, paths),
      );
    });
  lint
    .command("annotations")
    .summary("strict check of endpoint annotations")
    .description(
      "Reports all problems in endpoint annotations. A file is a map of annotations (YAML, " +
        'JSON or key="value" lines), a map from services to theirs, a Kubernetes object, or an estate.yaml; - is stdin.',
    )
    .argument("<paths...>", "files or directories, - for stdin")
    .action((paths: string[], _options: unknown, command: Command) =>
      withSession(context, command, (session) => lintAnnotations(session, paths)),
    );
  lint
    .command("repo")
    .summary("validate a declared repo and run its connection tests")
    .description(
      "Reports every error for which a control plane would reject the repo. Connection tests " +
        "need the list of workloads: pass it with --estate. Without --env, it checks every target, or that of the estate.",
    )
    .argument("[path]", "declared repo, with targets/ and gateways/", ".")
    .addOption(gatewayOption())
    .addOption(estateOption())
    .action((path: string, options: LintRepoOptions, command: Command) =>
      withSession(context, command, (session) => lintRepo(session, path, options)),
    );
  return lint;
}
