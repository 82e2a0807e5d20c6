import { OperatorError } from "@ringwall/basics";
import type { Outcome } from "@ringwall/changes";
import {
  effectiveFile,
  type Grant,
  readGrantPlan,
  readKeeperTime,
  readSelector,
} from "@ringwall/client";
import { documentPath, expiresProblem, rulesetText } from "@ringwall/policy";
import { deadlineText } from "@ringwall/rendered";
import { quoteShellWord } from "@ringwall/text-formats/shell-words";
import { Command, Option } from "commander";
import { foldLine } from "../../output/fold-line.ts";
import { accessText, endText, grantJson } from "../../output/grants.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { commitText } from "../shared/commit-result.ts";
import { addCommitOptions, readDuration } from "../shared/options.ts";
import type { ChangeOptions, Draft, Report } from "./draft.ts";
import { runChange } from "./run-change.ts";

interface AllowOptions extends ChangeOptions {
  readonly for?: number;
}

type AccessText = Readonly<Record<"from" | "to" | "target", string>>;

/** `ringwall allow`: commits a grant, which is a rule that ends by itself. */
export function allowCommand(context: CommandContext): Command {
  const command = new Command()
    .description(
      "Allows a connection for a limited time, in one commit. The hosts end this grant by " +
        "themselves, even while the control plane is down. It is refused if an admin rule denies it.\n" +
        "Run the same command again to set a new deadline. `ringwall get grants` lists the grants, " +
        "and `ringwall delete grant ID` ends one early. A declared repo neither adopts nor removes them.",
    )
    .argument("<from>", "workload id, pod's namespace/name, selector, address or prefix")
    .argument("<to>", "any such source, or a domain name, followed by :PORT")
    .argument("[port]", "in place of :PORT: 5432, 53/udp, 6000-6010, icmp, or a Service's name")
    .addOption(
      new Option("--for <time>", "how long from now, such as 30m, 2h or 7d; required").argParser(
        readDuration,
      ),
    );
  return addCommitOptions(command, {
    message: "why the access is needed; required",
    without: ["--expect-closed", "--confirm-within"],
  }).action((from: string, to: string, port: string | undefined, options: AllowOptions) =>
    withSession(context, command, (session) =>
      allow(session, { from, to, target: port ?? "" }, options),
    ),
  );
}

async function allow(session: Session, text: AccessText, options: AllowOptions): Promise<void> {
  const why = options.message?.trim() ?? "";
  if (options.for === undefined) {
    throw new OperatorError("usage", "say how long the access lasts, such as --for 2h", {
      hint: "for a permanent rule, `ringwall explain FROM TO:PORT` prints a draft",
    });
  }
  if (why === "")
    throw new OperatorError("usage", "say why the access is needed, such as --message 'OPS-12'");
  // Set once, so that another attempt does not extend the grant.
  const nowMs = await readKeeperTime(await session.operator());
  const expiresUnixS = Math.floor((nowMs + options.for) / 1000);
  if (expiresProblem(deadlineText(expiresUnixS)) !== undefined)
    throw new OperatorError("usage", "--for is too long; write a permanent rule instead");
  const selector = session.access().signer.scope;
  const scope = selector === "" ? undefined : readSelector(selector);
  await runChange(session, options, async (operator): Promise<Draft> => {
    const request = { ...text, why, nowMs, expiresUnixS, scope };
    const { fleet, grant, former, rulesets, warnings } = await readGrantPlan(operator, request);
    const puts = rulesets.map((spec) => {
      const path = documentPath("Ruleset", spec.name);
      const layer = effectiveFile(fleet.tree, path)?.layer ?? "core";
      return { layer, path, bytes: Buffer.from(rulesetText([spec])) };
    });
    const message = `allow ${accessText(grant)} until ${deadlineText(expiresUnixS)}: ${why}`;
    const open = `no rule denies ${accessText(grant)}, so nothing would end; nothing was written`;
    const lines = foldLine(open, session.out.columns);
    return {
      change: { base: fleet.tree, puts, removals: [], message },
      known: { records: fleet.registry.workloads },
      uses: () => [],
      settled: puts.length === 0 ? { data: { grant: null }, lines } : undefined,
      findWarnings: async () =>
        warnings.map((message) => ({
          file: "",
          line: 0,
          path: "",
          rule: "grant",
          message,
          warning: true,
        })),
      report: (outcome) => grantReport(session, outcome, { grant, former, text, nowMs }),
    };
  });
}

interface Granted {
  readonly grant: Grant;
  readonly former: Grant | undefined;
  readonly text: AccessText;
  readonly nowMs: number;
}

function grantReport(
  { out }: Session,
  { change: { dryRun }, commit }: Outcome,
  { grant, former, text, nowMs }: Granted,
): Report {
  const { id, expiresUnixS } = grant;
  const words = [text.from, text.to, text.target].filter(Boolean).map(quoteShellWord).join(" ");
  const head = `${dryRun ? "would allow" : "allowed"} ${accessText(grant)}`;
  return {
    data: {
      grant: grantJson(grant),
      formerExpires: former ? deadlineText(former.expiresUnixS) : null,
    },
    lines: [
      ...foldLine(dryRun ? head : `${head}: ${commitText(commit)}`, out.columns),
      `grant ${id} ${dryRun ? "would end" : "ends"} at ${endText(expiresUnixS, nowMs)}`,
      ...(former ? [`  instead of ${endText(former.expiresUnixS, nowMs)}`] : []),
    ],
    closing: dryRun
      ? ["nothing was written (--dry-run)"]
      : [
          `to extend it:  ringwall allow ${words} --for TIME -m WHY`,
          `to end it now: ringwall delete grant ${id}`,
        ],
  };
}
