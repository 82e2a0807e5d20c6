import { FlowTable, suggestRules } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import { count, listFlows, readFleet, readSelector, splitContainerFlows } from "@ringwall/client";
import { isLabelKey } from "@ringwall/labels";
import { ContainerPools } from "@ringwall/policy";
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
import { omittedJson, rulesetNoteLines, suggestionFormatter } from "../../output/suggestion.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { sinceOption } from "../shared/options.ts";
import { suggestPolicies } from "./suggest-policies.ts";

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
  const sinceMs = nowMs - since;
  const [snapshot, found] = await Promise.all([
    readFleet(operator),
    format === "ruleset" ? listFlows(operator, { selector, sinceMs, outbound }) : undefined,
  ]);
  const { workloads, records, configuration } = snapshot;
  const fleet = workloads.map(({ workload: { id, addresses, host, local }, labels }) => ({
    id,
    addresses,
    ...(local && host && { host, local }),
    labels,
    guestNetworks: records.get(id)?.guestNetworks ?? [],
  }));
  const unknown = groupBy?.find((key) => !fleet.some(({ labels }) => Object.hasOwn(labels, key)));
  if (unknown !== undefined) {
    throw new OperatorError("usage", `--group-by: no workload has the label "${unknown}"`, {
      hint: "`ringwall get workloads` shows the labels",
    });
  }
  const request = {
    fleet,
    configuration,
    selector: readSelector(selector),
    span: { sinceS: Math.floor(sinceMs / 1000), untilS: Math.ceil(nowMs / 1000) },
    ...(groupBy && { groupBy }),
  };
  const pools = new ContainerPools(workloads.map(({ workload }) => workload));
  if (found === undefined)
    return suggestPolicies(session, snapshot, { ...request, pools }, outbound);
  const recorded = new FlowTable(outbound ? "outbound" : "inbound");
  for (const record of found.records) recorded.put(record);
  const flows = splitContainerFlows(recorded, request.span, pools);
  const suggestion = suggestRules({ ...request, table: flows.table });
  const { rulesets, pairs, prefixesWithWorkloads } = suggestion;
  const omitted = [...suggestion.omitted, ...flows.omitted];
  out.note(rulesetNoteLines({ ...suggestion, omitted }));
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
  const gaps = new Set(found.missing.map(({ workload }) => workload)).size;
  if (gaps > 0) out.note(`flow data is incomplete for ${count(gaps, "workload")}`);
  const textOf = suggestionFormatter(suggestion);
  const written =
    repo &&
    (await addDocuments(
      session,
      repo,
      rulesetDocuments(rulesets, (each) => textOf([each])),
    ));
  const data = { rulesets, pairs, omitted: omittedJson(omitted), prefixesWithWorkloads };
  out.result({ ...data, ...(written && { written }) }, () =>
    written ? writtenLines(written) : verbatim(textOf(rulesets)),
  );
}
