/** Finds the namespaces in which no rule could restrict a new pod. Any doubt closes a namespace. */

import { hasPositiveTerm, type SelectorTerm, selectorTerms } from "@ringwall/labels";
import type { NewPodDecision } from "@ringwall/rendered/decide";
import { memoize } from "@ringwall/wire";
import { isEnded } from "../deadlines/deadline.ts";
import { grantIdOf } from "../deadlines/grants.ts";
import { diffLists } from "../diff-lists.ts";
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

/** What inventory units may do to the pods of one namespace. */
interface InventoryEffect {
  /** The keys of the labels that they may set. */
  readonly keys: ReadonlySet<string>;
  readonly enforces: boolean;
}

/**
 * Decides what nodes do with pods whose policies have not arrived. A namespace is decided again only
 * if the inventory, its enforcement or a ruleset that could select its pods has changed.
 */
export class NewPodDecider {
  #rulesets: readonly RulesetSpec[] = [];
  #inventory: readonly InventorySpec[] = [];
  readonly #holding = new NamespaceIndex<RulesetSpec>();
  readonly #restricting = new NamespaceIndex<RulesetSpec>();
  readonly #allowingAll = new NamespaceIndex<RulesetSpec>();
  #decided = new Map<string, { readonly isEnforced: boolean; readonly isOpen: boolean }>();

  /**
   * @param configuration The result of `withClusterPolicies`.
   * @param namespaces Those that the cluster's policies were translated for. No other can be open,
   * because a policy may select it by its labels.
   * @param enforced The namespaces of the pods that the registry marks as enforced. A new pod with
   * the same name inherits the mark.
   */
  decide(
    { rulesets, inventory }: Configuration,
    namespaces: readonly string[],
    enforced: Pick<ReadonlySet<string>, "has" | "size">,
  ): NewPodDecision {
    const { removed, added } = diffLists(this.#rulesets, rulesets);
    for (const spec of removed) this.#track(spec, "delete");
    for (const spec of added) this.#track(spec, "add");
    if (inventory !== this.#inventory) this.#decided.clear();
    [this.#rulesets, this.#inventory] = [rulesets, inventory];
    const { enforcesPods, effectOn } = readInventory(inventory);
    const previous = this.#decided;
    this.#decided = new Map();
    const open = namespaces.filter((namespace) => {
      const [known, isEnforced] = [previous.get(namespace), enforced.has(namespace)];
      const isOpen =
        known?.isEnforced === isEnforced
          ? known.isOpen
          : this.#isOpen(namespace, isEnforced, effectOn(namespace));
      this.#decided.set(namespace, { isEnforced, isOpen });
      return isOpen;
    });
    return {
      enforcesPods: enforced.size > 0 || enforcesPods,
      openNamespaces: new Set(open.slice(0, OPEN_NAMESPACES_MAX)),
    };
  }

  #track(spec: RulesetSpec, action: "add" | "delete"): void {
    if (!isRelevant(spec)) return;
    const { scope, rules = [] } = spec;
    if (holdReasonOf(spec) !== undefined) this.#holding[action](scope, spec);
    if (mayRestrict(spec)) this.#restricting[action](scope, spec);
    if (allowsAll(rules)) this.#allowingAll[action](scope, spec);
    for (const namespace of namespacesOf(scope)) {
      if (namespace === undefined) this.#decided.clear();
      else this.#decided.delete(namespace);
    }
  }

  #isOpen(namespace: string, isEnforced: boolean, { keys, enforces }: InventoryEffect): boolean {
    const covers = (index: NamespaceIndex<RulesetSpec>, ...wanted: readonly Coverage[]) => {
      for (const { scope } of index.of(namespace)) {
        if (wanted.includes(coverageOf(scope, namespace, keys))) return true;
      }
      return false;
    };
    if (keys.has(NAMESPACE_LABEL) || covers(this.#holding, "some", "all")) return false;
    if (!isEnforced && !enforces) return true;
    // Inbound connections are denied by default.
    return !covers(this.#restricting, "some", "all") && covers(this.#allowingAll, "all");
  }
}

const readInventory = memoize((inventory: readonly InventorySpec[]) => {
  const selectingUnits = new NamespaceIndex<InventorySpec>();
  for (const unit of inventory) if (unit.selector) selectingUnits.add(unit.selector, unit);
  const ownUnits = Map.groupBy(inventory, ({ workload }) => workload && idPrefix(workload));
  const effectOn = (namespace: string): InventoryEffect => {
    const own = ownUnits.get(idPrefix(namespace)) ?? [];
    const ownKeys = keysSetBy(own);
    const selecting = [...selectingUnits.of(namespace)].filter(
      ({ selector = {} }) => coverageOf(selector, namespace, ownKeys) !== "none",
    );
    const units = [...own, ...selecting];
    return { keys: keysSetBy(units), enforces: units.some(({ mode }) => mode === "enforced") };
  };
  return { enforcesPods: inventory.some(enforcesNamespaces), effectOn };
});

/** A cluster's ruleset that lists pods by digest names no namespace, but its policy's main one does. */
function isRelevant(spec: RulesetSpec): boolean {
  const isByDigest = isClusterRuleset(spec) && OVERFLOW_LABEL in spec.scope;
  return spec.enabled !== false && !isByDigest;
}

/** A lookup that skips the items whose selector lists only other namespaces, or excludes pods. */
class NamespaceIndex<Item> {
  readonly #items = new Map<string | undefined, Set<Item>>();

  add(selector: SelectorSpec, item: Item): void {
    for (const namespace of namespacesOf(selector)) {
      this.#items.set(namespace, (this.#items.get(namespace) ?? new Set<Item>()).add(item));
    }
  }

  delete(selector: SelectorSpec, item: Item): void {
    for (const namespace of namespacesOf(selector)) {
      const items = this.#items.get(namespace);
      if (items?.delete(item) && items.size === 0) this.#items.delete(namespace);
    }
  }

  *of(namespace: string): Iterable<Item> {
    yield* this.#items.get(namespace) ?? [];
    yield* this.#items.get(undefined) ?? [];
  }
}

/** Returns the namespaces in which a selector could match pods. `undefined` stands for all. */
function namespacesOf(selector: SelectorSpec): readonly (string | undefined)[] {
  return hasNamespaceTerm(selector, "absent") ? [] : (selector[NAMESPACE_LABEL] ?? [undefined]);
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
  if (grantIdOf(spec) !== undefined) return false;
  const lists = [spec.rules, spec.outbound].filter((list) => list !== undefined);
  if (spec.tier === undefined) return !lists.every(allowsAll);
  // A pass rule can skip the rule that allows everything.
  return lists
    .flat()
    .filter((rule) => !isEnded(rule))
    .some(({ enabled = true, action = "allow" }) => enabled && action !== "allow");
}

function allowsAll(rules: readonly RuleSpec[]): boolean {
  const peers = rules
    .filter(({ enabled = true, action = "allow" }) => enabled && action === "allow")
    .filter(({ interfaces, expires }) => interfaces === undefined && expires === undefined)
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
