import {
  ICMP_TYPE_NAMES,
  Protocol,
  parseIcmpType,
  parseProtocol,
  protocolHasPorts,
  protocolProblem,
} from "@ringwall/wire";
import { LIMITS } from "../limits.ts";
import type { EntrySpec } from "../model.ts";
import { parsePorts } from "../ports.ts";
import type { AddFinding } from "./add-finding.ts";

/** Validates the protocols and ports of a service or rule. `path` is the path of the entry list. */
export function checkEntries(entries: readonly EntrySpec[], path: string, note: AddFinding): void {
  entries.forEach((entry, index) => {
    const at = `${path}[${index}]`;
    const protocol = parseProtocol(entry.protocol);
    if (protocol !== undefined) checkIcmpTypes(entry, protocol, `${at}.types`, note);
    if (protocol === undefined) {
      note(`${at}.protocol`, "protocol", protocolProblem(entry.protocol));
    } else if (!protocolHasPorts(protocol) && (entry.ports ?? []).length > 0) {
      const message = `protocol ${entry.protocol} has no ports; remove them`;
      note(`${at}.ports`, "ports-on-portless-protocol", message);
      return;
    }
    entry.ports?.forEach((text, position) => {
      const ports = parsePorts(text);
      if (ports === "port-spec") {
        const message = `"${text}" is not a port such as 22 or a range such as 6000-6010`;
        note(`${at}.ports[${position}]`, ports, message);
      } else if (ports === "port-range") {
        const message = `"${text}" is out of range; ports go up to ${LIMITS.port}, and a range must be ascending`;
        note(`${at}.ports[${position}]`, ports, message);
      }
    });
  });
}

function checkIcmpTypes(
  entry: EntrySpec,
  protocol: Protocol,
  path: string,
  note: AddFinding,
): void {
  const { types = [] } = entry;
  if (types.length > 0 && protocol !== Protocol.ICMP) {
    note(path, "icmp-type", `only icmp has types, but the protocol is ${entry.protocol}`);
    return;
  }
  types.forEach((text, index) => {
    if (parseIcmpType(text) !== undefined) return;
    const message = `unknown ICMP type "${text}"; use a number from 0 to 255, or ${ICMP_TYPE_NAMES.join(", ")}`;
    note(`${path}[${index}]`, "icmp-type", message);
  });
}
