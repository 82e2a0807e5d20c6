/** Tells whether the tables are ready for a new container's packet. A wrong answer costs time or the packet, and opens nothing. */
import { prefixMatcher } from "@ringwall/addresses";
import { readAddress, readPacket } from "@ringwall/domain-names";
import type { Link } from "@ringwall/host-network";
import { type Checker, judge, type TrackedConnection } from "@ringwall/host-table";
import { L4 } from "@ringwall/nftables";
import { VIRTUAL_V4_CIDR, VIRTUAL_V6_CIDR } from "@ringwall/routes";
import type { PortGuard } from "../ports/port-guard.ts";
import type { CompiledTable } from "../table/compile-table.ts";
import { subnetsOf } from "../table/engine-bridges.ts";
import { guestConnectionRules } from "../table/guest-connections.ts";

/**
 * How far the container at a port is:
 * - `unlisted`: the engine has not named it.
 * - `waiting`: its policy has not arrived.
 * - `unregistered`: it has its rules, but the control plane lacks its address, and so do its peers.
 * - `registered`: its peers have the address, or are about to.
 * - `unfiltered`: it has no rules, and no peer waits for it.
 */
export type Stage = "unlisted" | "waiting" | "unregistered" | "registered" | "unfiltered";

/**
 * What a packet from a listed container needs:
 * - `binding`: no more, because it belongs to a connection that another has opened.
 * - `policy`: its own rules. Later ones will hardly differ for it.
 * - `guests`: the rules of this host's guests deny it so far.
 * - `peers`: rules that this table cannot see may still lack its source.
 */
export type Need = "binding" | "policy" | "guests" | "peers";

/** Judges by one installed table. */
export class Readiness {
  /** The subnets of the closed bridges. */
  readonly subnets: readonly string[];
  readonly #table: CompiledTable;
  readonly #ports: Pick<PortGuard, "placements" | "mayUse">;
  readonly #check: Checker;
  readonly #isNear: (address: string) => boolean;
  readonly #isMasqueraded: (address: string) => boolean;
  readonly #isAtResolver: (address: string) => boolean;

  constructor(
    table: CompiledTable,
    ports: Pick<PortGuard, "placements" | "mayUse">,
    links: readonly Link[],
  ) {
    const { source, perimeter, options } = table;
    const networks = source.engine?.networks ?? [];
    const own = links.flatMap(({ addresses = [] }) => addresses.map(({ address }) => address));
    const isLocal = prefixMatcher(networks.flatMap(({ localSubnets }) => localSubnets));
    const isRouted = prefixMatcher(options.routed?.pool ?? []);
    this.subnets = subnetsOf(perimeter.bridges.closed);
    this.#table = table;
    this.#ports = ports;
    this.#check = guestConnectionRules(source, options.natsPorts).checker(new Set(own));
    this.#isNear = prefixMatcher([
      ...own,
      ...networks.flatMap(({ subnets }) => subnets),
      VIRTUAL_V4_CIDR,
      VIRTUAL_V6_CIDR,
    ]);
    this.#isMasqueraded = (address) => isLocal(address) && !isRouted(address);
    this.#isAtResolver = prefixMatcher(subnetsOf(perimeter.bridges.resolvers));
  }

  /** `source` is an address from which the port has sent. */
  stageOf(port: number, source: string): Stage {
    const { address = source } = this.#ports.placements.find((each) => each.port === port) ?? {};
    const binding = this.#table.bindings.get(address);
    if (binding === undefined || !this.#ports.mayUse(port, address)) return "unlisted";
    if (binding.isWaiting) return binding.isClosed ? "waiting" : "unfiltered";
    return this.#table.source.unregistered?.has(address) ? "unregistered" : "registered";
  }

  needOf(bytes: Buffer): Need {
    const [caller, callee] = [readAddress(bytes, "source"), readAddress(bytes, "destination")];
    const packet = readPacket(bytes);
    // Only the first segment of a connection has no acknowledgement.
    if (packet?.tcp?.isAck) return "binding";
    if (!this.#table.bindings.has(callee)) {
      const isLookup = packet?.ports.destination === 53 && this.#isAtResolver(callee);
      const showsOnlyHost = this.#isMasqueraded(caller) && !this.#isNear(callee);
      return isLookup || showsOnlyHost ? "policy" : "peers";
    }
    if (packet === undefined) return "peers";
    const { tcp, ports } = packet;
    const protocol = tcp ? L4.tcp : L4.udp;
    if (this.#allows(protocol, caller, callee, ports.destination)) return "policy";
    // A client's port is nearly always the higher one.
    const mayBeReply = !tcp && ports.source < ports.destination;
    return mayBeReply && this.#allows(protocol, callee, caller, ports.source) ? "policy" : "guests";
  }

  #allows(protocol: number, caller: string, callee: string, port: number): boolean {
    const ends = { caller, callee, dialled: callee, port, dialledPort: port };
    const connection: TrackedConnection = { ...ends, protocol, labels: 0 };
    return judge(this.#check(connection).map((check) => ({ ...check, connection }))).size === 0;
  }
}
