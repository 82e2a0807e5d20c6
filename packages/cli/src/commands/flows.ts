import { writeFile } from "node:fs/promises";
import { create, toJsonString } from "@bufbuild/protobuf";
import { FlowTable, type ObservedFlow, type Source, targetText } from "@ringwall/analysis";
import {
  count,
  enumName,
  listFlows,
  OperatorError,
  timeText,
  unwrapResponse,
} from "@ringwall/client";
import { FlowAnswer, FlowFileSchema, FlowVerdict, type MissingEvidence } from "@ringwall/wire";
import { Command } from "commander";
import type { Out } from "../output/out.ts";
import { type CommandContext, type Session, withSession } from "../session.ts";
import { sinceOption } from "./options.ts";

/** Maximum number of workloads listed as having gaps in their flow data. */
const MAX_GAPS_SHOWN = 10;

interface FlowsOptions {
  readonly since: number;
  readonly notAllowed?: boolean;
  readonly group?: string;
  readonly export?: string;
}

/** `ringwall flows`. */
export function flowsCommand(context: CommandContext): Command {
  return new Command("flows")
    .summary("list the connections that hosts have observed")
    .description(
      "Lists observed flows by source, destination and port, in every mode, including denied " +
        "ones. Hosts count flows in the kernel. Workloads with gaps in their flow data are " +
        "listed too.",
    )
    .argument("[selector]", "only flows to these workloads, for example 'role=db env=prod'", "")
    .addOption(sinceOption("24h"))
    .option("--not-allowed", "only flows that no rule allows")
    .option("--group <keys>", "group both ends by these labels, for example role or app,env")
    .option("--export <file>", "write the flows to a file, for `ringwall plan --recorded`")
    .action((selector: string, options: FlowsOptions, command: Command) =>
      withSession(context, command, (session) => flows(session, selector, options)),
    );
}

async function flows(session: Session, selector: string, options: FlowsOptions): Promise<void> {
  const sinceMs = Date.now() - options.since;
  if (options.export !== undefined) {
    if (options.notAllowed === true || options.group !== undefined) {
      throw new OperatorError("usage", "--export cannot be combined with --not-allowed or --group");
    }
    await exportFlows(session, selector, sinceMs, options.export);
  } else if (options.group !== undefined) {
    await listFlowGroups(session, selector, sinceMs, options.group, options.notAllowed === true);
  } else {
    await list(session, selector, sinceMs, options.notAllowed === true);
  }
}

async function exportFlows(
  session: Session,
  selector: string,
  sinceMs: number,
  file: string,
): Promise<void> {
  const found = await listFlows(await session.operator(), { selector, sinceMs });
  const times = { timeUnixMs: BigInt(Date.now()), sinceUnixMs: BigInt(sinceMs) };
  const message = create(FlowFileSchema, {
    ...times,
    records: [...found.records],
    missing: [...found.missing],
  });
  await writeFile(file, `${toJsonString(FlowFileSchema, message)}\n`, { mode: 0o600 });
  const { length: days } = found.records;
  session.out.result({ file, days }, () => [
    `wrote ${count(days, "daily flow record")} to ${file}`,
  ]);
}

async function listFlowGroups(
  { out, operator }: Session,
  selector: string,
  sinceMs: number,
  keys: string,
  onlyNotAllowed: boolean,
): Promise<void> {
  const answer = unwrapResponse(
    "flow.groups",
    await (await operator()).call("flow.groups", {
      filter: { selector },
      sinceUnixMs: BigInt(sinceMs),
      onlyNotAllowed,
      keys: keys.split(",").map((key) => key.trim()),
    }),
  );
  const rows = answer.groups.map((group) => ({
    callers: group.caller,
    called: group.callee,
    target: targetText(group.protocol, group.port),
    connections: group.connections,
    notAllowed: group.notAllowed,
    last: secondsToIso(Number(group.lastUnixS)),
  }));
  const names = (values: readonly string[]) => values.map((value) => value || "-").join(" ");
  out.result({ groups: rows, more: answer.more, withoutEvidence: answer.missing }, () => [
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
        { title: "LAST", cell: ({ last }) => timeText(last) },
      ],
      rows,
    ),
    ...(answer.more ? ["more groups exist: use fewer keys or a narrower selector"] : []),
    ...(answer.missing === 0
      ? []
      : [out.paint.yellow(`flow data is incomplete for ${count(answer.missing, "workload")}`)]),
  ]);
}

/**
 * Flows from one source to one port, merged across days and addresses. `connections` is a sum;
 * `open`, `last`, `verdict` and `answer` come from the most recent flow.
 */
