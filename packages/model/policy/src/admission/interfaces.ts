import { isInterfacePattern } from "@ringwall/addresses";
import type { AuthoredRule } from "../authored-rules.ts";
import { isAddress, isCidr } from "../cidr.ts";
import { LIMITS } from "../limits.ts";
import type { AddFinding } from "./add-finding.ts";

const NO_INTERFACES =
  "no interfaces are listed; list some, or omit the key to match all interfaces";

/** Validates a rule's `interfaces`, which are at `path`. */
export function checkInterfaces(
  { rule, list }: AuthoredRule,
  path: string,
  note: AddFinding,
): void {
  const { interfaces, action = "allow" } = rule;
  if (interfaces === undefined) return;
  const { size } = new Set(interfaces);
  if (list === "outbound") {
    note(path, "interface", "only inbound rules can have interfaces; remove the key");
  } else if (action !== "allow") {
    const message = `a ${action} rule cannot have interfaces; put a rule before it that allows the trusted ones`;
    note(path, "interface", message);
  } else if (size === 0) {
    note(path, "interface", NO_INTERFACES);
  } else if (size > LIMITS.interfacesPerRule) {
    const message = `${size} interfaces, but the limit is ${LIMITS.interfacesPerRule}`;
    note(path, "limit", message, 'use a prefix such as "wg*", or split the rule');
  }
  interfaces.forEach((name, index) => {
    const mistake = describeMistake(name);
    if (mistake !== undefined) note(`${path}[${index}]`, "interface", `"${name}" ${mistake}`);
  });
}

/** Also refuses spellings of other tools that Linux allows as names, since they would never match. */
function describeMistake(name: string): string | undefined {
  if (/^[*+]$/.test(name)) return "would match every interface; omit the key instead";
  if (isAddress(name) || isCidr(name)) return "is an address; write a name such as wg0";
  if (name.startsWith("!")) return "is a negation; list the interfaces to allow";
  if (name.endsWith("+")) return `is a wildcard of iptables; write "${name.slice(0, -1)}*"`;
  const device = /^([^:@]+)[:@]/.exec(name)?.[1];
  if (device !== undefined) return `has a suffix that is not part of the name; write "${device}"`;
  if (isInterfacePattern(name)) return undefined;
  if (name.slice(0, -1).includes("*")) return 'has a misplaced wildcard; put * last, as in "wg*"';
  return "is not an interface name; use 1 to 15 letters, digits, dots, hyphens or underscores";
}
