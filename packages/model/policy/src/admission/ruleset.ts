import { containsCidr } from "@ringwall/addresses";
import { type AuthoredRule, authoredRules, type RuleList } from "../authored-rules.ts";
import { isCidr, readCidr } from "../cidr.ts";
import { grantIdOf, WORKLOAD_LABEL, workloadsNamedBy } from "../deadlines/grants.ts";
import { rightForm } from "../documents/right-forms.ts";
import { LIMITS } from "../limits.ts";
import type { PeerSpec, RuleSpec, RulesetSpec } from "../model.ts";
import { authoredRuleId } from "../rule-id.ts";
import { type AddFinding, joinPath } from "./add-finding.ts";
import { checkDomains, resemblesDomain } from "./domains.ts";
import { checkEntries } from "./entries.ts";
import { checkExpires } from "./expires.ts";
import { checkName, checkSelector } from "./grammar.ts";
import { checkInterfaces } from "./interfaces.ts";

/** Lookups for the services and address groups that rules may refer to. */
export interface KnownNames {
  readonly hasService: (name: string) => boolean;
  readonly hasAddressGroup: (name: string) => boolean;
}

const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** Validates one ruleset. `seenIds` maps each rule id seen so far to the path of its rule. */
export function checkRuleset(
  ruleset: RulesetSpec,
  prefix: string,
  known: KnownNames,
  seenIds: Map<string, string>,
  note: AddFinding,
  nowMs?: number,
): void {
  checkName(ruleset.name, joinPath(prefix, "name"), note);
  checkSelector(ruleset.scope, joinPath(prefix, "scope"), note, {
    allowsWildcard: ruleset.tier !== undefined,
  });
  checkTier(ruleset, prefix, note);
  checkSizes(ruleset, prefix, note);
  if (workloadsNamedBy(ruleset).length > 0 && grantIdOf(ruleset) === undefined) {
    const message = `a workload has the label ${WORKLOAD_LABEL} only while a grant names it; select it by another label`;
    note(prefix, "grant", message);
  }
  if (ruleset.rules === undefined && ruleset.outbound === undefined) {
    note(
      prefix,
      "key-required",
      `key "rules" is missing; write ${rightForm("rules")}, outbound or both`,
    );
  }
  for (const authored of authoredRules(ruleset)) {
    const { rule, list, position } = authored;
    const path = joinPath(prefix, `${list}[${position}]`);
    checkDirection(rule.direction, list, `${path}.direction`, note);
    if (rule.action !== undefined && rule.action !== "allow" && ruleset.tier === undefined) {
      const message = `an ordinary ruleset can only allow; set tier to admin or baseline to use ${rule.action}`;
      note(`${path}.action`, "action", message);
    }
    checkRule(rule, path, known, note);
    checkDomains(authored, path, note);
    checkInterfaces(authored, `${path}.interfaces`, note);
    checkExpires(rule, `${path}.expires`, note, nowMs);
    checkRuleId(ruleset.name, authored, prefix, seenIds, note);
  }
}

function checkTier({ tier, priority }: RulesetSpec, prefix: string, note: AddFinding): void {
  if (priority === undefined) return;
  const path = joinPath(prefix, "priority");
  if (tier === undefined) {
    note(path, "priority", "ordinary rulesets have no order; set a tier, or remove the priority");
  } else if (!Number.isInteger(priority) || priority < 0 || priority > LIMITS.priority) {
    note(path, "priority", `priority ${priority} is out of range; use 0 to ${LIMITS.priority}`);
  }
}

function checkSizes(ruleset: RulesetSpec, prefix: string, note: AddFinding): void {
  let excepts = 0;
  for (const list of ["rules", "outbound"] as const) {
    const rules = ruleset[list] ?? [];
    if (rules.length > LIMITS.rulesPerRuleset) {
      const message = `${rules.length} rules, but the limit is ${LIMITS.rulesPerRuleset}`;
      note(joinPath(prefix, list), "limit", message, "split the ruleset");
    }
    for (const { peers } of rules) for (const { except } of peers) excepts += except?.length ?? 0;
  }
  if (excepts > LIMITS.exceptsPerRuleset) {
    const message = `${excepts} prefixes under except, but the limit is ${LIMITS.exceptsPerRuleset}`;
    note(prefix, "limit", message, "split the ruleset");
  }
}

function checkRule(rule: RuleSpec, path: string, known: KnownNames, note: AddFinding): void {
  if (rule.peers.length === 0) {
    note(
      `${path}.peers`,
      "peers-required",
      `a rule must have at least one peer; write ${rightForm("peers")}`,
    );
  }
  rule.peers.forEach((peer, index) => {
    checkPeer(peer, `${path}.peers[${index}]`, known, note);
  });
  const services = rule.services ?? [];
  const entries = rule.entries ?? [];
  if (services.length === 0 && entries.length === 0) {
    note(
      `${path}.services`,
      "services-required",
      `a rule must have a port or a service; write ${rightForm("ports")}`,
    );
  }
  services.forEach((name, index) => {
    if (!known.hasService(name)) {
      note(
        `${path}.services[${index}]`,
        "service-unknown",
        `there is no service "${name}"; define it, or check the name`,
      );
    }
  });
  checkEntries(entries, `${path}.entries`, note);
}

