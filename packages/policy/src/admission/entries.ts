import { LIMITS } from "../limits.ts";
import type { EntrySpec } from "../model.ts";
import { hasPorts, parsePorts, parseProtocol } from "../ports.ts";
import type { AddFinding } from "./add-finding.ts";

/** Validates the protocols and ports of a service or rule. `path` is the path of the entry list. */
export function checkEntries(entries: readonly EntrySpec[], path: string, note: AddFinding): void {
  entries.forEach((entry, index) => {
    const at = `${path}[${index}]`;
    const protocol = parseProtocol(entry.protocol);
    if (protocol === undefined) {
      const message = `unknown protocol "${entry.protocol}"; use tcp, udp or icmp`;
      note(`${at}.protocol`, "protocol", message);
    } else if (!hasPorts(protocol) && (entry.ports ?? []).length > 0) {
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
