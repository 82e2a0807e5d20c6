import { isDomainPattern, normalizeDomain } from "@ringwall/addresses";
import type { AuthoredRule } from "../authored-rules.ts";
import { isAddress, isCidr } from "../cidr.ts";
import { LIMITS } from "../limits.ts";
import { domainsOf } from "../rule-names.ts";
import type { AddFinding } from "./add-finding.ts";

const SCHEME = /^[a-z][a-z0-9+.-]*:\/\//i;

/** Validates the `domain` peers of the rule at `path`. */
export function checkDomains({ rule, list }: AuthoredRule, path: string, note: AddFinding): void {
  rule.peers.forEach(({ domain }, index) => {
    if (domain === undefined) return;
    const message = placementError({ rule, list }) ?? patternError(domain);
    if (message !== undefined) note(`${path}.peers[${index}].domain`, "domain", message);
  });
  const { length } = domainsOf(rule);
  if (length > LIMITS.domainsPerRule) {
    const message = `${length} domains, but the limit is ${LIMITS.domainsPerRule}`;
    note(`${path}.peers`, "limit", message, "split the rule");
  }
}

/** True if text in another field, such as `cidr`, was probably meant as a domain. */
export function resemblesDomain(text: string): boolean {
  return /\.[a-z]{2,}\.?$/i.test(text) && isValid(text);
}

function isValid(text: string): boolean {
  return isDomainPattern(normalizeDomain(text));
}

function placementError({ rule, list }: Omit<AuthoredRule, "position">): string | undefined {
  if (list === "rules") {
    return 'a domain can only be a destination; move this rule to the key "outbound", or use cidr';
  }
  if (rule.action === undefined || rule.action === "allow") return undefined;
  return `a ${rule.action} rule cannot have a domain, because a program could connect without looking it up; allow the names that you need, or use cidr`;
}

function patternError(text: string): string | undefined {
  if (isValid(text)) return undefined;
  if (text === "") return "the domain is empty; write a name such as api.example.com";
  return `"${text}" ${describeMistake(text)}`;
}

function describeMistake(text: string): string {
  if (/^\*+\.?$/.test(text)) return "would match every name; use cidr 0.0.0.0/0 and ::/0";
  const host = hostOf(text);
  if (isCidr(text) || isAddress(text) || isAddress(host)) return "is an address; use cidr";
  const items = text.split(/[\s,;]+/);
  if (items.length > 1 && items.every(resemblesDomain)) {
    return "is a list; write one peer for each domain";
  }
  if (isValid(host) && !text.includes("@")) {
    if (text.includes("/")) return `is a URL; write only the name, "${host}"`;
    if (/:\d+$/.test(text)) return `has a port; write "${host}", and put the port under ports`;
    if (/\P{ASCII}/u.test(text)) return `is not ASCII; write it as DNS does, "${host}"`;
  }
  if (isValid(`*${text}`)) return `starts with a dot; write "*${text}" for the names below it`;
  if (text.replace(/^\*\./, "").includes("*")) {
    return 'has a misplaced wildcard; * must be the whole first label, as in "*.example.net"';
  }
  return "is not a domain name; use up to 253 characters, with 1 to 63 letters, digits, underscores or inner hyphens between the dots";
}

/** Returns the ASCII host of a URL whose scheme is optional, or "" if it has none. */
function hostOf(text: string): string {
  const url = `http://${text.replace(SCHEME, "")}`;
  return URL.canParse(url) ? new URL(url).hostname.replace(/^\[|\]$/g, "") : "";
}
