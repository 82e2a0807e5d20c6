import type { ModeName } from "@ringwall/policy";
import type { Head } from "../body-source.ts";
import type { RouteList } from "../routes/route-lists.ts";
import type { RuleList } from "../rules/rule-lists.ts";
import type { Site } from "../workloads/sites.ts";

/** Workloads that share one body: same rules, same mode, same routes. */
export interface PolicyClass {
  readonly index: number;
  readonly list: RuleList;
  readonly mode: ModeName;
  readonly routes: RouteList;
  /** Set for the workloads of a host with local addresses. */
  readonly site: Site | undefined;
  /** True if the body names the wide sets among its peers. */
  readonly takesWideSets: boolean;
  /** Undefined until the class is first rendered. */
  head: InternedHead | undefined;
  /** The size of its manifest. */
  manifestBytes: number;
  /** Number of the flush that last rendered the class. */
  renderedIn: number;
  /** Cached workload ids. Cleared when a workload joins or leaves. */
  names: readonly string[] | undefined;
}

/**
 * The two types below are classes, not object literals, to avoid V8's allocation-site pretenuring. All
 * heads from the first build survive, so V8 would allocate later objects of the same literal in the
 * old generation. There, short-lived heads would pile up and retain what they reference through
 * many collections. V8 does not pretenure objects created with `new`.
 */

/** Head of a body that is within the limits. */
export class BodyHead {
  readonly kind = "body";
  readonly digest: string;
  readonly mode: ModeName;
  declare readonly namesWideSets?: true;

  constructor(digest: string, mode: ModeName, namesWideSets = false) {
    this.digest = digest;
    this.mode = mode;
    if (namesWideSets) this.namesWideSets = true;
  }
}

/** An interned head, shared by all classes that have it. Its identity is stable across flushes. */
export class InternedHead {
  readonly id: number;
  readonly head: Head;
  /** Once no class has this head, the last class that had it before the current flush. */
  former: PolicyClass | undefined;

  constructor(id: number, head: Head) {
    this.id = id;
    this.head = head;
    this.former = undefined;
  }
}
