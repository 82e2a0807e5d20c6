import { writeFile } from "node:fs/promises";
import { create, toJsonString } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import {
  count,
  countOtherDenials,
  denyRuleOf,
  type FlowRequest,
  flowGroupFilter,
  readConfiguration,
  readFilteredFlows,
  readFilterFleet,
  recorderNeedsFleet,
  ruleNames,
  secondsToIso,
  targetText,
  toFlowRows,
  unwrapResponse,
} from "@ringwall/client";
import { HISTORY_DAYS } from "@ringwall/streams";
import { FlowFileSchema, GroupFlowsResponseSchema, type MissingEvidence } from "@ringwall/wire";
import { Command, Option } from "commander";
import { FILTER_HELP } from "../../help/filter-help.ts";
import { flowTable, LAST_SEEN } from "../../output/flow-table.ts";
import { foldLine } from "../../output/fold-line.ts";
import type { Out } from "../../output/out.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import { sinceOption } from "../shared/flow-window.ts";
import { explainFilters, otherDenialsJson, warnOfOtherDenials } from "./flows/flow-notes.ts";
import { listUnusedRules } from "./flows/unused-rules.ts";

/** Maximum number of workloads listed as having gaps in their flow data. */
const MAX_GAPS_SHOWN = 10;
const GROUPS_OMIT_DELETED =
  "deleted pods and containers are in groups only if the filter has just labels";
const WEEK_MS = 7 * 86_400_000;

interface FlowsOptions {
  readonly since: number;
  readonly notAllowed?: boolean;
  readonly outbound?: boolean;
  readonly workload?: string;
  readonly peer?: string;
  readonly port?: string;
  readonly groupBy?: string;
  readonly export?: string;
  readonly unusedRules?: boolean;
}

/** `ringwall flows`. */
export function flowsCommand(context: CommandContext): Command {
  return new Command()
    .description(
      "Lists observed flows by source, destination and port, in every mode, including denied " +
        "ones. Hosts count flows in the kernel. Workloads with gaps in their flow data are " +
        `listed too.\n${FILTER_HELP}`,
    )
    .argument(
      "[selector]",
      "only flows to these workloads: a filter such as 'role=db env=prod'",
      "",
    )
    .addOption(sinceOption("24h"))
    .option("--outbound", "list the flows that these workloads started instead")
    .option(
      "--not-allowed",
      "only flows that no rule allows now, except those of ended grants; warns of those in the other direction",
    )
    .option("--workload <id>", "only flows that this workload recorded")
    .option(
      "--peer <peer>",
      "only flows whose other end matches this filter, which can also be a domain or group:NAME",
    )
    .option("--port <port>", "only flows to this port, for example 443, 53/udp or icmp")
    .option("--group-by <keys>", "group both ends by these labels, for example role or app,env")
    .option("--export <file>", "write both directions to a file, for `ringwall plan --recorded`")
    .addOption(
      new Option(
        "--unused-rules",
        `list the allow rules that no flow used in 7 days, or with --since in up to ${HISTORY_DAYS}`,
      ).conflicts(["outbound", "notAllowed", "workload", "peer", "port", "groupBy", "export"]),
    )
    .action((selector: string, options: FlowsOptions, command: Command) =>
      withSession(context, command, (session) => {
        if (options.unusedRules !== true) return flows(session, selector, options);
        if (selector !== "") {
          throw new OperatorError(
            "usage",
            "--unused-rules covers all workloads; omit the selector",
          );
        }
        const isDefault = command.getOptionValueSource("since") === "default";
        return listUnusedRules(session, isDefault ? WEEK_MS : options.since);
      }),
    );
}

async function flows(session: Session, selector: string, options: FlowsOptions): Promise<void> {
  const sinceMs = Date.now() - options.since;
  const { notAllowed: onlyNotAllowed = false, outbound = false } = options;
  const { workload = "", peer = "", port = "" } = options;
  const request: FlowRequest = {
    selector,
    workload,
    peer,
    port,
    windowMs: options.since,
    sinceMs,
    onlyNotAllowed,
    outbound,
  };
  if (`${workload}${peer}${port}` !== "" && (options.export ?? options.groupBy) !== undefined) {
    throw new OperatorError(
      "usage",
      "--workload, --peer and --port cannot be combined with --export or --group-by",
    );
  }
  if (options.export !== undefined) {
    if (onlyNotAllowed || options.groupBy !== undefined) {
      throw new OperatorError(
        "usage",
        "--export cannot be combined with --not-allowed or --group-by",
      );
    }
    if (outbound)
      throw new OperatorError("usage", "--export writes both directions; omit --outbound");
    await exportFlows(session, request, options.export);
  } else if (options.groupBy !== undefined) {
    await listFlowGroups(session, request, options.groupBy);
  } else {
    await list(session, request);
  }
}

async function exportFlows(session: Session, request: FlowRequest, file: string): Promise<void> {
  const { sinceMs } = request;
  const fleet = await readFilterFleet(await session.operator(), request, warnIn(session));
  const found = await readFilteredFlows(await session.operator(), request, fleet);
  const outbound = await readFilteredFlows(
    await session.operator(),
    { ...request, outbound: true },
    fleet,
  );
  const times = { timeUnixMs: BigInt(Date.now()), sinceUnixMs: BigInt(sinceMs) };
  const message = create(FlowFileSchema, {
    ...times,
    records: [...found.records],
    missing: [...found.missing],
    outboundRecords: [...outbound.records],
    outboundMissing: [...outbound.missing],
  });
  await writeFile(file, `${toJsonString(FlowFileSchema, message)}\n`, { mode: 0o600 });
  const { length: days } = found.records;
  const deletedLeftOut = new Set([...found.leftOut, ...outbound.leftOut]).size;
  session.out.result({ file, days, ...(deletedLeftOut > 0 && { deletedLeftOut }) }, () => [
    `wrote ${count(days, "daily flow record")} to ${file}`,
  ]);
  explainFilters(session.out, request, found.known, deletedLeftOut);
}

