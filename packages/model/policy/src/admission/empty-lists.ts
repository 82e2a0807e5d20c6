import { Protocol, parseProtocol, protocolHasPorts } from "@ringwall/wire";
import { authoredRules } from "../authored-rules.ts";
import type { Finding } from "../finding.ts";
import type { Configuration, EntrySpec } from "../model.ts";

/** The message for `ports` or `types` without a value. */
export function emptyListMessage(key: "ports" | "types"): string {
  return `no ${key} are listed; list some, or omit the key to match all ${key}`;
}

/**
 * Finds `ports: []` and `types: []`. They read as "none" but match everything, which is dangerous
 * when a template produces them. Stored documents keep that meaning.
 */
export function findEmptyLists({ rulesets, services }: Configuration): Finding[] {
  const findings: Finding[] = [];
  const check = (entries: readonly EntrySpec[], path: () => string) => {
    entries.forEach((entry, index) => {
      const key = emptyKey(entry);
      if (key === undefined) return;
      const at = `${path()}.entries[${index}].${key}`;
      findings.push({ path: at, rule: "ports-empty", message: emptyListMessage(key) });
    });
  };
  services.forEach(({ entries }, index) => {
    check(entries, () => `services[${index}]`);
  });
  rulesets.forEach((ruleset, index) => {
    for (const { rule, list, position } of authoredRules(ruleset)) {
      check(rule.entries ?? [], () => `rulesets[${index}].${list}[${position}]`);
    }
  });
  return findings;
}

function emptyKey({ protocol: name, ports, types }: EntrySpec): "ports" | "types" | undefined {
  if (ports?.length !== 0 && types?.length !== 0) return undefined;
  const protocol = parseProtocol(name);
  if (protocol === undefined) return undefined;
  if (ports?.length === 0 && protocolHasPorts(protocol)) return "ports";
  return types?.length === 0 && protocol === Protocol.ICMP ? "types" : undefined;
}