interface FlowRow {
  readonly from: string;
  readonly addresses: readonly string[];
  readonly to: string;
  readonly target: string;
  readonly connections: number;
  readonly open: number;
  readonly last: string;
  readonly verdict: string;
  readonly answer: string;
}

async function list(
  { out, operator }: Session,
  selector: string,
  sinceMs: number,
  onlyNotAllowed: boolean,
): Promise<void> {
  const found = await listFlows(await operator(), { selector, sinceMs, onlyNotAllowed });
  const table = new FlowTable();
  for (const record of found.records) table.put(record);
  const span = { sinceS: Math.floor(sinceMs / 1000), untilS: Math.ceil(Date.now() / 1000) };
  const rows = [...table.workloads].flatMap((workload) =>
    toFlowRows(
      workload,
      [...table.flowsTo(workload, span)].filter(({ lastS }) => lastS >= span.sinceS),
    ),
  );
  const missing = found.missing.map(({ workload, gap, reason }) => ({
    workload,
    from: secondsToIso(Number(gap?.fromUnixS ?? 0)),
    until: secondsToIso(Number(gap?.toUnixS ?? 0)),
    reason,
  }));
  out.result({ flows: rows, missing }, () => [
    ...(rows.length === 0 ? [formatNoFlows(selector)] : flowTable(out, rows)),
    ...formatFlowGaps(out, found.missing),
  ]);
}

/** Groups a workload's inbound flows by source and port, sorted by most connections first. */
function toFlowRows(workload: string, flows: readonly ObservedFlow[]): readonly FlowRow[] {
  const rows = new Map<string, FlowRow>();
  for (const flow of [...flows].sort((a, b) => a.lastS - b.lastS)) {
    const target = targetText(flow.protocol, flow.port);
    const from = formatSource(flow.source);
    const key = `${from} ${target}`;
    const { addresses = [], connections = 0 } = rows.get(key) ?? {};
    rows.set(key, {
      from,
      to: workload,
      target,
      addresses: [...new Set([...addresses, flow.source.cidr])],
      connections: connections + flow.connections,
      open: flow.open,
      last: secondsToIso(flow.lastS),
      verdict: enumName(FlowVerdict, flow.verdict),
      answer: enumName(FlowAnswer, flow.answer),
    });
  }
  return [...rows.values()].sort((a, b) => b.connections - a.connections);
}

function flowTable(out: Out, rows: readonly FlowRow[]): readonly string[] {
  const { paint } = out;
  return out.table<FlowRow>(
    [
      { title: "FROM", cell: ({ from }) => paint.bold(from) },
      { title: "TO", cell: ({ to }) => paint.bold(to) },
      { title: "PORT", cell: ({ target }) => target },
      { title: "CONNECTIONS", cell: connectionsText, align: "right" },
      { title: "LAST", cell: ({ last }) => timeText(last) },
      {
        title: "",
        cell: ({ verdict, answer }) =>
          [
            ...(verdict === "NOT_ALLOWED" ? [paint.yellow("no rule allows it")] : []),
            ...(answer === "UNANSWERED" ? ["unanswered"] : []),
            ...(answer === "EPHEMERAL" ? ["past ephemeral port"] : []),
          ].join(", "),
        flexible: true,
      },
    ],
    rows,
  );
}

function formatNoFlows(selector: string): string {
  return selector === ""
    ? "no flows observed"
    : `no flows observed; \`ringwall get workloads -l "${selector}"\` lists the matches`;
}

function connectionsText({ connections, open }: FlowRow): string {
  return connections === 0 ? `${open} open` : `${connections}`;
}

/** Formats a flow's source as a workload id, an address group and address, or a bare address. */
function formatSource({ cidr, party }: Source): string {
  if (party.workload !== "") return party.workload;
  const address = cidr.replace(/\/(?:32|128)$/, "");
  return party.addressGroup === "" ? address : `${party.addressGroup} (${address})`;
}

function formatFlowGaps({ paint }: Out, missing: readonly MissingEvidence[]): readonly string[] {
  const reasons = new Map<string, string>();
  for (const { workload, reason } of missing) reasons.set(workload, reason);
  if (reasons.size === 0) return [];
  const shown = [...reasons].slice(0, MAX_GAPS_SHOWN);
  return [
    "",
    paint.yellow(`flow data is incomplete for ${count(reasons.size, "workload")}:`),
    ...shown.map(([workload, reason]) => `  ${workload}: ${reason}`),
    ...(reasons.size > shown.length ? [`  and ${reasons.size - shown.length} others`] : []),
  ];
}

function secondsToIso(seconds: number): string {
  return new Date(seconds * 1000).toISOString();
}
