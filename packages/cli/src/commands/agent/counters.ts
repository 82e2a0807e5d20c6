import { MODE_COMMENTS, type WouldDropReading } from "@ringwall/agent";
import {
  count,
  enumName,
  OperatorError,
  readConfiguration,
  ruleNames,
  withRuleNames,
} from "@ringwall/client";
import { Protocol, type ResolvedRule } from "@ringwall/wire";
import { Command } from "commander";
import { connectOperator } from "../../connection/bus-operator.ts";
import { portsText } from "../../output/policy.ts";
import { type CommandContext, type Session, withSession } from "../../session.ts";
import {
  addLocalOptions,
  type LocalOptions,
  loadStoredPolicy,
  localBackend,
  withAgentErrors,
} from "./local.ts";

/** Timeout for fetching rule names from the control plane. */
const RULE_NAMES_TIMEOUT_MS = 2_000;
const SILENT = { note: () => undefined };

/** `ringwall agent counters`. */
export function agentCountersCommand(context: CommandContext): Command {
  const command = new Command("counters")
    .summary("show packet counts per rule, and flows that no rule allows")
    .description(
      "Shows packet counts per rule since the rule was last written, and the flows that no rule allows " +
        "(dropped in enforced mode, accepted otherwise). " +
        "Rules do not count packets of established connections.",
    );
  return addLocalOptions(command).action((options: LocalOptions, invoked: Command) =>
    withSession(context, invoked, (session) => counters(session, options)),
  );
}

async function counters(session: Session, options: LocalOptions): Promise<void> {
  const { out } = session;
  const { policy } = await loadStoredPolicy(options);
  const backend = localBackend(options);
  // Read before the senders, so that a packet that arrives in between is not reported as unlisted.
  const chainPackets = await withAgentErrors(() => backend.chainPackets());
  const reading = await withAgentErrors(() => backend.countersOf(policy));
  if (reading === undefined) {
    throw new OperatorError("refused", "the stored policy is not in force", {
      hint: "run `ringwall agent status` to see which policy is in force",
    });
  }
  const names = await fetchRuleNames(session);
  const allowed = new Map(policy.inboundRules.map((rule) => [rule.ruleId, allowedText(rule)]));
  const rules = [...reading.rulePackets].map(([id, packets]) => ({
    id,
    rule: withRuleNames(id, names).replace(/\/(?:tcp|udp|icmp)$/, ""),
    allows: allowed.get(id) ?? "",
    packets,
  }));
  const others = [...chainPackets].map(([rule, packets]) => ({
    rule,
    allows: "",
    packets,
  }));
  const unlistedPackets = countUnlisted(chainPackets, reading.wouldDrops);
  const document = { rules, others, notAllowed: reading.wouldDrops, unlistedPackets };
  const packets = {
    title: "PACKETS",
    cell: (row: { readonly packets: bigint }) => String(row.packets),
    align: "right" as const,
  };
  const rule = { title: "RULE", cell: (row: { readonly rule: string }) => row.rule };
  const allows = { title: "ALLOWS", cell: (row: { readonly allows: string }) => row.allows };
  out.result(document, () => [
    ...out.table([rule, allows, packets], [...rules, ...others]),
    "",
    ...(reading.wouldDrops.length === 0
      ? []
      : out.table(
          [
            { title: "NOT ALLOWED FROM", cell: ({ source }: WouldDropReading) => source },
            { title: "TO", cell: targetText },
            packets,
          ],
          reading.wouldDrops,
        )),
    ...summaryLines(reading.wouldDrops, unlistedPackets),
  ]);
}

/**
 * Returns the packets that no rule allowed and that have no listed sender. The kernel remembers a limited number of
 * senders for an hour, while the last rule of each chain counts every packet.
 */
function countUnlisted(
  chainPackets: ReadonlyMap<string, bigint>,
  listed: readonly WouldDropReading[],
): bigint {
  const all = Object.values(MODE_COMMENTS).reduce(
    (sum, comment) => sum + (chainPackets.get(comment) ?? 0n),
    0n,
  );
  const rest = listed.reduce((left, { packets }) => left - packets, all);
  return rest > 0n ? rest : 0n;
}

function summaryLines(listed: readonly WouldDropReading[], unlisted: bigint): readonly string[] {
  if (unlisted === 0n)
    return listed.length === 0 ? ["all inbound traffic was allowed by a rule"] : [];
  return [
    `not listed: ${count(Number(unlisted), "packet")} that no rule allows`,
    "The list has the newest senders of the last hour. For all of them, run",
    "`ringwall flows --not-allowed`.",
  ];
}

/**
 * Fetches rule names from the control plane, because hosts store only rule ids. Returns an empty
 * map if the control plane is unreachable or denies the request.
 */
async function fetchRuleNames({
  globals,
  interrupted,
}: Session): Promise<ReadonlyMap<string, string>> {
  const signal = AbortSignal.any([interrupted, AbortSignal.timeout(RULE_NAMES_TIMEOUT_MS)]);
  try {
    await using operator = await connectOperator({ ...globals, retry: false }, SILENT, signal);
    return ruleNames((await readConfiguration(operator)).configuration);
  } catch (error) {
    if (error instanceof OperatorError) return new Map();
    throw error;
  }
}

function allowedText({ protocol, ports, peerCidrs }: ResolvedRule): string {
  const name = enumName(Protocol, protocol).toLowerCase();
  const where = protocol === Protocol.ICMP ? name : `${name} ${portsText(ports)}`;
  return `${where} from ${count(peerCidrs.length, "peer")}`;
}

function targetText({ protocol, ipProtocol, port }: WouldDropReading): string {
  if (ipProtocol !== undefined) return `protocol ${ipProtocol}`;
  const name = enumName(Protocol, protocol);
  return port === 0 ? name : `${port}/${name}`;
}
