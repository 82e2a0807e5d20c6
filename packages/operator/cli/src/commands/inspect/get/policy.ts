import { toJson } from "@bufbuild/protobuf";
import {
  isClosingRule,
  modeName,
  readConfiguration,
  readPolicy,
  readRuleNamesAt,
  ruleDeadlines,
  ruleNames,
  shortHex,
} from "@ringwall/client";
import {
  authoredIdOf,
  bodyRules,
  hasOrderedRules,
  NODE_ROUTE_PREFIX,
  namedNodeRoute,
  nodeRoutes,
  readNewPodDecision,
} from "@ringwall/rendered";
import { toHex, WorkloadPolicySchema } from "@ringwall/wire";
import { Command, Option } from "commander";
import { readWorkloadName } from "../../../input/workload-name.ts";
import { evaluationOrder, orderedRuleLines } from "../../../output/ordered-rules.ts";
import { routeTable, ruleTable } from "../../../output/policy.ts";
import { paintMode } from "../../../output/states.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";
import { readCount } from "../../shared/options.ts";

interface PolicyOptions {
  readonly version: number;
}

/** `ringwall get policy`. */
export function getPolicyCommand(context: CommandContext): Command {
  return new Command("policy")
    .summary("the rendered policy of a workload")
    .description(
      "Shows the policy sent to a workload's agent: its rules in evaluation order, with addresses, and its routes.",
    )
    .argument("<id>", "workload id, or a pod's namespace/name", readWorkloadName)
    .addOption(
      new Option("--version <number>", "a retained version; 0 is the latest")
        .default(0)
        .argParser(readCount),
    )
    .action((id: string, options: PolicyOptions, command: Command) =>
      withSession(context, command, (session) => getPolicy(session, id, options)),
    );
}

async function getPolicy(session: Session, id: string, options: PolicyOptions): Promise<void> {
  const { out } = session;
  const operator = await session.operator();
  const { policy, answer } = await readPolicy(operator, id, BigInt(options.version));
  const node = answer.node && { id: answer.node, version: answer.nodeVersion };
  const missingRoutes = policy.outboundRoutes.flatMap((route) => namedNodeRoute(route) ?? []);
  const rules = bodyRules(policy);
  const { configuration } = await readConfiguration(operator);
  const deadlines = ruleDeadlines(configuration);
  const ids = [...new Set(rules.map((rule) => authoredIdOf(rule.id)))];
  const current = ruleNames(configuration);
  const isLacking = ids.some((each) => !current.has(each) && !isClosingRule(each));
  const past =
    isLacking && answer.inputs ? await readRuleNamesAt(operator, answer.inputs.commitId) : [];
  const names = new Map([...past, ...current]);
  const hasEnded = ids.some((each) => deadlines.get(each)?.hasEnded);
  const order =
    hasOrderedRules(policy) || hasEnded ? evaluationOrder(policy, deadlines) : undefined;
  const openNamespaces = [...readNewPodDecision(policy).openNamespaces];
  const document = {
    workload: id,
    epoch: answer.epoch,
    digest: toHex(answer.digest),
    configSequence: answer.inputs?.configSequence ?? 0n,
    registryRevision: answer.inputs?.registryRevision ?? 0n,
    policy: toJson(WorkloadPolicySchema, policy),
    ruleNames: Object.fromEntries([...names].filter(([each]) => ids.includes(each))),
    ...(order && { evaluationOrder: order }),
    ...(openNamespaces.length > 0 && { openNamespaces }),
    ...(node && { routesFromNode: node }),
  };
  out.result(document, () => {
    const { paint } = out;
    const lines = [
      `${paint.bold(id)} version ${policy.version}, ${paintMode(modeName(policy.mode), paint)}, ` +
        `digest ${shortHex(answer.digest)}, commit ${document.configSequence}, ` +
        `registry ${document.registryRevision}`,
      "",
    ];
    if (order !== undefined) {
      for (const line of orderedRuleLines(out, order, names)) lines.push(line);
    } else if (rules.length === 0) lines.push("no inbound rules");
    else {
      const table = ruleTable(out, rules, ({ id: ruleId }) => {
        const authored = ruleId.slice(0, ruleId.lastIndexOf("/"));
        return names.get(authored) ?? ruleId;
      });
      for (const line of table) lines.push(line);
    }
    if (openNamespaces.length > 0) {
      lines.push("", "open namespaces, whose new pods can start without the control plane:");
      for (const name of openNamespaces) lines.push(`  ${name}`);
    }
    if (policy.outboundRoutes.length === 0) return lines;
    const notes = [
      ...(node ? [`the routes for all pods come from ${node.id}, version ${node.version}`] : []),
      ...missingRoutes.map((name) => `the node's policy lacks the route ${name}`),
      ...(nodeRoutes(policy).size > 0
        ? [`a route with ${NODE_ROUTE_PREFIX} is for the node's pods`]
        : []),
    ];
    const table = routeTable(out, policy.outboundRoutes);
    return [...lines, "", ...table, ...(notes.length > 0 ? ["", ...notes] : [])];
  });
}
