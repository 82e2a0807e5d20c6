import { compareBytes } from "@ringwall/byte-order";
import { Interner } from "../store/interner.ts";
import { Links } from "../store/links.ts";
import type { FlushPhase } from "../store/string-sets.ts";
import type { Decision } from "./decision.ts";
import { oversizedNamespaces } from "./followed-limit.ts";
import { keptByNode, namedByPod } from "./node-forms.ts";

/** The followed routes of a list. Many lists share these parts. */
export interface FollowedParts {
  /** Those that a pod takes. */
  readonly taken?: RouteList | undefined;
  /** Those that its node's policy holds. Without `taken`, the list is that node's own. */
  readonly onNode?: RouteList | undefined;
}

/** An interned list of a caller's decisions. */
export interface RouteList {
  readonly index: number;
  /** In byte order of their outbounds. A followed route comes after the implicit one to the same service. */
  readonly decisions: readonly Decision[];
  /** Undefined if there are no followed routes among them. */
  readonly followed: FollowedParts | undefined;
  /**
   * The decisions that a policy has, in the forms of node-forms.ts: all but the followed routes that take
   * over nothing, or are too large.
   */
  readonly rendered: Record<FlushPhase, readonly Decision[]>;
  /** The number of caller classes that have the list. */
  callers: number;
}

/** Counts the references of lists to decisions. */
type DecisionReferences = Pick<Interner<Decision>, "keep" | "release">;

/** Interns route lists, and keeps their followed routes within the limit. */
export class RouteLists {
  readonly #decisions: DecisionReferences;
  readonly #lists = new Interner<RouteList>();
  /** Reverse index from decisions to the lists that contain them. */
  readonly #byDecision = new Links();
  /** The lists with followed routes that are new since the last update, and those that it has changed. */
  #added: RouteList[] = [];
  #fitted: RouteList[] = [];
  readonly #oversized = new Map<RouteList, readonly Decision[]>();

  constructor(decisions: DecisionReferences) {
    this.#decisions = decisions;
  }

  /** The followed routes that some caller lacks because of their size. */
  get oversized(): Decision[] {
    return [...this.#oversized].flatMap(([list, omitted]) => (list.callers > 0 ? omitted : []));
  }

  /** Takes a reference to the list of `own` and `followed`, consuming one reference to each of `own`. */
  hold(own: readonly Decision[], followed?: FollowedParts): RouteList {
    const parts = [followed?.taken?.index, followed?.onNode?.index];
    const key = `${parts.join()} ${own.map((decision) => decision.index).join()}`;
    const list = this.#lists.hold(key, (index) => this.#create(index, own, followed));
    for (const decision of own) this.#decisions.release(decision.index);
    return list;
  }

  /** Takes one more reference to a list. */
  keep(list: RouteList): void {
    this.#lists.keep(list.index);
  }

  release(list: RouteList): void {
    this.#lists.release(list.index);
  }

  /** False once a list was freed. */
  has(list: RouteList): boolean {
    return this.#lists.get(list.index) === list;
  }

  /** True if some caller has a decision. */
  isUsed(decision: Decision): boolean {
    return this.#listsOf(decision).some(({ callers }) => callers > 0);
  }

  /** Takes the decisions whose content has changed. Returns the lists that may need re-rendering. */
  update(changed: readonly Decision[]): ReadonlySet<RouteList> {
    const added = new Set(this.#added);
    const lists = new Set([...added, ...changed.flatMap((each) => this.#listsOf(each))]);
    const isChanged = new Set(changed);
    this.#added = [];
    for (const list of lists) {
      if (list.followed === undefined) continue;
      const before = list.rendered.now;
      this.#fit(list, list.followed);
      const { now } = list.rendered;
      // A pod that only names a route does not change with it.
      const isSame =
        now.length === before.length &&
        now.every((each, at) => each === before[at] && !isChanged.has(each));
      if (isSame && !added.has(list)) lists.delete(list);
    }
    return lists;
  }

  /** Frees unreferenced lists, and discards their state from before the last flush. */
  sweep(): void {
    for (const { rendered } of this.#fitted) rendered.before = rendered.now;
    this.#fitted = [];
    // Freeing a list can release the list of its followed routes.
    for (let gone = this.#lists.sweep(); gone.length > 0; gone = this.#lists.sweep()) {
      for (const list of gone) {
        this.#byDecision.dropRight(list.index);
        this.#oversized.delete(list);
        for (const part of listsIn(list.followed)) this.release(part);
        for (const decision of list.decisions) this.#decisions.release(decision.index);
      }
    }
  }

  #create(index: number, own: readonly Decision[], followed: FollowedParts | undefined): RouteList {
    const [first] = listsIn(followed);
    const decisions = first ? [...own, ...first.decisions].sort(byOutbound) : own;
    for (const decision of decisions) this.#decisions.keep(decision.index);
    // The size of a route that a pod does not take can displace one that it takes from its node.
    for (const decision of new Set([...decisions, ...(followed?.onNode?.decisions ?? [])]))
      this.#byDecision.link(decision.index, index);
    const list = { index, decisions, followed, rendered: { before: own, now: own }, callers: 0 };
    for (const part of listsIn(followed)) this.keep(part);
    if (followed !== undefined) this.#added.push(list);
    return list;
  }

  #fit(list: RouteList, { taken, onNode }: FollowedParts): void {
    const kept = fitting(list.decisions);
    const ofNode = new Set(onNode && fitting(onNode.decisions));
    list.rendered.now = taken
      ? [...kept].map((each) => (ofNode.has(each) ? namedByPod(each) : each))
      : [...kept].map((each) => (ofNode.has(each) ? keptByNode(each) : each)).sort(byOutbound);
    this.#fitted.push(list);
    const oversized = taken && list.decisions.filter((each) => each.size > 0 && !kept.has(each));
    if (oversized?.length) this.#oversized.set(list, oversized);
    else this.#oversized.delete(list);
  }

  #listsOf({ index }: Decision): RouteList[] {
    const lists: RouteList[] = [];
    for (let at = this.#byDecision.countOfLeft(index) - 1; at >= 0; at--) {
      const list = this.#lists.get(this.#byDecision.rightAt(index, at));
      if (list !== undefined) lists.push(list);
    }
    return lists;
  }
}

/** Leaves out the followed routes that take over nothing, or are too large. Keeps the order. */
function fitting(decisions: readonly Decision[]): ReadonlySet<Decision> {
  const namespaces = oversizedNamespaces(
    decisions.flatMap(({ followedIn: namespace, size }) =>
      namespace === undefined ? [] : { namespace, size },
    ),
  );
  const isOmitted = ({ followedIn, size }: Decision) =>
    followedIn !== undefined && (size === 0 || namespaces.has(followedIn));
  return new Set(decisions.filter((decision) => !isOmitted(decision)));
}

function listsIn(followed: FollowedParts | undefined): RouteList[] {
  return [followed?.taken, followed?.onNode].filter((list) => list !== undefined);
}

function byOutbound(a: Decision, b: Decision): number {
  return compareBytes(a.outbound, b.outbound);
}
