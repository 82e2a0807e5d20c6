/** What all rtnetlink dumps share. The numbers are from linux/rtnetlink.h and <sys/socket.h>. */
import { type Netns, type RequestSocket, typeOf, withSocket } from "@ringwall/netlink";

/** The RTM_ types of messages. */
export const MESSAGE = {
  newLink: 16,
  deleteLink: 17,
  getLink: 18,
  newAddress: 20,
  deleteAddress: 21,
  getAddress: 22,
  newRoute: 24,
  deleteRoute: 25,
  getRoute: 26,
  newNeighbour: 28,
  deleteNeighbour: 29,
  getNeighbour: 30,
  newNextHop: 104,
  deleteNextHop: 105,
  getNextHop: 106,
} as const;

/** The AF_ families. Each fixed header starts with one. */
export const FAMILY = { any: 0, ipv4: 2, bridge: 7, ipv6: 10 } as const;

const MAX_ATTEMPTS = 3;

export interface Dump<Item> {
  readonly request: Buffer;
  /** The type of the messages that hold the items. */
  readonly type: number;
  /** Throws if the message is malformed. */
  readonly decode: (message: Buffer) => readonly Item[];
  /** Identifies an item across dumps. */
  readonly keyOf: (item: Item) => string | number;
}

/** Returns the items of a dump. Rejects with an `AgentError`. */
export function dump<Item>(netns: Netns, what: Dump<Item>): Promise<Item[]> {
  return withSocket("route", netns, (socket) => dumpFrom(socket, what));
}

/**
 * Repeats a dump that a change has interrupted, because it may have skipped an unchanged item. If every
 * attempt is interrupted, the result has the newest version of each item that any attempt has seen.
 */
export async function dumpFrom<Item>(
  socket: Pick<RequestSocket, "dump">,
  { request, type, decode, keyOf }: Dump<Item>,
): Promise<Item[]> {
  const seen = new Map<string | number, Item>();
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const items: Item[] = [];
    const isComplete = await socket.dump(request, (message) => {
      if (typeOf(message) === type) items.push(...decode(message));
    });
    if (isComplete) return items;
    for (const item of items) {
      const key = keyOf(item);
      // An item that has vanished then comes before one that has taken its name.
      seen.delete(key);
      seen.set(key, item);
    }
  }
  return [...seen.values()];
}

export function isIpFamily(family: number): boolean {
  return family === FAMILY.ipv4 || family === FAMILY.ipv6;
}

/** Encodes values of 32 bits in the host's byte order. */
export function encodeWords(...values: number[]): Buffer {
  return Buffer.from(Uint32Array.from(values).buffer);
}
