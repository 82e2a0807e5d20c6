import { isInterfacePattern } from "@ringwall/addresses";
import {
  type ConnectionVerdict,
  connectionVerdict,
  ExplainError,
  type FleetModel,
  policyTitle,
  ruleLabel,
} from "@ringwall/analysis";
import { OperatorError } from "@ringwall/basics";
import {
  draftFor,
  type Explanation,
  GROUPS_SHOWN,
  parseAskedTarget,
  readDecidingRules,
  readExplanation,
  readFleet,
} from "@ringwall/client";
import { type Configuration, isClusterRuleset, type RulesetSpec } from "@ringwall/policy";
import { Command, InvalidArgumentError, Option } from "commander";
import { ExitStatus } from "../../errors.ts";
import { warnIfClusterHeld } from "../../output/cluster-policies.ts";
import { descriptionLines } from "../../output/descriptions.ts";
import { formatExplanation } from "../../output/explanation.ts";
import {
  decidingRuleLines,
  draftLines,
  groupLines,
  questionNoteLines,
} from "../../output/explanation-sections.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { explainRouteCommand } from "./explain-route.ts";

interface ExplainOptions {
  readonly expectVerdict?: "allowed" | "denied";
  readonly interface?: string;
}

/** `allowed` is true if every connection passes, and `mayPass` if only some do or may. */
type OverallVerdict = Pick<ConnectionVerdict, "allowed" | "mayPass">;

/** Exit code when the verdict differs from `--expect-verdict`. */
const EXIT_UNEXPECTED_VERDICT = 1;

const ONLY_OUTBOUND =
  "for one source and a prefix, --expect-verdict checks only the source's outbound rules; the verdict differs for some addresses";

/** `ringwall explain`. */
export function explainCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Shows whether a connection is allowed, and which end and which rule decided, or else the " +
        "closest rule and why it does not match. PASSES means that the rules deny the connection " +
        "but nothing blocks it: the end that denies it is not enforced, has no agent, or always " +
        "accepts or sends the port; the source is the host of the guest that it calls; " +
        "or the source is a masqueraded guest whose host is allowed. A line that starts with " +
        '"gap" says why real packets may differ from the verdict. A domain name is not resolved. ' +
        "For a selector, a prefix or a service, it groups the connections by verdict. " +
        "For a denial, it drafts the rulesets or NetworkPolicies that would allow the connection.",
    )
    .argument("<from>", "workload id, pod's namespace/name, address, prefix or selector")
    .argument("<to>", "any such source, a service's namespace/name, or a domain name")
    .argument(
      "[target]",
      "5432/tcp, 5432 (TCP), 53/udp, icmp, icmp/echo-request, gre or ip-89; a service needs none",
    )
    .option("--interface <name>", "interface on which it arrives (default: any)", readInterface)
    .addOption(
      new Option(
        "--expect-verdict <verdict>",
        "exit with 1 if the verdict of any connection differs or is in doubt; for one source and a prefix, checks only outbound rules",
      ).choices(["allowed", "denied"]),
    )
    .hook("preSubcommand", (explain) => {
      if (explain.opts().expectVerdict !== undefined)
        throw new OperatorError("usage", "--expect-verdict applies only to connections");
      if (explain.opts().interface !== undefined)
        throw new OperatorError("usage", "--interface applies only to connections");
    })
    .addCommand(explainRouteCommand(context))
    .action(
      (
        from: string,
        to: string,
        target: string | undefined,
        options: ExplainOptions,
        command: Command,
      ) =>
        withSession(context, command, async (session) => {
          const verdict = await explain(session, { from, to, target: target ?? "" }, options);
          if (!meets(verdict, options)) throw new ExitStatus(EXIT_UNEXPECTED_VERDICT);
        }),
    );
}

function readInterface(text: string): string {
  if (isInterfacePattern(text) && !text.endsWith("*")) return text;
  throw new InvalidArgumentError("Name one interface, such as wg0.");
}

