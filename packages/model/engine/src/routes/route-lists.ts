import { compareBytes } from "@ringwall/byte-order";
import { Interner } from "../store/interner.ts";
import { Links } from "../store/links.ts";
import type { FlushPhase } from "../store/string-sets.ts";
import type { Decision } from "./decision.ts";
import { oversizedNamespaces } from "./followed-limit.ts";

/** An interned list of a caller's decisions. */
export interface RouteList {
  readonly index: number;
  /** In byte order of their outbounds. A followed route comes after the implicit one to the same service. */
  readonly decisions: readonly Decision[];
  /** The list of the followed routes among them, which many lists share. */
  readonly followed: RouteList | undefined;
  /** The decisions that a policy has: all but the followed routes that take over nothing, or are too large. */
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
  hold(own: readonly Decision[], followed?: RouteList): RouteList {
    const key = `${followed?.index ?? ""} ${own.map((decision) => decision.index).join()}`;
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
    const lists = new Set([...this.#added, ...changed.flatMap((each) => this.#listsOf(each))]);
    this.#added = [];
    for (const list of lists) if (list.followed !== undefined) this.#fit(list);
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
        if (list.followed !== undefined) this.release(list.followed);
        for (const decision of list.decisions) this.#decisions.release(decision.index);
      }
    }
  }

  #create(index: number, own: readonly Decision[], followed: RouteList | undefined): RouteList {
    const decisions = followed
      ? [...own, ...followed.decisions].sort((a, b) => compareBytes(a.outbound, b.outbound))
      : own;
    for (const decision of decisions) {
      this.#decisions.keep(decision.index);
      this.#byDecision.link(decision.index, index);
    }
    const list = { index, decisions, followed, rendered: { before: own, now: own }, callers: 0 };
    if (followed !== undefined) {
      this.keep(followed);
      this.#added.push(list);
    }
    return list;
  }

  #fit(list: RouteList): void {
    const namespaces = oversizedNamespaces(
      list.decisions.flatMap(({ followedIn: namespace, size }) =>
        namespace === undefined ? [] : { namespace, size },
      ),
    );
    const isOmitted = ({ followedIn, size }: Decision) =>
      followedIn !== undefined && (size === 0 || namespaces.has(followedIn));
    list.rendered.now = list.decisions.filter((decision) => !isOmitted(decision));
    this.#fitted.push(list);
    if (namespaces.size === 0) this.#oversized.delete(list);
    else
      this.#oversized.set(
        list,
        list.decisions.filter((each) => each.size > 0 && isOmitted(each)),
      );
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
