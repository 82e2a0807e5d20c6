import { addressBits } from "@ringwall/addresses";
import type { Direction } from "@ringwall/nftables";
import { createSourceAggregator } from "@ringwall/nftables";
import { GROUP_DESTINATIONS } from "../tables/outbound-layout.ts";
import type { FlowKey } from "../tables/parse-flow-table.ts";
import { type KernelFlowTableOptions, RecordingTable } from "../tables/recording-table.ts";
import { GUEST_FLOW_LAYOUT } from "./guest-layout.ts";
import { type Excess, type GuestReading, parseGuestTable } from "./parse-guest-table.ts";

/** One end of an open connection. */
export interface OpenConnection {
  readonly direction: Direction;
  /** The address of this end, which may be a guest's. */
  readonly address: string;
  /** The flow with the other end's full address. */
  readonly exact: FlowKey;
  /** The flow with a far address shortened to its prefix. */
  readonly aggregated: FlowKey;
}

/** Creates and reads the kernel's table of guests' flows, and lists open connections. */
export class GuestFlowTable extends RecordingTable<GuestReading, OpenConnection> {
  constructor(options: KernelFlowTableOptions) {
    super(options, GUEST_FLOW_LAYOUT);
  }

  /** Sets the guest addresses and networks to record. The next `read` loads them. */
  setPrefixes(prefixes: readonly string[]): void {
    this.guestPrefixes = prefixes;
  }

  protected override parse = parseGuestTable;

  /** Returns both ends of each open connection that the host itself did not start. */
  override async listOpenFlows(): Promise<readonly OpenConnection[]> {
    const local = this.localAddresses();
    const shorten = createSourceAggregator(this.exact());
    const found: OpenConnection[] = [];
    await this.scanOpenConnections(({ protocol, original, reply }) => {
      const [client, server] = [original.source, reply.source];
      if (local.has(client) || client === server) return;
      const target = { protocol, port: reply.sourcePort };
      const end = (direction: Direction, address: string, source: string) => ({
        direction,
        address,
        exact: { source, length: addressBits(source), ...target },
        aggregated: { ...shorten(source), ...target },
      });
      found.push(end("outbound", client, server), end("inbound", server, client));
    });
    return found;
  }

  /** Deletes an address's entries from a shared set, and bars it from that set for a while. */
  async evict({ address, set, entries }: Excess): Promise<void> {
    const table = GUEST_FLOW_LAYOUT.name;
    const keys = entries.map(({ source, protocol, port }) =>
      [address, source, protocol, port].join(" . "),
    );
    const answer = await this.driver.run(
      `add element ${table} ${set.muted} { ${address} }\ndelete element ${table} ${set.name} { ${keys.join(", ")} }\n`,
    );
    this.mustLoad(answer);
  }

  protected override exact(): readonly string[] {
    return [...super.exact(), ...GROUP_DESTINATIONS, ...this.guestPrefixes];
  }
}
