import { isInterfacePattern } from "@ringwall/addresses";
import { type ConnectionVerdict, ruleLabel } from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  checkConnectionEnds,
  parseConnectionTarget,
  readFleet,
  readPrefixes,
  readVerdict,
} from "@ringwall/client";
import { isClusterRuleset, type RulesetSpec } from "@ringwall/policy";
import { Command, InvalidArgumentError, Option } from "commander";
import { ExitStatus } from "../errors.ts";
import { readWorkloadName } from "../input/workload-name.ts";
import { warnIfClusterHeld } from "../output/cluster-policies.ts";
import { descriptionLines } from "../output/descriptions.ts";
import { formatExplanation } from "../output/explanation.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { explainRouteCommand } from "./explain-route.ts";

interface ExplainOptions {
  readonly expectVerdict?: "allowed" | "denied";
  readonly interface?: string;
}

/** Exit code when the verdict differs from `--expect-verdict`. */
const EXIT_UNEXPECTED_VERDICT = 1;

/** `ringwall explain`. */
export function explainCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Shows whether a connection is allowed, and which end and which rule decided, or else the " +
        "closest rule and why it does not match. PASSES means that the rules deny the connection " +
        "but nothing blocks it: the end that denies it is not enforced, has no agent, or always " +
        "accepts or sends the port; the source is the host of the guest that it calls; " +
        "or the source is a masqueraded guest whose host is allowed. A line that starts with " +
        '"gap" says why real packets may differ from the verdict. A domain name is not resolved.',
    )
    .argument("<from>", "source workload id, pod's namespace/name or address", readWorkloadName)
    .argument("<to>", "destination workload, pod, address, prefix or domain name", readWorkloadName)
    .argument("<target>", "for example 5432/tcp, 53/udp, icmp, icmp/echo-request, gre, ip-89")
    .option("--interface <name>", "interface on which it arrives (default: any)", readInterface)
    .addOption(
      new Option(
        "--expect-verdict <verdict>",
        "exit with 1 if the verdict differs or is in doubt",
      ).choices(["allowed", "denied"]),
    )
    .hook("preSubcommand", (explain) => {
      if (explain.opts().expectVerdict !== undefined)
        throw new OperatorError("usage", "--expect-verdict applies only to connections");
      if (explain.opts().interface !== undefined)
        throw new OperatorError("usage", "--interface applies only to connections");
    })
    .addCommand(explainRouteCommand(context))
    .action((from: string, to: string, target: string, options: ExplainOptions, command: Command) =>
      withSession(context, command, async (session) => {
        const { allowed, mayPass = false } = await explain(session, from, to, target, options);
        const { expectVerdict: expect } = options;
        // If the connection may pass although the rules deny it, neither verdict is certain.
        if (expect !== undefined && (mayPass || (expect === "allowed") !== allowed)) {
          throw new ExitStatus(EXIT_UNEXPECTED_VERDICT);
        }
      }),
    );
}

function readInterface(text: string): string {
  if (isInterfacePattern(text) && !text.endsWith("*")) return text;
  throw new InvalidArgumentError("Name one interface, such as wg0.");
}

async function explain(
  session: Session,
  from: string,
  destination: string,
  text: string,
  options: ExplainOptions,
): Promise<ConnectionVerdict> {
  const [to = "", ...more] = readPrefixes(destination);
  if (more.length > 0) {
    throw new OperatorError("usage", `"${destination}" is not one prefix`, {
      hint: `explain each of ${[to, ...more].join(", ")}`,
    });
  }
  const query = { from, to, interface: options.interface, ...parseConnectionTarget(text) };
  const operator = await session.operator();
  const fleet = await readFleet(operator);
  checkConnectionEnds(fleet, from, to);
  warnIfClusterHeld(session.out, fleet.configuration);
  const explanation = await readVerdict(operator, fleet, query);

  const descriptions = descriptionsOf(fleet.configuration.rulesets, explanation);
  const document = {
    from,
    to,
    target: text.toLowerCase(),
    ...explanation,
    ...(descriptions.size > 0 && { descriptions }),
  };
  session.out.result(document, () => [
    ...formatExplanation(session.out.paint, document, session.out.columns),
    ...(descriptions.size === 0 ? [] : ["", ...descriptionLines([...descriptions])]),
  ]);
  return explanation;
}

/** Returns the descriptions of the rules that a verdict names and of their rulesets, by name. */
function descriptionsOf(
  rulesets: readonly RulesetSpec[],
  verdict: ConnectionVerdict,
): Map<string, string> {
  const named = [verdict.outbound, verdict].flatMap((end) => [
    ...(end?.passedBy ?? []),
    ...(end?.rules ?? []),
    end?.deniedBy?.rule,
    end?.nearest,
  ]);
  const descriptions = new Map<string, string>();
  for (const rule of [...named, verdict.inboundDeniedBy?.rule]) {
    const ruleset = rulesets.find(({ name }) => name === rule?.ruleset);
    if (rule === undefined || ruleset === undefined) continue;
    if (ruleset.description !== undefined) descriptions.set(ruleset.name, ruleset.description);
    const description = ruleset[rule.list ?? "rules"]?.[rule.position]?.description;
    if (description !== undefined) descriptions.set(ruleLabel(rule), description);
  }
  // A NetworkPolicy mostly decides by isolating a pod, and its description is its Kubernetes name.
  const denials = [verdict.outbound?.deniedBy, verdict.deniedBy, verdict.inboundDeniedBy];
  const closing = new Set(denials.flatMap((denial) => denial?.closedBy ?? []));
  for (const { name, description } of rulesets.filter(isClusterRuleset)) {
    if (closing.has(name) && description !== undefined) descriptions.set(name, description);
  }
  return descriptions;
}
