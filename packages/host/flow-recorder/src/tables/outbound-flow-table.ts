import { create } from "@bufbuild/protobuf";
import { addressBits } from "@ringwall/addresses";
import { listeningPorts, socketOwners } from "@ringwall/host-network";
import {
  type AgentTraffic,
  type AlwaysAccept,
  agentExemptions,
  agentTrafficMatches,
  createSourceAggregator,
  DNS,
  ESSENTIAL_OUTBOUND,
  evaluateFlows,
  L4,
  type LiveTable,
  sentMatches,
} from "@ringwall/nftables";
import { FlowVerdict, RuleDirection, WorkloadPolicySchema } from "@ringwall/wire";
import type { OpenFlow } from "../journal/flow-journal.ts";
import { type OutboundConnection, outboundConnectionOf } from "./outbound-connections.ts";
import {
  FAR_HOSTS_SIZE,
  GROUP_DESTINATIONS,
  outboundTableLayout,
  replacingLayout,
} from "./outbound-layout.ts";
import {
  type FlowKey,
  type FlowTableReading,
  formatFlowKey,
  parseOutboundTable,
} from "./parse-flow-table.ts";
import { FLOW_SET_SIZE } from "./recording-layout.ts";
import { type KernelFlowTableOptions, RecordingTable } from "./recording-table.ts";

const DNS_PORT = 53;
const NO_RULES = create(WorkloadPolicySchema);

export interface OutboundFlowTableOptions extends KernelFlowTableOptions {
  /** Traffic that any process may send under any policy. It is not recorded. Default: DNS. */
  readonly alwaysSend?: readonly AlwaysAccept[];
  /** The agent's own traffic, which is not recorded either. Default: none. */
  readonly agent?: AgentTraffic;
  /**
   * Returns the resolvers to which DNS needs no rule. Those queries are left out of each reading, because
   * a change of the table's rules would cause a gap.
   */
  readonly resolvers?: (() => ReadonlySet<string>) | undefined;
}

/** Creates and reads the kernel's table of outbound flows, and lists open connections. */
export class OutboundFlowTable extends RecordingTable {
  readonly #alwaysSend: readonly AlwaysAccept[];
  readonly #agent: AgentTraffic | undefined;
  readonly #resolvers: OutboundFlowTableOptions["resolvers"];

  constructor(options: OutboundFlowTableOptions) {
    const { alwaysSend = DNS, resolvers, hasGuests } = options;
    // An agent that runs as root would otherwise hide root's DNS to every address.
    const agent = options.agent && resolvers ? { ...options.agent, resolvers: [] } : options.agent;
    const layoutWithout = (entries: readonly AlwaysAccept[], own: AgentTraffic | undefined) => {
      const exempt = [
        ...ESSENTIAL_OUTBOUND.map(({ match }) => match),
        ...entries.flatMap(sentMatches).sort(),
        ...(own === undefined ? [] : agentTrafficMatches(own)),
      ];
      return outboundTableLayout(exempt, hasGuests);
    };
    const layout = layoutWithout(alwaysSend, agent);
    // The table of 0.8.0 recorded no DNS at all. It keeps its flows.
    super(
      options,
      resolvers
        ? replacingLayout(layout, layoutWithout([...DNS, ...alwaysSend], options.agent))
        : layout,
    );
    this.#alwaysSend = alwaysSend;
    this.#agent = agent;
    this.#resolvers = resolvers;
  }

  protected override parse(live: LiveTable): FlowTableReading {
    const reading = parseOutboundTable(live);
    return { ...reading, members: reading.members.filter((flow) => !this.#isLookup(flow)) };
  }

  override async listOpenFlows(): Promise<readonly OpenFlow[]> {
    const listening = await listeningPorts(this.options.readProc);
    const local = this.localAddresses();
    const connections: OutboundConnection[] = [];
    await this.scanOpenConnections((entry) => {
      const connection = outboundConnectionOf(entry, local, listening.tcp);
      if (connection !== undefined) connections.push(connection);
    });
    const shorten = createSourceAggregator(this.exact());
    const mostFarHosts = FAR_HOSTS_SIZE + (this.hasNames ? FLOW_SET_SIZE : 0);
    const farHosts = new Set<string>();
    const found = new Map<string, OpenFlow>();
    for (const connection of await this.#withoutExempt(connections)) {
      const exact = keyOf(connection);
      const short = { ...exact, ...shorten(exact.source) };
      // As in the kernel, only a limited number of far destinations is kept individually.
      if (short.length < exact.length && farHosts.size < mostFarHosts) {
        farHosts.add(formatFlowKey(exact));
      }
      const key = farHosts.has(formatFlowKey(exact)) ? exact : short;
      const id = formatFlowKey(key);
      found.set(id, { ...key, count: (found.get(id)?.count ?? 0) + 1 });
    }
    return [...found.values()].filter((flow) => !this.#isLookup(flow));
  }

  #isLookup({ source, length, protocol, port }: FlowKey): boolean {
    const isDns = port === DNS_PORT && (protocol === L4.udp || protocol === L4.tcp);
    return isDns && length === addressBits(source) && this.#resolvers?.().has(source) === true;
  }

  protected override exact(): readonly string[] {
    return [...super.exact(), ...GROUP_DESTINATIONS];
  }

  /** Conntrack does not know who owns a connection, so the agent's own are identified by their sockets. */
  async #withoutExempt(all: readonly OutboundConnection[]): Promise<readonly OutboundConnection[]> {
    const isAlwaysSent = coveredBy(this.#alwaysSend, all);
    const connections = all.filter((_, at) => !isAlwaysSent[at]);
    const agent = this.#agent;
    if (agent === undefined) return connections;
    const mayBeAgents = coveredBy(agentExemptions(agent), connections);
    const owners = await socketOwners(this.options.readProc);
    return connections.filter(({ protocol, localPort }, at) => {
      const uids = owners[protocol].get(localPort) ?? [];
      return !mayBeAgents[at] || uids.some((uid) => uid !== agent.uid);
    });
  }
}

/** Returns, for each connection, whether one of the exemptions covers it. */
function coveredBy(
  exempt: readonly AlwaysAccept[],
  connections: readonly OutboundConnection[],
): readonly boolean[] {
  return evaluateFlows(NO_RULES, exempt, connections.map(keyOf), RuleDirection.OUTBOUND).map(
    ({ verdict }) => verdict === FlowVerdict.ALWAYS_ACCEPTED,
  );
}

function keyOf({ destination, protocol, port }: OutboundConnection): FlowKey {
  const length = addressBits(destination);
  return { source: destination, length, protocol: L4[protocol], port };
}
