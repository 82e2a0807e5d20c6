import { ANY_WORKLOAD, FileStore, type PolicyRecord, readDrainState } from "@ringwall/agent";
import { OperatorError } from "@ringwall/basics";
import {
  count,
  deadlinePhrase,
  modeName,
  type RuleDeadline,
  renderedDeadline,
} from "@ringwall/client";
import { isOnlyInFile, localBackend, patternsIn, readNamesView } from "@ringwall/host-setup";
import { NOT_ENFORCING_FIX, NOT_ENFORCING_REASONS } from "@ringwall/problems";
import {
  bodyRules,
  hasOrderedRules,
  ownRoutes,
  rulesInOrder,
  type TimeBounds,
} from "@ringwall/rendered";
import {
  containerNoteView,
  type NotEnforcingCause,
  RuleAction,
  RuleDirection,
  type WorkloadPolicy,
} from "@ringwall/wire";
import { Command } from "commander";
import { noteNames, noteText } from "../../../output/container-notes.ts";
import { foldLine } from "../../../output/fold-line.ts";
import type { Out } from "../../../output/out.ts";
import { type CommandContext, type Session, withSession } from "../../../session.ts";
import { type ContainerStatus, readContainerStatus } from "./container-status.ts";
import {
  addLocalOptions,
  type LocalOptions,
  loadStoredState,
  readHostTime,
  withAgentErrors,
} from "./local.ts";

/** `ringwall agent status`. */
export function agentStatusCommand(context: CommandContext): Command {
  const command = new Command("status").summary(
    "show which policy is stored and which is in force",
  );
  return addLocalOptions(command).action((options: LocalOptions, invoked: Command) =>
    withSession(context, invoked, (session) => status(session, options)),
  );
}

async function status({ out, context }: Session, options: LocalOptions): Promise<void> {
  const { record, ...state } = await loadStoredState(options);
  const faults = [...state.faults];
  const refused = await new FileStore(ANY_WORKLOAD, options.stateDir).loadRefused(faults);
  const backend = localBackend(options);
  const found = await withAgentErrors(() => backend.current());
  const nameProblem = await readNameProblem(context.environment, record);
  const isInFile = record !== undefined && (await isOnlyInFile(options, record));
  const hasOpenBridges =
    record !== undefined && found !== undefined && (await backend.leavesBridgesOpen(record.policy));
  // A state directory that cannot be read is among the faults.
  const drain = await readDrainState(options.stateDir).catch(() => undefined);
  const containers = await readContainerStatus(
    context.environment,
    options.stateDir,
    record?.policy,
  );
  const stored = record && describe(record, await readHostTime(options));
  const document = {
    workload: record?.workload ?? options.workload,
    stored: stored ?? null,
    inForce: found?.digest ?? "",
    agrees: found?.digest === record?.digest && found?.mode === record?.policy.mode,
    ...(isInFile && { notEnforcing: "file-backend" as const }),
    ...(hasOpenBridges && { openBridges: true }),
    ...(drain?.isDraining && { draining: true }),
    ...(drain !== undefined && drain.services.length > 0 && { drainedServices: drain.services }),
    refused,
    faults,
    ...(nameProblem !== "" && { nameProblem }),
    ...(containers && {
      containers: { ...containers, notes: containers.notes.map(containerNoteView) },
    }),
  };
  out.result(document, () => [
    ...statusLines(out, document, stored),
    ...(containers ? containerLines(out, containers) : []),
  ]);
}

function containerLines(
  { paint, columns }: Out,
  { projects, problem, notes }: ContainerStatus,
): string[] {
  const texts = [
    ...(problem === "" ? [] : [`${paint.red("not followed:")} ${problem}`]),
    ...notes.map((note) => `${paint.yellow(`${noteText(note.kind).subject}:`)} ${noteNames(note)}`),
  ];
  return [
    `projects  ${projects.join(", ") || "none admitted"}`,
    ...texts.map((text) => " ".repeat(10) + text),
  ].flatMap((line) => foldLine(line, columns, 10));
}

/** Asks the running agent only if the policy has domains, because a hung agent delays the answer. */
async function readNameProblem(
  environment: NodeJS.ProcessEnv,
  record: PolicyRecord | undefined,
): Promise<string> {
  if (patternsIn(record?.policy).domains.length === 0) return "";
  const view = await readNamesView(environment, "summary");
  return view instanceof OperatorError ? view.message : view.problem;
}

