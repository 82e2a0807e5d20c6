/** Finds the namespaces in which no rule could restrict a new pod. Any doubt closes a namespace. */
import { hasPositiveTerm, type SelectorTerm, selectorTerms } from "@ringwall/labels";
import type { NewPodDecision } from "@ringwall/rendered/decide";
import { memoize } from "@ringwall/wire";
import { groupBy } from "../group-by.ts";
import type {
  Configuration,
  InventorySpec,
  RuleSpec,
  RulesetSpec,
  SelectorSpec,
} from "../model.ts";
import {
  HOST_NETWORK_LABEL,
  NAMESPACE_LABEL,
  NODE_LABEL,
  NODE_LABEL_PREFIX,
  OVERFLOW_LABEL,
} from "./labels.ts";
import { holdReasonOf, isClusterRuleset } from "./merge.ts";

/** Each open namespace counts towards the limit on the rules of a node's policy. */
const OPEN_NAMESPACES_MAX = 2_000;

/** A pod's id starts with its namespace. A truncated id keeps this many characters of it. */
const ID_PREFIX_LENGTH = 47;

/** How many of the pods that a namespace could have are matched by a selector. */
type Coverage = "none" | "some" | "all";

const termsOf = memoize(selectorTerms);

/**
 * Decides what nodes do with pods whose policies have not arrived.
 *
 * @param configuration The result of `withClusterPolicies`.
 * @param namespaces Those that the cluster's policies were translated for. No other can be open,
 * because a policy may select it by its labels.
 * @param enforced The namespaces of the pods that the registry marks as enforced. A new pod with the
 * same name inherits the mark.
 */
export function decideNewPods(
  { rulesets, inventory }: Configuration,
  namespaces: readonly string[],
  enforced: ReadonlySet<string>,
): NewPodDecision {
  const rulesetsOf = indexByNamespace(rulesets.filter(isRelevant), ({ scope }) => scope);
  const selectingUnitsOf = indexByNamespace(inventory, ({ selector }) => selector);
  const ownUnits = groupBy(inventory, ({ workload }) => workload && idPrefix(workload));
  const isOpen = (namespace: string): boolean => {
    const own = ownUnits.get(idPrefix(namespace)) ?? [];
    const ownKeys = keysSetBy(own);
    const selecting = selectingUnitsOf(namespace).filter(
      ({ selector = {} }) => coverageOf(selector, namespace, ownKeys) !== "none",
    );
    const units = [...own, ...selecting];
    const keys = keysSetBy(units);
    if (keys.has(NAMESPACE_LABEL)) return false;
    const mayEnforce = enforced.has(namespace) || units.some(({ mode }) => mode === "enforced");
    let acceptsAll = !mayEnforce;
    for (const spec of rulesetsOf(namespace)) {
      const coverage = coverageOf(spec.scope, namespace, keys);
      if (coverage === "none") continue;
      if (holdReasonOf(spec) !== undefined || (mayEnforce && mayRestrict(spec))) return false;
      // Inbound connections are denied by default.
      acceptsAll ||= coverage === "all" && allowsAll(spec.rules ?? []);
    }
    return acceptsAll;
  };
  return {
    enforcesPods: enforced.size > 0 || inventory.some(enforcesNamespaces),
    openNamespaces: new Set(namespaces.filter(isOpen).slice(0, OPEN_NAMESPACES_MAX)),
  };
}

/** A cluster's ruleset that lists pods by digest names no namespace, but its policy's main one does. */
function isRelevant(spec: RulesetSpec): boolean {
  const isByDigest = isClusterRuleset(spec) && OVERFLOW_LABEL in spec.scope;
  return spec.enabled !== false && !isByDigest;
}

/** Returns a lookup that skips the items whose selector lists only other namespaces, or excludes pods. */
function indexByNamespace<Item>(
  items: readonly Item[],
  selectorOf: (item: Item) => SelectorSpec | undefined,
): (namespace: string) => Item[] {
  const lists = new Map<string | undefined, Item[]>();
  for (const item of items) {
    const selector = selectorOf(item);
    if (selector === undefined || hasNamespaceTerm(selector, "absent")) continue;
    for (const namespace of selector[NAMESPACE_LABEL] ?? [undefined]) {
      const list = lists.get(namespace) ?? [];
      list.push(item);
      lists.set(namespace, list);
    }
  }
  return (namespace) => [...(lists.get(namespace) ?? []), ...(lists.get(undefined) ?? [])];
}

function idPrefix(id: string): string | undefined {
  return id.slice(0, ID_PREFIX_LENGTH).split("_")[0];
}

function keysSetBy(units: readonly InventorySpec[]): ReadonlySet<string> {
  return new Set(units.flatMap(({ labels = {} }) => Object.keys(labels)));
}

/** `overlaid` has the keys that inventory units may set on a pod of the namespace. */
function coverageOf(
  selector: SelectorSpec,
  namespace: string,
  overlaid: ReadonlySet<string>,
): Coverage {
  let coverage: Coverage = "all";
  for (const term of termsOf(selector)) {
    if (overlaid.has(term.key) || !isFixed(term.key)) coverage = "some";
    else if (!holds(term, term.key === NAMESPACE_LABEL ? namespace : undefined)) return "none";
  }
  return hasPositiveTerm(selector) ? coverage : "none";
}

/** True for the namespace's key, and for keys that no pod with a network of its own can have. */
function isFixed(key: string): boolean {
  return (
    [NAMESPACE_LABEL, HOST_NETWORK_LABEL, NODE_LABEL].includes(key) ||
    key.startsWith(NODE_LABEL_PREFIX)
  );
}

function holds({ operator, values }: SelectorTerm, value: string | undefined): boolean {
  if (operator === "present") return value !== undefined;
  if (operator === "absent") return value === undefined;
  const isListed = value !== undefined && values.includes(value);
  return operator === "in" ? isListed : values.length > 0 && !isListed;
}

function mayRestrict(spec: RulesetSpec): boolean {
  // A policy's rules depend on the pods: a denial of a named port appears with the port's first pod.
  if (isClusterRuleset(spec) && spec.tier !== "default") return true;
  const lists = [spec.rules, spec.outbound].filter((list) => list !== undefined);
  if (spec.tier === undefined) return !lists.every(allowsAll);
  // A pass rule can skip the rule that allows everything.
  return lists.flat().some(({ enabled = true, action = "allow" }) => enabled && action !== "allow");
}

function allowsAll(rules: readonly RuleSpec[]): boolean {
  const peers = rules
    .filter(({ enabled = true, action = "allow" }) => enabled && action === "allow")
    .filter(({ entries = [] }) => entries.some(({ protocol }) => protocol === "any"))
    .flatMap((rule) => rule.peers);
  return ["0.0.0.0/0", "::/0"].every((all) =>
    peers.some(({ cidr, except }) => cidr === all && !except?.length),
  );
}

/** A unit for hosts, such as `role=db`, could match a pod too, but must not make nodes close any. */
function enforcesNamespaces({ mode, selector }: InventorySpec): boolean {
  return (
    mode === "enforced" && selector !== undefined && hasNamespaceTerm(selector, "in", "present")
  );
}

function hasNamespaceTerm(
  selector: SelectorSpec,
  ...operators: readonly SelectorTerm["operator"][]
): boolean {
  return termsOf(selector).some(
    ({ key, operator }) => key === NAMESPACE_LABEL && operators.includes(operator),
  );
}
