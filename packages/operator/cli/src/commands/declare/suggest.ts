import { OperatorError } from "@ringwall/basics";
import { count, type SuggestionQuery, suggestPolicies, suggestRulesets } from "@ringwall/client";
import { isLabelKey } from "@ringwall/labels";
import { Command, InvalidArgumentError, Option } from "commander";
import {
  addDocuments,
  addOutputRepoOptions,
  type OutputRepoOptions,
  readOutputRepo,
  rulesetDocuments,
  writtenLines,
} from "../../declared/add-documents.ts";
import { verbatim } from "../../output/out.ts";
import {
  flowsJson,
  networkPolicyLines,
  omittedJson,
  policyNoteLines,
  rulesetNoteLines,
  suggestionFormatter,
} from "../../output/suggestion.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { sinceOption } from "../shared/flow-window.ts";

interface SuggestOptions extends OutputRepoOptions {
  /** Window of observed flows in milliseconds. */
  readonly since: number;
  readonly groupBy?: readonly string[];
  readonly outbound?: boolean;
  readonly format: "ruleset" | "networkpolicy";
}

/** `ringwall suggest`. */
export function suggestCommand(context: CommandContext): Command {
  return addOutputRepoOptions(new Command())
    .description(
      "Writes rulesets that allow the observed flows to these workloads, for you to review and apply. " +
        "Scopes stay within the selector, and peers are as narrow as their labels allow. " +
        "A destination outside the fleet is written by name if its host recorded one. " +
        "Closed ports, past ephemeral ports, containers that are known only by their address, " +
        "and flows that a deny rule decides get no rule.\n" +
        "With --format networkpolicy, it writes one policy for each application, for `kubectl apply`. " +
        "Each restricts ingress and egress, or with --outbound only egress, and allows DNS.",
    )
    .argument("<selector>", "the workloads to write rules for, for example 'role=db env=prod'")
    .addOption(sinceOption("7d"))
    .addOption(
      new Option("--format <format>", "kind of document to write")
        .choices(["ruleset", "networkpolicy"])
        .default("ruleset"),
    )
    .option("--outbound", "write outbound rules for the flows that these workloads started")
    .addOption(
      new Option(
        "--group-by <keys>",
        "widen the rules: use only these label keys, for example role or app,env",
      ).argParser(readKeys),
    )
    .action((selector: string, options: SuggestOptions, command: Command) =>
      withSession(context, command, (session) => suggest(session, selector, options)),
    );
}

function readKeys(text: string): readonly string[] {
  const keys = text.split(",").map((key) => key.trim());
  if (keys.every(isLabelKey)) return keys;
  throw new InvalidArgumentError("Write label keys separated by commas, such as app,env.");
}

async function suggest(session: Session, selector: string, options: SuggestOptions): Promise<void> {
  const { since, format, groupBy, outbound = false } = options;
  if (options.repo !== undefined && format !== "ruleset") {
    throw new OperatorError("usage", "a repo cannot hold NetworkPolicies; omit --repo or --format");
  }
  const repo = await readOutputRepo(session, options);
  const { out } = session;
  const operator = await session.operator();
  const nowMs = Date.now();
  const query = { selector, sinceMs: nowMs - since, nowMs, groupBy, outbound };
  if (format === "networkpolicy") return printPolicies(session, query);
  const suggestion = await suggestRulesets(operator, query);
  const { rulesets, pairs, prefixesWithWorkloads, omitted, gaps, endsFallback } = suggestion;
  out.note(rulesetNoteLines(suggestion));
  if (rulesets.length === 0) {
    throw new OperatorError(
      "refused",
      `no flow ${outbound ? "from" : "to"} "${selector}" was seen that a rule should allow`,
      {
        hint: `\`ringwall flows${outbound ? " --outbound" : ""}\` lists all flows, and the workloads that have no flow data`,
        data: { omitted: omittedJson(omitted) },
      },
    );
  }
  if (gaps > 0) out.note(`flow data is incomplete for ${count(gaps, "workload")}`);
  const textOf = suggestionFormatter(suggestion);
  const written =
    repo &&
    (await addDocuments(
      session,
      repo,
      rulesetDocuments(rulesets, (each) => textOf([each])),
    ));
  const data = {
    rulesets,
    pairs,
    omitted: omittedJson(omitted),
    prefixesWithWorkloads,
    endsFallback,
  };
  out.result({ ...data, ...(written && { written }) }, () =>
    written ? writtenLines(written) : verbatim(textOf(rulesets)),
  );
}

async function printPolicies({ out, operator }: Session, query: SuggestionQuery): Promise<void> {
  const suggestion = await suggestPolicies(await operator(), query);
  const { policies, omitted, ambiguous, skipped, hasNames, incomplete } = suggestion;
  const data = { omitted: omittedJson(omitted), ambiguous: flowsJson(ambiguous), skipped };
  out.note(policyNoteLines(suggestion));
  if (policies.length === 0) {
    throw new OperatorError("refused", "the selector matches no pod with labels and flow data", {
      hint: "nodes report flows once a minute; `ringwall flows` lists them",
      data,
    });
  }
  if (hasNames)
    out.note("review: a NetworkPolicy cannot hold names; --format ruleset --outbound can");
  if (incomplete.length > 0)
    out.note(`flow data is incomplete for ${count(incomplete.length, "pod")}`);
  out.result({ policies, ...data, incomplete }, () => networkPolicyLines(policies));
}