/** Prints the answer, and returns the verdict that `--expect-verdict` compares. */
async function explain(
  session: Session,
  text: { readonly from: string; readonly to: string; readonly target: string },
  options: ExplainOptions,
): Promise<OverallVerdict> {
  // An invalid port is reported without connecting.
  if (text.target !== "") parseAskedTarget(text.target);
  const { out } = session;
  const operator = await session.operator();
  const fleet = await readFleet(operator);
  const { configuration } = fleet;
  const { explanation, model } = await readExplanation(operator, fleet, {
    ...text,
    interface: options.interface,
  });
  warnIfClusterHeld(out, configuration);
  const { question, groups, notes, isSingle } = explanation;
  const examples = groups.flatMap(({ example }) => example ?? []);
  const descriptions = new Map(
    examples.flatMap((each) => [...descriptionsOf(configuration.rulesets, each)]),
  );
  // The verdict calls these by their descriptions already.
  const isMixed = examples.some(({ deniedBy }) => deniedBy?.closedBy && !deniedBy.closedByPolicies);
  const namedPolicies = new Set(
    isMixed ? [] : configuration.rulesets.filter(policyTitle).map(({ name }) => name),
  );
  const deciding = await readDecidingRules(operator, fleet, examples.slice(0, GROUPS_SHOWN));
  const draft = draftFor(configuration, model, explanation);
  const asked = {
    from: question.from.text,
    to: question.to.text,
    target: question.target?.text ?? "",
  };
  const single = isSingle ? examples[0] : undefined;
  const overall = overallVerdict(explanation);
  const detailed = single ?? sourceVerdict(configuration, model, explanation);
  const verdict = detailed ?? overall;
  if (!single && meets(verdict, options) && !meets(overall, options)) out.note(ONLY_OUTBOUND);
  const groupsJson = groups.map(({ example, ...group }) => ({
    ...group,
    ...(example && { example: withoutCause(example) }),
  }));
  const document = {
    ...asked,
    ...(detailed === undefined && overall),
    ...(detailed && withoutCause(detailed)),
    ...(descriptions.size > 0 && { descriptions }),
    verdict: explanation.verdict,
    ...(!isSingle && { groups: groupsJson }),
    ...(notes.length > 0 && { questionNotes: notes }),
    ...(deciding.length > 0 && { decidingRules: deciding }),
    ...(draft && { draft }),
  };
  out.result(document, () => {
    const sections = [
      single
        ? [
            ...formatExplanation(out.paint, { ...single, ...asked }, out.columns),
            ...questionNoteLines(out, notes),
          ]
        : groupLines(out, asked, explanation),
      descriptionLines([...descriptions].filter(([name]) => !namedPolicies.has(name))),
      decidingRuleLines(out, deciding),
      draftLines(out, draft),
    ];
    return sections.flatMap((lines, at) =>
      at === 0 || lines.length === 0 ? lines : ["", ...lines],
    );
  });
  return verdict;
}

/** Leaves out `cause`, which only repeats a part of `reason`. */
function withoutCause<Verdict extends ConnectionVerdict>(verdict: Verdict): Omit<Verdict, "cause"> {
  const { cause: _, ...rest } = verdict;
  return rest;
}

/** If a connection may pass although the rules deny it, neither verdict is certain. */
function meets({ allowed, mayPass }: OverallVerdict, { expectVerdict }: ExplainOptions): boolean {
  return expectVerdict === undefined || (!mayPass && (expectVerdict === "allowed") === allowed);
}

function overallVerdict({ groups }: Explanation): OverallVerdict {
  const allowed = groups.every(({ verdict, example }) => example?.allowed && verdict !== "partial");
  const isDenied = groups.every(({ verdict }) => verdict === "denied" || verdict === "cut-off");
  return { allowed, ...(!allowed && !isDenied && { mayPass: true }) };
}

/**
 * For one source and one prefix, released programs rely on JSON fields and an exit code that describe
 * only the source's outbound rules. Returns that verdict, if the question has this form.
 */
function sourceVerdict(
  configuration: Configuration,
  model: FleetModel,
  { question: { from, to, target, interface: arrival } }: Explanation,
): ConnectionVerdict | undefined {
  if (from.kind !== "one" || to.kind !== "prefixes" || to.prefixes.length > 1 || !target)
    return undefined;
  try {
    const query = { from: from.text, to: to.text, interface: arrival, ...target.traffic };
    return connectionVerdict(configuration, model, query);
  } catch (error) {
    if (error instanceof ExplainError) return undefined;
    throw error;
  }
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
