import { locateFindings } from "../documents/assemble.ts";
import { documentPath } from "../documents/document.ts";
import type { ParsedTree } from "../documents/policy-tree.ts";
import { rightForm } from "../documents/right-forms.ts";
import { type Finding, sortFindings } from "../finding.ts";
import type { Configuration } from "../model.ts";
import type { AddFinding } from "./add-finding.ts";
import { checkAlertSinks } from "./alert-sinks.ts";
import { checkConnectionTests } from "./connection-tests.ts";
import { checkContainers } from "./containers.ts";
import { findEmptyLists } from "./empty-lists.ts";
import { checkEntries } from "./entries.ts";
import { checkName, checkSelector } from "./grammar.ts";
import { checkInventory } from "./inventory.ts";
import { findOldBaselineRules } from "./old-node-baseline.ts";
import { checkRoute } from "./route.ts";
import { checkCidr, checkRuleset, type KnownNames } from "./ruleset.ts";

/** Options of `admit`. */
export interface AdmitOptions {
  /** Prefix paths with `rulesets[0]` even when there is only one ruleset. Default: false. */
  readonly fullPaths?: boolean;
  /** Tree paths of unreadable documents. References to them are not reported as unknown. */
  readonly unreadable?: ReadonlySet<string>;
  /** Leave out the advice to split a document, for one that nobody wrote. Default: false. */
  readonly omitsAdvice?: boolean;
  /** With the time, the refusal of a duration as a deadline has the text to write. */
  readonly nowMs?: number | undefined;
}

/**
 * Validates a whole configuration and returns all findings, sorted by path and rule. No findings
 * means that the configuration is admitted. Paths start with the list name (`services[0]`,
 * `routes[2]`, `inventory[1]`). If there is exactly one ruleset, its paths are relative to it.
 */
export function admit(configuration: Configuration, options: AdmitOptions = {}): Finding[] {
  const { services, addressGroups } = configuration;
  const known = {
    hasService: createNameLookup("Service", services, options.unreadable),
    hasAddressGroup: createNameLookup("AddressGroup", addressGroups, options.unreadable),
  };
  return checkDocuments(configuration, known, options).findings;
}

/**
 * Validates some or all documents of a configuration. `TreeValidator` passes one at a time, so it
 * must know of every check that compares documents.
 */
export function checkDocuments(
  configuration: Configuration,
  known: KnownNames,
  { fullPaths = false, omitsAdvice = false, nowMs }: AdmitOptions,
): { findings: Finding[]; ruleIds: Iterable<string> } {
  const findings: Finding[] = [];
  const note: AddFinding = (path, rule, problem, advice) => {
    const message = advice === undefined || omitsAdvice ? problem : `${problem}; ${advice}`;
    findings.push({ path, rule, message });
  };
  const { rulesets, services, addressGroups, routes, inventory } = configuration;
  const { kubernetesPolicies = [], alertSinks = [], connectionTests = [] } = configuration;
  const prefixOf = (index: number) =>
    rulesets.length === 1 && !fullPaths ? "" : `rulesets[${index}]`;
  const seenIds = new Map<string, string>();
  rulesets.forEach((ruleset, index) => {
    checkRuleset(ruleset, prefixOf(index), known, seenIds, note, nowMs);
  });
  services.forEach((service, index) => {
    const prefix = `services[${index}]`;
    checkName(service.name, `${prefix}.name`, note);
    if (service.entries.length === 0) {
      note(
        `${prefix}.entries`,
        "entries-required",
        `a service must have at least one port; write ${rightForm("ports")}`,
      );
    }
    checkEntries(service.entries, `${prefix}.entries`, note);
  });
  addressGroups.forEach((group, index) => {
    const prefix = `addressGroups[${index}]`;
    checkName(group.name, `${prefix}.name`, note);
    if (group.cidrs.length === 0) {
      note(
        `${prefix}.cidrs`,
        "cidrs-required",
        `an address group must have at least one prefix; write ${rightForm("cidrs")}`,
      );
    }
    group.cidrs.forEach((cidr, position) => {
      checkCidr(cidr, `${prefix}.cidrs[${position}]`, note);
    });
  });
  routes.forEach((route, index) => {
    checkRoute(route, `routes[${index}]`, note);
  });
  checkInventory(inventory, note);
  configuration.containers?.forEach((spec, index) => {
    checkContainers(spec, `containers[${index}]`, note);
  });
  kubernetesPolicies.forEach(({ name, scope }, index) => {
    checkName(name, `kubernetesPolicies[${index}].name`, note);
    checkSelector(scope, `kubernetesPolicies[${index}].scope`, note);
  });
  checkAlertSinks(alertSinks, note);
  checkConnectionTests(connectionTests, note);
  for (const [list, specs] of Object.entries<readonly Named[]>({ ...configuration })) {
    checkDuplicates(list, specs, note);
  }
  return { findings: sortFindings(findings), ruleIds: seenIds.keys() };
}

/** Returns a tree's parse findings and admission findings, each with file, line and path. */
export function admitTree(tree: ParsedTree, nowMs?: number): Finding[] {
  const found = [
    ...admit(tree.configuration, { fullPaths: true, unreadable: tree.unreadable, nowMs }),
    ...checkStoredForms(tree.configuration),
  ];
  return sortFindings([...tree.findings, ...locateFindings(found, tree.sources)]);
}

/** Finds what an earlier release accepted, and what now has another effect than it seems to. */
export function checkStoredForms(configuration: Configuration): Finding[] {
  return [...findEmptyLists(configuration), ...findOldBaselineRules(configuration)];
}

function createNameLookup(
  kind: "Service" | "AddressGroup",
  specs: readonly { readonly name: string }[],
  unreadable: ReadonlySet<string> = new Set(),
): (name: string) => boolean {
  const names = new Set(specs.map(({ name }) => name));
  return (name) => name !== "" && (names.has(name) || unreadable.has(documentPath(kind, name)));
}

interface Named {
  readonly mesh?: string;
  readonly namespace?: string;
  readonly name: string;
}

/** Reports documents of one kind that share a name. Routes are compared by namespace and name. */
function checkDuplicates(list: string, specs: readonly Named[], note: AddFinding): void {
  const first = new Map<string, number>();
  specs.forEach(({ namespace = "", name }, index) => {
    const key = list === "routes" ? `${namespace}/${name}` : name;
    const before = first.get(key);
    if (before === undefined) {
      first.set(key, index);
    } else if (name !== "") {
      const message = `name "${name}" is used twice (${list}[${before}]); keep one`;
      note(`${list}[${index}].name`, "duplicate-name", message);
    }
  });
}