function checkDirection(
  direction: string | undefined,
  list: RuleList,
  path: string,
  note: AddFinding,
): void {
  const name = direction?.trim().toLowerCase();
  const expected = list === "rules" ? "inbound" : "outbound";
  if (name === undefined || name === expected) return;
  if (name === "") {
    note(path, "direction-required", `the direction is empty; use ${expected}`);
  } else if (name === "outbound") {
    note(path, "direction-outbound", '"rules" are inbound; move this rule to the key "outbound"');
  } else if (name === "inbound") {
    note(path, "direction", 'this list is outbound; move this rule to the key "rules"');
  } else {
    note(path, "direction", `unknown direction "${direction}"; use ${expected}`);
  }
}

function checkPeer(peer: PeerSpec, path: string, known: KnownNames, note: AddFinding): void {
  const { workloads, addressGroup, cidr, domain } = peer;
  const named = [workloads, addressGroup, cidr, domain].filter((each) => each !== undefined).length;
  if (named !== 1) {
    const message = `a peer must set exactly one of workloads, addressGroup, cidr and domain, but sets ${named}; write ${rightForm("peers")}`;
    note(path, "peer-shape", message);
    return;
  }
  if (workloads !== undefined)
    checkSelector(workloads, `${path}.workloads`, note, { allowsWildcard: true });
  if (addressGroup !== undefined && !known.hasAddressGroup(addressGroup)) {
    const message = `there is no address group "${addressGroup}"; define it, or check the name`;
    note(`${path}.addressGroup`, "address-group-unknown", message);
  }
  if (cidr !== undefined) checkCidr(cidr, `${path}.cidr`, note);
  checkExcept(peer, `${path}.except`, note);
}

/** An address group can change, so its exceptions need not lie inside it. */
function checkExcept(peer: PeerSpec, path: string, note: AddFinding): void {
  const { workloads, cidr, domain, except } = peer;
  if (except === undefined) return;
  if (domain !== undefined) {
    const message =
      "except goes with cidr or addressGroup; list narrower domains, or deny the addresses in the admin tier";
    note(path, "except", message);
    return;
  }
  if (workloads !== undefined) {
    const message =
      "except goes with cidr or addressGroup; exclude workloads with a term such as env!=lab";
    note(path, "except", message);
    return;
  }
  except.forEach((text, index) => {
    const at = `${path}[${index}]`;
    checkCidr(text, at, note);
    if (cidr === undefined || !isCidr(cidr) || !isCidr(text)) return;
    if (containsCidr(text, cidr)) {
      note(at, "except", `"${text}" excludes all of ${cidr}; use a narrower prefix`);
    } else if (!containsCidr(cidr, text)) {
      note(at, "except", `"${text}" is not inside ${cidr}; correct or remove it`);
    }
  });
}

/** Checks a prefix such as `10.0.0.0/8`. */
export function checkCidr(text: string, path: string, note: AddFinding): void {
  if (!isCidr(text)) {
    const hint = resemblesDomain(text)
      ? `; an outbound rule can have the peer { domain: "${text}" }`
      : "";
    note(path, "cidr", `"${text}" is not a CIDR prefix such as 10.0.0.0/8 or 10.0.0.1/32${hint}`);
    return;
  }
  const { host, network } = readCidr(text);
  if (host !== undefined) {
    const message = `"${text}" has host bits set; use ${host} for the host or ${network} for the whole network`;
    note(path, "cidr-host-bits", message);
  }
}

function checkRuleId(
  ruleset: string,
  { rule, list, position }: AuthoredRule,
  prefix: string,
  seenIds: Map<string, string>,
  note: AddFinding,
): void {
  const path = joinPath(prefix, `${list}[${position}]`);
  if (rule.id !== undefined && !UUID.test(rule.id)) {
    note(`${path}.id`, "id", `"${rule.id}" is not a UUID; use a UUID or omit the id`);
  }
  const id = authoredRuleId(ruleset, rule, list).toLowerCase();
  const first = seenIds.get(id);
  if (first === undefined) {
    seenIds.set(id, path);
    return;
  }
  // If both rules are in one ruleset, omit its prefix: the finding already points there.
  const own = path.slice(0, path.lastIndexOf(`${list}[`));
  const where = first.startsWith(own) ? first.slice(own.length) : first;
  const hint = rule.id ? "give each its own id" : "give each its own name";
  const same = rule.id ? "has the same id" : rule.name ? "has the same name" : "is the same";
  note(`${path}.id`, "rule-id-duplicate", `the rule at ${where} ${same}; ${hint}`);
}
