import { addressBits } from "@ringwall/addresses";
import { type EvaluatedFlow, evaluateFlows } from "@ringwall/flow-recorder";
import type { AlwaysAccept, ConntrackEntry, Flow } from "@ringwall/nftables";
import { PORT_L4 } from "@ringwall/nftables";
import { EnforcementMode, FlowVerdict, type WorkloadPolicy } from "@ringwall/wire";
import { CUT_SETS, TABLE } from "../table/ruleset.ts";
import { withAddressRulesOnly } from "./address-rules.ts";

/** Returns the flows that an enforced policy would deny as new connections, on some interface. */
export function flowsToCut<Item extends Flow>(
  policy: WorkloadPolicy,
  alwaysAccept: readonly AlwaysAccept[],
  flows: readonly Item[],
): readonly Item[] {
  const candidates = flows.filter((flow) => !isDhcpClientFlow(flow));
  return denied(policy, alwaysAccept, candidates, (flow) => ({
    ...flow,
    port: flow.hostPort ?? flow.port,
    protocol: PORT_L4[flow.protocol],
  }));
}

/** Like `flowsToCut`, for protocols without ports. */
export function portlessFlowsToCut(
  policy: WorkloadPolicy,
  alwaysAccept: readonly AlwaysAccept[],
  flows: readonly ConntrackEntry[],
): readonly ConntrackEntry[] {
  return denied(policy, alwaysAccept, flows, ({ original, protocol }) => ({
    source: original.source,
    protocol,
    port: 0,
  }));
}

function denied<Item>(
  policy: WorkloadPolicy,
  alwaysAccept: readonly AlwaysAccept[],
  flows: readonly Item[],
  keyOf: (flow: Item) => Omit<EvaluatedFlow, "length">,
): readonly Item[] {
  if (policy.mode !== EnforcementMode.ENFORCED || flows.length === 0) return [];
  const keys = flows.map(keyOf).map((key) => ({ ...key, length: addressBits(key.source) }));
  const evaluations = evaluateFlows(withAddressRulesOnly(policy), alwaysAccept, keys);
  return flows.filter((_, at) => evaluations[at]?.verdict === FlowVerdict.NOT_ALLOWED);
}

/**
 * True for a flow to the DHCP client port, which must stay open so that the lease can be renewed.
 */
function isDhcpClientFlow({ family, protocol, port }: Flow): boolean {
  return protocol === "udp" && port === (family === "ip" ? 68 : 546);
}

/** Returns the script that replaces the contents of the cut sets with exactly these flows. */
export function cutScript(flows: readonly Flow[]): string {
  const lines = (["ip", "ip6"] as const).flatMap((family) => {
    const set = `${TABLE} ${CUT_SETS[family]}`;
    const elements = flows
      .filter((flow) => flow.family === family)
      .map(
        (flow) => `${flow.source} . ${PORT_L4[flow.protocol]} . ${flow.sourcePort} . ${flow.port}`,
      );
    const distinct = [...new Set(elements)].join(", ");
    return [
      `flush set ${set}`,
      ...(elements.length === 0 ? [] : [`add element ${set} { ${distinct} }`]),
    ];
  });
  return `${lines.join("\n")}\n`;
}
