import type { ModeName } from "@ringwall/policy";
import type { RouteList } from "../routes/decisions.ts";
import type { RuleList } from "../rules/rule-lists.ts";
import type { InternedHead } from "./interned-head.ts";

/** Workloads that share one body: same rules, same mode, same routes. */
export interface PolicyClass {
  readonly index: number;
  readonly list: RuleList;
  readonly mode: ModeName;
  readonly routes: RouteList;
  /** Undefined until the class is first rendered. */
  head: InternedHead | undefined;
  /** Number of the flush that last rendered the class. */
  renderedIn: number;
  /** Cached workload ids. Cleared when a workload joins or leaves. */
  names: readonly string[] | undefined;
}