function describe({ epoch, digest, policy }: PolicyRecord, now: TimeBounds) {
  const rules = bodyRules(policy);
  const { interfaces, domains } = patternsIn(policy);
  const deadlines = rules
    .filter(({ expiresUnixS }) => expiresUnixS !== undefined)
    .sort((a, b) => (a.expiresUnixS ?? 0) - (b.expiresUnixS ?? 0))
    .map((rule) => ({ id: rule.id, ...renderedDeadline(rule, now) }));
  return {
    epoch,
    version: policy.version,
    digest,
    mode: modeName(policy.mode),
    rules: rules.length,
    peers: rules.reduce((sum, { peerCidrs }) => sum + peerCidrs.length, 0),
    routes: ownRoutes(policy).length,
    ...(hasOrderedRules(policy) && {
      inbound: countActions(policy, RuleDirection.INBOUND),
      outbound: countActions(policy, RuleDirection.OUTBOUND),
    }),
    ...(deadlines.length > 0 && { deadlines }),
    ...(interfaces.length > 0 && { interfaces }),
    ...(domains.length > 0 && { domains }),
  };
}

function countActions(policy: WorkloadPolicy, direction: RuleDirection) {
  const rules = rulesInOrder(policy, direction);
  const having = (wanted: RuleAction) => rules.filter(({ action }) => action === wanted).length;
  return {
    allow: having(RuleAction.ALLOW),
    deny: having(RuleAction.DENY),
    pass: having(RuleAction.PASS),
  };
}

/** Counts the rules that have ended and those that will. `deadlines` is in ascending order. */
function deadlinesText(deadlines: readonly RuleDeadline[]): string {
  return Array.from(
    Map.groupBy(deadlines, ({ hasEnded }) => hasEnded),
    ([hasEnded, some]) => {
      const shown = (hasEnded ? some.at(-1) : some[0]) ?? {};
      const isShared = some.every(({ expires }) => expires === shown.expires);
      const which = isShared ? "" : `, the ${hasEnded ? "last" : "first"}`;
      return `${count(some.length, "rule")}${which} ${deadlinePhrase(shown)}`;
    },
  ).join("; ");
}

function statusLines(
  { paint, columns }: Out,
  document: {
    readonly inForce: string;
    readonly agrees: boolean;
    readonly notEnforcing?: NotEnforcingCause;
    readonly openBridges?: boolean;
    readonly draining?: boolean;
    readonly drainedServices?: readonly string[];
    readonly refused: readonly string[];
    readonly faults: readonly string[];
    readonly nameProblem?: string;
  },
  stored: ReturnType<typeof describe> | undefined,
): string[] {
  const { inForce, agrees, notEnforcing, refused, faults, nameProblem } = document;
  const optional = (title: string, text: string | undefined) =>
    text === undefined ? [] : foldLine(title.padEnd(10) + text, columns, 10);
  const other =
    inForce === stored?.digest
      ? "the stored policy, but modified or disabled; a running agent repairs it"
      : `a different policy, ${inForce}`;
  return [
    stored === undefined
      ? "stored    nothing"
      : `stored    version ${stored.version}, ${stored.mode}: ${count(stored.rules, "rule")}, ${count(stored.peers, "peer")}, ${count(stored.routes, "route")}`,
    ...(["inbound", "outbound"] as const).flatMap((direction) => {
      const counts = stored?.[direction];
      if (counts === undefined) return [];
      return [
        `${direction.padEnd(10)}${counts.allow} allow, ${counts.deny} deny, ${counts.pass} pass`,
      ];
    }),
    ...optional("deadlines", stored?.deadlines && deadlinesText(stored.deadlines)),
    ...optional("through", stored?.interfaces?.join(", ")),
    ...optional("domains", stored?.domains?.join(", ")),
    inForce === ""
      ? `in force  ${paint.yellow("nothing")}`
      : `in force  ${agrees ? paint.green("the stored policy") : paint.red(other)}`,
    ...optional(
      "backend",
      notEnforcing &&
        `${paint.red("not enforcing:")} ${NOT_ENFORCING_REASONS[notEnforcing]}; ${NOT_ENFORCING_FIX}`,
    ),
    ...optional(
      "bridges",
      document.openBridges
        ? `${paint.red("not cut:")} the quarantine's bridge table is not loaded; see the agent's log`
        : undefined,
    ),
    ...optional(
      "routes",
      document.draining
        ? `${paint.yellow("draining,")} until \`ringwall agent drain --undo\``
        : undefined,
    ),
    ...optional(
      "routes",
      document.drainedServices &&
        `${paint.yellow(`draining ${document.drainedServices.join(", ")},`)} until \`ringwall agent drain --undo\``,
    ),
    ...optional("names", nameProblem && `${paint.red("not learned:")} ${nameProblem}`),
    ...refused.map((digest) => `refused   ${digest}`),
    ...faults.map((fault) => `${paint.red("fault")}     ${fault}`),
  ];
}
