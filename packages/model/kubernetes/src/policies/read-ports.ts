import { type EntrySpec, LIMITS } from "@ringwall/policy";
import { invalid, readFields, readInteger, readOneOf } from "./fields.ts";

/** A container port of the destination pod, by name. Without a protocol, any protocol matches. */
export interface PortName {
  readonly name: string;
  readonly protocol?: string;
}

/** The traffic that one item of a rule's port list matches. */
export type PortMatch = EntrySpec | PortName;

/** Matches the traffic of a rule that lists no ports. */
export const ANY_PROTOCOL: EntrySpec = { protocol: "any" };

/** Reads an item of `ports` in a NetworkPolicy. */
export function readNetworkPolicyPort(value: unknown): PortMatch {
  const fields = readFields(value, "ports", ["protocol", "port", "endPort"]);
  const protocol = readProtocol(fields.protocol);
  const { port, endPort } = fields;
  if (endPort !== undefined) return readRange(protocol, port, endPort);
  if (port === undefined) return { protocol };
  return typeof port === "string"
    ? { name: readName(port), protocol }
    : readRange(protocol, port, port);
}

/** Reads an item of `ports` in a cluster-wide policy. */
export function readAdminPort(value: unknown): PortMatch {
  const [key, member] = readOneOf(value, "ports", ["portNumber", "portRange", "namedPort"]);
  if (key === "namedPort") return { name: readName(member) };
  if (key === "portNumber") {
    const { protocol, port } = readFields(member, key, ["protocol", "port"]);
    return readRange(readProtocol(protocol), port, port);
  }
  const { protocol, start, end } = readFields(member, key, ["protocol", "start", "end"]);
  return readRange(readProtocol(protocol), start, end);
}

/** Reads an item of `protocols` in a ClusterNetworkPolicy. */
export function readProtocolMatch(value: unknown): PortMatch {
  const known = ["tcp", "udp", "sctp", "destinationNamedPort"];
  const [key, member] = readOneOf(value, "protocols", known);
  if (key === "destinationNamedPort") return { name: readName(member) };
  const { destinationPort } = readFields(member, key, ["destinationPort"]);
  if (destinationPort === undefined) return { protocol: key };
  const [form, port] = readOneOf(destinationPort, "destinationPort", ["number", "range"]);
  if (form === "number") return readRange(key, port, port);
  const { start, end } = readFields(port, form, ["start", "end"]);
  return readRange(key, start, end);
}

function readProtocol(value: unknown = "TCP"): string {
  if (value !== "TCP" && value !== "UDP" && value !== "SCTP") throw invalid("protocol", value);
  return value.toLowerCase();
}

/** A port name has at least one letter, so a quoted number is not a name. */
function readName(value: unknown): string {
  if (typeof value !== "string" || !/[a-z]/i.test(value)) throw invalid("port name", value);
  return value;
}

function readRange(protocol: string, start: unknown, end: unknown): EntrySpec {
  const first = readInteger(start, "port", 1, LIMITS.port);
  const last = readInteger(end, "end of a port range", first, LIMITS.port);
  return { protocol, ports: [first === last ? `${first}` : `${first}-${last}`] };
}