async function listFlowGroups(session: Session, request: FlowRequest, keys: string): Promise<void> {
  const { out, operator } = session;
  const { sinceMs, onlyNotAllowed, outbound } = request;
  const fleet = await readFilterFleet(await session.operator(), request, warnIn(session));
  const filter = flowGroupFilter(request.selector, fleet);
  explainFilters(out, request, fleet);
  if (recorderNeedsFleet(request.selector) && fleet.some(({ node }) => node))
    out.note(GROUPS_OMIT_DELETED);
  const answer =
    filter === undefined
      ? create(GroupFlowsResponseSchema)
      : unwrapResponse(
          "flow.groups",
          await (await operator()).call("flow.groups", {
            filter,
            sinceUnixMs: BigInt(sinceMs),
            onlyNotAllowed,
            outbound,
            keys: keys.split(",").map((key) => key.trim()),
          }),
        );
  const rows = answer.groups.map((group) => ({
    callers: group.caller,
    called: group.callee,
    target: targetText(group.protocol, group.port),
    connections: group.connections,
    notAllowed: group.notAllowed,
    dropped: group.dropped,
    last: secondsToIso(Number(group.lastUnixS)),
  }));
  const names = (values: readonly string[]) => values.map((value) => value || "-").join(" ");
  const otherDirection = await countOtherDenials(
    await session.operator(),
    request,
    fleet,
    warnIn(session),
  );
  const result = { groups: rows, more: answer.more, withoutEvidence: answer.missing };
  out.result(
    { ...result, ...(otherDirection && { otherDirection: otherDenialsJson(otherDirection) }) },
    () => [
      ...out.table<(typeof rows)[number]>(
        [
          { title: "FROM", cell: ({ callers }) => out.paint.bold(names(callers)) },
          { title: "TO", cell: ({ called }) => out.paint.bold(names(called)) },
          { title: "PORT", cell: ({ target }) => target },
          { title: "CONNECTIONS", cell: ({ connections }) => `${connections}`, align: "right" },
          {
            title: "NOT ALLOWED",
            cell: ({ notAllowed }) => (notAllowed === 0n ? "" : out.paint.yellow(`${notAllowed}`)),
            align: "right",
          },
          LAST_SEEN,
          { title: "", cell: ({ dropped }) => (dropped === 0n ? "" : `${dropped} dropped`) },
        ],
        rows,
      ),
      ...(answer.more ? ["more groups exist: use fewer keys or a narrower selector"] : []),
      ...(answer.missing === 0
        ? []
        : [out.paint.yellow(`flow data is incomplete for ${count(answer.missing, "workload")}`)]),
    ],
  );
  warnOfOtherDenials(out, request, otherDirection);
}

async function list(session: Session, request: FlowRequest): Promise<void> {
  const { out, operator } = session;
  const { outbound } = request;
  const fleet = await readFilterFleet(await session.operator(), request, warnIn(session));
  const found = await readFilteredFlows(await session.operator(), request, fleet);
  const needsNames = found.workloads.some((each) =>
    each.flows.some((flow) => flow.rule !== "" || denyRuleOf(flow) !== undefined),
  );
  const names = needsNames
    ? ruleNames((await readConfiguration(await operator())).configuration)
    : new Map<string, string>();
  const direction = outbound ? "outbound" : "inbound";
  const rows = found.workloads.flatMap((each) => toFlowRows(each.id, direction, each.flows, names));
  const missing = found.missing.map(({ workload, gap, reason }) => ({
    workload,
    from: secondsToIso(Number(gap?.fromUnixS ?? 0)),
    until: secondsToIso(Number(gap?.toUnixS ?? 0)),
    reason,
  }));
  const otherDirection = await countOtherDenials(
    await session.operator(),
    request,
    fleet,
    warnIn(session),
  );
  const deletedLeftOut = found.leftOut.size;
  const result = { flows: rows, missing, ...(deletedLeftOut > 0 && { deletedLeftOut }) };
  out.result(
    { ...result, ...(otherDirection && { otherDirection: otherDenialsJson(otherDirection) }) },
    () => [
      ...(rows.length === 0
        ? foldLine(formatNoFlows(request), out.columns, 2)
        : flowTable(out, rows, outbound)),
      ...formatFlowGaps(out, found.missing),
    ],
  );
  explainFilters(out, request, found.known, deletedLeftOut);
  warnOfOtherDenials(out, request, otherDirection);
}

function formatNoFlows({ selector, onlyNotAllowed }: FlowRequest): string {
  const found = onlyNotAllowed ? "no flows that the rules would deny" : "no flows observed";
  return selector === ""
    ? found
    : `${found}; \`ringwall get workloads -l "${selector}"\` lists the matches`;
}

function formatFlowGaps(
  { paint, columns }: Out,
  missing: readonly MissingEvidence[],
): readonly string[] {
  const reasons = new Map<string, string>();
  for (const { workload, reason } of missing) reasons.set(workload, reason);
  if (reasons.size === 0) return [];
  const visible = [...reasons].slice(0, MAX_GAPS_SHOWN);
  return [
    "",
    paint.yellow(`flow data is incomplete for ${count(reasons.size, "workload")}:`),
    ...visible.flatMap(([workload, reason]) => foldLine(`  ${workload}: ${reason}`, columns, 2)),
    ...(reasons.size > visible.length
      ? [`  and ${count(reasons.size - visible.length, "other")}`]
      : []),
  ];
}

function warnIn({ out }: Session): (text: string) => void {
  return (text) => out.warn(text);
}
