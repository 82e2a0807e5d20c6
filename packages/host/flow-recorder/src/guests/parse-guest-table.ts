import { setImmediate as nextTurn } from "node:timers/promises";
import type { LiveTable } from "@ringwall/nftables";
import { DIRECTIONS, type Direction, maskAddress } from "@ringwall/nftables";
import {
  addEntry,
  type FlowKey,
  type FlowTableEntry,
  formatFlowKey,
  parseElement,
  parseListing,
} from "../tables/parse-flow-table.ts";
import { FAMILIES, FLOW_TIMEOUT_S } from "../tables/recording-layout.ts";
import { type FlowSet, guestSets } from "./guest-layout.ts";

/** The key of the entry that counts an address's unrecorded connections. No flow has length 0. */
export const LOST_KEY: FlowKey = { source: "0.0.0.0", length: 0, protocol: 0, port: 0 };

/** Once a set is half full, an address that has more than this share of it is evicted. */
const FAIR_SHARE = 1 / 8;
/** Entries this close to expiry are not deleted, because deleting a missing one fails. */
const EXPIRY_MARGIN_S = 600;
/** Parsing yields after this many elements, so that a policy update need not wait for it. */
const ELEMENTS_PER_TURN = 1024;

/** The entries of one guest address and direction. */
export interface AddressFlows {
  readonly direction: Direction;
  readonly address: string;
  /** By `formatFlowKey`. */
  readonly entries: Map<string, FlowTableEntry>;
  /** Seconds since TCP was last answered, by `formatFlowKey`. */
  readonly answered: Map<string, number>;
}

/** The entries of an address that takes too much of a shared set. */
export interface Excess {
  readonly direction: Direction;
  readonly address: string;
  readonly set: FlowSet;
  readonly entries: readonly FlowKey[];
}

/** A snapshot of the guests' flow table. */
export interface GuestReading {
  /** Name of the `since_…` chain, which identifies this incarnation of the table. */
  readonly table: string;
  /** Unrecorded connections of unknown addresses, since the table was created. */
  readonly lost: number;
  /** TCP answers not recorded because a set was full, since the table was created. */
  readonly lostAnswers: number;
  /** By `addressKey`. */
  readonly addresses: ReadonlyMap<string, AddressFlows>;
  readonly excess: readonly Excess[];
}

/** Identifies a guest address and direction in maps. */
export function addressKey(direction: Direction, address: string): string {
  return `${direction} ${address}`;
}

/** Parses a listing of the guests' flow table. */
export async function parseGuestTable(live: LiveTable): Promise<GuestReading> {
  const { table, sets, lost, lostAnswers } = parseListing(live);
  const addresses = new Map<string, AddressFlows>();
  const excess: Excess[] = [];
  async function* elementsOf(name: string): AsyncGenerator<ReturnType<typeof parseElement>> {
    for (const [index, element] of (sets.get(name) ?? []).entries()) {
      if (index % ELEMENTS_PER_TURN === 0) await nextTurn();
      yield parseElement(element);
    }
  }
  for (const direction of DIRECTIONS) {
    const flowsOf = (address: string) => {
      const key = addressKey(direction, address);
      const known = addresses.get(key);
      if (known !== undefined) return known;
      const flows: AddressFlows = { direction, address, entries: new Map(), answered: new Map() };
      addresses.set(key, flows);
      return flows;
    };
    for (const family of FAMILIES) {
      const names = guestSets(direction, family, true);
      const answers = new Map<string, number>();
      for await (const [parts, { idleS }] of elementsOf(names.answered))
        answers.set(parts.join(" "), idleS);
      for (const set of names.flows) {
        const length = set.isMasked ? family.length : family.bits;
        const byAddress = new Map<string, FlowTableEntry[]>();
        for await (const [[guest, remote, protocol, port], counter] of elementsOf(set.name)) {
          const [address, source] = [String(guest), String(remote)];
          const entry = {
            source,
            length,
            protocol: Number(protocol),
            port: Number(port),
            ...counter,
          };
          const inSet = byAddress.get(address) ?? [];
          inSet.push(entry);
          byAddress.set(address, inSet);
          // A guest can always reach itself, for example through a service.
          if (source === address) continue;
          const { entries, answered } = flowsOf(address);
          addEntry(entries, entry);
          const answerer = set.isFar ? maskAddress(source) : source;
          const idleS = answers.get([address, answerer, protocol, port].join(" "));
          if (idleS !== undefined) answered.set(formatFlowKey(entry), idleS);
        }
        excess.push(...findExcess(direction, set, byAddress));
      }
      for await (const [[address], counter] of elementsOf(names.lost)) {
        addEntry(flowsOf(String(address)).entries, { ...LOST_KEY, ...counter });
      }
    }
  }
  return { table, lost, lostAnswers, addresses, excess };
}

function findExcess(
  direction: Direction,
  set: FlowSet,
  byAddress: ReadonlyMap<string, readonly FlowTableEntry[]>,
): Excess[] {
  const used = [...byAddress.values()].reduce((sum, { length }) => sum + length, 0);
  if (set.muted === undefined || used <= set.size / 2) return [];
  return [...byAddress].flatMap(([address, all]) => {
    const entries = all.filter(({ idleS }) => idleS < FLOW_TIMEOUT_S - EXPIRY_MARGIN_S);
    return entries.length > set.size * FAIR_SHARE ? [{ direction, address, set, entries }] : [];
  });
}
