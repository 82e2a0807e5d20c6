import { ExplainError, type RuleVerdict } from "@ringwall/analysis";
import {
  type ConnectionVerdict,
  connectionVerdict,
  findWorkload,
  OperatorError,
  readFleet,
  tryListStatus,
} from "@ringwall/client";
import { hasPorts, parseTarget } from "@ringwall/policy";
import type { Protocol } from "@ringwall/wire";
import { Command, Option } from "commander";
import { ExitStatus } from "../errors.ts";
import type { Out } from "../output/out.ts";
import { paintMode } from "../output/states.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { explainRouteCommand } from "./explain-route.ts";

/** Port and protocol of a connection. */
export interface ConnectionTarget {
  /** 0 for ICMP. */
  readonly port: number;
  readonly protocol: Protocol;
}

interface ExplainOptions {
  readonly expect?: "allowed" | "denied";
}

/** Exit code when the verdict differs from `--expect`. */
const EXIT_UNEXPECTED_VERDICT = 1;

/** Parses `5432/tcp`, `53/udp` or `icmp`. Throws OperatorError `usage` for anything else. */
export function readTarget(text: string): ConnectionTarget {
  const range = parseTarget(text);
  if (range === undefined || (hasPorts(range.protocol) && range.start !== range.end)) {
    throw new OperatorError("usage", `"${text}" is not a valid port and protocol`, {
      hint: "write 5432/tcp, 53/udp or icmp; the highest port is 65535",
    });
  }
  return { port: range.start, protocol: range.protocol };
}

/** `ringwall explain`. */
export function explainCommand(context: CommandContext): Command {
  return new Command("explain")
    .summary("explain a connection's verdict or a route's selection")
    .description(
      "Shows whether a connection is allowed and by which rule, or else the closest rule and " +
        "why it does not match. PASSES means that no rule allows the connection but nothing " +
        "blocks it: the destination is not enforced, has no agent, or always accepts the port.",
    )
    .argument("<from>", "source workload id or address")
    .argument("<to>", "destination workload")
    .argument("<target>", "for example 5432/tcp, 53/udp, icmp")
    .addOption(
      new Option("--expect <verdict>", "exit with 1 if the verdict differs").choices([
        "allowed",
        "denied",
      ]),
    )
    .hook("preSubcommand", (explain) => {
      if (explain.opts().expect !== undefined)
        throw new OperatorError("usage", "--expect applies only to connections");
    })
    .addCommand(explainRouteCommand(context))
    .action((from: string, to: string, target: string, options: ExplainOptions, command: Command) =>
      withSession(context, command, async (session) => {
        const { allowed } = await explain(session, from, to, target);
        const { expect } = options;
        if (expect !== undefined && (expect === "allowed") !== allowed) {
          throw new ExitStatus(EXIT_UNEXPECTED_VERDICT);
        }
      }),
    );
}

async function explain(
  session: Session,
  from: string,
  to: string,
  text: string,
): Promise<ConnectionVerdict> {
  const { port, protocol } = readTarget(text);
  const operator = await session.operator();
  const estate = await readFleet(operator);
  findWorkload(estate, to);
  if (!/[.:]/.test(from)) findWorkload(estate, from);
  const [status] = (await tryListStatus(operator, [to])) ?? [];
  let explanation: ConnectionVerdict;
  try {
    explanation = connectionVerdict(estate, status, { from, to, port, protocol });
  } catch (error) {
    if (!(error instanceof ExplainError)) throw error;
    throw new OperatorError("usage", error.message);
  }
  const document = { from, to, target: text.toLowerCase(), ...explanation };
  session.out.result(document, () => formatExplanation(session.out, document));
  return explanation;
}

function formatExplanation(
  out: Out,
  document: ConnectionVerdict & { readonly from: string; readonly to: string; target: string },
): string[] {
  const { paint } = out;
  const { allowed, by, mode, from, to, target, rules, nearest } = document;
  const verdict = allowed
    ? by === "rule"
      ? paint.green("ALLOWED")
      : paint.yellow("PASSES")
    : paint.red("DENIED");
  const lines = [
    `${verdict}  ${paint.bold(from)} → ${paint.bold(to)} ${target}  ` +
      paint.dim(`(${to} is in ${paintMode(mode, paint)} mode)`),
  ];
  if (by === "mode") {
    lines.push(`  no rule allows it: it passes only because ${mode} mode denies nothing`);
  }
  for (const rule of rules) lines.push(...formatAllowingRule(out, rule));
  lines.push(...document.notes.map((note) => paint.yellow(`  ${note}`)));
  if (document.uncovered.length > 0) {
    lines.push(paint.yellow(`  not from ${document.uncovered.join(", ")}`));
  }
  if (document.addresses.length === 0) lines.push(`  ${from} has no address that could be a peer`);
  if (nearest !== undefined) {
    lines.push(`  nearest: ${paint.bold(`${nearest.ruleset}/${ruleName(nearest)}`)}, but`);
    lines.push(...nearest.misses.map(({ reason }) => `    ${paint.red("✗")} ${reason}`));
  }
  return lines;
}

function formatAllowingRule({ paint }: Out, rule: RuleVerdict): string[] {
  return [
    `  ${paint.green("✓")} ${paint.bold(`${rule.ruleset}/${ruleName(rule)}`)}: ` +
      `${rule.peers.join(", ")} by ${rule.entries.join(", ")}`,
    `    ${paint.dim(`covers ${rule.covers.join(", ")}`)}`,
  ];
}

function ruleName(rule: RuleVerdict): string {
  return rule.name ?? `rules[${rule.position}]`;
}
