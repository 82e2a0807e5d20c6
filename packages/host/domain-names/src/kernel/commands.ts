/**
 * Commands change dynamic sets without a transaction. Each is a UDP datagram on loopback that rules
 * execute and then drop: ADR 30.
 */
import { createHash } from "node:crypto";

/** The DNS table sets this mark on the agent's commands, and drops them before they are sent. */
export const COMMAND_MARK = "0x72776e73";

export const OPERATIONS = {
  /** Holds answers for the next second. */
  hold: 1,
  add: 2,
  remove: 3,
  stopHolding: 4,
  addClient: 5,
  removeClient: 6,
  /** Returns through the log group and the queue, if its address is a client's. */
  probe: 7,
  /** Copies the next packet of a client to this address. */
  watch: 8,
  unwatch: 9,
} as const;

export const SECRET_BYTES = 16;
export const COMMAND_BYTES = 44;
export const OFFSETS = { secret: 0, operation: 16, version: 17, pattern: 20, address: 28 } as const;
const UDP_HEADER_BYTES = 8;

/** The fields of a command, as nft expressions. */
export const FIELDS = {
  secret: field(OFFSETS.secret, SECRET_BYTES),
  operation: field(OFFSETS.operation, 1),
  version: field(OFFSETS.version, 1),
  pattern: field(OFFSETS.pattern, 8),
  patternStart: field(OFFSETS.pattern, 1),
  ipv4: field(OFFSETS.address, 4),
  ipv6: field(OFFSETS.address, 16),
} as const;

/** Tells the worker why it gets a copy of a packet. */
export const LOG_PREFIXES = {
  query: "query",
  answer: "answer",
  call: "call",
  probe: "probe",
  refused: "refused",
} as const;

/** What the DNS table and the worker agree on. */
export interface Channel {
  readonly queue: number;
  readonly logGroup: number;
  /** In hexadecimal digits. */
  readonly secret: string;
}

/** Returns the 16 hexadecimal digits that stand for a pattern in set names and commands. */
export function patternKey(pattern: string): string {
  return createHash("sha256").update(pattern).digest("hex").slice(0, 16);
}

function field(offset: number, bytes: number): string {
  return `@th,${8 * (UDP_HEADER_BYTES + offset)},${8 * bytes}`;
}
