import { balancedUdpPorts, listeningPorts } from "@ringwall/host-network";
import type { LiveTable } from "@ringwall/nftables";
import {
  connectionOf,
  createSourceAggregator,
  DIRECT_CALL,
  FIRST_EPHEMERAL_PORT,
  hasLabel,
  inboundFlowOf,
  L4,
  LEFT_TO_GUEST,
} from "@ringwall/nftables";
import type { OpenFlow } from "../journal/flow-journal.ts";
import { DirectFlows } from "./direct-flows.ts";
import {
  INBOUND_LAYOUT,
  INBOUND_LAYOUT_ON_NODE,
  INBOUND_LAYOUT_WITH_GUESTS,
} from "./inbound-layout.ts";
import {
  type FlowKey,
  type FlowTableReading,
  formatFlowKey,
  formatPortKey,
  parseFlowTable,
} from "./parse-flow-table.ts";
import { type KernelFlowTableOptions, RecordingTable } from "./recording-table.ts";

/** Creates and reads the kernel's table of inbound flows, and lists open connections. */
export class KernelFlowTable extends RecordingTable {
  readonly #direct = new DirectFlows((target) => this.options.engines?.publishedPortOf(target));

  constructor(options: KernelFlowTableOptions) {
    const withGuests = options.isNode ? INBOUND_LAYOUT_ON_NODE : INBOUND_LAYOUT_WITH_GUESTS;
    super(options, options.hasGuests ? withGuests : INBOUND_LAYOUT);
  }

  /**
   * Returns the open inbound connections. One that predates tracking looks outbound if this host
   * sent the first tracked packet, so listening ports are used to determine its direction.
   */
  override async listOpenFlows(): Promise<readonly OpenFlow[]> {
    const isExempt = this.options.exemptCalls?.();
    const shorten = createSourceAggregator(this.exact());
    const found = new Map<string, OpenFlow>();
    const listening = await listeningPorts(this.options.readProc);
    const local = this.localAddresses();
    const count = (source: string, protocol: number, port: number) => {
      const key = { ...shorten(source), protocol, port };
      const id = formatFlowKey(key);
      found.set(id, { ...key, count: (found.get(id)?.count ?? 0) + 1 });
    };
    await this.scanOpenConnections((entry) => {
      if (hasLabel(entry, DIRECT_CALL) && !hasLabel(entry, LEFT_TO_GUEST)) {
        const { caller, callee: address, protocol, port } = connectionOf(entry);
        return count(
          caller,
          protocol,
          this.options.engines?.publishedPortOf({ address, protocol, port }) ?? port,
        );
      }
      const flow = inboundFlowOf(entry, local, listening.tcp);
      if (flow === undefined || isExempt?.(connectionOf(entry))) return;
      const { source, port } = flow;
      const protocol = flow.protocol === "tcp" ? "tcp" : "udp";
      if (port >= FIRST_EPHEMERAL_PORT && !listening[protocol].has(port)) return;
      count(source, L4[protocol], port);
    });
    return [...found.values()];
  }

  /** Adds what only /proc knows. Listing sockets is slow on a busy host, so it is done only when a flow needs it. */
  protected override async parse(live: LiveTable): Promise<FlowTableReading> {
    const reading = this.#direct.addTo(parseFlowTable(live), live);
    const { readProc } = this.options;
    const texts = (protocol: number, ports: Iterable<number>) =>
      Array.from(ports, (port) => formatPortKey({ protocol, port }));
    const balanced = texts(L4.udp, await balancedUdpPorts(readProc));
    const published = new Set([...(reading.published ?? []), ...balanced]);
    const isEphemeral = (member: FlowKey) =>
      member.port >= FIRST_EPHEMERAL_PORT &&
      (reading.answered.has(formatFlowKey(member)) ||
        reading.openUdp?.has(formatPortKey(member)) === true);
    if (!reading.members.some(isEphemeral)) return { ...reading, published };
    const { tcp, udp } = await listeningPorts(readProc);
    const listening = new Set([...texts(L4.tcp, tcp), ...texts(L4.udp, udp)]);
    return { ...reading, published, listening };
  }
}
